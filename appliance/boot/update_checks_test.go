package boot

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/images/layout"
	"redhen/images/update/releaseindex"
	"redhen/images/update/selfupdate/updatetest"
	"redhen/provision/testtier/testkit"
)

// A keeper whose release is a year old finds a newer one on the pages, and installs it with one tap
// on the home page.
func TestUpdate_FoundAndInstalledByPages(t *testing.T) {
	running, mux := uint64(time.Now().AddDate(-1, 0, -1).Unix()), http.NewServeMux()
	server := httptest.NewServer(mux)
	defer server.Close()
	b := startBoxFromSlot(t, t.TempDir(), newBootPartition(t), layout.SlotA, running, func(c *Config) { c.UpdateConfig.IndexURL = server.URL + "/index" })
	b.createCircle(t)
	anna := pagetest.NewBrowser(t, b.frontends.webServer, b.Addr())
	anna.PostForm("/login", "login", "anna", "password", testPassword)
	anna.Get("/").WantText("@update.old.text")
	anna.PostForm("/box/update/check").WantText("@install.index-unreachable", "@update.old")

	index, err := releaseindex.Index{ReleaseName: "0.2", ReleaseNumber: running + 1, ExpiresAt: time.Now().Add(time.Hour),
		UpdateURLs: map[layout.Board]string{layout.AMD64: server.URL + "/file"}}.Sign(updatetest.SigningKey())
	testkit.Must(t, err)
	file := buildUpdateFile(t, running+1)
	mux.HandleFunc("/index", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(index) })
	mux.HandleFunc("/file", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(file) })
	anna.PostForm("/box/update/check").WantText("@update.available|release=0.2")

	wantPolicy := func(isPinned, isUnattended bool) {
		t.Helper()
		if u, err := boxapi.GetUpdateStatus.Get(t.Context(), api.NewClient(b.cfg.StateDir)); err != nil || u.IsReleasePinned != isPinned || u.IsUnattended != isUnattended {
			t.Errorf("want pinned %t and unattended %t, got %+v, %v", isPinned, isUnattended, u, err)
		}
	}
	anna.PostForm("/box/update/when", "when", "never")
	anna.PostForm("/box/update/checks", "unattended", "yes")
	wantPolicy(false, true)
	if by := b.core.Release.Updater.CheckState().UnattendedBy; by != testkit.Value(b.core.Circle.Account("anna")).ID {
		t.Errorf("the setting belongs to the keeper %q", by)
	}
	anna.PostForm("/box/update/when", "when", "never")
	wantPolicy(true, false)

	host, _ := url.Parse(server.URL)
	anna.PostForm("/box/update/checks").WantText("@update.saved", "@update.source|host="+host.Host)
	if u, err := boxapi.GetUpdateStatus.Get(t.Context(), api.NewClient(b.cfg.StateDir)); err != nil || u.ChecksDaily || u.IsUnattended || u.AvailableRelease != "0.2" {
		t.Errorf("after the keeper has turned the check off: %+v, %v", u, err)
	}

	_, err = b.core.Status.FreshReport(t.Context()) // the pages reuse a report for a moment
	testkit.Must(t, err)
	anna.Get("/").Submit("@update.install").WantText("@update.done|release=0.2")
	b.waitForRestart(t)
}
