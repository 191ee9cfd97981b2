package card

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A change to any byte of a signed image is detected.
func TestVerifySignature_DetectsSingleByteChange(t *testing.T) {
	const size = 5 << 20 // only the beginning of a real image
	f, err := os.Create(filepath.Join(t.TempDir(), "image"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := f.Truncate(size); err != nil {
		t.Fatal(err)
	}
	key := ed25519.NewKeyFromSeed(bytes.Repeat([]byte{7}, ed25519.SeedSize))
	if _, err := VerifySignature(t.Context(), f, size); !errors.Is(err, ErrUnsigned) {
		t.Fatalf("unsigned: %v", err)
	}
	if err := SignImage(f, size, key); err != nil {
		t.Fatal(err)
	}
	if got, err := VerifySignature(t.Context(), f, size); err != nil || !got.Equal(key.Public()) {
		t.Fatalf("signed by %x, %v", got, err)
	}
	for _, at := range []int64{0, signatureBlockOffset() - 1, signatureBlockOffset(), signatureBlockOffset() + 20, signatureBlockOffset() + 60, signatureBlockOffset() + signatureBlockSize - 1, signatureBlockOffset() + signatureBlockSize, size - 1} {
		flip := func() {
			b := make([]byte, 1)
			if _, err := f.ReadAt(b, at); err != nil {
				t.Fatal(err)
			}
			b[0] ^= 4
			if _, err := f.WriteAt(b, at); err != nil {
				t.Fatal(err)
			}
		}
		flip()
		if _, err := VerifySignature(t.Context(), f, size); !errors.Is(err, ErrModifiedAfterSigning) {
			t.Errorf("byte %d: %v, want ErrChanged", at, err)
		}
		flip()
	}
	if err := f.Truncate(size + 1); err != nil {
		t.Fatal(err)
	}
	if _, err := VerifySignature(t.Context(), f, size+1); !errors.Is(err, ErrModifiedAfterSigning) {
		t.Errorf("a byte more: %v, want ErrChanged", err)
	}
}
