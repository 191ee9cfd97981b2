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

// BenchmarkAnswers asks over a real connection; the figure includes the asker's share of the processor.
// net/http's server of files is the floor.
func BenchmarkAnswers(b *testing.B) {
	all := starterFiles(b, "club", "Choir", nil)
	all["static.html"] = strings.Repeat("<p>The hens are out and about, and the eggs are fresh.</p>\n", 70)
	dir := b.TempDir()
	w := newWorld(b, all)
	w.must(nil, os.WriteFile(filepath.Join(dir, "static.html"), []byte(all["static.html"]), 0o600))
	anew := http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		w.press.cache = newCache(cacheBytes)
		w.ServeHTTP(out, r)
	})
	b.Run("floor", func(b *testing.B) { measure(b, http.FileServer(http.Dir(dir)), "/static.html") })
	b.Run("static", func(b *testing.B) { measure(b, w, "/~eggs/static") })
	b.Run("markdown", func(b *testing.B) { measure(b, w, "/~eggs/") })
	b.Run("markdown-first", func(b *testing.B) { measure(b, anew, "/~eggs/") })
}

func measure(b *testing.B, h http.Handler, path string) {
	server := httptest.NewServer(h)
	defer server.Close()
	client := server.Client()
	client.Transport.(*http.Transport).DisableCompression = true
	before := processorTime(b)
	for b.Loop() {
		resp, err := client.Get(server.URL + path)
		if err != nil || resp.StatusCode != http.StatusOK {
			b.Fatal(resp, err)
		}
		io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
	}
	b.ReportMetric(float64(b.N)/(processorTime(b)-before).Seconds(), "answers/cpu-s")
}

func processorTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
