//go:build night

package clients

import (
	"os"
	"testing"
)

// TestSyncApps_CannotRemoveCalendars edits an event, and deletes and moves calendar folders on a
// laptop. The event must survive, and the app must recover without help.
func TestSyncApps_CannotRemoveCalendars(t *testing.T) {
	t.Parallel()
	for _, program := range []string{"nextcloudcmd", "owncloudcmd"} {
		t.Run(program, func(t *testing.T) {
			const event = "Calendars/Work/vet.ics"
			c := newCircle(t, 1)
			l := c.newLaptop(t, program, 0, "")
			l.writeFile("notes.txt", 1, 100)
			l.writeFile("Calendars/Work/plan.pdf", 2, 100)
			l.must(os.WriteFile(l.localPath(event), []byte("BEGIN:VCALENDAR\r\nVERSION:2.0\r\nBEGIN:VEVENT\r\nUID:1\r\nDTSTART:20310303T090000Z\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"), 0o644))
			l.must(os.Chtimes(l.localPath(event), modTimeForSeed(3), modTimeForSeed(3)))
			l.mustSync()
			want := l.fileHashes()["/"+event]
			wantRestored := func(change string, err error) {
				t.Helper()
				l.must(err)
				l.trySync() // the app may report the refusal once
				l.mustSync()
				if again := l.mustSync(); again.countTransfers()+again.countPrefix("DELETE")+again.countPrefix("MOVE") > 0 || l.fileHashes()["/"+event] != want {
					t.Fatalf("after %s: requests %v, files %v", change, again, l.fileHashes())
				}
				c.wantFile(0, event, want)
			}
			l.must(os.WriteFile(l.localPath(event), []byte("BEGIN:VCALENDAR\r\nVERSION:2.0\r\nBEGIN:VEVENT\r\nUID:1\r\nSUMMARY:Vet\r\nDTSTART:20310303T090000Z\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"), 0o644))
			want = l.fileHashes()["/"+event]
			wantRestored("editing the event", nil)
			wantRestored("deleting the calendar", os.RemoveAll(l.localPath("Calendars/Work")))
			wantRestored("deleting all calendars", os.RemoveAll(l.localPath("Calendars")))
			wantRestored("moving the calendar", os.Rename(l.localPath("Calendars/Work"), l.localPath("Work")))
			wantRestored("renaming the top folder", os.Rename(l.localPath("Calendars"), l.localPath("Old")))
			if program == "nextcloudcmd" { // the ownCloud app may not delete events
				const second = "Calendars/Work/zoo.ics"
				l.must(os.WriteFile(l.localPath(second), []byte("BEGIN:VCALENDAR\r\nVERSION:2.0\r\nBEGIN:VEVENT\r\nUID:2\r\nDTSTART:20310304T090000Z\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"), 0o644))
				l.must(os.Chtimes(l.localPath(second), modTimeForSeed(4), modTimeForSeed(4)))
				l.mustSync()
				wantRestored("deleting one event", os.Remove(l.localPath(second)))
				if _, err := os.Stat(l.localPath(second)); err == nil {
					t.Error("the deleted event came back")
				}
			}

			rclone := c.rcloneRunner(t, 0)
			for _, args := range [][]string{{"purge", "box:Calendars"}, {"move", "box:Calendars", "box:Away"}, {"sync", t.TempDir(), "box:"}} {
				out, err := rclone(append(args, "--retries", "1")...)
				if err == nil && args[0] != "sync" { // sync ignores a folder that it cannot remove
					t.Errorf("rclone %s succeeded: %s", args[0], out)
				}
				c.wantFile(0, event, want)
			}
			backup := t.TempDir()
			for _, args := range [][]string{{"sync", backup, "box:", "--exclude", "/Calendars/**", "--exclude", "/Contacts/**"}, {"copy", "box:", backup}} {
				if out, err := rclone(args...); err != nil {
					t.Errorf("rclone %s: %v: %s", args[0], err, out)
				}
			}
			if hashLocalTree(t, backup)["/"+event] != want {
				t.Error("the backup lacks the event")
			}
		})
	}
}
