package core

import (
	"os"
	"path/filepath"
	"testing"

	"redhen/provision/statedir"
)

// The public DHT is enabled until a keeper disables it, and it stays disabled if the setting's file
// is corrupt.
func TestPublicDHT_EnabledUntilDisabled(t *testing.T) {
	dir := t.TempDir()
	if !IsPublicDHTEnabled(dir) {
		t.Error("off as delivered")
	}
	for text, want := range map[string]bool{"off": false, "": false, "ofg\n": false, "off\n": false, "on\n": true, "a text that is far too long for it": false} {
		if err := os.WriteFile(filepath.Join(dir, statedir.PublicDHTSwitchFile), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := IsPublicDHTEnabled(dir); got != want {
			t.Errorf("%q: %v", text, got)
		}
	}
}
