// Package download sends the bytes of a file to whoever asked for them, in pieces that are large enough: with those of package http,
// of 32 KiB, most of a download's processor time goes into system calls.
package download

import (
	"io"
	"net/http"
	"time"
)

// maxWriteBytes is the most bytes of one write.
const maxWriteBytes = 256 << 10

// ServeContent is http.ServeContent for an answer whose Content-Type is set.
func ServeContent(w http.ResponseWriter, r *http.Request, modified time.Time, content io.ReadSeeker) {
	http.ServeContent(largeBufferWriter{w}, r, "", modified, content)
}

// Copy is io.Copy of so many bytes at most.
func Copy(w io.Writer, r io.Reader, size int64) (int64, error) {
	buffer := make([]byte, max(1, min(size, maxWriteBytes)))
	return io.CopyBuffer(struct{ io.Writer }{w}, io.LimitReader(r, size), buffer) // a ReadFrom of w would not use it
}

// largeBufferWriter is an answer that takes large pieces.
type largeBufferWriter struct{ http.ResponseWriter }

// ReadFrom is called by io.CopyN.
func (w largeBufferWriter) ReadFrom(r io.Reader) (int64, error) {
	if limited, ok := r.(*io.LimitedReader); ok {
		return Copy(w.ResponseWriter, limited, limited.N)
	}
	return io.Copy(w.ResponseWriter, r)
}
