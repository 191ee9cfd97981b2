package boot

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/raftnode/storage/chunk"
)

// benchClient acts as the user anna's clients and browser toward a box on the loopback interface.
type benchClient struct {
	b      *testing.B
	box    *testBox
	client *http.Client
	buffer []byte
}

func newBenchClient(b *testing.B) *benchClient {
	jar, _ := cookiejar.New(nil) // never fails
	realCosts := func(c *Config) { c.PasswordHashCost, c.RaftLogSegmentBytes = account.HashCost{}, 0 }
	a := &benchClient{b, startBox(b, b.TempDir(), realCosts), &http.Client{Jar: jar}, make([]byte, 1<<20)}
	a.box.createCircle(b)
	login := url.Values{"login": {"anna"}, "password": {testPassword}, "to": {"/me"}}
	a.doRequest("POST", "/login", strings.NewReader(login.Encode()), "Content-Type", "application/x-www-form-urlencoded")
	return a
}

// doRequest sends a request, reads the whole response, and returns the length of its body.
func (c *benchClient) doRequest(method, path string, body io.Reader, header ...string) int64 {
	r, err := http.NewRequest(method, "http://"+c.box.Addr()+path, body)
	if err != nil {
		c.b.Fatal(err)
	}
	r.SetBasicAuth("anna", testPassword)
	r.Header.Set("Origin", "http://"+r.Host)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	res, err := c.client.Do(r)
	if err != nil {
		c.b.Fatal(err)
	}
	defer res.Body.Close()
	n, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, res.Body, c.buffer)
	if err != nil || res.StatusCode >= 300 || res.Request.URL.Path == "/login" {
		c.b.Fatalf("%s %s: %s at %s, %v", method, path, res.Status, res.Request.URL.Path, err)
	}
	return n
}

// cpuTimePerOp runs a benchmark loop and returns the CPU time of one iteration. It excludes the
// time of the calling thread, which acts as the client.
func cpuTimePerOp(b *testing.B, iteration func()) time.Duration {
	const rusageThread = 1 // RUSAGE_THREAD
	if runtime.GOOS != "linux" {
		b.Skip("only Linux reports the CPU time of a thread")
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	used := func(who int) time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(who, &u); err != nil {
			b.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	b.ReportAllocs()
	before := used(syscall.RUSAGE_SELF) - used(rusageThread)
	for b.Loop() {
		iteration()
	}
	return (used(syscall.RUSAGE_SELF) - used(rusageThread) - before) / time.Duration(b.N)
}

// BenchmarkThousandNames lists a folder of 1,000 photos through each frontend of a complete box.
func BenchmarkThousandNames(b *testing.B) {
	a := newBenchClient(b)
	a.doRequest("MKCOL", "/dav/anna/Summer", nil)
	for i := range 1000 {
		a.doRequest("PUT", fmt.Sprintf("/dav/anna/Summer/IMG_%04d.jpg", i), strings.NewReader(strings.Repeat("x", 1000+i)), "X-OC-Mtime", fmt.Sprint(1_600_000_000+i*9000))
	}
	for _, frontend := range [][3]string{
		{"dav", "PROPFIND", "/dav/anna/Summer/"},
		{"apps", "PROPFIND", "/remote.php/dav/files/anna/Summer/"},
		{"page", "GET", "/files/anna/Summer"},
		{"picking", "GET", "/files/anna/Summer?pick"},
	} {
		b.Run(frontend[0], func(b *testing.B) {
			var n int64
			took := cpuTimePerOp(b, func() { n = a.doRequest(frontend[1], frontend[2], nil, "Depth", "1") })
			b.ReportMetric(took.Seconds()*1000, "cpu-ms/op")
			b.ReportMetric(float64(n), "answer-B")
		})
	}
}

// randomBytes returns size pseudo-random bytes, in which no two chunks are equal.
func randomBytes(size int) []byte {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

// BenchmarkDownload measures the CPU time per gigabyte downloaded. Set GODEBUG=cpu.sha=off to
// approximate a Raspberry Pi 4.
func BenchmarkDownload(b *testing.B) {
	a := newBenchClient(b)
	a.doRequest("MKCOL", "/dav/anna/Films", nil)
	a.doRequest("PUT", "/dav/anna/Films/film.mp4", bytes.NewReader(randomBytes(200<<20)))
	a.doRequest("PUT", "/dav/anna/photo.jpg", bytes.NewReader(randomBytes(3_500_000)))
	for _, frontend := range [][2]string{
		{"dav", "/dav/anna/Films/film.mp4"},
		{"apps", "/remote.php/dav/files/anna/Films/film.mp4"},
		{"page", "/get/anna/Films/film.mp4"},
		{"zip", "/zip/anna/Films"},
		{"photo", "/dav/anna/photo.jpg"},
	} {
		b.Run(frontend[0], func(b *testing.B) {
			var n int64
			took := cpuTimePerOp(b, func() { n = a.doRequest("GET", frontend[1], nil) })
			b.ReportMetric(took.Seconds()/float64(n)*1e9, "cpu-s/GB")
		})
	}
}

// BenchmarkUpload measures the CPU time per gigabyte of uploaded data that is new to the box. The
// client's time for writing is included.
func BenchmarkUpload(b *testing.B) {
	a, body, iteration := newBenchClient(b), randomBytes(100<<20), uint64(0)
	took := cpuTimePerOp(b, func() {
		iteration++
		for at := 0; at < len(body); at += chunk.MaxSize {
			binary.BigEndian.PutUint64(body[at:], iteration)
		}
		a.doRequest("PUT", fmt.Sprintf("/dav/anna/%d.mp4", iteration), bytes.NewReader(body))
	})
	b.ReportMetric(took.Seconds()/float64(len(body))*1e9, "cpu-s/GB")
}
