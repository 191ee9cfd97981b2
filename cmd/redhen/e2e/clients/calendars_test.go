//go:build e2e

package clients

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier"
)

// TestCalendarsAndContacts has vdirsyncer keep what khal and khard write in step at two houses, given only their bare addresses.
func TestCalendarsAndContacts(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"vdirsyncer", "khal", "khard"} {
		testtier.Tool(t, name)
	}
	c := newCircle(t, 2)
	a, b := c.desk(t, 0), c.desk(t, 1)
	both := func(what string, from, to *desk, files int) {
		t.Helper()
		from.run("", "vdirsyncer", "sync", "--force-delete") // also the last of a folder
		to.run("", "vdirsyncer", "sync", "--force-delete")
		if diff := cmp.Diff(from.files(), to.files()); diff != "" || len(to.files()) != files {
			t.Fatalf("%s: %d files, want %d (-sent +got):\n%s", what, len(to.files()), files, diff)
		}
	}

	a.run("", "khal", "new", "2030-03-26", "19:00", "20:30", "Chor & Kuchen in Köln", "--repeat", "weekly")
	a.run("First name: Änne\nLast name: Test\nPhone:\n  cell: '+49 151 0000001'\n", "khard", "new")
	both("a new event and a new card", a, b, 2)

	b.edit("calendars", "Köln", "Bonn")
	b.edit("contacts", "0000001", "0000002")
	both("edits at the second house", b, a, 2)
	if out := a.run("", "khal", "list", "2030-04-02", "1d"); !strings.Contains(out, "19:00-20:30 Chor & Kuchen in Bonn") {
		t.Errorf("the week after, khal lists: %s", out)
	}
	event := a.only("calendars")
	c.want(1, "Calendars/Personal/"+filepath.Base(event), a.files()[strings.TrimPrefix(event, a.dir)])

	a.must(os.Remove(event))
	both("a removed event", a, b, 1)
}

// desk is a computer with the three programs. They keep a file for each event and card, in a folder for each collection.
type desk struct {
	t         testing.TB
	dir, home string
}

// desk sets one up for box i, and has it find the person's calendars and address books there.
func (c *circle) desk(t testing.TB, i int) *desk {
	d := &desk{t, t.TempDir(), t.TempDir()}
	pairs := fmt.Sprintf("[general]\nstatus_path = %q\n", filepath.Join(d.home, "status"))
	for _, p := range [][3]string{{"calendars", "caldav", ".ics"}, {"contacts", "carddav", ".vcf"}} {
		pairs += fmt.Sprintf(`
[pair %[1]s]
a = "%[1]s_here"
b = "%[1]s_there"
collections = ["from b"]
[storage %[1]s_here]
type = "filesystem"
path = %[4]q
fileext = %[3]q
[storage %[1]s_there]
type = %[2]q
url = %[5]q
username = %[6]q
password = %[7]q
`, p[0], p[1], p[2], filepath.Join(d.dir, p[0]), c.boxes[i].URL()+"/", person, c.secret)
	}
	for name, text := range map[string]string{
		"vdirsyncer/config": pairs,
		"khal/config": "[calendars]\n[[personal]]\npath = " + d.dir + "/calendars/Personal\n[default]\ndefault_calendar = personal\n[sqlite]\npath = " + d.home + "/khal.db\n" +
			"[locale]\nlocal_timezone = Europe/Berlin\ndefault_timezone = Europe/Berlin\ntimeformat = %H:%M\ndateformat = %Y-%m-%d\nlongdateformat = %Y-%m-%d\n" +
			"datetimeformat = %Y-%m-%d %H:%M\nlongdatetimeformat = %Y-%m-%d %H:%M\n",
		"khard/khard.conf": "[addressbooks]\n[[personal]]\npath = " + d.dir + "/contacts/Personal\n",
	} {
		d.must(os.MkdirAll(filepath.Join(d.home, filepath.Dir(name)), 0o755))
		d.must(os.WriteFile(filepath.Join(d.home, name), []byte(text), 0o600))
	}
	d.run("y\ny\n", "vdirsyncer", "discover") // yes, make the two folders here
	return d
}

func (d *desk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *desk) run(stdin, program string, args ...string) string {
	d.t.Helper()
	out, err := do(d.t, d.home, stdin, testtier.Tool(d.t, program), args...)
	if err != nil {
		d.t.Fatalf("%s %s: %v\n%s", program, args[0], err, boxproc.LastLines(out, 25))
	}
	return out
}

func (d *desk) files() map[string]sum { return folder(d.t, d.dir) }

// only returns the path of the one event or card.
func (d *desk) only(kind string) string {
	d.t.Helper()
	all, _ := filepath.Glob(filepath.Join(d.dir, kind, "Personal", "*")) // the pattern is good
	if len(all) != 1 {
		d.t.Fatalf("%s: %q, want one", kind, all)
	}
	return all[0]
}

// edit changes a word, as the editor does that khal and khard would open.
func (d *desk) edit(kind, old, with string) {
	d.t.Helper()
	text, err := os.ReadFile(d.only(kind))
	if d.must(err); !strings.Contains(string(text), old) {
		d.t.Fatalf("no %s in %s", old, text)
	}
	d.must(os.WriteFile(d.only(kind), []byte(strings.ReplaceAll(string(text), old, with)), 0o644))
}
