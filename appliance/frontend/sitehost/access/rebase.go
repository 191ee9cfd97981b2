package access

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
)

// maxRewriteBytes bounds the pages and stylesheets whose addresses are looked at, in bytes. Larger ones go out as they are.
const maxRewriteBytes = 4 << 20

// sandboxWriter is an answer in the sandbox. It stays sealed whatever the site's side sets, and what its pages and
// stylesheets ask for from the top, such as /style.css, leads to the top of the site and not of the box.
type sandboxWriter struct {
	http.ResponseWriter
	// reserveMemory asks for memory. Without it, the answer goes out as it is.
	reserveMemory func(bytes int64) error
	base          string
	isHEAD        bool
	footer        string // ends every page

	status   int                         // zero until it is known
	rewrite  func([]byte, string) []byte // nil: bytes go straight out
	buffered []byte
}

// Unwrap is for http.ResponseController.
func (w *sandboxWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// WriteHeader implements http.ResponseWriter.
func (w *sandboxWriter) WriteHeader(status int) {
	if w.status != 0 {
		return
	}
	h := w.Header()
	setSandboxHeaders(h)
	w.status = status
	mediaType, _, _ := strings.Cut(h.Get("Content-Type"), ";")
	if mediaType == "application/pdf" { // not all browsers show one in a sandbox
		h.Set("Content-Disposition", "attachment")
	}
	if status == http.StatusOK || status == http.StatusNotFound {
		w.rewrite = map[string]func([]byte, string) []byte{"text/html": w.rewritePage, "text/css": rebaseStyle}[mediaType]
	}
	if w.rewrite != nil {
		h.Del("Content-Length")
		h.Del("Accept-Ranges")
	} else {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *sandboxWriter) rewritePage(text []byte, base string) []byte {
	return append(rebasePage(text, base), w.footer...)
}

// Write implements http.ResponseWriter.
func (w *sandboxWriter) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if w.rewrite != nil && w.canBuffer(len(w.buffered)+len(b)) {
		w.buffered = append(w.buffered, b...)
		return len(b), nil
	}
	w.sendBuffered()
	return w.ResponseWriter.Write(b)
}

// canBuffer reports whether there is memory to rewrite a text of that size.
func (w *sandboxWriter) canBuffer(size int) bool {
	return size <= maxRewriteBytes && w.reserveMemory(4*int64(size)) == nil
}

// FlushError is for http.ResponseController. What has to go out at once goes as it is.
func (w *sandboxWriter) FlushError() error {
	w.WriteHeader(http.StatusOK)
	w.sendBuffered()
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// sendBuffered sends what was held back.
func (w *sandboxWriter) sendBuffered() {
	if w.rewrite != nil {
		w.ResponseWriter.WriteHeader(w.status)
		w.ResponseWriter.Write(w.buffered) // the visitor has left, as the next write tells
		w.rewrite, w.buffered = nil, nil
	}
}

// finish ends the answer.
func (w *sandboxWriter) finish() {
	w.WriteHeader(http.StatusOK)
	if w.rewrite == nil || w.isHEAD {
		w.sendBuffered()
		return
	}
	switch w.Header().Get("Content-Encoding") {
	case "":
		w.buffered = w.rewrite(w.buffered, w.base)
	case "gzip":
		if plain, ok := w.gunzipBuffered(); ok {
			if changed := w.rewrite(plain, w.base); !bytes.Equal(changed, plain) {
				w.buffered = gzipBytes(changed)
			}
		}
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(w.buffered)))
	w.sendBuffered()
}

func (w *sandboxWriter) gunzipBuffered() ([]byte, bool) {
	r, err := gzip.NewReader(bytes.NewReader(w.buffered))
	if err != nil {
		return nil, false
	}
	size := int(binary.LittleEndian.Uint32(w.buffered[len(w.buffered)-4:]) & math.MaxInt32) // ISIZE of RFC 1952
	if !w.canBuffer(size) {
		return nil, false
	}
	plain, err := io.ReadAll(io.LimitReader(r, int64(size)+1))
	return plain, err == nil && len(plain) == size
}

func gzipBytes(plain []byte) []byte {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed) // that level exists, and a buffer takes all
	w.Write(plain)
	w.Close()
	return b.Bytes()
}
