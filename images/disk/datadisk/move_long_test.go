//go:build long && linux

package datadisk

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/board/disk"
	"redhen/board/disk/fscrypt"
	"redhen/board/disk/fscrypt/fscrypttest"
	"redhen/provision/statedir"
	"redhen/provision/statedir/clearkey"
)

const (
	diskKey    = "the disk key of the box, 32 long"
	archiveKey = "the disk key of an older archive"
)

// writeEncryptedState creates a state directory with one encrypted file and a clear key.
func writeEncryptedState(t *testing.T, state, key string) {
	t.Helper()
	dir := filepath.Join(state, statedir.EncryptedDir)
	must(t, os.MkdirAll(dir, 0o700))
	must(t, fscrypt.Kernel{}.Encrypt(dir, fscrypt.Key([]byte(key))))
	must(t, os.Mkdir(filepath.Join(dir, "chunks"), 0o700))
	must(t, os.WriteFile(filepath.Join(dir, "chunks", secretText), []byte(secretText), 0o600))
	must(t, clearkey.Write(state, fscrypt.Key([]byte(key))))
}

func TestComplete_KeepsDataEncrypted(t *testing.T) {
	card, ssd := fscrypttest.Mount(t, 32<<20), fscrypttest.Mount(t, 32<<20)
	from, to := filepath.Join(card.Dir, "redhen"), filepath.Join(ssd.Dir, "redhen")
	writeEncryptedState(t, from, diskKey)
	writeEncryptedState(t, filepath.Join(from, "former-2026-01-01"), archiveKey)
	card.Remount()
	must(t, Move{PartitionID: "new", IsEncrypted: true}.Complete(Mounts{card.Dir, card.Dir, ssd.Dir}, new(Meter)))
	ssd.CutPower()
	ssd.Remount()
	if keys, err := unlockForCopy(to, nil); len(keys) != 2 {
		t.Fatalf("the copied keys unlock %d directories, want 2: %v", len(keys), err)
	}
	for _, name := range []string{statedir.EncryptedDir, "former-2026-01-01"} {
		if diff := cmp.Diff(snapshotDir(t, filepath.Join(from, name)), snapshotDir(t, filepath.Join(to, name))); diff != "" {
			t.Errorf("the copy of %s differs:\n%s", name, diff)
		}
	}
	if len(ssd.Search(diskKey)) == 0 {
		t.Fatal("the search does not find the clear key")
	}
	must(t, clearkey.Erase(to))
	must(t, EraseStateDir(from))
	if onCard, onSSD := card.Search(secretText, diskKey), ssd.Search(secretText, diskKey); onCard != nil || onSSD != nil {
		t.Errorf("the card reveals %q, and the disk reveals %q", onCard, onSSD)
	}
}

// An encrypted box moves from disk to disk on real file systems, which lose everything that was not
// synced. Neither disk ever holds plaintext, and the old disk ends up without the key.
func TestMove_SurvivesPowerCutsOnExt4(t *testing.T) {
	card, old, next := fscrypttest.Mount(t, 16<<20), fscrypttest.Mount(t, 16<<20), fscrypttest.Mount(t, 16<<20)
	key := fscrypt.Key([]byte(diskKey))
	forEachPowerCut(t, func() *moveRig {
		for _, v := range []*fscrypttest.Volume{card, old, next} {
			must(t, errors.Join(EraseStateDir(filepath.Join(v.Dir, "redhen")), removeContent(v.Dir), disk.SyncFileSystem(v.Dir)))
		}
		r := newMoveRig(t, Mounts{card.Dir, old.Dir, next.Dir}, &key)
		r.cutPower = func() {
			for _, v := range []*fscrypttest.Volume{card, old, next} {
				v.CutPower()
				v.Remount()
			}
		}
		return r
	})
	if found := old.Search(secretText, diskKey); found != nil {
		t.Errorf("the old disk reveals %q", found)
	}
	if found := next.Search(secretText); found != nil {
		t.Errorf("the new disk reveals %q", found)
	}
}

func removeContent(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	return err
}

func TestComplete_FailureRevealsNothing(t *testing.T) {
	for wantErr, c := range map[string]struct {
		mkfsArgs []string
		prepare  func(state string) error
	}{
		"key is not on the card":    {prepare: clearkey.Erase},
		"lacks the encrypt feature": {mkfsArgs: []string{"-O", "^encrypt"}},
		"neither a file nor":        {prepare: func(state string) error { return os.Symlink("x", filepath.Join(state, "last")) }},
		"no space left": {prepare: func(state string) error {
			return os.WriteFile(filepath.Join(state, "last"), make([]byte, 17<<20), 0o600)
		}},
	} {
		t.Run(wantErr, func(t *testing.T) {
			card, ssd := fscrypttest.Mount(t, 32<<20), fscrypttest.Mount(t, 16<<20, c.mkfsArgs...)
			from := filepath.Join(card.Dir, "redhen")
			writeEncryptedState(t, from, diskKey)
			if c.prepare != nil {
				must(t, c.prepare(from))
			}
			card.Remount()
			err := Move{PartitionID: "new", IsEncrypted: true}.Complete(Mounts{card.Dir, card.Dir, ssd.Dir}, new(Meter))
			if _, isAssigned, _ := ReadAssignment(card.Dir); isAssigned || err == nil || !strings.Contains(err.Error(), wantErr) {
				t.Errorf("Complete returned %v, and has assigned the disk: %t", err, isAssigned)
			}
			if found := ssd.Search(secretText, diskKey); found != nil {
				t.Errorf("the disk reveals %q", found)
			}
		})
	}
}
