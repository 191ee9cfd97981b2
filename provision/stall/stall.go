// Package stall ends transfers whose other side has stopped sending or receiving.
//
// Only the time for which one read or write is blocked counts. A slow transfer may therefore take
// days, and a long poll or a WebSocket may stay quiet.
package stall

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Timeout is how long a read may deliver nothing, and how long a write of maxWriteBytes may take.
const Timeout = time.Minute

const maxWriteBytes = 128 << 10

// watchdog interrupts blocked calls. It sets a deadline only once the time is up, so handlers can
// set deadlines of their own.
type watchdog struct {
	timeout time.Duration

	mu           sync.Mutex
	setDeadlines []func(time.Time) error // their errors only mean that deadlines are unsupported
}

func (d *watchdog) watch() *time.Timer { return time.AfterFunc(d.timeout, d.interrupt) }

func (d *watchdog) interrupt() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, set := range d.setDeadlines {
		set(time.Unix(1, 0))
	}
}

// disarm must be called before a handler returns, because its ResponseWriter is invalid afterwards.
func (d *watchdog) disarm() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.setDeadlines = nil
}

func (d *watchdog) write(w io.Writer, b []byte) (sent int, err error) {
	timer := d.watch()
	defer timer.Stop()
	if len(b) == 0 {
		return w.Write(b)
	}
	for part := range slices.Chunk(b, maxWriteBytes) {
		n, err := w.Write(part)
		if sent += n; err != nil {
			return sent, err
		}
		timer.Reset(d.timeout)
	}
	return sent, nil
}

// Handler ends the requests to next whose body or response stalls. The read or write then fails
// with [os.ErrDeadlineExceeded]. An HTTP/2 server must also set WriteByteTimeout.
func Handler(next http.Handler) http.Handler {
	bulkSlots := make(chan struct{}, maxBulkTransfers)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		timeout := Timeout
		if strings.HasPrefix(r.Header.Get("Content-Type"), "multipart/form-data") {
			timeout *= 2 // a phone pauses while it is locked, and a form cannot resume
		}
		body, controller, watched := NewBody(w, r.Body, timeout), http.NewResponseController(w), *r
		if r.Body != http.NoBody {
			watched.Body = body
		}
		// A write also reads, because net/http first discards the rest of the body.
		out := &writer{ResponseWriter: w, watchdog: newWatchdog(Timeout, controller.SetWriteDeadline, controller.SetReadDeadline)}
		if s, ok := r.Context().Value(socketKey{}).(socket); ok && r.ProtoMajor == 1 {
			out.startBulk = func() *bulkTransfer { return startBulkTransfer(s, bulkSlots, out.interrupt) }
		}
		defer out.finish()
		defer body.Stop()
		if next.ServeHTTP(out, &watched); out.isHijacked || r.ProtoMajor != 1 {
			return
		}
		controller.SetWriteDeadline(time.Now().Add(out.finalFlushTimeout())) // net/http still has to flush and to discard
		if r.Body != http.NoBody && !body.hasEnded.Load() {
			controller.SetReadDeadline(time.Now().Add(Timeout / 2))
		}
	})
}

func newWatchdog(timeout time.Duration, setDeadlines ...func(time.Time) error) *watchdog {
	return &watchdog{timeout: timeout, setDeadlines: setDeadlines}
}

// Body is a request body whose reads fail when they are blocked for too long.
type Body struct {
	io.ReadCloser
	watchdog *watchdog
	hasEnded atomic.Bool
}

// NewBody watches the body of the request that w answers. The handler must defer [Body.Stop].
func NewBody(w http.ResponseWriter, body io.ReadCloser, timeout time.Duration) *Body {
	return &Body{ReadCloser: body, watchdog: newWatchdog(timeout, http.NewResponseController(w).SetReadDeadline)}
}

// Stop ends the watch.
func (b *Body) Stop() { b.watchdog.disarm() }

func (b *Body) Read(p []byte) (int, error) {
	defer b.watchdog.watch().Stop()
	n, err := b.ReadCloser.Read(p)
	b.hasEnded.Store(err != nil)
	return n, err
}

type writer struct {
	http.ResponseWriter
	*watchdog
	isHijacked bool
	sentBytes  int64                // counted until a bulk transfer starts
	startBulk  func() *bulkTransfer // nil if the connection does not support bulk transfers
	bulk       *bulkTransfer        // nil until one has started
}

func (w *writer) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *writer) Write(b []byte) (int, error) {
	isLarge := len(b) > maxWriteBytes && w.sentBytes >= bulkThresholdBytes
	if isLarge && w.bulk == nil && w.startBulk != nil {
		w.bulk = w.startBulk()
	}
	if w.bulk != nil {
		return w.bulk.write(w.ResponseWriter, b)
	}
	w.sentBytes += int64(len(b))
	return w.write(w.ResponseWriter, b)
}

// finalFlushTimeout returns how long net/http may take to send the last bytes of the response. They
// wait behind everything that the kernel has queued.
func (w *writer) finalFlushTimeout() time.Duration {
	if w.bulk != nil {
		return Timeout * bulkUnsentBytes / maxWriteBytes
	}
	return Timeout
}

// finish must be called before the handler returns.
func (w *writer) finish() {
	w.disarm()
	if w.bulk != nil {
		w.bulk.finish()
	}
}

// WriteHeader closes the connection after status 503. Clients that a full box has refused would
// otherwise use up its connections.
func (w *writer) WriteHeader(status int) {
	if status == http.StatusServiceUnavailable {
		w.Header().Set("Connection", "close")
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *writer) FlushError() error {
	flush := http.NewResponseController(w.ResponseWriter).Flush
	if w.bulk != nil {
		return w.bulk.flush(flush)
	}
	defer w.watch().Stop()
	return flush()
}

func (w *writer) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, buffer, err := http.NewResponseController(w.ResponseWriter).Hijack()
	if w.isHijacked = err == nil; err != nil {
		return nil, nil, err
	}
	return WatchWrites(c), buffer, nil
}

// WatchWrites returns a connection that fails if a write stalls.
func WatchWrites(c net.Conn) net.Conn { return conn{c, newWatchdog(Timeout, c.SetDeadline)} }

type conn struct {
	net.Conn
	watchdog *watchdog
}

func (c conn) Write(b []byte) (int, error) { return c.watchdog.write(c.Conn, b) }
