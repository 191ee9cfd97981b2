//go:build long && linux

package boot

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/appliance/core"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/degraded"
	"redhen/provision/bootconfig"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// mountFakeDisk makes the /proc and /sys below root show dir on the block device with the given
// number. It returns a function that removes the device. As in the kernel, the mount table keeps
// its entry after that; TestDiskDropout_Alone in images/vmtest shows this with a real kernel.
func mountFakeDisk(t *testing.T, root, dir, number string) (unplug func()) {
	t.Helper()
	link, table := filepath.Join(root, "sys/dev/block", number), filepath.Join(root, "proc/self/mountinfo")
	must(t, errors.Join(
		os.MkdirAll(filepath.Dir(link), 0o700), os.MkdirAll(filepath.Dir(table), 0o700), os.Symlink("../../block/sda", link),
		os.WriteFile(table+".new", []byte("30 1 "+number+" / "+core.CanonicalPath(dir)+" rw - ext4 /dev/sda rw\n"), 0o600), os.Rename(table+".new", table),
	))
	return func() { must(t, os.Remove(link)) }
}

// assertDiskFailure checks that every interface reports the code, that the health check fails, and
// that the box neither offers nor performs a reset.
func assertDiskFailure(t *testing.T, dir, webAddr string, code degraded.Code) (page string) {
	t.Helper()
	assertDegraded(t, dir, webAddr, code)
	for _, path := range []string{"/healthz", "/"} {
		resp, err := http.Get("http://" + webAddr + path)
		must(t, err)
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if page = string(body); resp.StatusCode != http.StatusServiceUnavailable || pagetest.Contains(page, "@degraded.anew.line~reset") || pagetest.Contains(page, "@fault.house-silent.what~may be lost") {
			t.Errorf("GET %s: %d %s", path, resp.StatusCode, page)
		}
	}
	if boxapi.ResetBox.Run(t.Context(), api.NewClient(dir), api.None{}) == nil {
		t.Error("the box accepts a reset")
	}
	return page
}

// A box whose disk disappears says so under its own name. It does not start as a new box in the
// empty mount point, and continues once the disk is mounted again.
func TestServe_WaitsForDisconnectedDisk(t *testing.T) {
	t.Parallel()
	dir, id := newUsedStateDir(t)
	root, away := t.TempDir(), filepath.Join(t.TempDir(), "away")
	unplug := mountFakeDisk(t, root, dir, "8:1")
	s := serveInBackground(t, dir, func(c *Config) { c.MachineFS = os.DirFS(root) })
	s.waitUntilOperational(t)
	unplug()
	fallback := <-s
	if page := assertDiskFailure(t, dir, fallback.WebAddress, degraded.CodeDiskDisconnected); !strings.Contains(page, "Nothing is lost") {
		t.Errorf("the page says: %s", page)
	}

	must(t, os.Rename(dir, away))
	mountFakeDisk(t, root, dir, "179:2") // the system has unmounted the dead disk
	waitUntil(t, "the box looks into the mount point", func() bool {
		_, err := os.Stat(filepath.Join(dir, statedir.LockFile))
		return err == nil
	})
	time.Sleep(100 * time.Millisecond) // several retries
	if _, err := os.Stat(filepath.Join(dir, statedir.KeyFile)); err == nil {
		t.Fatal("a new box has started in the empty mount point")
	}

	unplug = mountFakeDisk(t, root, dir, "8:17")
	unplug() // keeps the box waiting while the files are moved back
	entries, err := os.ReadDir(away)
	must(t, err)
	for _, e := range entries {
		must(t, os.Rename(filepath.Join(away, e.Name()), filepath.Join(dir, e.Name())))
	}
	mountFakeDisk(t, root, dir, "8:17")
	if now := s.waitUntilOperational(t); now.ID != id {
		t.Errorf("afterwards: %+v", now)
	}
}

// The fallback server keeps the name and the Wi-Fi network of a box whose disk is unreadable.
func TestFallback_UsesRememberedState(t *testing.T) {
	t.Parallel()
	dir, _ := newUsedStateDir(t)
	settings := bootconfig.Settings{WifiNetworks: []bootconfig.WifiNetwork{{SSID: "Attic"}}}
	must(t, bootconfig.Save(bootconfig.FileStore(filepath.Join(dir, statedir.BootConfigFile)), settings))
	b := startBox(t, dir)
	b.stop(t)
	s := &supervisor{cfg: testConfig(t.TempDir()), onStarted: func(boxapi.BoxInfo) error { return nil }, remembered: b.rememberState()}
	must(t, s.cfg.Validate())
	must(t, s.startFallback(t.Context(), degraded.Reason{Code: degraded.CodeDiskDisconnected}, false, nil))
	defer s.stopFallback()
	name, networks := s.fallbackServer.identityRecord.Get().Name, s.fallbackServer.firstBoot.ImportedSettings().WifiNetworks
	if name != "Mill Lane, hen" || len(networks) != 1 || networks[0].SSID != "Attic" {
		t.Errorf("name %q, networks %+v", name, networks)
	}
}

// Files that the disk fails to read are not reported as missing.
func TestDegraded_ReportsIOErrors(t *testing.T) {
	t.Parallel()
	const unreadable = "/proc/self/mem" // reading address 0 fails with EIO
	t.Run("circle state", func(t *testing.T) {
		t.Parallel()
		dir, _ := newUsedStateDir(t)
		removeFiles(t, dir, statedir.ShardsDir, statedir.RaftLogDir)
		quarantined := filepath.Join(dir, statedir.ShardsDir, ident.CircleShard.String()+"-1"+statedir.SuffixDB+statedir.SuffixQuarantined+"1")
		must(t, errors.Join(os.Mkdir(filepath.Dir(quarantined), 0o700), os.Symlink(unreadable, quarantined)))
		b := startBox(t, dir)
		if reason := b.DegradedReason(); reason.Code != degraded.CodeDiskIOError || reason.IsFixedByReset() {
			t.Errorf("got %+v", reason)
		}
	})
	t.Run("key", func(t *testing.T) {
		t.Parallel()
		dir, _ := newUsedStateDir(t)
		removeFiles(t, dir, statedir.KeyFile, statedir.BackupKeyFile)
		must(t, os.Symlink(unreadable, filepath.Join(dir, statedir.KeyFile)))
		b := startBox(t, dir)
		assertDiskFailure(t, dir, b.Addr(), degraded.CodeDiskIOError)
		if status, _, text := b.doRequest(t, "GET", "/dav/anna/letter.txt", testPassword, nil); text != letterContent {
			t.Errorf("the files cannot be downloaded: %d", status)
		}
	})
}
