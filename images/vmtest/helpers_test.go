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

// onFAT changes the FAT of a card.
func onFAT(t *testing.T, disk string, change func(*card.FAT) error) {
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

// until waits for something of a machine, patiently.
func until(t *testing.T, m *Machine, what string, wanted func() bool) {
	t.Helper()
	begin := time.Now()
	ctx, end := context.WithTimeout(t.Context(), 2*patience)
	defer end()
	if err := m.Until(ctx, wanted); err != nil {
		t.Fatalf("wait until %s: %v", what, err)
	}
	t.Logf("%s after %.1f s", what, time.Since(begin).Seconds())
}
