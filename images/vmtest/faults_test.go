//go:build e2e

package vmtest

import (
	"os"
	"testing"

	"redhen/images/card"
)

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
