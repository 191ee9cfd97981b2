//go:build night

package pihomes

import (
	"bytes"
	"fmt"
	"image"
	"image/jpeg"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"redhen/cmd/redhen/e2e/webdriver"
)

// photoDir holds the photographs of Debian's package mate-backgrounds. Dune, Wood, Storm and Blinds
// have the Exif data of their cameras, and GreenMeadow is a progressive JPEG.
const photoDir = "/usr/share/backgrounds/mate/nature"

// uploadPhotos adds files from photoDir on the Photos page of the box at origin.
func (p *phone) uploadPhotos(origin string, names []string) {
	p.t.Helper()
	var paths []string
	for _, name := range names {
		paths = append(paths, filepath.Join(photoDir, name))
	}
	p.open(origin + "/photos")
	must(p.t, p.field("files").ChooseFiles(paths...))
	p.waitForText(fmt.Sprintf("%d photos added.", len(names)))
}

// tile is a photo in the timeline.
type tile struct{ PageURL, ThumbnailURL string }

// checkPhotos checks that the timeline at origin shows exactly the named photos, that each
// thumbnail resembles its photo, and that each download is identical to the uploaded file.
func (p *phone) checkPhotos(origin string, names []string) {
	p.t.Helper()
	missing := map[string]string{} // file names by content
	for _, name := range names {
		content, err := os.ReadFile(filepath.Join(photoDir, name))
		must(p.t, err)
		missing[string(content)] = name
	}
	for _, tile := range p.openTimeline(origin, len(names)) {
		p.open(tile.PageURL)
		original, err := p.download(p.linkTarget("Download"))
		must(p.t, err)
		name, ok := missing[string(original)]
		if !ok {
			p.t.Fatalf("%s: the download of %d bytes is none of the remaining photos", tile.PageURL, len(original))
		}
		delete(missing, string(original))
		thumbnail, err := p.download(tile.ThumbnailURL)
		must(p.t, err)
		if got, want := p.meanColour(thumbnail), p.meanColour(original); !slices.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) < 12 }) {
			p.t.Errorf("the thumbnail of %s has the mean colour %.0f, want about %.0f", name, got, want)
		}
	}
}

// openTimeline opens the Photos page and waits until the browser shows count thumbnails.
func (p *phone) openTimeline(origin string, count int) (tiles []tile) {
	p.t.Helper()
	p.open(origin + "/photos")
	p.waitUntil("see the thumbnails", time.Second, func() (err error) {
		tiles, err = webdriver.RunScript[[]tile](p.Browser, `return [...document.querySelectorAll(".timeline .shots img")]
			.filter(img => img.naturalWidth > 0).map(img => ({PageURL: img.closest("a").href, ThumbnailURL: img.currentSrc}))`)
		if err == nil && len(tiles) != count {
			err = fmt.Errorf("the timeline shows %d photos, want %d", len(tiles), count)
		}
		return err
	})
	p.saveScreenshot("timeline")
	return tiles
}

// meanColour returns the mean red, green and blue of a JPEG image, from 0 to 255.
func (p *phone) meanColour(file []byte) []float64 {
	p.t.Helper()
	img, err := jpeg.Decode(bytes.NewReader(file))
	must(p.t, err)
	size, mean := img.Bounds().Size(), make([]float64, 3)
	for i := range size.X * size.Y {
		at := image.Pt(i%size.X, i/size.X)
		r, g, b, _ := img.At(at.X, at.Y).RGBA()
		for channel, value := range []uint32{r, g, b} {
			mean[channel] += float64(value>>8) / float64(size.X*size.Y)
		}
	}
	return mean
}
