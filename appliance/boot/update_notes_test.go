package boot

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"redhen/appliance/frontend/page/pagetest"
	"redhen/images/layout"
	"redhen/images/update/releaseindex"
	"redhen/images/update/selfupdate/updatetest"
	"redhen/provision/statedir"
	"redhen/provision/testtier/testkit"
)

const (
	testNotes     = "<script>Back up</script>\nfirst."
	testNotesHTML = "&lt;script&gt;Back up&lt;/script&gt;\nfirst."
)

// notesTest is a box with release 10, its keeper's browser, and a server with release 11.
type notesTest struct {
	*testBox
	anna  *pagetest.Browser
	url   string
	file  string
	index atomic.Pointer[[]byte]
}

func newNotesTest(t *testing.T) *notesTest {
	n := &notesTest{file: string(buildUpdateFileWithNotes(t, 11, testNotes))}
	mux := http.NewServeMux()
	mux.HandleFunc("/index", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(*n.index.Load()) })
	mux.HandleFunc("/file", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(n.file)) })
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	n.url = server.URL
	n.publish("0.2", testNotes)
	n.testBox = startBoxFromSlot(t, t.TempDir(), newBootPartition(t), layout.SlotA, 10, func(c *Config) { c.UpdateConfig.IndexURL = n.url + "/index" })
	n.createCircle(t)
	n.anna = pagetest.NewBrowser(t, n.frontends.webServer, n.Addr())
	n.anna.PostForm("/login", "login", "anna", "password", testPassword)
	return n
}

func (n *notesTest) publish(name, notes string) {
	index := releaseindex.Index{
		ReleaseName:   name,
		ReleaseNumber: 11,
		ExpiresAt:     time.Now().Add(time.Hour),
		UpdateURLs:    map[layout.Board]string{layout.AMD64: n.url + "/file"},
		Notes:         notes,
	}
	n.index.Store(new(testkit.Value(index.Sign(updatetest.SigningKey()))))
}

func wantNotes(r pagetest.Response) pagetest.Response {
	return r.WantText("@update.notes|release=0.2").WantHTML(testNotesHTML).WantNo("@update.restarts")
}

func TestUpdateNotes_ShownForReleaseOnTheWeb(t *testing.T) {
	n := newNotesTest(t)
	n.publish("0.1.1", "An earlier text.")
	earlier := n.anna.PostForm("/box/update/check")
	testkit.Value(n.core.Status.FreshReport(t.Context())) // the pages reuse a report for a moment
	n.anna.Get("/").WantNo("@update.install").Click("@update.notes.open").WantHTML("An earlier text.")

	n.publish("0.2", testNotes)
	current := wantNotes(earlier.Submit("@update.install"))
	current.Submit("@update.install").WantText("@update.done|release=0.2")
	n.waitForRestart(t)
}

func TestUpdateNotes_ShownForUploadedFile(t *testing.T) {
	n := newNotesTest(t)
	n.anna.PostForm("/box/update/uploaded?seen=11").WantText("@install.not-stored")
	notes := wantNotes(n.anna.Upload("/box/update", "update", "x.update", n.file)).WantNo("@update.select-again")
	notes.Submit("@update.install").WantText("@update.done|release=0.2")
	n.waitForRestart(t)
}

func TestUpdateNotes_ShownForLink(t *testing.T) {
	n := newNotesTest(t)
	notes := wantNotes(n.anna.PostForm("/box/update/from", "update-from", n.url+"/file"))
	notes.Submit("@update.install").WantText("@update.done|release=0.2")
	n.waitForRestart(t)
}

// "make card" builds an update file without notes.
func TestUpdateWithoutNotes_PageAsksFirst(t *testing.T) {
	for _, source := range []string{"file", "link"} {
		t.Run(source, func(t *testing.T) {
			n := newNotesTest(t)
			n.file = string(buildUpdateFileWithNotes(t, 11, ""))
			care := n.anna.Get("/box/care")
			var question pagetest.Response
			if source == "file" {
				question = n.anna.Upload(care.Matches(`action="([^"]*)" enctype`)[0], "update", "x.update", n.file)
			} else {
				question = care.Submit("@update.fetch", "update-from", n.url+"/file")
			}
			question.WantText("@update.question|release=0.2", "@update.available.text").WantNo("@update.restarts")
			question.Submit("@update.install").WantText("@update.done|release=0.2")
			n.waitForRestart(t)
		})
	}
}

// A box that runs from a card needs no room on its data disk to install an update.
func TestUpdateNotes_UploadInstallsIfItCannotBeStored(t *testing.T) {
	n := newNotesTest(t)
	blocker := filepath.Join(n.cfg.StateDir, statedir.UpdatesDir, statedir.IncomingUpdatePrefix+"staged", "file")
	testkit.Must(t, os.MkdirAll(blocker, 0o700))
	notes := wantNotes(n.anna.Upload("/box/update", "update", "x.update", n.file)).WantText("@update.select-again")
	action := notes.Matches(`action="(/box/update[^"]*)"`)[0]
	n.anna.Upload(action, "update", "x.update", n.file).WantText("@update.done|release=0.2")
	n.waitForRestart(t)
}
