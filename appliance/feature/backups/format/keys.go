package format

import (
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"math/bits"
	"slices"
	"sync"

	"golang.org/x/crypto/chacha20poly1305"

	"redhen/appliance/system/papercode"
	"redhen/raftnode/storage/chunk"
)

// Code is a backup code, in lower case and without hyphens.
type Code string

// ParseCode returns the code that a person has typed, or [ErrMistypedCode] or [ErrRecoveryCode].
func ParseCode(typed string) (Code, error) {
	if code, ok := papercode.Backup.Parse(typed); ok {
		return Code(code), nil
	}
	if _, ok := papercode.DiskRecovery.Parse(typed); ok {
		return "", ErrRecoveryCode
	}
	return "", ErrMistypedCode
}

// String returns the code in groups, as it is printed.
func (c Code) String() string { return papercode.InGroups(string(c), papercode.GroupLen) }

// IsConfirmedBy reports whether typed is the end of the code, and includes its last group.
func (c Code) IsConfirmedBy(typed string) bool { return papercode.Confirms(typed, string(c)) }

// Generation is a code and the secret of the objects that are written while that code is in use.
type Generation struct {
	Code   Code   `json:"code"`
	Secret []byte `json:"secret"`
}

// Keys lists the generations of a circle's backups, the oldest first. It is never empty.
type Keys []Generation

// NewKeys returns keys with one random generation.
func NewKeys() Keys { return Keys(nil).Rotated() }

// Rotated returns k with a new generation. Who has only the earlier ones can neither read nor
// recognize anything that is written with the result.
func (k Keys) Rotated() Keys {
	secret := make([]byte, 32)
	rand.Read(secret)
	return append(slices.Clone(k), Generation{Code(papercode.Backup.New()), secret})
}

// Code returns the current code. It opens the headers of all generations.
func (k Keys) Code() Code { return k[len(k)-1].Code }

// Codes returns the codes of all generations.
func (k Keys) Codes() (codes []Code) {
	for _, g := range k {
		codes = append(codes, g.Code)
	}
	return codes
}

func derive(secret []byte, purpose string) []byte {
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte("redhen backup " + purpose))
	return mac.Sum(nil)
}

// keyedHash computes truncated HMACs without allocating. It is safe for concurrent use.
type keyedHash struct {
	mu  sync.Mutex
	mac hash.Hash
	buf []byte
}

func newKeyedHash(key []byte) *keyedHash { return &keyedHash{mac: hmac.New(sha256.New, key)} }

func (k *keyedHash) sum(b []byte) Name {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.buf = append(k.buf[:0], b...) // so that b does not escape
	k.mac.Reset()
	k.mac.Write(k.buf)
	k.buf = k.mac.Sum(k.buf[:0])
	return Name(k.buf)
}

// objectKey names and encrypts the objects of one generation.
type objectKey struct {
	names     *keyedHash
	copyNames *keyedHash // of the second copies of lists
	sealer
}

// objectKeys returns the keys of all generations, the newest first.
func (k Keys) objectKeys() (keys []objectKey) {
	for _, g := range slices.Backward(k) {
		keys = append(keys, objectKey{
			names:     newKeyedHash(derive(g.Secret, "name")),
			copyNames: newKeyedHash(derive(g.Secret, "copy name")),
			sealer:    newSealer(g.Secret, "data"),
		})
	}
	return keys
}

// nameOf returns the name of a chunk's object, or of its second copy.
func (k objectKey) nameOf(h chunk.Hash, isCopy bool) Name {
	if isCopy {
		return k.copyNames.sum(h[:])
	}
	return k.names.sum(h[:])
}

const (
	nonceSize    = chacha20poly1305.NonceSizeX
	sealOverhead = nonceSize + 4 + chacha20poly1305.Overhead
)

// sealer pads and encrypts objects and headers.
type sealer struct{ aead cipher.AEAD }

func newSealer(secret []byte, purpose string) sealer {
	aead, _ := chacha20poly1305.NewX(derive(secret, purpose)) // fails only for another key size
	return sealer{aead}
}

// paddedSize hides all but the first few bits of a size, and adds at most 12 % above 1 KiB. This is
// Padmé, from Nikitin et al., "Reducing Metadata Leakage from Encrypted Files and Communication with
// PURBs" (2019).
func paddedSize(n int) int {
	n = max(n, 1024)
	exponent := bits.Len(uint(n)) - 1
	mask := 1<<(exponent-bits.Len(uint(exponent))) - 1
	return (n + mask) &^ mask
}

// seal returns the encrypted data, in buf if that is large enough. It also authenticates label.
func (s sealer) seal(buf, data, label []byte) []byte {
	size := paddedSize(len(data))
	buf = slices.Grow(buf[:0], size+sealOverhead)[:nonceSize+size+4]
	nonce, plain := buf[:nonceSize], buf[nonceSize:]
	rand.Read(nonce)
	clear(plain[copy(plain, data):])
	binary.BigEndian.PutUint32(plain[size:], uint32(len(data)))
	return s.aead.Seal(nonce, nonce, plain, label)
}

// open reverses seal. It overwrites sealed, even if it fails.
func (s sealer) open(sealed, label []byte) (data []byte, ok bool) {
	if len(sealed) < sealOverhead {
		return nil, false
	}
	plain, err := s.aead.Open(sealed[nonceSize:nonceSize], sealed[:nonceSize], sealed[nonceSize:], label)
	if err != nil {
		return nil, false
	}
	size := uint64(binary.BigEndian.Uint32(plain[len(plain)-4:]))
	if size > uint64(len(plain)-4) {
		return nil, false
	}
	return plain[:size], true
}
