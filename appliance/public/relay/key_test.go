package relay

import (
	"os"
	"path/filepath"
	"testing"

	"redhen/provision/statedir"
)

func TestLoadOrCreateKey_PersistsKey(t *testing.T) {
	dir := t.TempDir()
	first, err := loadOrCreateKey(dir)
	if err != nil {
		t.Fatal(err)
	}
	again, err := loadOrCreateKey(dir)
	if err != nil {
		t.Fatal(err)
	}
	if first.BoxID() != again.BoxID() {
		t.Errorf("got %s at the second start, want %s", again.BoxID(), first.BoxID())
	}
	fi, err := os.Stat(filepath.Join(dir, statedir.KeyFile))
	if err != nil {
		t.Fatal(err)
	}
	if got := fi.Mode().Perm(); got != 0o600 {
		t.Errorf("key file has mode %o, want 600", got)
	}
}

func TestLoadOrCreateKey_KeepsCorruptFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, statedir.KeyFile)
	if err := os.WriteFile(path, []byte("garbage"), 0o600); err != nil {
		t.Fatal(err)
	}
	if k, err := loadOrCreateKey(dir); err == nil {
		t.Fatalf("garbage read as %v", k)
	}
	if b, _ := os.ReadFile(path); string(b) != "garbage" {
		t.Errorf("the file now holds %q", b)
	}
}
