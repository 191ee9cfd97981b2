// Package ident defines the identifiers of boxes, houses, circles, accounts, shards and replicas,
// and the Ed25519 keys that authenticate boxes and keepers. A shard is one raft group with its
// data, and a replica is one box's copy of a shard. The package imports no other redhen package.
package ident

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/mr-tron/base58"
)

// BoxID identifies a box. It is the libp2p peer ID of the box's Ed25519 key in base58
// ("12D3KooW…"), so the public key can be extracted from it. The zero value identifies no box.
type BoxID string

// peerIDPrefix is the prefix of every Ed25519 peer ID. Such an ID is an identity multihash of 36
// bytes that hold the protobuf {Type: Ed25519, Data: 32 bytes} (libp2p specs, peer-ids).
var peerIDPrefix = [...]byte{0x00, 0x24, 0x08, 0x01, 0x12, 0x20}

// ErrInvalidBoxID is returned for a string or key that is not the BoxID of an Ed25519 key.
var ErrInvalidBoxID = errors.New("invalid box ID")

// BoxIDFromPublicKey returns the BoxID of pub, which must be ed25519.PublicKeySize bytes long.
func BoxIDFromPublicKey(pub ed25519.PublicKey) BoxID {
	return BoxID(base58.Encode(append(peerIDPrefix[:], pub...)))
}

// ParseBoxID returns s as a BoxID if it is the peer ID of an Ed25519 key, and ErrInvalidBoxID
// otherwise.
func ParseBoxID(s string) (BoxID, error) {
	id := BoxID(s)
	if id.PublicKey() == nil {
		return "", ErrInvalidBoxID
	}
	return id, nil
}

// PublicKey returns the public key that is encoded in the ID, or nil if the ID is invalid.
func (b BoxID) PublicKey() ed25519.PublicKey {
	if len(b) > 64 {
		return nil
	}
	raw, err := base58.Decode(string(b))
	if err != nil || len(raw) != len(peerIDPrefix)+ed25519.PublicKeySize ||
		[len(peerIDPrefix)]byte(raw) != peerIDPrefix {
		return nil
	}
	return raw[len(peerIDPrefix):]
}

// Short returns the last eight characters of the ID, for logs and lists.
func (b BoxID) Short() string { return string(b[max(0, len(b)-8):]) }

// HouseID identifies a house. A house is a failure domain: a set of boxes that one fire would
// destroy together. The ID consists of 16 lower-case hex digits and is generated randomly when the
// house is first named.
type HouseID string

// CircleID identifies a circle. It consists of the first 32 lower-case hex digits of the SHA-256 of
// the signed record that created the circle in its membership log (package roster).
type CircleID string

// AccountID identifies a user. It consists of 16 lower-case hex digits and never changes, even if
// the user's name does.
type AccountID string

// NewHouseID returns a random HouseID.
func NewHouseID() HouseID { return HouseID(randomHex(8)) }

// NewAccountID returns a random AccountID.
func NewAccountID() AccountID { return AccountID(randomHex(8)) }

func randomHex(n int) string {
	b := make([]byte, n)
	rand.Read(b) // never fails (crypto/rand, Go 1.24)
	return hex.EncodeToString(b)
}

// ShardID identifies a shard, which is one raft group with its data. A shard holds either one space
// (a tree of files) or the circle state (the metadata that all boxes of the circle share). The ID
// prints as 16 hex digits.
type ShardID uint64

// CircleShard is the ID of the shard (raft group) that holds the metadata that all boxes of the
// circle share. Every circle has exactly one such shard.
const CircleShard ShardID = 1

// NewShardID returns a random ID for the shard (raft group) of a new space. The ID is never zero
// and never CircleShard.
func NewShardID() ShardID {
	for {
		var b [8]byte
		rand.Read(b[:])
		if id := ShardID(binary.BigEndian.Uint64(b[:])); id > CircleShard {
			return id
		}
	}
}

// String returns the ID as 16 lower-case hex digits.
func (s ShardID) String() string { return fmt.Sprintf("%016x", uint64(s)) }

// ParseShardID parses the output of [ShardID.String].
func ParseShardID(s string) (ShardID, error) {
	b, err := hex.DecodeString(s)
	if err != nil || len(b) != 8 || strings.ToLower(s) != s {
		return 0, fmt.Errorf("shard %q: want 16 hex digits", s)
	}
	return ShardID(binary.BigEndian.Uint64(b)), nil
}

// ReplicaID identifies one replica of a shard (a raft group) and serves as its raft node ID. It is
// never reused within a shard. Zero identifies no replica.
type ReplicaID uint64

// Key is the Ed25519 private key of a box or a keeper. Printing it shows only public information.
// Only Seed exposes the secret.
type Key struct{ private ed25519.PrivateKey }

// NewKey generates a key with randomness from r, or from crypto/rand if r is nil.
func NewKey(r io.Reader) (Key, error) {
	if r == nil {
		r = rand.Reader
	}
	var seed [ed25519.SeedSize]byte
	if _, err := io.ReadFull(r, seed[:]); err != nil {
		return Key{}, fmt.Errorf("generate key: %w", err)
	}
	return Key{ed25519.NewKeyFromSeed(seed[:])}, nil
}

// KeyFromSeed derives a key from a 32-byte seed.
func KeyFromSeed(seed []byte) (Key, error) {
	if len(seed) != ed25519.SeedSize {
		return Key{}, fmt.Errorf("key seed of %d bytes: want %d", len(seed), ed25519.SeedSize)
	}
	return Key{ed25519.NewKeyFromSeed(seed)}, nil
}

// IsZero reports whether k is the zero value, which holds no key.
func (k Key) IsZero() bool { return k.private == nil }

// Public returns the public key.
func (k Key) Public() ed25519.PublicKey { return k.private.Public().(ed25519.PublicKey) }

// BoxID returns the ID of the box that has this key.
func (k Key) BoxID() BoxID { return BoxIDFromPublicKey(k.Public()) }

// Seed returns the 32 secret bytes of the key. Callers may only store or encrypt them.
func (k Key) Seed() []byte { return k.private.Seed() }

// Sign signs message for one purpose, so that the signature is not valid for any other purpose
// (domain separation). The result is the Ed25519 signature of purpose, a zero byte and message.
func (k Key) Sign(purpose string, message []byte) []byte {
	return ed25519.Sign(k.private, signingInput(purpose, message))
}

// Verify reports whether sig is a valid signature of message by pub for the given purpose. It is
// safe to call with pub and sig of any length.
func Verify(pub ed25519.PublicKey, purpose string, message, sig []byte) bool {
	return len(pub) == ed25519.PublicKeySize && ed25519.Verify(pub, signingInput(purpose, message), sig)
}

func signingInput(purpose string, message []byte) []byte {
	b := make([]byte, 0, len(purpose)+1+len(message))
	b = append(append(b, purpose...), 0)
	return append(b, message...)
}

// Format implements fmt.Formatter. For every verb it prints only the short box ID, which is public.
func (k Key) Format(f fmt.State, _ rune) {
	if k.IsZero() {
		fmt.Fprint(f, "no key")
		return
	}
	fmt.Fprint(f, "key of "+k.BoxID().Short())
}
