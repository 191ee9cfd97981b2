package checksum

import (
	"bytes"
	"encoding/hex"
	"slices"
	"testing"
)

func sum(a Algorithm, data []byte) []byte {
	h := a.New()
	h.Write(data)
	return h.Sum(nil)
}

func TestNew_GivesStandardCheckValues(t *testing.T) {
	for a, want := range map[Algorithm]string{CRC32: "cbf43926", CRC32C: "e3069283", CRC64NVME: "ae8b14860a799888"} {
		if got := hex.EncodeToString(sum(a, []byte("123456789"))); got != want {
			t.Errorf("%s: got %s, want %s", a, got, want)
		}
	}
}

func FuzzCombine(f *testing.F) {
	f.Add([]byte("hen"), bytes.Repeat([]byte("egg"), 1000))
	f.Add([]byte(""), []byte("egg"))
	f.Add([]byte("hen"), []byte(""))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		for _, a := range []Algorithm{CRC32, CRC32C, CRC64NVME} {
			got := a.Combine(sum(a, first), sum(a, second), int64(len(second)))
			if want := sum(a, slices.Concat(first, second)); !bytes.Equal(got, want) {
				t.Errorf("%s: got %x, want %x", a, got, want)
			}
		}
	})
}
