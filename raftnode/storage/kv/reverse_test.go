package kv

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
)

// TestScanReverse_MirrorsScan checks that ScanReverse yields the same records as Scan in the
// opposite order, for any mix of flushed and pending changes.
func TestScanReverse_MirrorsScan(t *testing.T) {
	s, err := Open(filepath.Join(t.TempDir(), "state.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	rnd := rand.New(rand.NewPCG(1, 2))
	key := func(n int) (b []byte) {
		for range n {
			b = append(b, "\x00abc\xff"[rnd.IntN(5)])
		}
		return b
	}
	for index := range uint64(300) {
		err := s.Apply(index+1, 1, func(w Writer) error {
			for range 4 {
				w.Put(key(1+rnd.IntN(4)), key(30))
				w.Delete(key(1 + rnd.IntN(4)))
			}
			prefix, below, limit := key(rnd.IntN(3)), key(rnd.IntN(4)), 1+rnd.IntN(200)
			var got, want []string
			for k, v := range w.Scan(prefix, nil) {
				if below == nil || string(k) < string(below) {
					want = slices.Insert(want, 0, string(k)+"="+string(v))
				}
			}
			for k, v := range w.ScanReverse(prefix, below) {
				if got = append(got, string(k)+"="+string(v)); len(got) == limit {
					break
				}
			}
			if want = want[:min(limit, len(want))]; !slices.Equal(got, want) {
				t.Fatalf("%q below %q: got %q, want %q", prefix, below, got, want)
			}
			return nil
		})
		if err == nil && index%60 == 59 {
			err = s.Flush()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
