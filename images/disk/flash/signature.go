package flash

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"

	"redhen/images/disk/card"
)

// ReadPublicKey reads a public key in the format that "openssl pkey -pubout" writes. The error is a
// *[RefusedError].
func ReadPublicKey(path string) (ed25519.PublicKey, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, newRefusal("The key %s cannot be read (%v). Nothing was changed.", path, err)
	}
	if block, _ := pem.Decode(b); block != nil && block.Type == "PUBLIC KEY" {
		if k, err := x509.ParsePKIXPublicKey(block.Bytes); err == nil {
			if key, ok := k.(ed25519.PublicKey); ok {
				return key, nil
			}
		}
	}
	return nil, newRefusal("%s is no public key of redhen's releases. Nothing was changed. Take it from where the releases are.", path)
}

// CheckSignature rejects an image that was modified after it was signed. If keys are given, it also
// rejects an image that none of them signed. The error is a *[RefusedError] or the context's error.
func CheckSignature(ctx context.Context, image *os.File, keys ...ed25519.PublicKey) error {
	st, err := image.Stat()
	if err != nil {
		return fmt.Errorf("read image: %w", err)
	}
	signer, err := card.VerifySignature(ctx, image, st.Size())
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, card.ErrModifiedAfterSigning):
		return newRefusal("This image is not as it was signed: it was changed, or it did not come whole. Nothing was changed. Get it again from where redhen's releases are.")
	case errors.Is(err, card.ErrUnsigned) && len(keys) == 0:
		return nil
	case errors.Is(err, card.ErrUnsigned):
		return newRefusal("Nobody signed this image. Nothing was changed. Get one from where redhen's releases are or, if you made it yourself, add --unsigned.")
	case err != nil:
		return newRefusal("The image cannot be read (%v). Nothing was changed. Get it again.", err)
	}
	for _, k := range keys {
		if k.Equal(signer) {
			return nil
		}
	}
	if len(keys) == 0 {
		return nil
	}
	return newRefusal("This image is signed by somebody whom nobody here knows. Nothing was changed. Get one from where redhen's releases are or, if you know where it is from, add --unsigned.")
}
