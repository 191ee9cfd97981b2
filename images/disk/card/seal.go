package card

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"redhen/images/layout"
)

// An image is signed in its own bytes, so that the signature goes wherever the image does. It
// stands before the first partition, where nothing else is, and is for all bytes but these:
//
//	"redhen image 1\n", the public key, an Ed25519 signature of signedAs and the SHA-256 of the rest
const (
	sealSize = 4096
	sealMark = "redhen image 1\n"
	signedAs = "redhen image file\x00"
)

// The errors of Signer.
var (
	ErrUnsigned = errors.New("nobody signed the image")
	ErrChanged  = errors.New("the image was changed after it was signed")
)

func sealStart() int64 { return layout.Part(layout.BootPart).Start - sealSize }

// Sign signs an image of size bytes.
func Sign(image interface {
	io.ReaderAt
	io.WriterAt
}, size int64, key ed25519.PrivateKey) error {
	sum, err := sumOf(context.Background(), image, size)
	if err != nil {
		return fmt.Errorf("sign image: %w", err)
	}
	seal := append([]byte(sealMark), key.Public().(ed25519.PublicKey)...)
	if _, err := image.WriteAt(append(seal, ed25519.Sign(key, sum)...), sealStart()); err != nil {
		return fmt.Errorf("sign image: %w", err)
	}
	return nil
}

// Signer returns whose key signed an image of size bytes. It reads all of it, if anybody did.
func Signer(ctx context.Context, image io.ReaderAt, size int64) (ed25519.PublicKey, error) {
	var seal [sealSize]byte
	if _, err := image.ReadAt(seal[:], sealStart()); err != nil {
		return nil, fmt.Errorf("read signature: %w", err)
	}
	if seal == [sealSize]byte{} {
		return nil, ErrUnsigned
	}
	rest, marked := bytes.CutPrefix(seal[:], []byte(sealMark))
	key, rest := ed25519.PublicKey(rest[:ed25519.PublicKeySize]), rest[ed25519.PublicKeySize:]
	signature, rest := rest[:ed25519.SignatureSize], rest[ed25519.SignatureSize:]
	sum, err := sumOf(ctx, image, size)
	if err != nil {
		return nil, fmt.Errorf("read image: %w", err)
	}
	if !marked || !ed25519.Verify(key, sum, signature) || len(bytes.Trim(rest, "\x00")) > 0 {
		return nil, ErrChanged
	}
	return key, nil
}

// sumOf is what is signed.
func sumOf(ctx context.Context, image io.ReaderAt, size int64) ([]byte, error) {
	h := sha256.New()
	for _, part := range []layout.Extent{{Start: 0, Size: sealStart()}, {Start: sealStart() + sealSize, Size: size - sealStart() - sealSize}} {
		err := inPieces(ctx, image, part.Start, part.Start+part.Size, func(b []byte, _ int64) error {
			h.Write(b) // never fails
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return h.Sum([]byte(signedAs)), nil
}
