package photolib_test

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"redhen/appliance/files/photolib"
	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

// newCameraFolder returns a library with n files from ten years in one folder. Every twentieth is a
// video whose time is in UTC, and so depends on the photos around it.
func newCameraFolder(b *testing.B, n int) *testEnv {
	d, dir := newTestEnv(b), b.TempDir()
	d.fs = space.New(space.Config{Store: storeWithShard{d.store}, Account: "ada"})
	folder := must(d.fs.Stat(b.Context(), must(d.fs.EnsureFolder(b.Context(), "/Camera")))).NodeID
	for i := range n {
		op := catalog.Op{Kind: catalog.Put, Dir: folder, Name: cameraFileName(i), Content: &manifest.Content{Size: 1, Inline: []byte{1}}}
		_, _, err := d.store.Write(b.Context(), "ada", op, 0)
		d.assertNoError(err)
	}
	store := thumbstore.Open(thumbstore.Config{Path: filepath.Join(dir, testShard.String())})
	defer store.Close()
	for i, f := range must(d.fs.List(b.Context(), "/Camera")) {
		key := thumbstore.KeyForVersion(f.VersionID)
		store.Put(key, thumbstore.Entry{
			ContentHash:    uint64(key),
			TakenUnix:      dateUTC(2016, 1, 1).Unix() + int64(i)*(10*365*24*3600/int64(n)),
			DateSource:     photometa.DateFromCapture,
			IsTakenTimeUTC: i%20 == 19,
			UTCOffset:      photometa.NewUTCOffset(time.Hour),
			ParserVersion:  thumbstore.CurrentParserVersion,
			Keywords:       thumbstore.NoKeywords,
		}, []byte("a print"))
	}
	d.Library = photolib.New(photolib.Config{ThumbnailDir: dir})
	return d
}

func cameraFileName(i int) string {
	if i%20 == 19 {
		return fmt.Sprintf("IMG_%07d.mp4", i)
	}
	return fmt.Sprintf("IMG_%07d.jpg", i)
}

// BenchmarkOneFolder measures the timeline right after one change, at a usual size and at ten times that.
func BenchmarkOneFolder(b *testing.B) {
	for _, n := range []int{10_000, 100_000} {
		d, count := newCameraFolder(b, n), 0
		run := func(name string, change func()) {
			step := func() {
				count++
				change()
				d.mustTimeline()
			}
			step()
			step()
			runWithCPUTime(b, fmt.Sprintf("%s/%d", name, n), step)
		}
		markFavourite := func(i int) { d.assertNoError(d.SetFavourite(b.Context(), d.fs, "/Camera/"+cameraFileName(i), true)) }
		run("upload", func() { d.writeFile(fmt.Sprintf("/Camera/%d.jpg", count), fmt.Append(nil, count)) })
		run("favourite photo", func() { markFavourite(count * 20 % n) })
		run("favourite video", func() { markFavourite(count*20%n + 19) })
	}
}
