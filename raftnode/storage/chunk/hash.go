package chunk

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"

	"redhen/provision/fastsha256"
)

// MaxSize is the maximum size of a chunk in bytes (1 MiB).
const MaxSize = 1 << 20

// Hash identifies a chunk by the SHA-256 hash of its contents. Its text form is 64 lower-case hex
// digits. Its CBOR form is a byte string of 32 bytes.
type Hash [fastsha256.Size]byte

// errBadHash means that a text or CBOR value is not a valid [Hash].
var errBadHash = errors.New("invalid chunk hash")

// Sum returns the hash of b.
func Sum(b []byte) Hash { return fastsha256.Sum256(b) }

// String returns the hash as 64 lower-case hex digits.
func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// IsZero reports whether h is the zero value, which identifies no chunk.
func (h Hash) IsZero() bool { return h == Hash{} }

// Compare orders hashes by their bytes, for use with slices.SortFunc.
func (h Hash) Compare(g Hash) int { return bytes.Compare(h[:], g[:]) }

// ParseHash parses a hash. It accepts only the format that [Hash.String] produces.
func ParseHash(s string) (Hash, error) {
	var h Hash
	if len(s) != 2*len(h) {
		return Hash{}, fmt.Errorf("%w: %d digits", errBadHash, len(s))
	}
	if _, err := hex.Decode(h[:], []byte(s)); err != nil || h.String() != s {
		return Hash{}, fmt.Errorf("%w: %q", errBadHash, s)
	}
	return h, nil
}

// MarshalText encodes the hash in the format of [Hash.String].
func (h Hash) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText decodes the output of [Hash.MarshalText].
func (h *Hash) UnmarshalText(b []byte) (err error) {
	*h, err = ParseHash(string(b))
	return err
}

// cborHashHeader is the header of a CBOR byte string of 32 bytes (RFC 8949 §3.1).
var cborHashHeader = [...]byte{0x58, fastsha256.Size}

// MarshalCBOR encodes the hash as a CBOR byte string.
func (h Hash) MarshalCBOR() ([]byte, error) {
	return append(append(make([]byte, 0, len(cborHashHeader)+len(h)), cborHashHeader[:]...), h[:]...), nil
}

// UnmarshalCBOR accepts only a byte string of exactly 32 bytes. The default decoder would also
// accept a shorter string or an array of numbers, which would give one hash many encodings.
func (h *Hash) UnmarshalCBOR(b []byte) error {
	if len(b) != len(cborHashHeader)+len(h) || [len(cborHashHeader)]byte(b) != cborHashHeader {
		return fmt.Errorf("%w: %d bytes of CBOR", errBadHash, len(b))
	}
	copy(h[:], b[len(cborHashHeader):])
	return nil
}
