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
	minGzipBytes = 256 // bytes below which gzip saves nothing
	maxRanges    = 8   // in one request; each may fetch a chunk
)

// responseBody is the bytes of an answer, or what is known of them.
type responseBody struct {
	mediaType string
	// etag is the inside of the ETag. It follows from the bytes, so it is the same at every house, and
	// after a publishing that left them as they were.
	etag string
	// uncompressed is nil when they are read from the file each time; packed is nil when gzip does not pay.
	uncompressed, gzipped []byte
}

func (b *responseBody) Size() int { return len(b.uncompressed) + len(b.gzipped) }

// newGeneratedBody returns the body of a text that the press has made.
func newGeneratedBody(mediaType string, text []byte) *responseBody {
	return &responseBody{mediaType: mediaType + "; charset=utf-8", etag: computeETag(text), uncompressed: bytes.Clone(text), gzipped: gzipIfSmaller(text)}
}

func computeETag(b []byte) string {
	sum := sha256.Sum256(b)
	return base64.RawURLEncoding.EncodeToString(sum[:15])
}

func gzipIfSmaller(plain []byte) []byte {
	if len(plain) < minGzipBytes {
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

// response is all that is sent.
type response struct {
	*responseBody
	// file is open when the body has no plain bytes.
	file *space.File
	// status is zero when what was asked for is there.
	status int
	// isRedirect says that it is at the address to.
	isRedirect bool
	location   string
	// immutable says that this address never has anything else; variesByAccept, that it has for other programs.
	immutable, variesByAccept bool
}

func (a response) close() {
	if a.file != nil {
		a.file.Close()
	}
}

func (a response) send(w http.ResponseWriter, r *http.Request, v site.Visit) {
	h := w.Header()
	a.setCacheHeaders(h, v)
	if a.isRedirect {
		to := v.BasePath + escapePath(a.location)
		if r.URL.RawQuery != "" {
			to += "?" + r.URL.RawQuery
		}
		h.Set("Location", to)
		w.WriteHeader(http.StatusMovedPermanently)
		return
	}
	h.Set("Content-Type", a.mediaType)
	h.Set("X-Content-Type-Options", "nosniff")
	content, length, tag := a.selectEncoding(h, r)
	if a.status == 0 {
		h.Set("ETag", `"`+tag+`"`)
		if strings.Count(r.Header.Get("Range"), ",") >= maxRanges {
			r = r.Clone(r.Context())
			r.Header.Del("Range")
		}
		download.ServeContent(w, r, time.Time{}, content)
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

// selectEncoding takes the packed bytes or the plain ones.
func (a response) selectEncoding(h http.Header, r *http.Request) (content io.ReadSeeker, length int64, tag string) {
	if a.gzipped != nil {
		h.Add("Vary", "Accept-Encoding")
	}
	switch {
	case a.gzipped != nil && acceptsGzip(r) && r.Header.Get("Range") == "" && r.Header.Get("If-Match") == "":
		h.Set("Content-Encoding", "gzip")
		h.Set("Content-Length", strconv.Itoa(len(a.gzipped))) // ServeContent tells none beside an encoding
		return bytes.NewReader(a.gzipped), int64(len(a.gzipped)), a.etag + ".gz"
	case a.file != nil:
		return a.file, a.file.Info().Size, a.etag
	}
	return bytes.NewReader(a.uncompressed), int64(len(a.uncompressed)), a.etag
}

// setCacheHeaders says who may keep the answer, and for how long.
func (a response) setCacheHeaders(h http.Header, v site.Visit) {
	isPublic := v.Site.Audience == circlestate.AudiencePublic && !v.IsDraft
	cacheControl := "no-cache"
	if a.immutable && a.status == 0 && !v.IsDraft {
		cacheControl = "max-age=31536000, immutable"
	}
	if !isPublic || a.status != 0 { // what is missing is told in the visitor's words, and otherwise to makers
		cacheControl = "private, " + cacheControl
	}
	h.Set("Cache-Control", cacheControl)
	if !isPublic {
		h.Set("X-Robots-Tag", "noindex")
	} else if strings.HasPrefix(v.Path, wellKnownDir+"/") || v.Path == "/"+feedFileName { // pages elsewhere read these
		h.Set("Access-Control-Allow-Origin", "*")
	}
	if a.variesByAccept {
		h.Add("Vary", "Accept")
	}
}

func acceptsGzip(r *http.Request) bool {
	for coding := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		if name, weight, _ := strings.Cut(coding, ";"); strings.TrimSpace(name) == "gzip" {
			return weight == "" || strings.Trim(weight, " q=0.") != ""
		}
	}
	return false
}
