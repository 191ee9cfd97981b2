//go:build e2e

package vmtest

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"redhen/images/disk/card"
	"redhen/images/layout"
)

// stepTimeout is how long one step of a scenario may take on a busy host.
const stepTimeout = 10 * time.Minute

// newFlashedCard returns the path of a new card that holds the PC image.
func newFlashedCard(t *testing.T) string {
	t.Helper()
	disk := filepath.Join(t.TempDir(), "card")
	if err := WriteCardImage(imagePath(t, layout.AMD64), disk, cardSize); err != nil {
		t.Fatal(err)
	}
	return disk
}

// editBootPartition opens the FAT boot partition of a card and calls change to modify it.
func editBootPartition(t *testing.T, disk string, change func(*card.FATPartition) error) {
	t.Helper()
	f, err := os.OpenFile(disk, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	fat, err := card.OpenFAT(f)
	if err != nil {
		t.Fatal(err)
	}
	if err := change(fat); err != nil {
		t.Fatal(err)
	}
}

// waitUntil waits until cond returns true. It fails the test after twice defaultTimeout.
func waitUntil(t *testing.T, m *Machine, what string, cond func() bool) {
	t.Helper()
	begin := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), 2*defaultTimeout)
	defer cancel()
	if err := m.WaitUntil(ctx, cond); err != nil {
		t.Fatalf("wait until %s: %v", what, err)
	}
	t.Logf("%s after %.1f s", what, time.Since(begin).Seconds())
}
