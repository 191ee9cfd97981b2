//go:build long && linux

package datadisk

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/board/disk/fscrypt"
	"redhen/board/disk/fscrypt/fscrypttest"
	"redhen/provision/statedir"
	"redhen/provision/statedir/clearkey"
)

const (
	secretText = "SECRET PHOTO" // the name and the content of a file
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

func TestCopyDir_KeepsDataEncrypted(t *testing.T) {
	card, ssd := fscrypttest.Mount(t, 32<<20), fscrypttest.Mount(t, 32<<20)
	from, to := filepath.Join(card.Dir, "redhen"), filepath.Join(ssd.Dir, "redhen")
	writeEncryptedState(t, from, diskKey)
	writeEncryptedState(t, filepath.Join(from, "former-2026-01-01"), archiveKey)
	card.Remount()
	for range 2 { // the power fails before the first copy is recorded as complete
		must(t, CopyDir(from, to, func(int64) {}))
		ssd.CutPower()
		ssd.Remount()
	}
	if keys, err := unlockForCopy(to); len(keys) != 2 {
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

func TestCopyDir_FailureRevealsNothing(t *testing.T) {
	for wantErr, c := range map[string]struct {
		mkfsArgs []string
		prepare  func(state string) error
	}{
		"key is not on the card":    {prepare: clearkey.Erase},
		"lacks the encrypt feature": {mkfsArgs: []string{"-O", "^encrypt"}},
		"neither a file nor":        {prepare: func(state string) error { return os.Symlink("x", filepath.Join(state, "last")) }},
	} {
		t.Run(wantErr, func(t *testing.T) {
			card, ssd := fscrypttest.Mount(t, 32<<20), fscrypttest.Mount(t, 32<<20, c.mkfsArgs...)
			from := filepath.Join(card.Dir, "redhen")
			writeEncryptedState(t, from, diskKey)
			if c.prepare != nil {
				must(t, c.prepare(from))
			}
			card.Remount()
			if err := CopyDir(from, filepath.Join(ssd.Dir, "redhen"), func(int64) {}); err == nil || !strings.Contains(err.Error(), wantErr) {
				t.Errorf("CopyDir returned %v", err)
			}
			if found := ssd.Search(secretText, diskKey); found != nil {
				t.Errorf("the disk reveals %q", found)
			}
		})
	}
}
