package page

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"strings"
)

// pack makes a stylesheet or a script a third as long.
func pack(data []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write(data) // a buffer never fails
	w.Close()
	return b.Bytes()
}

// takesGzip reports whether a request names gzip as browsers do, without a weight.
func takesGzip(r *http.Request) bool {
	for coding := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		if strings.TrimSpace(coding) == "gzip" {
			return true
		}
	}
	return false
}
