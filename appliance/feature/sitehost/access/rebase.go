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

// maxRewriteBytes is the maximum size of a page or stylesheet whose URLs are rewritten. Larger
// files are sent unchanged.
const maxRewriteBytes = 4 << 20

// sandboxWriter is the response writer for a hosted site that is served below /~NAME/ in a content
// security policy sandbox. It enforces the sandbox headers, whatever the site server sets. It also
// rewrites root-relative URLs such as /style.css in pages and stylesheets, so that they refer to
// the root of the site instead of the root of the box.
type sandboxWriter struct {
	http.ResponseWriter
	// reserveMemory reserves memory for buffering the response and rewriting its URLs. If it fails,
	// the response is sent unchanged.
	reserveMemory func(bytes int64) error
	siteBasePath  string
	isHEAD        bool
	footerHTML    string // appended to every page

	status       int                         // zero until WriteHeader is called
	rewriteURLs  func([]byte, string) []byte // nil means that bytes pass straight through
	bufferedBody []byte
}

// Unwrap returns the underlying writer for http.ResponseController.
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
	if mediaType == "application/pdf" { // some browsers cannot display a PDF in a sandbox
		h.Set("Content-Disposition", "attachment")
	}
	if status == http.StatusOK || status == http.StatusNotFound {
		w.rewriteURLs = map[string]func([]byte, string) []byte{"text/html": w.rewritePage, "text/css": rebaseStyle}[mediaType]
	}
	if w.rewriteURLs != nil {
		h.Del("Content-Length")
		h.Del("Accept-Ranges")
	} else {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *sandboxWriter) rewritePage(text []byte, base string) []byte {
	return append(rebasePage(text, base), w.footerHTML...)
}

// Write implements http.ResponseWriter.
func (w *sandboxWriter) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if w.rewriteURLs != nil && w.canBuffer(len(w.bufferedBody)+len(b)) {
		w.bufferedBody = append(w.bufferedBody, b...)
		return len(b), nil
	}
	w.sendBuffered()
	return w.ResponseWriter.Write(b)
}

// canBuffer reports whether a response body of size bytes can be held in memory to have its URLs
// rewritten. It reserves the memory for that.
func (w *sandboxWriter) canBuffer(size int) bool {
	return size <= maxRewriteBytes && w.reserveMemory(4*int64(size)) == nil
}

// FlushError implements flushing for http.ResponseController. The URLs in a response that is
// flushed are not rewritten.
func (w *sandboxWriter) FlushError() error {
	w.WriteHeader(http.StatusOK)
	w.sendBuffered()
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// sendBuffered sends the buffered status and body, and stops buffering.
func (w *sandboxWriter) sendBuffered() {
	if w.rewriteURLs != nil {
		w.ResponseWriter.WriteHeader(w.status)
		w.ResponseWriter.Write(w.bufferedBody) // if the visitor has disconnected, the next write reports it
		w.rewriteURLs, w.bufferedBody = nil, nil
	}
}

// finish rewrites the root-relative URLs in the buffered body and sends it. It must be called after
// the handler that writes the response has returned.
func (w *sandboxWriter) finish() {
	w.WriteHeader(http.StatusOK)
	if w.rewriteURLs == nil || w.isHEAD {
		w.sendBuffered()
		return
	}
	switch w.Header().Get("Content-Encoding") {
	case "":
		w.bufferedBody = w.rewriteURLs(w.bufferedBody, w.siteBasePath)
	case "gzip":
		if plain, ok := w.gunzipBuffered(); ok {
			if changed := w.rewriteURLs(plain, w.siteBasePath); !bytes.Equal(changed, plain) {
				w.bufferedBody = gzipBytes(changed)
			}
		}
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(w.bufferedBody)))
	w.sendBuffered()
}

func (w *sandboxWriter) gunzipBuffered() ([]byte, bool) {
	r, err := gzip.NewReader(bytes.NewReader(w.bufferedBody))
	if err != nil {
		return nil, false
	}
	size := int(binary.LittleEndian.Uint32(w.bufferedBody[len(w.bufferedBody)-4:]) & math.MaxInt32) // the ISIZE field of RFC 1952
	if !w.canBuffer(size) {
		return nil, false
	}
	plain, err := io.ReadAll(io.LimitReader(r, int64(size)+1))
	return plain, err == nil && len(plain) == size
}

func gzipBytes(plain []byte) []byte {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed) // the level is valid, and writes to a buffer never fail
	w.Write(plain)
	w.Close()
	return b.Bytes()
}
