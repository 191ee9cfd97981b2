package nextcloud_test

import (
	"strings"
	"testing"
)

const (
	vetEvent = "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nBEGIN:VEVENT\r\nUID:1\r\nSUMMARY:Vet\r\nDTSTART:20310303T090000Z\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
	benCard  = "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:1\r\nFN:Ben\r\nEND:VCARD\r\n"
)

func (c testClient) putWithParents(p, content string) {
	c.t.Helper()
	c.expectStatus(201, "PUT", userFilesPath+p, content, "X-NC-WebDAV-Auto-Mkcol", "1")
}

func TestFiles_CannotChangeCalendarsOrContacts(t *testing.T) {
	for _, tt := range []struct{ home, name, content string }{
		{"/Calendars", "a.ics", vetEvent}, {"/Contacts", "a.vcf", benCard}, {"/contacts", "a", benCard},
	} {
		c := newTestEnv(t).newClient(desktopAgent)
		item, edited := tt.home+"/Work/"+tt.name, strings.NewReplacer("Vet", "Zoo", "Ben", "Bob").Replace(tt.content)
		c.putWithParents(item, tt.content)
		c.putWithParents("/edited", edited)
		c.expectStatus(201, "MKCOL", uploadFolder, "")
		c.expectStatus(201, "PUT", uploadFolder+"/1", edited)
		protected := []string{tt.home, tt.home + "/Work", item}
		for _, p := range protected {
			c.expectStatus(403, "DELETE", userFilesPath+p, "")
			c.expectStatus(403, "MOVE", "/remote.php/webdav"+p, "", "Destination", userFilesPath+"/away")
			row := parseRows(t, c.expectStatus(207, "PROPFIND", userFilesPath+p, "", "Depth", "0"))[0]
			if got := row["oc:permissions"]; got == "" || strings.ContainsAny(got, "DW") {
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
		for _, p := range append(protected, tt.home+"/Work/copy-of-"+tt.name) {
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

func TestFiles_OrdinaryFilesInContactsFolderStayWritable(t *testing.T) {
	c := newTestEnv(t).newClient(desktopAgent)
	c.putWithParents("/Contacts/Personal/ben.vcf", benCard)
	for p, content := range map[string]string{
		"/Contacts/Ben.contact": "<contact/>", "/Contacts/ben.vcf": benCard, "/Contacts/Personal/README": "text",
		"/Contacts/Old/export.vcf": benCard + benCard, "/Calendars/2031/may.pdf": "%PDF",
	} {
		c.putWithParents(p, content)
		if row := parseRows(t, c.expectStatus(207, "PROPFIND", userFilesPath+p, ""))[0]; row["oc:permissions"] != "GDNVW" {
			t.Errorf("%s has the permissions %q", p, row["oc:permissions"])
		}
		c.expectStatus(204, "PUT", userFilesPath+p, content)
		c.expectStatus(201, "MOVE", userFilesPath+p, "", "Destination", userFilesPath+p+".old")
	}
	c.expectStatus(204, "DELETE", userFilesPath+"/Contacts/Old", "")
	c.expectStatus(204, "DELETE", userFilesPath+"/Calendars", "")
}

// A desktop app reads the permissions in a folder again only if the folder's ETag has changed.
func TestFiles_ProtectedFolderHasOwnETag(t *testing.T) {
	c := newTestEnv(t).newClient(desktopAgent)
	c.putWithParents("/Calendars/Work/a.ics", vetEvent)
	for _, p := range []string{"/Calendars", "/Calendars/Work"} {
		stored, err := c.userFS.Stat(t.Context(), p)
		if got := parseRows(t, c.expectStatus(207, "PROPFIND", userFilesPath+p, ""))[0]["d:getetag"]; err != nil || got == "" || got == stored.ETag() {
			t.Errorf("%s: ETag %s, stored ETag %s, %v", p, got, stored.ETag(), err)
		}
	}
}
