package appliance

import (
	"os"
	"path/filepath"
	"testing"

	"redhen/provision/statedir"
)

// Rule: the help of strangers is on until it is switched off, and stays off.
func TestPublicDHT_EnabledUntilDisabled(t *testing.T) {
	dir := t.TempDir()
	if !isPublicDHTEnabled(dir) {
		t.Error("off as delivered")
	}
	for text, want := range map[string]bool{"off": false, "": false, "ofg\n": false, "off\n": false, "on\n": true, "a text that is far too long for it": false} {
		if err := os.WriteFile(filepath.Join(dir, statedir.PublicDHTSwitchFile), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := isPublicDHTEnabled(dir); got != want {
			t.Errorf("%q: %v", text, got)
		}
	}
}
