package core

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"redhen/provision/statedir"
)

// A malformed line is skipped and does not affect the other relays.
func TestLoadRentedRelays_SkipsMalformedLines(t *testing.T) {
	dir := t.TempDir()
	if got := loadRentedRelays(dir, slog.New(slog.DiscardHandler)); got != nil {
		t.Errorf("none were named: %v", got)
	}
	relay := "12D3KooWEyoppNCUx8Yx66oV9fJnriXwCcXwDDUA2kj6vnc6iDEp@192.0.2.7:4717"
	if err := os.WriteFile(filepath.Join(dir, statedir.RentedRelaysFile), []byte("nonsense\n"+relay+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := loadRentedRelays(dir, slog.New(slog.DiscardHandler)); len(got) != 1 || got[0].String() != relay {
		t.Errorf("got %v", got)
	}
}
