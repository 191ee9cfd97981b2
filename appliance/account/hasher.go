package account

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"runtime"

	"golang.org/x/crypto/argon2"
	"golang.org/x/text/unicode/norm"

	"redhen/provision/slots"
	"redhen/provision/wire"
)

// MaxHashMemoryKiB is the most memory that one hash may use, in KiB. The value is 19 MiB, OWASP's
// second recommended configuration for argon2id. A board with 512 MB can run two such hashes at
// once.
const MaxHashMemoryKiB = 19 << 10

const (
	maxConcurrentHashes   = 2
	maxQueuedHashes       = 32 // includes both waiting and running hashes
	maxEncodedRecordBytes = 512
	saltSize              = 16
	hashSize              = 32
	recordFormatVersion   = 1
)

// ErrInvalidRecord means that a stored record cannot be decoded, or demands more time or memory
// than the limits allow.
var ErrInvalidRecord = errors.New("account: unreadable record")

// HashCost sets the time and memory that one hash takes. The zero value means two passes over
// MaxHashMemoryKiB.
type HashCost struct {
	Passes    uint32
	MemoryKiB uint32 // KiB
}

// Hasher derives keys from passwords with argon2id (RFC 9106). It runs at most two hashes at once
// and admits at most 32 to its queue. It is safe for concurrent use.
type Hasher struct {
	cost       HashCost
	runSlots   chan struct{}
	queueSlots chan struct{}
}

// NewHasher returns a Hasher that creates records with the given cost. Existing records keep their
// own cost.
func NewHasher(c HashCost) *Hasher {
	c.Passes = cmp.Or(c.Passes, 2)
	if c.MemoryKiB == 0 || c.MemoryKiB > MaxHashMemoryKiB {
		c.MemoryKiB = MaxHashMemoryKiB
	}
	return &Hasher{cost: c, runSlots: make(chan struct{}, maxConcurrentHashes), queueSlots: make(chan struct{}, maxQueuedHashes)}
}

// kdfParams holds the argon2id parameters with which a key was derived from a password.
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

// deriveKey derives 32 bytes from a password, without trying other encodings of it. It fails only
// before hashing starts, with ErrHasherBusy or the error of ctx.
func (h *Hasher) deriveKey(ctx context.Context, k kdfParams, password string) ([]byte, error) {
	select {
	case h.queueSlots <- struct{}{}:
	default:
		return nil, ErrHasherBusy
	}
	defer func() { <-h.queueSlots }()
	if err := slots.Acquire(ctx, h.runSlots); err != nil {
		return nil, err
	}
	defer func() { <-h.runSlots }()
	if k.MemoryKiB == MaxHashMemoryKiB {
		// Free the memory that argon2id used as soon as the hash is done. Otherwise the garbage
		// collector would count it as live, and let the heap grow by twice that amount.
		defer runtime.GC()
	}
	// The same characters may be typed in composed or decomposed form (RFC 8265 §4.2.2).
	return argon2.IDKey(norm.NFC.Bytes([]byte(password)), k.Salt, k.Passes, k.MemoryKiB, k.Threads, hashSize), nil
}

// passwordRecord is the stored form of an account password in a [circlestate.Account].
type passwordRecord struct {
	FormatVersion uint8     `cbor:"1,keyasint"`
	KDF           kdfParams `cbor:"2,keyasint"`
	Hash          []byte    `cbor:"3,keyasint"`
}

func decodePasswordRecord(b []byte) (r passwordRecord, err error) {
	if err := decodeRecord(b, &r); err != nil {
		return r, err
	}
	if r.FormatVersion != recordFormatVersion || len(r.Hash) != hashSize {
		return r, ErrInvalidRecord
	}
	return r, r.KDF.validate()
}

func decodeRecord(b []byte, r any) error {
	if len(b) > maxEncodedRecordBytes {
		return ErrInvalidRecord
	}
	if err := wire.Unmarshal(b, r); err != nil {
		return fmt.Errorf("%w: %v", ErrInvalidRecord, err)
	}
	return nil
}

// HashPassword hashes a password and returns the encoded record to store in the account.
func (h *Hasher) HashPassword(ctx context.Context, password string) ([]byte, error) {
	k := h.newKDFParams()
	sum, err := h.deriveKey(ctx, k, password)
	if err != nil {
		return nil, err
	}
	return wire.MustMarshal(passwordRecord{recordFormatVersion, k, sum}), nil
}

// VerifyPassword reports whether the password matches the record, comparing in constant time. A
// password that a client sent in another encoding is tried in each encoding that it might be in.
// The number of those attempts reveals nothing about the record. The password is also tried without
// the surrounding spaces that phones add.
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

// newDummyRecord returns a record that no password matches. It is checked when an account does not
// exist, so that the check takes the same time.
func (h *Hasher) newDummyRecord() []byte {
	r := passwordRecord{recordFormatVersion, h.newKDFParams(), make([]byte, hashSize)}
	rand.Read(r.Hash)
	return wire.MustMarshal(r)
}
