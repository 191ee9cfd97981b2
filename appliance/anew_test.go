package appliance

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/seed"
	"redhen/provision/statedir"
	"redhen/raftnode"
)

// A box that is alone in its circle begins anew: Run says so, and what starts then is a
// fresh box with another key, which can be claimed.
func TestABoxBeginsAnew(t *testing.T) {
	dir := t.TempDir()
	b := runBox(t, dir)
	if err := b.BeginAnew(); err == nil {
		t.Error("a fresh box begins anew")
	}
	b.found(t)
	old := b.About().ID
	if err := b.BeginAnew(); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-b.ended:
		if b.ended <- nil; !errors.Is(err, raftnode.ErrAnew) {
			t.Errorf("Run: %v", err)
		}
	case <-time.After(patience):
		t.Fatal("the box does not end")
	}
	again := runBox(t, dir)
	if now := again.About(); now.Claimed || now.Circle != "" || now.ID == old {
		t.Errorf("not fresh: %+v", now)
	}
	again.found(t)
}

// Nothing of the old life is left, whatever a power cut has left of the removing; what
// belongs to the computer stays.
func TestTheOldLifeIsRemoved(t *testing.T) {
	dir := t.TempDir()
	b := runBox(t, dir)
	b.found(t)
	if err := errors.Join(b.SetStrangers(false), b.ServeVisitors(false), os.MkdirAll(filepath.Join(dir, "update"), 0o700)); err != nil {
		t.Fatal(err)
	}
	b.stop(t)
	data := seed.Path(filepath.Join(dir, statedir.Seed))
	stays := seed.Seed{TimeZone: "Europe/Berlin", Country: "DE", Setup: "hens-at-home", Wifi: []seed.Wifi{{SSID: "Nest", Passphrase: "three brown hens"}}}
	was := stays
	was.Circle, was.House, was.Keeper, was.Reset.Wanted = "Hens", "Mill Lane", "anna", true
	if err := errors.Join(seed.Save(data, was), atomicfile.Replace(filepath.Join(dir, statedir.Anew), []byte(anewText)), os.RemoveAll(filepath.Join(dir, "shards"))); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second time nothing is to be done
		if err := finishAnew(dir, slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := seed.Load(data); err != nil || !got.Equal(stays) {
		t.Errorf("the card's settings: %+v, %v", got, err)
	}
	left, err := fs.Glob(os.DirFS(dir), "*")
	if got := strings.Join(left, " "); err != nil || got != "lock redhen.sock seed.toml seed.toml.new update" {
		t.Errorf("left: %q, %v", got, err)
	}
}
