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
	// autoDiscardBytes is how many unread bytes package http throws away by itself.
	autoDiscardBytes = 256 << 10
	// readIdleTimeout is how long the next bytes are waited for.
	readIdleTimeout = 5 * time.Second
	// maxDrainTime is how long anybody is listened to. Only who is logged in hears that there is no
	// room, and is listened to until the end: many programs read nothing before they have sent all.
	maxDrainTime = 30 * time.Second
)

// Handler returns next with refusals that arrive.
func Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor != 1 || r.ContentLength >= 0 && r.ContentLength < autoDiscardBytes {
			next.ServeHTTP(w, r)
			return
		}
		a := &errorBufferingWriter{ResponseWriter: w, requestBody: &trackedBody{ReadCloser: r.Body}}
		tracked := *r
		tracked.Body = a.requestBody
		next.ServeHTTP(a, &tracked)
		if a.errorStatus != 0 {
			a.sendAndDrain()
		}
	})
}

// trackedBody knows whether more of it may come.
type trackedBody struct {
	io.ReadCloser
	finished atomic.Bool
}

// Read reads, and notes the end.
func (b *trackedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil {
		b.finished.Store(true)
	}
	return n, err
}

// errorBufferingWriter holds an early refusal back until its length is known.
type errorBufferingWriter struct {
	http.ResponseWriter
	requestBody *trackedBody
	errorStatus int // its status; zero: nothing is held back
	errorBody   bytes.Buffer
}

// WriteHeader begins the answer.
func (a *errorBufferingWriter) WriteHeader(status int) {
	switch {
	case a.errorStatus != 0:
	case status >= http.StatusBadRequest && !a.requestBody.finished.Load():
		a.errorStatus = status
	default:
		a.ResponseWriter.WriteHeader(status)
	}
}

// Write adds to it.
func (a *errorBufferingWriter) Write(p []byte) (int, error) {
	if a.errorStatus != 0 {
		return a.errorBody.Write(p)
	}
	return a.ResponseWriter.Write(p)
}

// FlushError sends what is not held back.
func (a *errorBufferingWriter) FlushError() error {
	if a.errorStatus != 0 {
		return nil
	}
	return http.NewResponseController(a.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (a *errorBufferingWriter) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// sendAndDrain sends the refusal, and listens until the other side stops.
func (a *errorBufferingWriter) sendAndDrain() {
	w, controller := a.ResponseWriter, http.NewResponseController(a.ResponseWriter)
	_ = controller.EnableFullDuplex() // else the first read below fails
	w.Header().Set("Content-Length", strconv.Itoa(a.errorBody.Len()))
	w.Header().Set("Connection", "close")
	w.WriteHeader(a.errorStatus)
	if _, err := a.errorBody.WriteTo(w); err != nil || controller.Flush() != nil {
		return
	}
	buf := make([]byte, 64<<10)
	for start := time.Now(); a.errorStatus == http.StatusInsufficientStorage || time.Since(start) < maxDrainTime; {
		if controller.SetReadDeadline(time.Now().Add(readIdleTimeout)) != nil {
			return
		}
		if _, err := a.requestBody.Read(buf); err != nil {
			return
		}
	}
}
