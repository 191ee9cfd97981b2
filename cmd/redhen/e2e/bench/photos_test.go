//go:build bench

package bench

import (
	"bytes"
	"fmt"
	"image/jpeg"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"redhen/appliance/files/photolib"
	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/media/photometa"
	"redhen/appliance/media/phototest"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/raftnodetest"
)

// TestViewer_CPUTimeAndSwipe measures the full-screen image of a photo of 12 megapixels: the CPU
// time for generating it, and the wait for it after a swipe and at a second look.
func TestViewer_CPUTimeAndSwipe(t *testing.T) {
	requireTools(t, "vips", "vipsthumbnail", "heif-enc")
	const runs = 5
	c, dir := newCircle(t, t.TempDir()), writeSamplePhotos(t)
	b, server := c.boxes[0], newBaselineServer(t, c.houses[0])
	for _, format := range []string{"jpeg", "heic"} {
		d, sample := c.addUser(t, b, format).clientFor(b), filepath.Join(dir, "photo."+format)
		browser := d.newWebSession(t)
		address := func(route string, n int) string {
			return fmt.Sprintf("%s/%s/%s/%d.%s", d.baseURL, route, d.login, n, format)
		}
		content, err := os.ReadFile(sample)
		must(t, err)
		for n := range runs + 1 {
			content = append(content, phototest.ISOBox("free")...) // identical files would be shown as one photo
			must(t, d.putFile(fmt.Sprint(n, ".", format), &io.LimitedReader{R: bytes.NewReader(content), N: int64(len(content))}))
			must(t, httpGet(browser, address("print", n), io.Discard)) // so that no thumbnail is generated later
		}
		var spent, baseline []time.Duration
		for n := range runs {
			before := b.process().cpuTimeWithChildren(t)
			getFullScreenImage(t, browser, address("screen", n))
			spent, baseline = append(spent, b.process().cpuTimeWithChildren(t)-before), append(baseline, libvipsCPUTime(t, sample))
		}
		printMeasurement("viewer_"+format, median(spent).Seconds(), "s", median(baseline).Seconds())

		must(t, httpGet(browser, address("photo", runs-1), io.Discard))
		time.Sleep(2 * time.Second) // the user looks at the photo
		var next []byte
		swipe := timeCall(func() { next = getFullScreenImage(t, browser, address("screen", runs)) })
		again := timeCall(func() { getFullScreenImage(t, browser, address("screen", 0)) })
		floor := milliseconds(medianDuration(11, server.addFile(t, bytes.NewReader(next))))
		printMeasurement("viewer_"+format+"_swipe", milliseconds(swipe), "ms", floor)
		printMeasurement("viewer_"+format+"_again", milliseconds(again), "ms", floor)
	}
}

// writeSamplePhotos returns a folder with photo.jpeg and photo.heic. Both show enlarged noise, which
// makes the files about as large as those of a phone.
func writeSamplePhotos(t *testing.T) (dir string) {
	dir = t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "noise.jpeg"), phototest.Photo{Width: 1008, Height: 756, WithNoise: true}.JPEG(), 0o600))
	runCommands(t, `vips resize %[1]s/noise.jpeg %[1]s/photo.jpeg[Q=89,strip] 4
		heif-enc -q 45 -p preset=ultrafast -t 320 -o %[1]s/photo.heic %[1]s/photo.jpeg`, dir)
	return dir
}

func getFullScreenImage(t *testing.T, browser *http.Client, address string) []byte {
	var body bytes.Buffer
	must(t, httpGet(browser, address, &body))
	if size, err := jpeg.DecodeConfig(bytes.NewReader(body.Bytes())); err != nil || size.Width != photolib.FullScreenLongSidePixels {
		t.Fatalf("%s is %d pixels wide: %v", address, size.Width, err)
	}
	return body.Bytes()
}

// libvipsCPUTime returns the CPU time in which libvips makes an image of the same size and quality.
func libvipsCPUTime(t *testing.T, path string) time.Duration {
	cmd := exec.Command("vipsthumbnail", path, "--size", fmt.Sprint(photolib.FullScreenLongSidePixels), "-o", path+".jpg[Q=80,strip]")
	must(t, cmd.Run())
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

// cpuTimeWithChildren adds the CPU time of the finished child processes, which the kernel reports
// in ticks of 10 ms (cutime and cstime in proc_pid_stat(5)).
func (p processID) cpuTimeWithChildren(t *testing.T) time.Duration {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p))
	must(t, err)
	afterName := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	var userTicks, systemTicks time.Duration
	_, err = fmt.Sscan(afterName[13]+" "+afterName[14], &userTicks, &systemTicks)
	must(t, err)
	return p.cpuTime(t) + (userTicks+systemTicks)*10*time.Millisecond
}

// TestLibrary_Memory measures the memory of a box with 250,000 photos: after the first page, at rest,
// and while a user uploads, browses and searches. The baseline is the box without photos.
func TestLibrary_Memory(t *testing.T) {
	requireTools(t)
	b := newCircle(t, t.TempDir()).boxes[0]
	appPassword, err := boxapi.AddAppPassword.Call(t.Context(), b.Client, boxapi.AddAppPasswordRequest{Login: "keeper-" + b.name, Label: "laptop"})
	must(t, err)
	d := testUser{"keeper-" + b.name, appPassword.Password}.clientFor(b)
	browser := d.newWebSession(t)
	must(t, d.putFile("note", randomData(100)))
	start := func() {
		b.startProcess(t)
		eventually(t, func() error { return httpGet(browser, d.baseURL+"/photos", io.Discard) })
	}
	b.Stop()
	start()
	baseline := b.process().anonMemoryMiB(t)
	b.Stop()
	b.fillPhotoLibrary(t, 250_000)
	t.Parallel() // the rest mostly waits
	start()
	printMeasurement("library_memory_at_start", b.process().anonMemoryMiB(t), "MiB", baseline)
	time.Sleep(47 * time.Second) // the box releases memory after an idle period between two polls, 15 s apart
	printMeasurement("library_memory", b.process().anonMemoryMiB(t), "MiB", baseline)
	inUse := 0.0
	for n := range 5 {
		photo := phototest.Photo{ColourSeed: n}.JPEG()
		must(t, d.putFile(fmt.Sprint(n, ".jpg"), &io.LimitedReader{R: bytes.NewReader(photo), N: int64(len(photo))}))
		for _, path := range []string{"/photos?to=2015", "/photos?q=Paris"} {
			var page strings.Builder
			if must(t, httpGet(browser, d.baseURL+path, &page)); strings.Count(page.String(), "/IMG_20") < 100 {
				t.Fatalf("%s does not show the photos:\n%.3000s", path, page.String())
			}
			inUse = max(inUse, b.process().anonMemoryMiB(t))
		}
	}
	printMeasurement("library_memory_in_use", inUse, "MiB", baseline)
}

// fillPhotoLibrary writes the state of a stopped box as if it had imported photos from 10,000 spots
// around Paris and had generated their thumbnails. The files and thumbnails hold no real images.
func (b *testBox) fillPhotoLibrary(t *testing.T, count int) {
	defer debug.FreeOSMemory()
	takenAt := func(n int) time.Time { return time.Date(2010, 1, 1, 0, 30*n, 0, 0, time.UTC) }
	state := b.spaceStatePath(t)
	versions, err := raftnodetest.AddNamedFilesToState(state, count, func(n int) (folder, name string) {
		return takenAt(n).Format("Photos 2006-01"), takenAt(n).Format("IMG_20060102_150405.jpg")
	})
	must(t, err)
	b.fillThumbnailStore(t, state, versions, takenAt)
}

// fillThumbnailStore gives each of the file versions in a space's state a thumbnail, a date and a place.
func (b *testBox) fillThumbnailStore(t *testing.T, state string, versions []catalog.WriteID, takenAt func(n int) time.Time) {
	shard, _, _ := strings.Cut(filepath.Base(state), "-")
	store := thumbstore.Open(thumbstore.Config{Path: filepath.Join(b.StateDir, statedir.ThumbnailsDir, shard)})
	defer store.Close()
	for n, version := range versions {
		key, spot := thumbstore.KeyForVersion(version), n*10_000/len(versions)
		e := thumbstore.Entry{ContentHash: uint64(key), TakenUnix: takenAt(n).Unix(), Width: 4032, Height: 3024, ParserVersion: thumbstore.CurrentParserVersion, Keywords: thumbstore.NoKeywords}
		e.Details.Position = thumbstore.NewPosition(photometa.Location{Latitude: 48.4 + float64(spot/100)/100, Longitude: 1.9 + float64(spot%100)/100})
		must(t, store.Put(key, e, []byte("thumbnail")))
	}
}
