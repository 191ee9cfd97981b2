//go:build night

package browser

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// flakyProxy is the connection between a phone and a box: it breaks once, after so many
// bytes, and is dead for a moment.
type flakyProxy struct {
	listener        net.Listener
	targetAddr      string
	breakAfterBytes int64
	outageDuration  time.Duration

	bytesSent atomic.Int64 // bytes from the phone
	stalled   atomic.Bool  // nothing comes back, and nothing breaks

	mu        sync.Mutex // guards conns and until
	conns     map[net.Conn]bool
	downUntil time.Time
}

func newFlakyProxy(t testing.TB, targetAddr string, breakAfterBytes int64, outage time.Duration) *flakyProxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := &flakyProxy{listener: listener, targetAddr: targetAddr, breakAfterBytes: breakAfterBytes, outageDuration: outage, conns: map[net.Conn]bool{}}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { l.forward(c) })
		}
	})
	t.Cleanup(func() {
		l.setStalled(false)
		listener.Close()
		l.breakConnections(0)
		wg.Wait()
	})
	return l
}

// URL is where the box's pages are for who comes over the line.
func (l *flakyProxy) URL() string { return "http://" + l.listener.Addr().String() }

// forward carries one connection, while the line is not dead.
func (l *flakyProxy) forward(phone net.Conn) {
	defer phone.Close()
	box, err := net.Dial("tcp", l.targetAddr)
	if err != nil {
		return
	}
	defer box.Close()
	l.mu.Lock()
	isDown := time.Now().Before(l.downUntil)
	l.conns[phone], l.conns[box] = true, true
	l.mu.Unlock()
	if isDown {
		return
	}
	go func() {
		io.Copy(stallingWriter{phone, l}, box) // ends with either
		phone.Close()
	}()
	buf := make([]byte, 32<<10)
	for {
		n, err := phone.Read(buf)
		if before := l.bytesSent.Add(int64(n)) - int64(n); before < l.breakAfterBytes && before+int64(n) >= l.breakAfterBytes {
			l.breakConnections(l.outageDuration)
			return
		}
		if _, writeErr := box.Write(buf[:n]); err != nil || writeErr != nil {
			return
		}
	}
}

// setStalled has the line carry nothing back, or go on.
func (l *flakyProxy) setStalled(on bool) { l.stalled.Store(on) }

// stallingWriter writes to a phone while its line is not held.
type stallingWriter struct {
	phoneConn net.Conn
	proxy     *flakyProxy
}

func (h stallingWriter) Write(b []byte) (int, error) {
	for h.proxy.stalled.Load() {
		time.Sleep(50 * time.Millisecond) // real connections
	}
	return h.phoneConn.Write(b)
}

// breakConnections breaks all connections; new ones are refused for so long.
func (l *flakyProxy) breakConnections(outage time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.downUntil = time.Now().Add(outage)
	for c := range l.conns {
		c.Close()
	}
	clear(l.conns)
}

// TestUpload_ResumesAfterConnectionBreak: a film of 30 MB goes on where it was when the line broke, and
// is not sent all over again.
func TestUpload_ResumesAfterConnectionBreak(t *testing.T) {
	box := newTestBox(t, t.TempDir(), "mill")
	p := newPhoneBrowser(t, "Anna", "")
	p.createCircle(box)
	const size, breakAt = 30 << 20, 13 << 20
	l := newFlakyProxy(t, box.HTTPAddr, breakAt, 2*time.Second)
	video := make([]byte, size)
	r := rand.New(rand.NewPCG(1, 2))
	for i := range video {
		video[i] = byte(r.Uint32())
	}
	path := filepath.Join(t.TempDir(), "film.mp4")
	if err := os.WriteFile(path, video, 0o600); err != nil {
		t.Fatal(err)
	}
	p.navigate(l.URL() + "/files")
	p.waitForText("Nothing is here yet")
	p.uploadFiles([]string{path})
	p.waitForText("“film.mp4” is here.")
	if sent := l.bytesSent.Load(); sent < size || sent > size+9<<20 {
		t.Errorf("%d bytes were sent for a film of %d", sent, size)
	}
	if got := p.download(box, "/get/anna/film.mp4"); !bytes.Equal(got, video) {
		t.Errorf("%d bytes are not those of the film", len(got))
	}
}
