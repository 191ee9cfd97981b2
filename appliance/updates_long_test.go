//go:build long

package appliance

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/appliance/circle"
	"redhen/images/layout"
	"redhen/images/update/selfupdate"
	"redhen/images/update/selfupdate/updatetest"
)

// The keeper of a box sends it an update; it restarts into the other slot, confirms
// that, and the diary says so.
func TestKeeperUpdatesTheBox(t *testing.T) {
	dir, card := t.TempDir(), newCard(t)
	b := runSlot(t, dir, card, layout.A, 10)
	b.found(t)
	bea := circle.Person{Login: "bea", Password: password}
	me, err := b.Circle().Account("anna")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Circle().AddAccount(t.Context(), me.ID, bea); err != nil {
		t.Fatal(err)
	}
	if status, _, text := b.do(t, "PUT", "/update", "", bytes.NewReader(release(t, 11))); status != 401 || !strings.Contains(text, "Nothing was changed") {
		t.Errorf("a stranger: %d %s", status, text)
	}
	if status, _, text := b.do(t, "PUT", "/update", password, strings.NewReader("a picture, and no update")); status != 422 {
		t.Errorf("no update: %d %s", status, text)
	}
	if status, _, text := b.do(t, "PUT", "/update", password, bytes.NewReader(release(t, 11))); status != 200 {
		t.Fatalf("the keeper: %d %s", status, text)
	}
	b.restarts(t)

	tryOnce(t, card)
	b = runSlot(t, dir, card, layout.B, 11)
	b.says(t, "Hen at Mill Lane was updated to release 0.2.")
	if trial, err := b.updater.OnTrial(); err != nil || trial {
		t.Errorf("the new slot is on trial %t, %v", trial, err)
	}
	b.stop(t)
}

// A box on an ordinary Linux takes the release of a friend's card, and hands it on whole. Its pages
// are at one address alone, and the disks of its machine are none of its business.
func TestAnInstalledBoxTakesWhatACardHas(t *testing.T) {
	dir, card := t.TempDir(), newCard(t)
	hen := runSlot(t, dir, card, layout.A, 10)
	file := updatetest.Update(t, 11, updatetest.Stamped(t, 11, []byte("redhen")))
	if _, err := hen.updater.Install(t.Context(), bytes.NewReader(file)); err != nil {
		t.Fatal(err)
	}
	hen.restarts(t)
	tryOnce(t, card)
	hen = runSlot(t, dir, card, layout.B, 11)
	hen.found(t)
	installed := func(c *Config) {
		c.HTTP, c.Canary, c.LookForUpdates = "127.0.0.2:0", time.Millisecond, 50*time.Millisecond
		c.Update.System = selfupdate.FolderOf(c.Dir, c.Update.Running.Number)
	}
	oak := runSlot(t, t.TempDir(), "", "", 10, installed)
	if c := oak.care(); c.Updates == nil || c.Disks != nil || c.Bakery != nil {
		t.Errorf("its keeper is offered %+v", c)
	}
	if err := oak.updater.Postpone(time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	oak.joins(t, hen)
	awaits(t, "the friend knows where the first is", func() bool { return len(oak.host.AddrsOf(hen.host.Self())) > 0 })
	if err := oak.updater.Postpone(time.Time{}); err != nil {
		t.Fatal(err)
	}
	oak.restarts(t)
	oak = runSlot(t, oak.cfg.Dir, "", "", 11, installed)
	awaits(t, "it hands the release on", func() bool { o, _ := oak.updater.Offer(); return o.Size == int64(len(file)) })
	if _, err := selfupdate.ReadStamp(filepath.Join(oak.cfg.Dir, "programs", "redhen-11")); err != nil {
		t.Error(err)
	}
	hen.stop(t)
	oak.stop(t)
}
