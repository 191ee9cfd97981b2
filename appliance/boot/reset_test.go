package boot

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/appliance/system/reset"
	"redhen/provision/atomicfile"
	"redhen/provision/bootconfig"
	"redhen/provision/statedir"
	"redhen/raftnode"
)

// A box that is the only member of its circle can be reset. Run reports the reset, and the next
// start brings up a box with a new key that can be claimed.
func TestFactoryReset_RestartsAsUnclaimedBox(t *testing.T) {
	dir := t.TempDir()
	b := startBox(t, dir)
	if err := b.FactoryReset(); err == nil {
		t.Error("a fresh box begins anew")
	}
	b.createCircle(t)
	old := b.BoxInfo().ID
	if err := b.FactoryReset(); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-b.runResult:
		if b.runResult <- nil; !errors.Is(err, raftnode.ErrRestartRequired) {
			t.Errorf("Run: %v", err)
		}
	case <-time.After(testTimeout):
		t.Fatal("the box does not end")
	}
	restarted := startBox(t, dir)
	if now := restarted.BoxInfo(); now.IsClaimed || now.CircleName != "" || now.ID == old {
		t.Errorf("not fresh: %+v", now)
	}
	restarted.createCircle(t)
}

// A reset deletes all circle data, even if a power cut has interrupted the deletion. The files and
// settings that belong to the machine remain.
func TestFinishPendingReset_DeletesOnlyCircleData(t *testing.T) {
	dir := t.TempDir()
	b := startBox(t, dir)
	b.createCircle(t)
	if err := errors.Join(b.core.Peers().SetPublicDHTEnabled(false), b.core.Gateway.SetServeVisitors(false), os.MkdirAll(filepath.Join(dir, "update"), 0o700)); err != nil {
		t.Fatal(err)
	}
	b.stop(t)
	data := bootconfig.FileStore(filepath.Join(dir, statedir.BootConfigFile))
	retained := bootconfig.Settings{TimeZone: "Europe/Berlin", WifiCountry: "DE", HotspotPassword: "hens-at-home", WifiNetworks: []bootconfig.WifiNetwork{{SSID: "Nest", Passphrase: "three brown hens"}}}
	original := retained
	original.CircleName, original.HouseName, original.KeeperLogin, original.PasswordReset.Requested = "Hens", "Mill Lane", "anna", true
	if err := errors.Join(bootconfig.Save(data, original), atomicfile.Replace(filepath.Join(dir, statedir.PendingResetFile), []byte("everything of the old circle is removed\n")), os.RemoveAll(filepath.Join(dir, "shards"))); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second call has nothing to do
		if err := reset.FinishPending(dir, slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := bootconfig.Load(data); err != nil || !got.Equal(retained) {
		t.Errorf("the card's settings: %+v, %v", got, err)
	}
	left, err := fs.Glob(os.DirFS(dir), "*")
	if got := strings.Join(left, " "); err != nil || got != "lock redhen.sock seed.toml seed.toml.new update" {
		t.Errorf("left: %q, %v", got, err)
	}
}
