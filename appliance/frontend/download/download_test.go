package download

import (
	"bytes"
	"math/rand/v2"
	"net/http/httptest"
	"testing"
	"time"
)

// writeCountingRecorder is a response recorder that counts the calls to Write.
type writeCountingRecorder struct {
	*httptest.ResponseRecorder
	writes int
}

func (c *writeCountingRecorder) Write(b []byte) (int, error) {
	c.writes++
	return c.ResponseRecorder.Write(b)
}

func TestServeContent_SendsFileAndRangesInFewWrites(t *testing.T) {
	file := make([]byte, 4*maxWriteBytes)
	rand.NewChaCha8([32]byte{}).Read(file)
	for _, c := range []struct {
		rangeHeader string
		want        []byte
		writes      int
	}{{"", file, 4}, {"bytes=7-7", file[7:8], 1}, {"bytes=-300000", file[len(file)-300000:], 2}} {
		w, r := &writeCountingRecorder{ResponseRecorder: httptest.NewRecorder()}, httptest.NewRequest("GET", "/", nil)
		r.Header.Set("Range", c.rangeHeader)
		w.Header().Set("Content-Type", "video/mp4")
		ServeContent(w, r, time.Time{}, bytes.NewReader(file))
		if !bytes.Equal(w.Body.Bytes(), c.want) || w.writes != c.writes {
			t.Errorf("%q: %d bytes in %d writes, want %d in %d", c.rangeHeader, w.Body.Len(), w.writes, len(c.want), c.writes)
		}
	}
}
