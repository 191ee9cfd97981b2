package fastsha256

import (
	"bytes"
	"crypto/sha256"
	"math/rand/v2"
	"testing"
)

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func TestSum256_MatchesStandardLibrary(t *testing.T) {
	data := randomBytes(1<<20 + 8)
	sizes := []int{1<<20 - 1, 1 << 20}
	for size := range 5 * sha256.BlockSize {
		sizes = append(sizes, size)
	}
	for _, size := range sizes {
		for alignment := range 8 {
			message := data[alignment:][:size]
			if got, want := Sum256(message), sha256.Sum256(message); got != want {
				t.Fatalf("%d bytes at offset %d: got %x, want %x", size, alignment, got, want)
			}
		}
	}
}

func TestNew_MatchesStandardLibraryAfterEachWrite(t *testing.T) {
	data := randomBytes(3 * sha256.BlockSize)
	h, reference := New(), sha256.New()
	if h.Size() != reference.Size() || h.BlockSize() != reference.BlockSize() {
		t.Errorf("the sizes are %d and %d", h.Size(), h.BlockSize())
	}
	for first := range len(data) {
		for second := range len(data) {
			h.Reset()
			reference.Reset()
			for _, part := range [][]byte{data[:first], data[second:], data[:1]} {
				if n, err := h.Write(part); n != len(part) || err != nil {
					t.Fatalf("Write of %d bytes = %d, %v", len(part), n, err)
				}
				reference.Write(part)
				got, want := h.Sum([]byte("prefix")), reference.Sum([]byte("prefix"))
				if !bytes.Equal(got, want) {
					t.Fatalf("parts of %d and %d bytes: got %x, want %x", first, len(data)-second, got, want)
				}
			}
		}
	}
}
