package appliancetest_test

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/photos/photolib"
	"redhen/appliance/files/space"
	"redhen/appliance/media/phototest"
)

// loadThumbnails returns how many of zoe's photos have a thumbnail on the box, and how long it
// takes to load them all.
func loadThumbnails(t *testing.T, box *appliancetest.Box) (thumbnails int, took time.Duration) {
	t.Helper()
	fs := openZoeSpace(t, box)
	start := time.Now()
	order, err := photoLibraryOf(box).LoadTimeline(t.Context(), fs)
	must(t, err)
	for i := range order.Len() {
		if p := order.At(i); p.HasThumbnail && p.Width > 0 {
			jpeg, final, err := photoLibraryOf(box).Thumbnail(t.Context(), fs, p.Path)
			if err != nil || !final || len(jpeg) == 0 {
				t.Fatalf("%s at %s: final %v: %v", p.Path, box.Name, final, err)
			}
			thumbnails++
		}
	}
	return thumbnails, time.Since(start)
}

func openZoeSpace(t *testing.T, box *appliancetest.Box) *space.FS {
	t.Helper()
	fs, err := box.OpenUserSpace(t.Context(), "zoe")
	must(t, err)
	return fs
}

// TestThumbnails_CreatedOnceAndSurviveBoxLoss checks that the box that receives a photo creates its
// thumbnail for all houses, and that the thumbnails survive the loss of that box.
func TestThumbnails_CreatedOnceAndSurviveBoxLoss(t *testing.T) {
	withThreeHouses(t, func(t *testing.T, c threeHouseEnv) {
		for i, box := range []*appliancetest.Box{c.hill, c.hill, c.hill, c.mill} {
			box.MustWrite("zoe", fmt.Sprintf("/%d.jpg", i), phototest.Photo{ColourSeed: i, Width: 400, Height: 200, TakenAt: time.Now()}.JPEG())
		}
		c.hill.MustWrite("zoe", "/film.webm", []byte("no box decodes it"))
		time.Sleep(15 * time.Second)
		if oak, mill, hill := photoLibraryOf(c.oak).GeneratedThumbnailCount(), photoLibraryOf(c.mill).GeneratedThumbnailCount(), photoLibraryOf(c.hill).GeneratedThumbnailCount(); oak != 0 || mill != 1 || hill != 4 {
			t.Errorf("oak tried %d, mill %d, hill %d; want each what it took", oak, mill, hill)
		}
		if _, _, err := photoLibraryOf(c.oak).Thumbnail(t.Context(), openZoeSpace(t, c.oak), "/film.webm"); !errors.Is(err, photolib.ErrNoThumbnail) {
			t.Errorf("the film: %v", err)
		}
		must(t, photoLibraryOf(c.hill).UploadThumbnail(t.Context(), openZoeSpace(t, c.hill), "/film.webm", bytes.NewReader(phototest.Photo{}.JPEG())))

		c.hill.Destroy()
		c.oak.Stop()
		c.oak.Start()
		for _, box := range []*appliancetest.Box{c.oak, c.mill} {
			if thumbnails, took := loadThumbnails(t, box); thumbnails != 5 || took > time.Second {
				t.Errorf("after the fire %s has %d prints after %v", box.Name, thumbnails, took)
			}
		}
		if made := photoLibraryOf(c.oak).GeneratedThumbnailCount(); made != 0 {
			t.Errorf("after a start %d are made again", made)
		}
	})
}
