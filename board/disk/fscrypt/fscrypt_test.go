package fscrypt_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"redhen/board/disk/fscrypt"
	"redhen/board/disk/fscrypt/fscrypttest"
)

func wantErr(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got error %v; want %v", got, want)
	}
}

func TestFake_Conformance(t *testing.T) { testDriver(t, fscrypttest.Fake{}, t.TempDir()) }

func testDriver(t *testing.T, d fscrypt.Driver, root string) {
	dir, key, otherKey := filepath.Join(root, "a"), fscrypt.Key{1}, fscrypt.Key{2}
	wantLocked := func(want bool) {
		t.Helper()
		locked, err := d.IsLocked(dir)
		b, readErr := os.ReadFile(filepath.Join(dir, "file"))
		if err != nil || locked != want || errors.Is(readErr, fs.ErrNotExist) != want || !want && string(b) != "text" {
			t.Fatalf("IsLocked = %v, %v; want %v; the file has %q, %v", locked, err, want, b, readErr)
		}
	}
	wantErr(t, fscrypt.CheckSupport(d, dir), nil)
	wantErr(t, d.Unlock(dir, key), fs.ErrNotExist)
	wantErr(t, os.MkdirAll(filepath.Join(dir, "child"), 0o700), nil)
	wantErr(t, d.Unlock(dir, key), fscrypt.ErrNotEncrypted)
	wantErr(t, d.Lock(dir), fscrypt.ErrNotEncrypted)
	wantErr(t, d.Encrypt(dir, key), syscall.ENOTEMPTY)
	wantErr(t, os.Remove(filepath.Join(dir, "child")), nil)

	wantErr(t, d.Encrypt(dir, key), nil)
	wantErr(t, os.WriteFile(filepath.Join(dir, "file"), []byte("text"), 0o600), nil)
	wantErr(t, d.Unlock(dir, otherKey), fscrypt.ErrWrongKey)
	wantLocked(false)
	for range 2 {
		wantErr(t, d.Lock(dir), nil)
		wantErr(t, d.Unlock(dir, otherKey), fscrypt.ErrWrongKey)
		wantLocked(true)
	}

	// Renaming and deleting need no key.
	wantErr(t, os.Rename(dir, dir+"2"), nil)
	dir += "2"
	for range 2 {
		wantErr(t, d.Unlock(dir, key), nil)
		wantLocked(false)
	}
	wantErr(t, d.Lock(dir), nil)
	wantErr(t, os.RemoveAll(dir), nil)
}
