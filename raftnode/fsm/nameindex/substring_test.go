package nameindex

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestIndexSubstring_MatchesStandardLibrary(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 1))
	randomText := func(maxLength int) []byte {
		text := make([]byte, rnd.IntN(maxLength+1))
		for i := range text {
			text[i] = "\x00\x01\x80\x81"[rnd.IntN(4)] // these differences provoke false candidates
		}
		return text
	}
	for range 100_000 {
		text, substr := randomText(60), randomText(5)
		if rnd.IntN(4) == 0 {
			substr = text[rnd.IntN(len(text)+1):]
		}
		if got, want := indexSubstring(text, substr), bytes.Index(text, substr); got != want {
			t.Fatalf("%q in %q: got %d, want %d", substr, text, got, want)
		}
	}
}

func BenchmarkIndexSubstring(b *testing.B) {
	var page []byte
	for n := 0; len(page) < targetPageSize; n++ {
		page = fmt.Appendf(page, "%d-%02d-%02d rechnung %d.pdf\n", 1995+n%30, 1+n%12, 1+n%28, 123000+n*7)
	}
	run := func(name string, index func(text, substr []byte) int) {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(page)))
			for b.Loop() {
				index(page, []byte("2014-04-30"))
			}
		})
	}
	run("standard", bytes.Index)
	run("own", indexSubstring)
}
