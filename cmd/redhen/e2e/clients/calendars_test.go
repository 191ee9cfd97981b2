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
	"redhen/provision/testtier/testkit"
)

// TestCalendarsAndContacts_SyncWithVdirsyncer has vdirsyncer sync the events and contacts that khal
// and khard write between two houses. vdirsyncer is given only the base URL of each box.
func TestCalendarsAndContacts_SyncWithVdirsyncer(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"vdirsyncer", "khal", "khard"} {
		testtier.RequireTool(t, name)
	}
	c := newCircle(t, 2)
	a, b := newVdirsyncerClient(t, c.testAccount(c.boxes[0].URL())), newVdirsyncerClient(t, c.testAccount(c.boxes[1].URL()))
	syncBoth := func(what string, from, to *vdirsyncerClient, files int) {
		t.Helper()
		from.runTool("", "vdirsyncer", "sync", "--force-delete") // allow deleting the last item of a collection
		c.waitUntilSettled(0, 1)
		to.runTool("", "vdirsyncer", "sync", "--force-delete")
		if diff := cmp.Diff(from.fileHashes(), to.fileHashes()); diff != "" || len(to.fileHashes()) != files {
			t.Fatalf("%s: %d files, want %d (-sent +got):\n%s", what, len(to.fileHashes()), files, diff)
		}
	}

	a.runTool("", "khal", "new", "2030-03-26", "19:00", "20:30", "Chor & Kuchen in Köln", "--repeat", "weekly")
	a.runTool("First name: Änne\nLast name: Test\nPhone:\n  cell: '+49 151 0000001'\n", "khard", "new")
	syncBoth("a new event and a new card", a, b, 2)

	b.editItem("calendars", "Köln", "Bonn")
	b.editItem("contacts", "0000001", "0000002")
	syncBoth("edits at the second house", b, a, 2)
	if out := a.runTool("", "khal", "list", "2030-04-02", "1d"); !strings.Contains(out, "19:00-20:30 Chor & Kuchen in Bonn") {
		t.Errorf("the week after, khal lists: %s", out)
	}
	event := a.onlyItemPath("calendars")
	c.wantFile(1, "Calendars/Personal/"+filepath.Base(event), a.fileHashes()[strings.TrimPrefix(event, a.dataDir)])

	a.must(os.Remove(event))
	syncBoth("a removed event", a, b, 1)
}

// vdirsyncerClient is a computer with vdirsyncer, khal and khard. These programs store each event
// and vCard in a file, with one folder for each collection.
type vdirsyncerClient struct {
	t                testing.TB
	dataDir, homeDir string
}

// davAccount is what a user enters in a CalDAV or CardDAV client.
type davAccount struct{ baseURL, login, password string }

// testAccount returns the test user's account at the given address.
func (c *testCircle) testAccount(baseURL string) davAccount {
	return davAccount{baseURL, testUser, c.appPassword}
}

// newVdirsyncerClient configures a computer and has it discover the account's calendars and address
// books.
func newVdirsyncerClient(t testing.TB, account davAccount) *vdirsyncerClient {
	d := &vdirsyncerClient{t, t.TempDir(), t.TempDir()}
	pairs := fmt.Sprintf("[general]\nstatus_path = %q\n", filepath.Join(d.homeDir, "status"))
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
`, p[0], p[1], p[2], filepath.Join(d.dataDir, p[0]), account.baseURL+"/", account.login, account.password)
	}
	for name, text := range map[string]string{
		"vdirsyncer/config": pairs,
		"khal/config": "[calendars]\n[[personal]]\npath = " + d.dataDir + "/calendars/Personal\n[default]\ndefault_calendar = personal\n[sqlite]\npath = " + d.homeDir + "/khal.db\n" +
			"[locale]\nlocal_timezone = Europe/Berlin\ndefault_timezone = Europe/Berlin\ntimeformat = %H:%M\ndateformat = %Y-%m-%d\nlongdateformat = %Y-%m-%d\n" +
			"datetimeformat = %Y-%m-%d %H:%M\nlongdatetimeformat = %Y-%m-%d %H:%M\n",
		"khard/khard.conf": "[addressbooks]\n[[personal]]\npath = " + d.dataDir + "/contacts/Personal\n",
	} {
		d.must(os.MkdirAll(filepath.Join(d.homeDir, filepath.Dir(name)), 0o755))
		d.must(os.WriteFile(filepath.Join(d.homeDir, name), []byte(text), 0o600))
	}
	d.runTool(strings.Repeat("y\n", 10), "vdirsyncer", "discover") // confirm creating each local folder
	return d
}

func (c *vdirsyncerClient) must(err error) { c.t.Helper(); testkit.Must(c.t, err) }

func (c *vdirsyncerClient) runTool(stdin, program string, args ...string) string {
	c.t.Helper()
	out, err := runProgram(c.t, c.homeDir, stdin, testtier.RequireTool(c.t, program), args...)
	if err != nil {
		c.t.Fatalf("%s %s: %v\n%s", program, args[0], err, boxproc.LastLines(out, 25))
	}
	return out
}

func (c *vdirsyncerClient) fileHashes() map[string]fileHash { return hashLocalTree(c.t, c.dataDir) }

// onlyItemPath returns the path of the only event or vCard.
func (c *vdirsyncerClient) onlyItemPath(kind string) string {
	c.t.Helper()
	all, _ := filepath.Glob(filepath.Join(c.dataDir, kind, "Personal", "*")) // the pattern is valid
	if len(all) != 1 {
		c.t.Fatalf("%s: %q, want one", kind, all)
	}
	return all[0]
}

// editItem replaces a word in the only event or vCard, as the editor that khal and khard open
// would.
func (c *vdirsyncerClient) editItem(kind, old, replacement string) {
	c.t.Helper()
	text, err := os.ReadFile(c.onlyItemPath(kind))
	if c.must(err); !strings.Contains(string(text), old) {
		c.t.Fatalf("no %s in %s", old, text)
	}
	c.must(os.WriteFile(c.onlyItemPath(kind), []byte(strings.ReplaceAll(string(text), old, replacement)), 0o644))
}
