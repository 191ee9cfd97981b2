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

// stepTimeout is how long a step of the day may take on a computer with much else to do.
const stepTimeout = 10 * time.Minute

// newFlashedCard is a card with the image.
func newFlashedCard(t *testing.T) string {
	t.Helper()
	disk := filepath.Join(t.TempDir(), "card")
	if err := WriteCardImage(imagePath(t, layout.AMD64), disk, cardSize); err != nil {
		t.Fatal(err)
	}
	return disk
}

// editBootPartition changes the FAT of a card.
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

// waitUntil waits for something of a machine, patiently.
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
