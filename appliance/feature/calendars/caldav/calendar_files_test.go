package caldav_test

import (
	"strings"
	"testing"
	"time"
)

const (
	vetEvent = "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nBEGIN:VEVENT\r\nUID:1\r\nSUMMARY:Vet\r\nDTSTART:20310303T090000Z\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
	benCard  = "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:1\r\nFN:Ben\r\nEND:VCARD\r\n"
)

func (c *appClient) putWithParents(p, content string) {
	c.t.Helper()
	c.expectStatus(201, "PUT", userFilesPath+p, content, "X-NC-WebDAV-Auto-Mkcol", "1")
}

func TestFiles_CannotRemoveCalendarsOrAddressBooks(t *testing.T) {
	for _, tt := range []struct{ home, name, extension, content string }{
		{"/Calendars", "a.ics", ".ics", vetEvent}, {"/Contacts", "a.vcf", ".vcf", benCard}, {"/contacts", "a", ".vcf", benCard},
	} {
		c := newAppClient(t, desktopAgent)
		item, edited := tt.home+"/Work/"+tt.name, strings.NewReplacer("Vet", "Zoo", "Ben", "Bob").Replace(tt.content)
		c.putWithParents(item, tt.content)
		c.putWithParents("/edited", edited)
		c.expectStatus(201, "MKCOL", uploadFolder, "")
		c.expectStatus(201, "PUT", uploadFolder+"/1", edited)
		protected := []string{tt.home, tt.home + "/Work"}
		for _, p := range protected {
			c.expectStatus(403, "DELETE", userFilesPath+p, "")
			c.expectStatus(403, "MOVE", "/remote.php/webdav"+p, "", "Destination", userFilesPath+"/away")
			if got := c.fileProp(p, "permissions"); got == "" || strings.ContainsAny(got, "DW") {
				t.Errorf("%s has the permissions %q", p, got)
			}
			i := strings.LastIndex(p, "/")
			otherCase := userFilesPath + p[:i] + strings.ToUpper(p[i:])
			c.expectStatus(404, "DELETE", otherCase, "")
			for _, method := range []string{"COPY", "MOVE"} {
				if got := c.send(method, userFilesPath+"/Photos", nil, "Destination", otherCase); got.StatusCode < 400 {
					t.Errorf("%s to %s: status %d", method, otherCase, got.StatusCode)
				}
			}
		}
		for _, p := range append(protected, tt.home+"/Work/copy"+tt.extension) {
			c.expectStatus(403, "PUT", userFilesPath+p, edited)
			c.expectStatus(403, "COPY", userFilesPath+"/edited", "", "Destination", userFilesPath+p)
			c.expectStatus(403, "MOVE", userFilesPath+"/edited", "", "Destination", userFilesPath+p)
			c.expectStatus(403, "MOVE", uploadFolder+"/.file", "", "Destination", userFilesPath+p)
		}
		c.assertFileContent(item, tt.content)
		c.expectStatus(201, "COPY", userFilesPath+tt.home, "", "Destination", userFilesPath+"/Backup")
		c.expectStatus(204, "DELETE", userFilesPath+"/Backup", "")
	}
}

func TestFiles_CanEditAndDeleteSingleItems(t *testing.T) {
	c := newAppClient(t, desktopAgent)
	const dir, item = userFilesPath + "/Calendars/Work/", "/Calendars/Work/a.ics"
	version := func(title string) string { return strings.Replace(vetEvent, "Vet", title, 1) }
	c.putWithParents(item, vetEvent)
	if got := c.fileProp(item, "permissions"); got != "GDNVW" {
		t.Errorf("the event has the permissions %q", got)
	}
	c.expectStatus(204, "PUT", dir+"a.ics", version("Zoo"))
	for _, name := range []string{"a.ics.tmp", ".a.ics.swp", "sedX4kQ1z", "tmp8f2a.ics"} {
		c.expectStatus(201, "PUT", dir+name, version(name))
		c.expectStatus(204, "MOVE", dir+name, "", "Destination", dir+"a.ics")
		c.assertFileContent(item, version(name))
	}
	for _, backup := range []string{"a.ics~", "a.bak.ics"} {
		c.expectStatus(201, "MOVE", dir+"a.ics", "", "Destination", dir+backup)
		c.expectStatus(201, "PUT", dir+"a.ics", version(backup))
		c.expectStatus(204, "DELETE", dir+backup, "")
	}
	c.expectStatus(204, "PUT", dir+"a.ics", vetEvent)
	for _, ordinary := range []string{"temple.ics", "ben.newman.ics"} {
		c.expectStatus(403, "PUT", dir+ordinary, version(ordinary)).WantText("@problem.calendar-duplicate.what")
	}
	for _, invalid := range []string{"", "text", benCard, vetEvent[:80], vetEvent + vetEvent} {
		c.expectStatus(403, "PUT", dir+"a.ics", invalid).WantText("@problem.calendar-invalid.what")
		c.send("PUT", dir+"a.tmp", strings.NewReader(invalid))
		c.expectStatus(403, "MOVE", dir+"a.tmp", "", "Destination", dir+"a.ics")
	}
	c.expectStatus(403, "MOVE", userFilesPath+"/Photos", "", "Destination", dir+"a.ics")
	c.assertFileContent(item, vetEvent)
	c.expectStatus(201, "MOVE", dir+"a.ics", "", "Destination", dir+"b.ics")
	c.expectStatus(204, "DELETE", dir+"b.ics", "")
	c.expectStatus(207, "PROPFIND", "/remote.php/dav/trashbin/mia/trash", "").WantHTML("b.ics")
}

// rclone deletes the files of a folder before the folder.
func TestFiles_CalendarSurvivesDeletionFileByFile(t *testing.T) {
	c := newAppClient(t, "rclone/v1.68.0")
	const dir = "/Calendars/Work/"
	for _, name := range []string{"earlier", "a", "b"} {
		c.putWithParents(dir+name+".ics", strings.Replace(vetEvent, "UID:1", "UID:"+name, 1))
	}
	c.expectStatus(204, "DELETE", userFilesPath+dir+"earlier.ics", "")
	c.expectStatus(403, "DELETE", userFilesPath+dir, "")
	c.store.AdvanceClock(5 * time.Minute)
	c.expectStatus(204, "DELETE", userFilesPath+dir+"a.ics", "")
	c.expectStatus(204, "DELETE", userFilesPath+dir+"b.ics", "")
	c.expectStatus(403, "DELETE", userFilesPath+dir, "")
	for name, status := range map[string]int{"earlier": 404, "a": 204, "b": 204} {
		c.expectStatus(status, "DELETE", userFilesPath+dir+name+".ics", "")
	}
	c.store.AdvanceClock(time.Hour)
	c.expectStatus(204, "DELETE", userFilesPath+dir, "")
}

func TestFiles_OrdinaryFilesInContactsFolderStayWritable(t *testing.T) {
	c := newAppClient(t, desktopAgent)
	c.putWithParents("/Contacts/Personal/ben.vcf", benCard)
	for p, content := range map[string]string{
		"/Contacts/Ben.contact": "<contact/>", "/Contacts/ben.vcf": benCard, "/Contacts/Personal/README": "text",
		"/Contacts/Old/export.vcf": benCard + benCard, "/Calendars/2031/may.pdf": "%PDF",
	} {
		c.putWithParents(p, content)
		if got := c.fileProp(p, "permissions"); got != "GDNVW" {
			t.Errorf("%s has the permissions %q", p, got)
		}
		c.expectStatus(204, "PUT", userFilesPath+p, content)
		c.expectStatus(201, "MOVE", userFilesPath+p, "", "Destination", userFilesPath+p+".old")
	}
	c.expectStatus(204, "DELETE", userFilesPath+"/Contacts/Old", "")
	c.expectStatus(204, "DELETE", userFilesPath+"/Calendars", "")
}

// A desktop app reads the permissions in a folder again only if the folder's ETag has changed.
func TestFiles_ProtectedFolderHasOwnETag(t *testing.T) {
	c := newAppClient(t, desktopAgent)
	c.putWithParents("/Calendars/Work/a.ics", vetEvent)
	for _, p := range []string{"/Calendars", "/Calendars/Work"} {
		stored, err := c.userFS.Stat(t.Context(), p)
		if got := c.fileProp(p, "getetag"); err != nil || got == "" || got == stored.ETag() {
			t.Errorf("%s: ETag %s, stored ETag %s, %v", p, got, stored.ETag(), err)
		}
	}
}
