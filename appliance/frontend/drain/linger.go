// Package drain brings a refusal to a program that is still sending. A server that hangs up on
// unread bytes resets the connection, and the program reports a broken pipe instead of the answer
// (RFC 9112 §9.6). So the answer goes out whole and at once, and what still comes is thrown away.
package drain

import (
	"bytes"
	"io"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"
)

const (
	// small is how many unread bytes package http throws away by itself.
	small = 256 << 10
	// silence is how long the next bytes are waited for.
	silence = 5 * time.Second
	// patience is how long anybody is listened to. Only who is logged in hears that there is no
	// room, and is listened to until the end: many programs read nothing before they have sent all.
	patience = 30 * time.Second
)

// Handler returns next with refusals that arrive.
func Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor != 1 || r.ContentLength >= 0 && r.ContentLength < small {
			next.ServeHTTP(w, r)
			return
		}
		a := &answer{ResponseWriter: w, body: &body{ReadCloser: r.Body}}
		watched := *r
		watched.Body = a.body
		next.ServeHTTP(a, &watched)
		if a.refusal != 0 {
			a.deliver()
		}
	})
}

// body knows whether more of it may come.
type body struct {
	io.ReadCloser
	over atomic.Bool
}

// Read reads, and notes the end.
func (b *body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil {
		b.over.Store(true)
	}
	return n, err
}

// answer holds an early refusal back until its length is known.
type answer struct {
	http.ResponseWriter
	body    *body
	refusal int // its status; zero: nothing is held back
	text    bytes.Buffer
}

// WriteHeader begins the answer.
func (a *answer) WriteHeader(status int) {
	switch {
	case a.refusal != 0:
	case status >= http.StatusBadRequest && !a.body.over.Load():
		a.refusal = status
	default:
		a.ResponseWriter.WriteHeader(status)
	}
}

// Write adds to it.
func (a *answer) Write(p []byte) (int, error) {
	if a.refusal != 0 {
		return a.text.Write(p)
	}
	return a.ResponseWriter.Write(p)
}

// FlushError sends what is not held back.
func (a *answer) FlushError() error {
	if a.refusal != 0 {
		return nil
	}
	return http.NewResponseController(a.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (a *answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// deliver sends the refusal, and listens until the other side stops.
func (a *answer) deliver() {
	w, line := a.ResponseWriter, http.NewResponseController(a.ResponseWriter)
	_ = line.EnableFullDuplex() // else the first read below fails
	w.Header().Set("Content-Length", strconv.Itoa(a.text.Len()))
	w.Header().Set("Connection", "close")
	w.WriteHeader(a.refusal)
	if _, err := a.text.WriteTo(w); err != nil || line.Flush() != nil {
		return
	}
	buf := make([]byte, 64<<10)
	for began := time.Now(); a.refusal == http.StatusInsufficientStorage || time.Since(began) < patience; {
		if line.SetReadDeadline(time.Now().Add(silence)) != nil {
			return
		}
		if _, err := a.body.Read(buf); err != nil {
			return
		}
	}
}
