//go:build !race || long

package appliancetest_test

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/photos"
	"redhen/appliance/files/space"
	"redhen/appliance/media/phototest"
)

// grid returns how many of zoe's photos have a print at a box, and how long it takes to get them all.
func grid(t *testing.T, at *appliancetest.Box) (printed int, took time.Duration) {
	t.Helper()
	fs := zoes(t, at)
	begun := time.Now()
	order, err := at.Photos().Order(t.Context(), fs)
	must(t, err)
	for i := range order.Len() {
		if p := order.At(i); p.Printed && p.Width > 0 {
			jpeg, final, err := at.Photos().Print(t.Context(), fs, p.Path)
			if err != nil || !final || len(jpeg) == 0 {
				t.Fatalf("%s at %s: final %v: %v", p.Path, at.Name, final, err)
			}
			printed++
		}
	}
	return printed, time.Since(begun)
}

func zoes(t *testing.T, at *appliancetest.Box) *space.FS {
	t.Helper()
	fs, err := at.Files(t.Context(), "zoe")
	must(t, err)
	return fs
}

// The box that takes a photo makes its print for all houses, and they outlive it.
func TestPrintsAreMadeOnceAndOutliveTheirMaker(t *testing.T) {
	inCircle(t, func(t *testing.T, c houses) {
		for i, at := range []*appliancetest.Box{c.hill, c.hill, c.hill, c.mill} {
			at.Write("zoe", fmt.Sprintf("/%d.jpg", i), phototest.Photo{Seed: i, Width: 400, Height: 200, When: time.Now()}.JPEG())
		}
		c.hill.Write("zoe", "/film.webm", []byte("no box decodes it"))
		time.Sleep(15 * time.Second)
		if oak, mill, hill := c.oak.Photos().Made(), c.mill.Photos().Made(), c.hill.Photos().Made(); oak != 0 || mill != 1 || hill != 4 {
			t.Errorf("oak tried %d, mill %d, hill %d; want each what it took", oak, mill, hill)
		}
		if _, _, err := c.oak.Photos().Print(t.Context(), zoes(t, c.oak), "/film.webm"); !errors.Is(err, photos.ErrNone) {
			t.Errorf("the film: %v", err)
		}
		must(t, c.hill.Photos().Offer(t.Context(), zoes(t, c.hill), "/film.webm", bytes.NewReader(phototest.Photo{}.JPEG())))

		c.hill.Burn()
		c.oak.Stop()
		c.oak.Start()
		for _, at := range []*appliancetest.Box{c.oak, c.mill} {
			if printed, took := grid(t, at); printed != 5 || took > time.Second {
				t.Errorf("after the fire %s has %d prints after %v", at.Name, printed, took)
			}
		}
		if made := c.oak.Photos().Made(); made != 0 {
			t.Errorf("after a start %d are made again", made)
		}
	})
}
