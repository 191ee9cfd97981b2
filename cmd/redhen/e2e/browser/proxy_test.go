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

	"redhen/provision/testtier/testkit"
)

// flakyProxy is a TCP proxy between a phone and a box. It breaks all connections once, after the
// phone has sent breakAfterBytes, and then refuses new ones for outageDuration.
type flakyProxy struct {
	listener        net.Listener
	targetAddr      string
	breakAfterBytes int64
	outageDuration  time.Duration

	bytesSent atomic.Int64 // by the phone
	stalled   atomic.Bool  // responses are held back, but connections stay open

	mu        sync.Mutex // guards conns and downUntil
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

// URL returns the base URL of the box's pages through the proxy.
func (p *flakyProxy) URL() string { return "http://" + p.listener.Addr().String() }

// forward forwards one connection to the box. During an outage it closes the connection at once.
func (p *flakyProxy) forward(phone net.Conn) {
	defer phone.Close()
	box, err := net.Dial("tcp", p.targetAddr)
	if err != nil {
		return
	}
	defer box.Close()
	p.mu.Lock()
	isDown := time.Now().Before(p.downUntil)
	p.conns[phone], p.conns[box] = true, true
	p.mu.Unlock()
	if isDown {
		return
	}
	go func() {
		io.Copy(stallingWriter{phone, p}, box) // returns when either side closes
		phone.Close()
	}()
	buf := make([]byte, 32<<10)
	for {
		n, err := phone.Read(buf)
		if before := p.bytesSent.Add(int64(n)) - int64(n); before < p.breakAfterBytes && before+int64(n) >= p.breakAfterBytes {
			p.breakConnections(p.outageDuration)
			return
		}
		if _, writeErr := box.Write(buf[:n]); err != nil || writeErr != nil {
			return
		}
	}
}

// waitUntilResumed waits until the outage is over and the phone sends data again.
func (p *flakyProxy) waitUntilResumed(t testing.TB) {
	t.Helper()
	const resumedBytes = 256 << 10 // more than open connections can have read when they broke
	if !testkit.Poll(pageTimeout, 50*time.Millisecond, func() bool { return p.bytesSent.Load() >= p.breakAfterBytes+resumedBytes }) {
		t.Fatal("the upload did not resume after the outage")
	}
}

// setStalled sets whether the proxy holds back the responses of the box.
func (p *flakyProxy) setStalled(on bool) { p.stalled.Store(on) }

// stallingWriter writes to a phone, and blocks while its proxy is stalled.
type stallingWriter struct {
	phoneConn net.Conn
	proxy     *flakyProxy
}

func (w stallingWriter) Write(b []byte) (int, error) {
	for w.proxy.stalled.Load() {
		time.Sleep(50 * time.Millisecond) // polls, because the connections are real
	}
	return w.phoneConn.Write(b)
}

// breakConnections breaks all connections and refuses new ones for the given duration.
func (p *flakyProxy) breakConnections(outage time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.downUntil = time.Now().Add(outage)
	for c := range p.conns {
		c.Close()
	}
	clear(p.conns)
}

// TestUpload_ResumesAfterConnectionBreak checks that the upload of a 30 MB video resumes where the
// connection broke, instead of starting over.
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
	p.waitForText("No files yet")
	p.uploadFiles([]string{path})
	p.waitForText("“film.mp4” uploaded.")
	if sent := l.bytesSent.Load(); sent < size || sent > size+9<<20 {
		t.Errorf("%d bytes were sent for a film of %d", sent, size)
	}
	if got := p.download(box, "/get/anna/film.mp4"); !bytes.Equal(got, video) {
		t.Errorf("%d bytes are not those of the film", len(got))
	}
}

// TestUpload_ResumesAfterBoxIsKilled checks that the page continues an upload by itself, and does
// not send the acknowledged pieces again.
func TestUpload_ResumesAfterBoxIsKilled(t *testing.T) {
	box := newTestBox(t, t.TempDir(), "mill")
	p := newPhoneBrowser(t, "Anna", "")
	p.createCircle(box)
	const size, breakAt = 30 << 20, 20 << 20
	proxy := newFlakyProxy(t, box.HTTPAddr, breakAt, time.Hour)
	video := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(video)
	path := filepath.Join(t.TempDir(), "video.mp4")
	if err := os.WriteFile(path, video, 0o600); err != nil {
		t.Fatal(err)
	}
	p.navigate(proxy.URL() + "/files")
	p.waitForText("No files yet")
	p.uploadFiles([]string{path})
	p.waitForText("Connection lost.")
	box.Kill()
	proxy.breakConnections(0) // ends the outage
	box.restart(t)
	p.waitForText("“video.mp4” uploaded.")
	if sent := proxy.bytesSent.Load(); sent > size+9<<20 {
		t.Errorf("%d bytes were sent for a video of %d", sent, size)
	}
	if got := p.download(box, "/get/anna/video.mp4"); !bytes.Equal(got, video) {
		t.Errorf("the downloaded %d bytes differ from the video", len(got))
	}
}
