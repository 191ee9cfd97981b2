// Package vault keeps small secrets of the circle, such as the token for its public
// name and the keys of its certificates, where every box has them and no copy of the
// disk shows them: sealed in the circle shard, with a secret that is wrapped for each
// box alone. It has leases, too, so that only one box does a thing at a time.
//
// Each box publishes a key under ring/box/ID, signed by the box. A ring, ring/secret/N,
// holds the secret wrapped (HPKE, RFC 9180) for the boxes of that time. The newest ring
// seals; a box without a place in it is given one by any box that has. A gift that
// nobody has received gets none. Reading needs this box alone; writing, the circle.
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

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// ErrLocked says that this box was not given the secret yet: another one that has it
// must be in reach once.
var ErrLocked = errors.New("vault: this box has not been given the circle's secret yet")

// ErrRejected says that the circle did not take a value; the text has the code.
var ErrRejected = errors.New("vault: the circle refused")

// errConflict says that another box was faster.
var errConflict = fmt.Errorf("%w: %s", ErrRejected, circlestate.VersionConflict)

// MaxValueSize is the size of the largest value, in bytes.
const MaxValueSize = circlestate.MaxSealedValueSize - 128

// Node is what the vault needs of the box's node; *raftnode.Node is one.
type Node interface {
	ViewCircleState(fn func(circlestate.View) error) error
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	CircleChanged() <-chan struct{}
}

var _ Node = (*raftnode.Node)(nil)

// Config is what a Vault stands on. Key and Node are needed.
type Config struct {
	Key    ident.Key
	Node   Node
	Logger *slog.Logger // nil: none
}

// Vault reads and writes the secrets. It is safe for concurrent use.
type Vault struct {
	cfg     Config
	keyPair *boxKeyPair

	mu            sync.Mutex // guards last
	lastUnwrapped unwrappedSecret
}

// unwrappedSecret is a ring that was opened: unwrapping costs a thousand times what the rest does.
type unwrappedSecret struct {
	ringNumber uint64
	wrapped    string
	secret     [32]byte
}

// New returns a Vault. It takes part in handing on the secret only while Run does.
func New(cfg Config) (*Vault, error) {
	if cfg.Key.IsZero() || cfg.Node == nil {
		return nil, errors.New("vault: key and node are required")
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	k, err := deriveBoxKeyPair(cfg.Key)
	return &Vault{cfg: cfg, keyPair: k}, err
}

// encryptedValue is what is stored for a value.
type encryptedValue struct {
	RingNumber uint64 `cbor:"1,keyasint"`
	Nonce      []byte `cbor:"2,keyasint"`
	Ciphertext []byte `cbor:"3,keyasint"`
}

const valueNamePrefix = "value/"

// AccountValueName returns the name for a value that is one person's, and goes with their account.
func AccountValueName(account ident.AccountID, name string) string {
	return strings.TrimPrefix(circlestate.AccountSealedPrefix(account), valueNamePrefix) + "/" + name
}

// Get returns a value: fs.ErrNotExist when there is none, ErrLocked when this box
// cannot open it yet.
func (v *Vault) Get(name string) ([]byte, error) {
	value, err := v.getOnce(name)
	if errors.Is(err, fs.ErrNotExist) { // its ring may have been dropped between the two looks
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

func (v *Vault) readRecord(name string) (s circlestate.SealedValue, err error) {
	err = v.cfg.Node.ViewCircleState(func(view circlestate.View) error {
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

// Put stores a value for all boxes.
func (v *Vault) Put(ctx context.Context, name string, value []byte) error {
	if len(value) > MaxValueSize {
		return fmt.Errorf("vault: %s: %d bytes: %w", name, len(value), wire.ErrTooLarge)
	}
	return retryOnConflict(ctx, func() error { return v.putWithNewestRing(ctx, name, value) })
}

// putWithNewestRing seals a value with the newest ring; errConflict when that is another one afterwards.
func (v *Vault) putWithNewestRing(ctx context.Context, name string, value []byte) error {
	old, err := v.readRecord(valueNamePrefix + name) // before the ring: a newer one changes the value, too
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	ringNumber, secret, err := v.ensureNewestSecret(ctx)
	if err != nil {
		return err
	}
	if err := v.putIfVersion(ctx, name, value, ringNumber, secret, old.Version); err != nil {
		return err
	}
	s, err := v.readRingState()
	if err == nil && s.newestNumber != ringNumber {
		return errConflict
	}
	return err
}

// retryOnConflict tries again while other boxes are faster, and gives this one time to hear of them.
func retryOnConflict(ctx context.Context, attempt func() error) error {
	for wait := 10 * time.Millisecond; ; wait *= 2 {
		if err := attempt(); !errors.Is(err, errConflict) || wait > 10*time.Second {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(wait):
		}
	}
}

// putIfVersion takes the place of one version of a value; zero: of none.
func (v *Vault) putIfVersion(ctx context.Context, name string, value []byte, ringNumber uint64, secret [32]byte, version uint64) error {
	aead, err := chacha20poly1305.NewX(secret[:])
	if err != nil {
		return fmt.Errorf("vault: %w", err)
	}
	b := encryptedValue{RingNumber: ringNumber, Nonce: make([]byte, aead.NonceSize())}
	rand.Read(b.Nonce) // never fails (crypto/rand, Go 1.24)
	b.Ciphertext = aead.Seal(nil, b.Nonce, value, []byte(name))
	return v.propose(ctx, circlestate.Command{PutSealed: &circlestate.PutSealed{Name: valueNamePrefix + name, Value: wire.MustMarshal(b), Conditional: true, IfVersion: version}})
}

// Delete removes a value and all below it; it is no error when there is none.
func (v *Vault) Delete(ctx context.Context, name string) error {
	return v.propose(ctx, circlestate.Command{DropSealed: &circlestate.DropSealed{Name: valueNamePrefix + name}})
}

// Names returns the names below one, of all values for "".
func (v *Vault) Names(parent string) (names []string, err error) {
	err = v.cfg.Node.ViewCircleState(func(view circlestate.View) error {
		for _, n := range view.SealedNames(strings.TrimSuffix(valueNamePrefix+parent, "/")) {
			names = append(names, strings.TrimPrefix(n, valueNamePrefix))
		}
		return nil
	})
	if errors.Is(err, raftnode.ErrNoCircle) {
		err = nil
	}
	return names, err
}

// Stat returns when a value was put and about how large it is, fs.ErrNotExist when
// there is none.
func (v *Vault) Stat(name string) (at time.Time, size int64, err error) {
	s, err := v.readRecord(valueNamePrefix + name)
	return time.UnixMilli(s.Time), int64(len(s.Value)), err
}

// CircleChanged is closed when something in the circle changes.
func (v *Vault) CircleChanged() <-chan struct{} { return v.cfg.Node.CircleChanged() }

func (v *Vault) propose(ctx context.Context, c circlestate.Command) error {
	out, err := v.cfg.Node.ProposeCommand(ctx, c)
	if err == nil && out.Code == circlestate.VersionConflict {
		return errConflict
	}
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("%w: %s", ErrRejected, out.Code)
	}
	return err
}
