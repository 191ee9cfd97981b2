//go:build bench

package bench

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// baselineServer is Go's [http.FileServer], running in the house of a box. It provides the baseline
// for requests on the LAN.
type baselineServer struct {
	processID
	dir, baseURL string
	httpClient   *http.Client
}

func newBaselineServer(t *testing.T, h houseNamespace) baselineServer {
	self, err := os.Executable()
	must(t, err)
	p := baselineServer{dir: t.TempDir(), baseURL: fmt.Sprintf("http://%s:8081/", h.lanAddr), httpClient: newHTTPClient()}
	p.processID = h.startProgram(t, self, "-serve", p.dir)
	eventually(t, func() error { return httpGet(p.httpClient, p.baseURL, io.Discard) })
	return p
}

// addFile stores the content on the server and returns a function that downloads it.
func (s baselineServer) addFile(t *testing.T, content io.Reader) (fetch func()) {
	f, err := os.CreateTemp(s.dir, "")
	must(t, err)
	defer f.Close()
	_, err = io.Copy(f, content)
	must(t, err)
	return func() { must(t, httpGet(s.httpClient, s.baseURL+filepath.Base(f.Name()), io.Discard)) }
}

// compareLatency returns the median duration of a request, and the median time to download the same
// response body from the baseline server. The response must contain wantText.
func (s baselineServer) compareLatency(t *testing.T, wantText string, request func(io.Writer) error) (latency, baseline time.Duration) {
	var body bytes.Buffer
	must(t, request(&body))
	if !bytes.Contains(body.Bytes(), []byte(wantText)) {
		t.Fatalf("an answer lacks %q: %.500s", wantText, body.Bytes())
	}
	return medianDuration(51, func() { must(t, request(io.Discard)) }), medianDuration(51, s.addFile(t, &body))
}

// TestLists_FolderListingLatency measures listing a folder of 1,000 files over the LAN.
func TestLists_FolderListingLatency(t *testing.T) {
	requireTools(t, "rclone")
	const files = 1000
	c := newCircle(t, t.TempDir())
	d, p := c.addUser(t, c.boxes[0], "mia").clientFor(c.boxes[0]), newBaselineServer(t, c.houses[0])
	d.putMany(t, "notes", files, 1000, d.putFile)
	time.Sleep(4 * time.Second) // let the box flush the new files to its on-disk database before measuring
	latency, baseline := p.compareLatency(t, "note 99.dat", func(w io.Writer) error { return d.davRequestNoBody("PROPFIND", "notes", w) })
	printMeasurement("list_by_program", milliseconds(latency), "ms", milliseconds(baseline))
	rclone := newRcloneServer(t, c.houses[0], d.testUser, files)
	latency, baseline = d.listingLatency(t, files), rclone.listingLatency(t, files)
	printMeasurement("list_beside_rclone", milliseconds(latency), "ms", milliseconds(baseline))
	browser := d.newWebSession(t)
	latency, baseline = p.compareLatency(t, "note 99.dat", func(w io.Writer) error { return httpGet(browser, d.folderPageURL("notes"), w) })
	printMeasurement("list_by_page", milliseconds(latency), "ms", milliseconds(baseline))
}

// TestText_LegacyEncodingLatency measures downloading a text of 30 kB in Windows-1252, whose
// encoding the box has to detect for the Content-Type header.
func TestText_LegacyEncodingLatency(t *testing.T) {
	requireTools(t)
	c := newCircle(t, t.TempDir())
	d, p := c.addUser(t, c.boxes[0], "mia").clientFor(c.boxes[0]), newBaselineServer(t, c.houses[0])
	text := strings.NewReader(strings.Repeat("Viele sch\xf6ne Gr\xfc\xdfe aus K\xf6ln!\r\n", 1000))
	must(t, d.putFile("letter.txt", &io.LimitedReader{R: text, N: text.Size()}))
	get := func(w io.Writer) error {
		header, err := d.davRequest(http.MethodGet, "letter.txt", nil, w)
		if got := header.Get("Content-Type"); err == nil && !strings.HasSuffix(got, "windows-1252") {
			err = fmt.Errorf("the content type is %q", got)
		}
		return err
	}
	first := timeCall(func() { must(t, get(io.Discard)) })
	latency, baseline := p.compareLatency(t, "Viele", get)
	printMeasurement("text_not_utf8_first", milliseconds(first), "ms", milliseconds(baseline))
	printMeasurement("text_not_utf8", milliseconds(latency), "ms", milliseconds(baseline))
}

// TestDownload_CPUTimePerGB measures the CPU time for serving 1 GB over the LAN, both on the first
// read after a start and on the next read.
func TestDownload_CPUTimePerGB(t *testing.T) {
	requireTools(t)
	const size = 1e9
	c := newCircle(t, t.TempDir())
	b := c.boxes[0]
	d, p := c.addUser(t, b, "mia").clientFor(b), newBaselineServer(t, b.houseNamespace)
	baseline := p.cpuTimeDuring(t, p.addFile(t, randomData(size))).Seconds()
	must(t, d.putFile("film", randomData(size)))
	download := func(name string) {
		eventually(t, func() error { return d.checkExists("film") })
		printMeasurement(name, b.process().cpuTimeDuring(t, func() { must(t, d.davRequestNoBody(http.MethodGet, "film", io.Discard)) }).Seconds(), "s/GB", baseline)
	}
	b.Stop()
	b.startProcess(t)
	download("download_first")
	download("download")
	b.Stop()
	t.Setenv("GODEBUG", "cpu.sha=off") // disable the CPU's SHA instructions, which a Raspberry Pi 4 lacks
	b.startProcess(t)
	download("download_first_without_sha")
}
