package page

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"strings"
)

// gzipBytes makes a stylesheet or a script a third as long.
func gzipBytes(data []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write(data) // a buffer never fails
	w.Close()
	return b.Bytes()
}

// acceptsGzip reports whether a request names gzip as browsers do, without a weight.
func acceptsGzip(r *http.Request) bool {
	for coding := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		if strings.TrimSpace(coding) == "gzip" {
			return true
		}
	}
	return false
}
