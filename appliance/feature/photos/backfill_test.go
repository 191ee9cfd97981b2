package photos_test

import (
	"path/filepath"
	"testing"
	"time"

	"redhen/appliance/feature/photos"
	"redhen/appliance/feature/photos/thumbstore"
	"redhen/appliance/media/phototest"
	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

// TestRun_AddsDetailsToEntriesOfEarlierRelease starts a holder whose store has an entry without a
// location and a camera. The photo must become searchable there and at a box that does not hold the
// space, and it must keep its thumbnail.
func TestRun_AddsDetailsToEntriesOfEarlierRelease(t *testing.T) {
	withTestCluster(t, []ident.BoxID{"mill"}, func(t *testing.T, s *testCluster) {
		s.writeFile("/a.jpg", append(phototest.Photo{Latitude: 48.8584, Longitude: 2.2945, Make: "Apple", Model: "iPhone 15"}.JPEG(), make([]byte, manifest.MaxInlineSize)...))
		mill := &testBox{testCluster: s, Store: s.store, id: "mill", dir: t.TempDir()}
		old := thumbstore.Open(thumbstore.Config{Path: filepath.Join(mill.dir, testShard.String())})
		thumbnail := phototest.Photo{}.JPEG()
		s.assertNoError(old.Put(thumbstore.KeyForVersion(must(s.fs.Stat(t.Context(), "/a.jpg")).VersionID), thumbstore.Entry{ContentHash: 1}, thumbnail))
		old.Close()
		mill.start()
		guest := s.startBox("guest")
		countFound := func(b *testBox) int {
			o := b.mustTimeline()
			return o.Search(photos.Filter{SearchText: "Paris iPhone"}, photos.SearchLabels{Cameras: b.CameraNames(t.Context(), b.fs, o)}).Len()
		}
		if countFound(guest) != 0 {
			t.Fatal("the old entry already has details")
		}
		time.Sleep(10 * time.Minute)
		if countFound(mill) != 1 || countFound(guest) != 1 || mill.GeneratedThumbnailCount() != 0 || string(mill.mustThumbnail("/a.jpg")) != string(thumbnail) {
			t.Errorf("the holder finds %d and the other box %d; %d thumbnails were generated", countFound(mill), countFound(guest), mill.GeneratedThumbnailCount())
		}
		mill.stop()
		mill.start()
		if n := mill.mustTimeline().CountWithOutdatedMetadata(); n != 0 || countFound(mill) != 1 {
			t.Errorf("after a restart, %d entries lack details and %d photos are found", n, countFound(mill))
		}
	})
}
