//go:build !linux || !arm64

package fastsha256

import (
	"crypto/sha256"
	"hash"
)

func sum256(data []byte) [Size]byte { return sha256.Sum256(data) }

func newHash() hash.Hash { return sha256.New() }
