package boot

import (
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/systemlog"
	"redhen/appliance/system/power"
	"redhen/appliance/system/update"
	"redhen/provision/statedir"
	"redhen/provision/testtier"
)

// withLogAndPower gives a box a system log, and sends the action that stops the box to stopped.
func withLogAndPower(stopped chan power.Action) func(*Config) {
	return func(c *Config) {
		c.SystemLog = new(systemlog.Recorder)
		c.Logger = slog.New(slog.NewTextHandler(c.SystemLog, nil))
		c.Power = &power.Controller{IsReleaseOnTrial: func() bool { return false }, Stop: func(a power.Action) { stopped <- a }}
	}
}

// newRemoteClient returns a client that logs in as Anna.
func newRemoteClient(webAddr string) *api.Client {
	return api.NewRemoteClient(url.URL{Scheme: "http", Host: webAddr}, func() (string, string, error) { return "anna", testPassword, nil })
}

func TestSystemAPI_WorksOnBoxThatCannotStart(t *testing.T) {
	t.Parallel()
	dir, stopped := t.TempDir(), make(chan power.Action, 1)
	must(t, os.WriteFile(filepath.Join(dir, statedir.ChunksDir), nil, 0o600))
	cfg, started := testConfig(dir), make(chan boxapi.BoxInfo)
	withLogAndPower(stopped)(&cfg)
	cfg.DegradedRetryDelay = time.Hour
	go func() { // ends with the test
		defer close(started)
		if err := Serve(t.Context(), cfg, func(b boxapi.BoxInfo) error { started <- b; return nil }); err != nil {
			t.Error(err)
		}
	}()
	t.Cleanup(func() { <-started })
	box := <-started
	client := api.NewClient(dir)
	if log, err := boxapi.GetSystemLog.Get(t.Context(), client); err != nil || !strings.Contains(log.Text(), "box cannot start") {
		t.Errorf("%v\n%s", err, log.Text())
	}
	remote := newRemoteClient(box.WebAddress)
	if _, err := boxapi.GetSystemLog.Get(t.Context(), remote); err == nil || boxapi.Restart.Run(t.Context(), remote, api.None{}) == nil || len(stopped) > 0 {
		t.Error("a box that cannot check passwords serves the network")
	}
	if e, ok := errors.AsType[*api.Error](boxapi.ShutDown.Run(t.Context(), client, api.None{})); !ok || e.Code != boxapi.CodePowerRefused {
		t.Errorf("shutdown of an installed box: %v", e)
	}
	if err := boxapi.Restart.Run(t.Context(), client, api.None{}); err != nil || len(stopped) != 1 {
		t.Errorf("no restart: %v", err)
	}
}

func TestSystemPages_WorkOnBoxWithoutKey(t *testing.T) {
	testtier.LongOnly(t)
	t.Parallel()
	dir, _ := newUsedStateDir(t)
	removeFiles(t, dir, statedir.KeyFile, statedir.BackupKeyFile)
	stopped := make(chan power.Action, 1)
	b := startBox(t, dir, withLogAndPower(stopped))
	if _, _, text := b.doRequest(t, "GET", "/box/log.txt", "", nil); strings.Contains(text, "box key is lost") { // not a message
		t.Error("the log needs no login")
	}
	remote := newRemoteClient(b.Addr())
	if log, err := boxapi.GetSystemLog.Get(t.Context(), remote); err != nil || !strings.Contains(log.Text(), "box key is lost") {
		t.Errorf("the log over the network: %v", err)
	}
	if _, err := fileapi.SpaceTree(remote, "anna").List(t.Context(), "/"); err != nil {
		t.Errorf("files over the network: %v", err)
	}
	pages := crawlWebUI(t, b, "/login", "/box/log")
	if !strings.Contains(pages["/box/log.txt"], "box key is lost") || !strings.Contains(pages["/box/restart"], "can’t tell whether other boxes are online") { // not a message
		t.Errorf("%s\n%s", pages["/box/log.txt"], pages["/box/restart"])
	}
}

func TestAPI_ExplainsOutdatedReleaseOverTheNetwork(t *testing.T) {
	t.Parallel()
	dir, _ := newUsedStateDir(t)
	cfg := testConfig(dir)
	cfg.UpdateConfig = &update.Config{InstallTarget: onTrialSystem{}}
	a, err := Open(cfg)
	must(t, err)
	a.core.Release.IsReleaseTooOld = true
	var wg sync.WaitGroup
	wg.Go(func() { a.Run(t.Context()) })
	t.Cleanup(wg.Wait)
	_, err = boxapi.GetQuota.Get(t.Context(), newRemoteClient(a.Addr()))
	if e, ok := errors.AsType[*api.Error](err); !ok || e.Code != "too-old" {
		t.Errorf("quota: %v", err)
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+a.Addr()+"/update", nil)
	must(t, err)
	r.Host = "elsewhere.example"
	r.Header.Set("Origin", "http://"+r.Host)
	response, err := http.DefaultClient.Do(r)
	must(t, err)
	response.Body.Close()
	if response.StatusCode != http.StatusMisdirectedRequest {
		t.Errorf("the update form answers a browser at a foreign host with status %d", response.StatusCode)
	}
}
