package account

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"runtime"

	"golang.org/x/crypto/argon2"
	"golang.org/x/text/unicode/norm"

	"redhen/provision/wire"
)

// MaxHashMemoryKiB is the most memory of one hash, in KiB: 19 MiB (OWASP's second choice
// for argon2id). A board of 512 MB bears two at once.
const MaxHashMemoryKiB = 19 << 10

const (
	maxConcurrentHashes = 2
	maxQueuedHashes     = 32 // waiting or hashing
	maxRecordSize       = 512
	saltSize            = 16
	hashSize            = 32
	recordFormatVersion = 1
)

// ErrInvalidRecord says that a stored record cannot be read, or asks for more time or
// memory than we give.
var ErrInvalidRecord = errors.New("account: unreadable record")

// HashCost is what one hash takes. The zero value means two passes over MaxHashMemoryKiB.
type HashCost struct {
	Passes    uint32
	MemoryKiB uint32 // KiB
}

// Hasher turns passwords into keys by argon2id (RFC 9106): at most two at once,
// 32 in line. It is safe for concurrent use.
type Hasher struct {
	cost       HashCost
	runSlots   chan struct{}
	queueSlots chan struct{}
}

// NewHasher returns a Hasher whose new records have the given cost; old ones keep theirs.
func NewHasher(c HashCost) *Hasher {
	if c.Passes == 0 {
		c.Passes = 2
	}
	if c.MemoryKiB == 0 || c.MemoryKiB > MaxHashMemoryKiB {
		c.MemoryKiB = MaxHashMemoryKiB
	}
	return &Hasher{cost: c, runSlots: make(chan struct{}, maxConcurrentHashes), queueSlots: make(chan struct{}, maxQueuedHashes)}
}

// kdfParams says how a key was made from a password.
type kdfParams struct {
	Passes    uint32 `cbor:"1,keyasint"`
	MemoryKiB uint32 `cbor:"2,keyasint"` // KiB
	Threads   uint8  `cbor:"3,keyasint"`
	Salt      []byte `cbor:"4,keyasint"`
}

func (k kdfParams) validate() error {
	if k.Passes < 1 || k.Passes > 16 || k.MemoryKiB < 8 || k.MemoryKiB > MaxHashMemoryKiB ||
		k.Threads < 1 || k.Threads > 4 || len(k.Salt) < saltSize || len(k.Salt) > 64 {
		return ErrInvalidRecord
	}
	return nil
}

func (h *Hasher) newKDFParams() kdfParams {
	k := kdfParams{Passes: h.cost.Passes, MemoryKiB: h.cost.MemoryKiB, Threads: 1, Salt: make([]byte, saltSize)}
	rand.Read(k.Salt)
	return k
}

// deriveKey returns 32 bytes for a password as it was set. It fails with ErrHasherBusy or ctx's error, before any work.
func (h *Hasher) deriveKey(ctx context.Context, k kdfParams, password string) ([]byte, error) {
	select {
	case h.queueSlots <- struct{}{}:
	default:
		return nil, ErrHasherBusy
	}
	defer func() { <-h.queueSlots }()
	select {
	case h.runSlots <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { <-h.runSlots }()
	if k.MemoryKiB == MaxHashMemoryKiB {
		// Taken back at once: the collector would count it as needed, and let the heap grow by twice as much.
		defer runtime.GC()
	}
	// The same characters may be typed composed or not (RFC 8265 §4.2.2).
	return argon2.IDKey(norm.NFC.Bytes([]byte(password)), k.Salt, k.Passes, k.MemoryKiB, k.Threads, hashSize), nil
}

// passwordRecord is what an account's Password holds.
type passwordRecord struct {
	Format uint8     `cbor:"1,keyasint"`
	KDF    kdfParams `cbor:"2,keyasint"`
	Hash   []byte    `cbor:"3,keyasint"`
}

func decodePasswordRecord(b []byte) (r passwordRecord, err error) {
	if err := decodeRecord(b, &r); err != nil {
		return r, err
	}
	if r.Format != recordFormatVersion || len(r.Hash) != hashSize {
		return r, ErrInvalidRecord
	}
	return r, r.KDF.validate()
}

func decodeRecord(b []byte, r any) error {
	if len(b) > maxRecordSize {
		return ErrInvalidRecord
	}
	if err := wire.Unmarshal(b, r); err != nil {
		return fmt.Errorf("%w: %v", ErrInvalidRecord, err)
	}
	return nil
}

// HashPassword makes the record of a password, for an account's Password.
func (h *Hasher) HashPassword(ctx context.Context, password string) ([]byte, error) {
	k := h.newKDFParams()
	sum, err := h.deriveKey(ctx, k, password)
	if err != nil {
		return nil, err
	}
	return wire.MustMarshal(passwordRecord{recordFormatVersion, k, sum}), nil
}

// VerifyPassword reports whether the password is the one of the record, in constant time. One that a
// program sent in another coding is tried in each that it may be in; how many that are
// tells nothing of the record. So is one without the spaces around it, which phones add.
func (h *Hasher) VerifyPassword(ctx context.Context, record []byte, password string) (bool, error) {
	r, err := decodePasswordRecord(record)
	if err != nil {
		return false, err
	}
	for _, candidate := range passwordCandidates(password) {
		sum, err := h.deriveKey(ctx, r.KDF, candidate)
		if err != nil {
			return false, err
		}
		if subtle.ConstantTimeCompare(sum, r.Hash) == 1 {
			return true, nil
		}
	}
	return false, nil
}

// newDummyRecord is checked where there is no account, so that this costs the same.
func (h *Hasher) newDummyRecord() []byte {
	r := passwordRecord{recordFormatVersion, h.newKDFParams(), make([]byte, hashSize)}
	rand.Read(r.Hash)
	return wire.MustMarshal(r)
}
