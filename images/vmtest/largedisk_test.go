//go:build night

package vmtest

import (
	"path/filepath"
	"testing"
	"time"

	"redhen/images/layout"
	"redhen/provision/testtier"
)

// TestFirstBoot_LargeDiskIsAsFastAsSmallCard boots from a fresh 8 GB card and from a fresh 4 TB
// disk in turn, and compares the times to the first page. The box then stores files on the large
// disk and loses power. After its next boot, e2fsck must find the file system sound.
func TestFirstBoot_LargeDiskIsAsFastAsSmallCard(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	testtier.RequireTool(t, "e2fsck")
	const small, large, maxRatio, rounds = 8e9, 4e12, 1.5, 2
	freshDisk := func(size int64) Config {
		c := Config{Board: layout.AMD64, DiskImagePath: filepath.Join(t.TempDir(), "disk"), Dir: t.TempDir()}
		if err := WriteCardImage(imagePath(t, c.Board), c.DiskImagePath, size); err != nil {
			t.Fatal(err)
		}
		return c
	}
	var smallTime, largeTime time.Duration
	for range rounds {
		smallTime += timeToFirstResponse(t, freshDisk(small)) / rounds
		largeTime += timeToFirstResponse(t, freshDisk(large)) / rounds
	}
	t.Logf("to the first page: 8 GB %.1f s, 4 TB %.1f s", smallTime.Seconds(), largeTime.Seconds())
	if ratio := float64(largeTime) / float64(smallTime); ratio > maxRatio {
		t.Errorf("the large disk takes %.2f times as long as the small card", ratio)
	}

	c := freshDisk(large)
	c.DirectBoot = true
	c, m := startClaimedBox(t, c)
	const files = 4
	for i := range files {
		putFile(t, m, testFileName(i), largeFileContent(i))
	}
	m.CutPower()
	m = startMachine(t, c)
	waitForPage(t, m, "/healthz", "ok")
	for i := range files {
		checkFile(t, m, testFileName(i), largeFileContent(i))
	}

	// The kernel has replayed the journal. e2fsck cannot do that here, because it forgets the offset
	// of the partition when it reopens a disk image after a replay.
	pressPowerButton(t, m)
	checkCleanFileSystem(t, c.DiskImagePath, layout.DataPartitionOffset)
}
