// Package vault stores small secrets of the circle, such as the token for its public domain name
// and the private keys of its certificates. Every box has the values. They are stored in the
// replicated circle state, encrypted with a circle secret that is wrapped (encrypted) separately for
// each box. Whoever has the disk of a box also has its key, and can therefore decrypt them. The
// package also provides leases, which are locks that let only one box do a job at a time.
//
// Each box publishes a public key, signed by the box, under the name ring/box/ID. A key ring, named
// ring/secret/N, holds one circle secret, wrapped with HPKE (RFC 9180) for the boxes that were
// members at the time. New values are encrypted with the newest ring. If a box is missing from that
// ring, any box that is in the ring adds it. A gift (a box prepared for a new keeper) is not added
// until its recipient has accepted it.
//
// Reading needs only the local box. Writing needs the circle to commit the change.
package vault

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/chacha20poly1305"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/provision/wire"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/datakind"
)

// ErrSecretNotReceived means that no box has yet encrypted the vault's key for this box, so this
// box cannot decrypt the values. Another box that has the key must be reachable once.
var ErrSecretNotReceived = i18n.Conflict("no-secret", "refusal.no-secret")

// ErrRejected means that the circle rejected a change. The text of the returned error includes the
// result code.
var ErrRejected = errors.New("vault: the circle rejected the change")

// errConflict means that another box changed the value first.
var errConflict = fmt.Errorf("%w: %s", ErrRejected, circlestate.VersionConflict)

// MaxValueSize is the maximum size of a value, in bytes.
const MaxValueSize = circlestate.MaxSealedValueSize - 128

// RaftNode is the part of the box's Raft node that a Vault uses. [raftnode.Node] implements it.
type RaftNode interface {
	ViewCircleState(fn func(circlestate.View) error) error
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	CircleChanged() <-chan struct{}
}

var _ RaftNode = (*raftnode.Node)(nil)

// Config configures a Vault. Key and RaftNode are required.
type Config struct {
	BoxKey   ident.Key
	RaftNode RaftNode
	Logger   *slog.Logger // nil disables logging
}

// Vault reads and writes the encrypted values of a circle. It is safe for concurrent use.
type Vault struct {
	cfg     Config
	keyPair *boxKeyPair

	mu            sync.Mutex // guards the fields below
	lastUnwrapped unwrappedSecret
	// lacksSecretSince is when a write first found this box without the vault's key. It is zero while
	// the box has the key.
	lacksSecretSince time.Time
}

// unwrappedSecret caches one decrypted generation of the vault's key, because decrypting it costs a
// thousand times as much as the rest of a read.
type unwrappedSecret struct {
	ringNumber    uint64
	wrappedSecret string
	secret        [32]byte
}

// New returns a Vault. This box passes the vault's key on to other boxes only while Run is running.
func New(cfg Config) (*Vault, error) {
	if cfg.BoxKey.IsZero() || cfg.RaftNode == nil {
		return nil, errors.New("vault: key and node are required")
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	k, err := deriveBoxKeyPair(cfg.BoxKey)
	return &Vault{cfg: cfg, keyPair: k}, err
}

// encryptedValue is the stored form of a value.
type encryptedValue struct {
	RingNumber uint64 `cbor:"1,keyasint"`
	Nonce      []byte `cbor:"2,keyasint"`
	Ciphertext []byte `cbor:"3,keyasint"`
}

const valueNamePrefix = "value/"

// AccountValueName returns the full name for a value that belongs to one user. Such a value is
// deleted together with the account.
func AccountValueName(account ident.AccountID, name string) string {
	return strings.TrimPrefix(circlestate.AccountSealedPrefix(account), valueNamePrefix) + "/" + name
}

// KindOf returns the kind of data that the named value belongs to.
func KindOf(name string) *datakind.Kind { return datakind.OfSealedValue(valueNamePrefix + name) }

// Get returns the named value. It returns fs.ErrNotExist if there is no such value, and
// [ErrSecretNotReceived] if this box cannot decrypt it yet.
func (v *Vault) Get(name string) ([]byte, error) {
	value, err := v.getOnce(name)
	if errors.Is(err, fs.ErrNotExist) { // retry: a key rotation may have deleted the old key between reading the value and reading its key
		return v.getOnce(name)
	}
	return value, err
}

func (v *Vault) getOnce(name string) ([]byte, error) {
	s, err := v.readRecord(valueNamePrefix + name)
	if err != nil {
		return nil, err
	}
	return v.decrypt(name, s.Value)
}

// readRecord returns the stored record with the given full name from the circle state, or
// fs.ErrNotExist.
func (v *Vault) readRecord(name string) (s circlestate.SealedValue, err error) {
	err = v.cfg.RaftNode.ViewCircleState(func(view circlestate.View) error {
		var ok bool
		if s, ok = view.SealedValue(name); !ok {
			return fs.ErrNotExist
		}
		return nil
	})
	if errors.Is(err, raftnode.ErrNoCircle) {
		err = fs.ErrNotExist
	}
	return s, err
}

func (v *Vault) decrypt(name string, raw []byte) ([]byte, error) {
	var b encryptedValue
	if err := wire.Unmarshal(raw, &b); err != nil {
		return nil, fmt.Errorf("vault: %s: %w", name, err)
	}
	secret, err := v.ringSecret(b.RingNumber)
	if err != nil {
		return nil, err
	}
	aead, err := chacha20poly1305.NewX(secret[:])
	if err != nil || len(b.Nonce) != aead.NonceSize() {
		return nil, fmt.Errorf("vault: %s: damaged", name)
	}
	plaintext, err := aead.Open(nil, b.Nonce, b.Ciphertext, []byte(name))
	if err != nil {
		return nil, fmt.Errorf("vault: %s: %w", name, err)
	}
	return plaintext, nil
}

// Put encrypts a value and stores it for all boxes.
func (v *Vault) Put(ctx context.Context, name string, value []byte) error {
	newValue := func(circlestate.SealedValue) ([]byte, error) { return value, nil }
	return v.write(ctx, name, newValue)
}

// Update replaces a value with the result of modify, which receives the current value, or nil if
// there is none. If another box writes the value in between, Update starts again, so no change is
// lost. The function modify must be idempotent, because it may also receive its own result.
func (v *Vault) Update(ctx context.Context, name string, modify func(old []byte) ([]byte, error)) error {
	newValue := func(old circlestate.SealedValue) ([]byte, error) {
		if old.Value == nil {
			return modify(nil)
		}
		plaintext, err := v.decrypt(name, old.Value)
		if err != nil {
			return nil, err
		}
		return modify(plaintext)
	}
	return v.write(ctx, name, newValue)
}

// write stores a value. It retries after a conflict, and once the vault's key has reached this box.
func (v *Vault) write(ctx context.Context, name string, newValue func(old circlestate.SealedValue) ([]byte, error)) error {
	return v.retryUntilSecretReceived(ctx, func() error {
		return retryOnConflict(ctx, func() error { return v.putWithNewestRing(ctx, name, newValue) })
	})
}

// putWithNewestRing stores a value encrypted with the newest generation of the vault's key. It
// returns errConflict, so that the caller retries, if another box changed the value first or
// rotated the key during the write.
func (v *Vault) putWithNewestRing(ctx context.Context, name string, newValue func(old circlestate.SealedValue) ([]byte, error)) error {
	old, err := v.readRecord(valueNamePrefix + name) // read the version before the key, so that a rotation that rewrites the value causes a conflict
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	value, err := newValue(old)
	if err != nil {
		return err
	}
	if len(value) > MaxValueSize {
		return fmt.Errorf("vault: %s: %d bytes: %w", name, len(value), wire.ErrTooLarge)
	}
	ringNumber, secret, err := v.ensureNewestSecret(ctx)
	if err != nil {
		return err
	}
	if err := v.putIfVersion(ctx, name, value, ringNumber, secret, old.ModifiedAtIndex, false); err != nil {
		return err
	}
	s, err := v.readRingState()
	if err == nil && s.newestRingNumber != ringNumber {
		return errConflict
	}
	return err
}

// retryOnConflict calls attempt again while it returns errConflict. It backs off exponentially,
// which gives this box time to receive the changes of the other boxes. It gives up once the delay
// would exceed ten seconds.
func retryOnConflict(ctx context.Context, attempt func() error) error {
	for wait := 10 * time.Millisecond; ; wait *= 2 {
		if err := attempt(); !errors.Is(err, errConflict) || wait > 10*time.Second {
			return err
		}
		if err := sleep.For(ctx, wait); err != nil {
			return err
		}
	}
}

// putIfVersion encrypts and stores a value, provided that the stored value still has the given
// version. Version zero means that the value must not exist.
func (v *Vault) putIfVersion(ctx context.Context, name string, value []byte, ringNumber uint64, secret [32]byte, version uint64, isReencrypted bool) error {
	aead, err := chacha20poly1305.NewX(secret[:])
	if err != nil {
		return fmt.Errorf("vault: %w", err)
	}
	b := encryptedValue{RingNumber: ringNumber, Nonce: make([]byte, aead.NonceSize())}
	rand.Read(b.Nonce) // never fails (crypto/rand, Go 1.24)
	b.Ciphertext = aead.Seal(nil, b.Nonce, value, []byte(name))
	return v.propose(ctx, circlestate.Command{PutSealedValue: &circlestate.PutSealedValue{Name: valueNamePrefix + name, Value: wire.MustMarshal(b), Conditional: true, IfVersion: version, IsReencrypted: isReencrypted}})
}

// Delete removes the named value and all values whose names start with name followed by a slash. It
// is not an error if there is none.
func (v *Vault) Delete(ctx context.Context, name string) error {
	return v.propose(ctx, circlestate.Command{DropSealedValue: &circlestate.DropSealedValue{Name: valueNamePrefix + name}})
}

// Names returns the names of the values that start with parent followed by a slash. If parent is
// "", it returns all names.
func (v *Vault) Names(parent string) (names []string, err error) {
	err = v.cfg.RaftNode.ViewCircleState(func(view circlestate.View) error {
		for _, n := range view.SealedValueNames(strings.TrimSuffix(valueNamePrefix+parent, "/")) {
			names = append(names, strings.TrimPrefix(n, valueNamePrefix))
		}
		return nil
	})
	if errors.Is(err, raftnode.ErrNoCircle) {
		err = nil
	}
	return names, err
}

// Stat returns the time at which a value was stored and its approximate size. It returns
// fs.ErrNotExist if there is no such value.
func (v *Vault) Stat(name string) (at time.Time, size int64, err error) {
	s, err := v.readRecord(valueNamePrefix + name)
	return time.UnixMilli(s.WrittenAt), int64(len(s.Value)), err
}

// CircleChanged returns a channel that is closed at the next change in the circle.
func (v *Vault) CircleChanged() <-chan struct{} { return v.cfg.RaftNode.CircleChanged() }

// propose proposes a change to the circle state. It converts a rejection into an error that wraps
// ErrRejected.
func (v *Vault) propose(ctx context.Context, c circlestate.Command) error {
	out, err := v.cfg.RaftNode.ProposeCommand(ctx, c)
	if err == nil && out.Code == circlestate.VersionConflict {
		return errConflict
	}
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("%w: %s", ErrRejected, out.Code)
	}
	return err
}
