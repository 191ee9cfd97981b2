package render

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// BenchmarkAnswers sends requests over a real connection, so the result includes the CPU time of
// the client. The file server of net/http is the baseline.
func BenchmarkAnswers(b *testing.B) {
	all := starterFiles(b, "club", "Choir", nil)
	all["static.html"] = strings.Repeat("<p>The hens are out and about, and the eggs are fresh.</p>\n", 70)
	dir := b.TempDir()
	w := newTestEnv(b, all)
	w.must(nil, os.WriteFile(filepath.Join(dir, "static.html"), []byte(all["static.html"]), 0o600))
	uncached := http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		w.renderer.cache = newLRUCache(maxCacheBytes)
		w.ServeHTTP(out, r)
	})
	b.Run("floor", func(b *testing.B) { benchmarkHandler(b, http.FileServer(http.Dir(dir)), "/static.html") })
	b.Run("static", func(b *testing.B) { benchmarkHandler(b, w, "/~eggs/static") })
	b.Run("markdown", func(b *testing.B) { benchmarkHandler(b, w, "/~eggs/") })
	b.Run("markdown-first", func(b *testing.B) { benchmarkHandler(b, uncached, "/~eggs/") })
}

func benchmarkHandler(b *testing.B, h http.Handler, path string) {
	server := httptest.NewServer(h)
	defer server.Close()
	client := server.Client()
	client.Transport.(*http.Transport).DisableCompression = true
	before := cpuTime(b)
	for b.Loop() {
		resp, err := client.Get(server.URL + path)
		if err != nil || resp.StatusCode != http.StatusOK {
			b.Fatal(resp, err)
		}
		io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
	}
	b.ReportMetric(float64(b.N)/(cpuTime(b)-before).Seconds(), "answers/cpu-s")
}

func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
