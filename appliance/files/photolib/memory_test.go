//go:build !race

package photolib_test

import (
	"runtime"
	"testing"

	"redhen/appliance/files/photolib"
	"redhen/provision/testtier"
)

// TestLibrary_MemoryPerPhoto guards the budget of 100 MiB for a box with 250,000 photos.
func TestLibrary_MemoryPerPhoto(t *testing.T) {
	testtier.LongOnly(t)
	const count, maxKeptBytes, maxRebuildBytes = 7_800, 340, 210
	d, dir := newLargeLibrary(t, count)
	d.Library = photolib.New(photolib.Config{ThumbnailDir: dir})
	if all := d.mustTimeline(); all.Len() != count || all.CountWithoutMetadata() > 0 {
		t.Fatalf("the timeline has %d photos, %d of them without metadata", all.Len(), all.CountWithoutMetadata())
	}
	first, before := d.Library, heapMegabytes() // the first library has loaded everything that libraries share
	d.Library = photolib.New(photolib.Config{ThumbnailDir: dir})
	d.mustTimeline()
	kept := int((heapMegabytes() - before) * 1e6 / count)
	runtime.KeepAlive(first)

	d.assertNoError(d.SetFavourite(t.Context(), d.fs, d.mustTimeline().At(0).Path, true))
	var start, end runtime.MemStats
	runtime.ReadMemStats(&start)
	d.mustTimeline()
	runtime.ReadMemStats(&end)
	rebuild := (end.TotalAlloc - start.TotalAlloc) / count
	if t.Logf("a photo keeps %d bytes, and a rebuild allocates %d", kept, rebuild); kept > maxKeptBytes || rebuild > maxRebuildBytes {
		t.Errorf("want at most %d and %d bytes", maxKeptBytes, maxRebuildBytes)
	}

	// Only the first change converts the folder's list of files.
	const maxUpdateBytes = 40
	for i := range 3 {
		d.assertNoError(d.SetFavourite(t.Context(), d.fs, d.mustTimeline().At(1+i).Path, true))
		runtime.ReadMemStats(&start)
		d.mustTimeline()
		runtime.ReadMemStats(&end)
	}
	kept = int((heapMegabytes() - before) * 1e6 / count)
	runtime.KeepAlive(first)
	runtime.KeepAlive(d)
	update := (end.TotalAlloc - start.TotalAlloc) / count
	if t.Logf("after updates, a photo keeps %d bytes, and an update allocates %d", kept, update); kept > maxKeptBytes || update > maxUpdateBytes {
		t.Errorf("want at most %d and %d bytes", maxKeptBytes, maxUpdateBytes)
	}
}
