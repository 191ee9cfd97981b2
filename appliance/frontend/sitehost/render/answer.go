package render

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/download"
	"redhen/raftnode/fsm/circlestate"
)

const (
	minPacked = 256 // bytes below which gzip saves nothing
	maxRanges = 8   // in one request; each may fetch a chunk
)

// body is the bytes of an answer, or what is known of them.
type body struct {
	media string
	// tag is the inside of the ETag. It follows from the bytes, so it is the same at every house, and
	// after a publishing that left them as they were.
	tag string
	// plain is nil when they are read from the file each time; packed is nil when gzip does not pay.
	plain, packed []byte
}

func (b *body) Size() int { return len(b.plain) + len(b.packed) }

// made returns the body of a text that the press has made.
func made(media string, text []byte) *body {
	return &body{media: media + "; charset=utf-8", tag: tagOf(text), plain: bytes.Clone(text), packed: pack(text)}
}

func tagOf(b []byte) string {
	sum := sha256.Sum256(b)
	return base64.RawURLEncoding.EncodeToString(sum[:15])
}

func pack(plain []byte) []byte {
	if len(plain) < minPacked {
		return nil
	}
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write(plain) // a buffer never fails
	if w.Close(); b.Len() > len(plain)*9/10 {
		return nil
	}
	return bytes.Clone(b.Bytes())
}

// answer is all that is sent.
type answer struct {
	*body
	// file is open when the body has no plain bytes.
	file *space.File
	// status is zero when what was asked for is there.
	status int
	// moved says that it is at the address to.
	moved bool
	to    string
	// lasting says that this address never has anything else; byAccept, that it has for other programs.
	lasting, byAccept bool
}

func (a answer) close() {
	if a.file != nil {
		a.file.Close()
	}
}

func (a answer) send(w http.ResponseWriter, r *http.Request, v site.Visit) {
	h := w.Header()
	a.setKeeping(h, v)
	if a.moved {
		to := v.Base + escaped(a.to)
		if r.URL.RawQuery != "" {
			to += "?" + r.URL.RawQuery
		}
		h.Set("Location", to)
		w.WriteHeader(http.StatusMovedPermanently)
		return
	}
	h.Set("Content-Type", a.media)
	h.Set("X-Content-Type-Options", "nosniff")
	content, length, tag := a.choose(h, r)
	if a.status == 0 {
		h.Set("ETag", `"`+tag+`"`)
		if strings.Count(r.Header.Get("Range"), ",") >= maxRanges {
			r = r.Clone(r.Context())
			r.Header.Del("Range")
		}
		download.Content(w, r, time.Time{}, content)
		return
	}
	if a.status == http.StatusMethodNotAllowed {
		h.Set("Allow", "GET, HEAD")
	}
	h.Set("Content-Length", strconv.FormatInt(length, 10))
	if w.WriteHeader(a.status); r.Method != http.MethodHead {
		io.Copy(w, content) // whoever has left needs no word of it
	}
}

// choose takes the packed bytes or the plain ones.
func (a answer) choose(h http.Header, r *http.Request) (content io.ReadSeeker, length int64, tag string) {
	if a.packed != nil {
		h.Add("Vary", "Accept-Encoding")
	}
	switch {
	case a.packed != nil && takesGzip(r) && r.Header.Get("Range") == "" && r.Header.Get("If-Match") == "":
		h.Set("Content-Encoding", "gzip")
		h.Set("Content-Length", strconv.Itoa(len(a.packed))) // ServeContent tells none beside an encoding
		return bytes.NewReader(a.packed), int64(len(a.packed)), a.tag + ".gz"
	case a.file != nil:
		return a.file, a.file.Info().Size, a.tag
	}
	return bytes.NewReader(a.plain), int64(len(a.plain)), a.tag
}

// setKeeping says who may keep the answer, and for how long.
func (a answer) setKeeping(h http.Header, v site.Visit) {
	open := v.Site.Audience == circlestate.ForEverybody && !v.Draft
	keep := "no-cache"
	if a.lasting && a.status == 0 && !v.Draft {
		keep = "max-age=31536000, immutable"
	}
	if !open || a.status != 0 { // what is missing is told in the visitor's words, and otherwise to makers
		keep = "private, " + keep
	}
	h.Set("Cache-Control", keep)
	if !open {
		h.Set("X-Robots-Tag", "noindex")
	} else if strings.HasPrefix(v.Path, wellKnown+"/") || v.Path == "/"+feedName { // pages elsewhere read these
		h.Set("Access-Control-Allow-Origin", "*")
	}
	if a.byAccept {
		h.Add("Vary", "Accept")
	}
}

func takesGzip(r *http.Request) bool {
	for coding := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		if name, weight, _ := strings.Cut(coding, ";"); strings.TrimSpace(name) == "gzip" {
			return weight == "" || strings.Trim(weight, " q=0.") != ""
		}
	}
	return false
}
