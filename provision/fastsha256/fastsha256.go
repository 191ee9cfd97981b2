// Package fastsha256 computes SHA-256 for large amounts of data.
//
// On a 64-bit ARM processor without SHA instructions, such as that of a Raspberry Pi 3 or 4, package
// crypto/sha256 falls back to portable Go code. This package has assembly for those processors, which
// needs less than half as many instructions. On all others, it calls crypto/sha256.
package fastsha256

import (
	"crypto/sha256"
	"hash"
)

// Size is the size of a hash in bytes.
const Size = sha256.Size

// Sum256 returns the SHA-256 hash of data.
func Sum256(data []byte) [Size]byte { return sum256(data) }

// New returns a SHA-256 hash. Callers must not rely on marshaling or cloning its state.
func New() hash.Hash { return newHash() }
