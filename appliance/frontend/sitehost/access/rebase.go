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

// maxRebased bounds the pages and stylesheets whose addresses are looked at, in bytes. Larger ones go out as they are.
const maxRebased = 4 << 20

// rebased is an answer in the sandbox. It stays sealed whatever the site's side sets, and what its pages and
// stylesheets ask for from the top, such as /style.css, leads to the top of the site and not of the box.
type rebased struct {
	http.ResponseWriter
	// reserve asks for memory. Without it, the answer goes out as it is.
	reserve func(bytes int64) error
	base    string
	head    bool
	foot    string // ends every page

	status  int                         // zero until it is known
	rewrite func([]byte, string) []byte // nil: bytes go straight out
	held    []byte
}

// Unwrap is for http.ResponseController.
func (w *rebased) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// WriteHeader implements http.ResponseWriter.
func (w *rebased) WriteHeader(status int) {
	if w.status != 0 {
		return
	}
	h := w.Header()
	seal(h)
	w.status = status
	kind, _, _ := strings.Cut(h.Get("Content-Type"), ";")
	if kind == "application/pdf" { // not all browsers show one in a sandbox
		h.Set("Content-Disposition", "attachment")
	}
	if status == http.StatusOK || status == http.StatusNotFound {
		w.rewrite = map[string]func([]byte, string) []byte{"text/html": w.page, "text/css": rebaseStyle}[kind]
	}
	if w.rewrite != nil {
		h.Del("Content-Length")
		h.Del("Accept-Ranges")
	} else {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *rebased) page(text []byte, base string) []byte {
	return append(rebasePage(text, base), w.foot...)
}

// Write implements http.ResponseWriter.
func (w *rebased) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if w.rewrite != nil && w.mayHold(len(w.held)+len(b)) {
		w.held = append(w.held, b...)
		return len(b), nil
	}
	w.release()
	return w.ResponseWriter.Write(b)
}

// mayHold reports whether there is memory to rewrite a text of that size.
func (w *rebased) mayHold(size int) bool {
	return size <= maxRebased && w.reserve(4*int64(size)) == nil
}

// FlushError is for http.ResponseController. What has to go out at once goes as it is.
func (w *rebased) FlushError() error {
	w.WriteHeader(http.StatusOK)
	w.release()
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// release sends what was held back.
func (w *rebased) release() {
	if w.rewrite != nil {
		w.ResponseWriter.WriteHeader(w.status)
		w.ResponseWriter.Write(w.held) // the visitor has left, as the next write tells
		w.rewrite, w.held = nil, nil
	}
}

// finish ends the answer.
func (w *rebased) finish() {
	w.WriteHeader(http.StatusOK)
	if w.rewrite == nil || w.head {
		w.release()
		return
	}
	switch w.Header().Get("Content-Encoding") {
	case "":
		w.held = w.rewrite(w.held, w.base)
	case "gzip":
		if plain, ok := w.unpack(); ok {
			if changed := w.rewrite(plain, w.base); !bytes.Equal(changed, plain) {
				w.held = pack(changed)
			}
		}
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(w.held)))
	w.release()
}

func (w *rebased) unpack() ([]byte, bool) {
	r, err := gzip.NewReader(bytes.NewReader(w.held))
	if err != nil {
		return nil, false
	}
	size := int(binary.LittleEndian.Uint32(w.held[len(w.held)-4:]) & math.MaxInt32) // ISIZE of RFC 1952
	if !w.mayHold(size) {
		return nil, false
	}
	plain, err := io.ReadAll(io.LimitReader(r, int64(size)+1))
	return plain, err == nil && len(plain) == size
}

func pack(plain []byte) []byte {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed) // that level exists, and a buffer takes all
	w.Write(plain)
	w.Close()
	return b.Bytes()
}
