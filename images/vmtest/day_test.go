//go:build e2e

package vmtest

import (
	"path/filepath"
	"testing"
	"time"

	"redhen/images/layout"
)

// pace is how long a step of the day may take on a computer with much else to do.
const pace = 10 * time.Minute

// fresh is a card with the image.
func fresh(t *testing.T) string {
	t.Helper()
	disk := filepath.Join(t.TempDir(), "card")
	if err := Card(image(t, layout.AMD64), disk, cardSize); err != nil {
		t.Fatal(err)
	}
	return disk
}
