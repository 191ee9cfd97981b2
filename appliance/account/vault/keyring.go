package vault

import (
	"context"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/hpke"
	crand "crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

const (
	ringNamePrefix   = "ring/secret"
	boxKeyNamePrefix = "ring/box"
	keyPurposeLabel  = "redhen vault key"
)

// boxKeyPair is the key of this box to which secrets are wrapped; derived from the box's
// own, so that there is nothing more to keep.
type boxKeyPair struct {
	identityKey ident.Key
	privateKey  hpke.PrivateKey
}

// signedPublicKey is how a box tells its key.
type signedPublicKey struct {
	PublicKey []byte `cbor:"1,keyasint"`
	Signature []byte `cbor:"2,keyasint"`
}

// keyRing is one secret of the circle, wrapped for each box that may open it.
type keyRing struct {
	WrappedSecrets map[ident.BoxID][]byte `cbor:"1,keyasint"`
}

func deriveBoxKeyPair(identityKey ident.Key) (*boxKeyPair, error) {
	seed, err := hkdf.Key(sha256.New, identityKey.Seed(), nil, keyPurposeLabel, 32)
	if err != nil {
		return nil, fmt.Errorf("vault: derive key: %w", err)
	}
	private, err := hpke.DHKEM(ecdh.X25519()).DeriveKeyPair(seed)
	if err != nil {
		return nil, fmt.Errorf("vault: derive key: %w", err)
	}
	return &boxKeyPair{identityKey, private}, nil
}

func (k *boxKeyPair) encodeSignedPublicKey() []byte {
	pub := k.privateKey.PublicKey().Bytes()
	return wire.MustMarshal(signedPublicKey{pub, k.identityKey.Sign(keyPurposeLabel, pub)})
}

// parseSignedPublicKey returns the key that a box has told, if the box itself signed it.
func parseSignedPublicKey(id ident.BoxID, raw []byte) (hpke.PublicKey, error) {
	var p signedPublicKey
	if err := wire.Unmarshal(raw, &p); err != nil {
		return nil, fmt.Errorf("vault: key of %s: %w", id.Short(), err)
	}
	if !ident.Verify(id.PublicKey(), keyPurposeLabel, p.PublicKey, p.Signature) {
		return nil, fmt.Errorf("vault: key of %s is not signed by it", id.Short())
	}
	return hpke.DHKEM(ecdh.X25519()).NewPublicKey(p.PublicKey)
}

func hpkeInfo(ringNumber uint64, recipient ident.BoxID) []byte {
	return fmt.Appendf(nil, "redhen circle secret %d for %s", ringNumber, recipient)
}

func wrapSecret(n uint64, recipient ident.BoxID, key hpke.PublicKey, secret [32]byte) ([]byte, error) {
	return hpke.Seal(key, hpke.HKDFSHA256(), hpke.ChaCha20Poly1305(), hpkeInfo(n, recipient), secret[:])
}

func (k *boxKeyPair) unwrapSecret(n uint64, raw []byte) (secret [32]byte, err error) {
	b, err := hpke.Open(k.privateKey, hpke.HKDFSHA256(), hpke.ChaCha20Poly1305(), hpkeInfo(n, k.identityKey.BoxID()), raw)
	if err != nil || len(b) != len(secret) {
		return secret, fmt.Errorf("vault: ring %d cannot be opened: %w", n, errors.Join(err, ErrLocked))
	}
	return [32]byte(b), nil
}

// keyRingState is what the directory says of secrets and boxes.
type keyRingState struct {
	newestNumber    uint64
	olderNumbers    []uint64 // there are some while the secret is being changed
	newestRing      keyRing
	ringVersion     uint64 // of ring
	publicKeys      map[ident.BoxID]hpke.PublicKey
	ownKeyPublished bool // this box's key is told
}

func ringName(n uint64) string         { return ringNamePrefix + "/" + strconv.FormatUint(n, 10) }
func boxKeyName(id ident.BoxID) string { return boxKeyNamePrefix + "/" + string(id) }
func mayReceiveSecret(r *roster.State, b ident.BoxID) bool {
	box, _ := r.Box(b)
	return r.IsActive(b) && !box.Gift
}

// readRingState reads what there is of rings, and the keys of those who may open them.
func (v *Vault) readRingState() (s keyRingState, err error) {
	s.publicKeys = map[ident.BoxID]hpke.PublicKey{}
	self := v.cfg.Key.BoxID()
	err = v.cfg.Node.ViewCircleState(func(view circlestate.View) error {
		r := view.Roster()
		if r == nil {
			return raftnode.ErrNoCircle
		}
		for _, name := range view.SealedNames(ringNamePrefix) {
			n, err := strconv.ParseUint(strings.TrimPrefix(name, ringNamePrefix+"/"), 10, 64)
			if err == nil {
				s.newestNumber, s.olderNumbers = max(s.newestNumber, n), append(s.olderNumbers, n)
			}
		}
		s.olderNumbers = slices.DeleteFunc(s.olderNumbers, func(n uint64) bool { return n == s.newestNumber })
		if s.newestNumber > 0 {
			sealed, _ := view.SealedValue(ringName(s.newestNumber))
			s.ringVersion = sealed.Version
			if err := wire.Unmarshal(sealed.Value, &s.newestRing); err != nil {
				return fmt.Errorf("vault: ring %d: %w", s.newestNumber, err)
			}
		}
		for _, b := range r.Members() {
			sealed, isPublished := view.SealedValue(boxKeyName(b.ID))
			if !isPublished || !mayReceiveSecret(r, b.ID) {
				continue
			}
			key, err := parseSignedPublicKey(b.ID, sealed.Value)
			if err != nil {
				v.cfg.Logger.Warn("key of a box", "box", b.ID.Short(), "err", err)
				continue
			}
			s.publicKeys[b.ID] = key
			s.ownKeyPublished = s.ownKeyPublished || b.ID == self && slices.Equal(key.Bytes(), v.keyPair.privateKey.PublicKey().Bytes())
		}
		return nil
	})
	return s, err
}

// ringSecret opens a ring.
func (v *Vault) ringSecret(n uint64) (secret [32]byte, err error) {
	sealed, err := v.readRecord(ringName(n))
	if err != nil {
		return secret, fmt.Errorf("vault: ring %d: %w", n, err)
	}
	var r keyRing
	if err := wire.Unmarshal(sealed.Value, &r); err != nil {
		return secret, fmt.Errorf("vault: ring %d: %w", n, err)
	}
	raw, ok := r.WrappedSecrets[v.cfg.Key.BoxID()]
	if !ok {
		return secret, ErrLocked
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.lastUnwrapped.ringNumber == n && v.lastUnwrapped.wrapped == string(raw) {
		return v.lastUnwrapped.secret, nil
	}
	if secret, err = v.keyPair.unwrapSecret(n, raw); err == nil {
		v.lastUnwrapped = unwrappedSecret{n, string(raw), secret}
	}
	return secret, err
}

// ensureNewestSecret opens the newest ring, and makes the first one.
func (v *Vault) ensureNewestSecret(ctx context.Context) (n uint64, secret [32]byte, err error) {
	s, err := v.readRingState()
	if err != nil {
		return 0, secret, err
	}
	if s.newestNumber == 0 {
		if err := v.createRing(ctx, 1); err != nil && !errors.Is(err, ErrRejected) {
			return 0, secret, err
		}
		if s, err = v.readRingState(); err != nil {
			return 0, secret, err
		}
	}
	secret, err = v.ringSecret(s.newestNumber)
	return s.newestNumber, secret, err
}

// createRing makes a ring for the boxes of now.
func (v *Vault) createRing(ctx context.Context, n uint64) error {
	if err := v.publishKey(ctx); err != nil {
		return err
	}
	s, err := v.readRingState()
	if err != nil {
		return err
	}
	var secret [32]byte
	crand.Read(secret[:]) // never fails (crypto/rand, Go 1.24)
	r := keyRing{WrappedSecrets: map[ident.BoxID][]byte{}}
	for id, key := range s.publicKeys {
		if r.WrappedSecrets[id], err = wrapSecret(n, id, key, secret); err != nil {
			return fmt.Errorf("vault: wrap for %s: %w", id.Short(), err)
		}
	}
	return v.propose(ctx, circlestate.Command{PutSealed: &circlestate.PutSealed{Name: ringName(n), Value: wire.MustMarshal(r), Conditional: true}})
}

// publishKey publishes this box's key when the circle does not know it.
func (v *Vault) publishKey(ctx context.Context) error {
	s, err := v.readRingState()
	if err != nil || s.ownKeyPublished {
		return err
	}
	var eligible bool
	err = v.cfg.Node.ViewCircleState(func(view circlestate.View) error {
		eligible = mayReceiveSecret(view.Roster(), v.cfg.Key.BoxID())
		return nil
	})
	if err != nil || !eligible {
		return err
	}
	return v.propose(ctx, circlestate.Command{PutSealed: &circlestate.PutSealed{Name: boxKeyName(v.cfg.Key.BoxID()), Value: v.keyPair.encodeSignedPublicKey()}})
}

// distributeSecret wraps the newest secret for boxes that have no place in its ring, and takes
// those out that left.
func (v *Vault) distributeSecret(ctx context.Context) error {
	s, err := v.readRingState()
	if err != nil || s.newestNumber == 0 {
		return err
	}
	next := keyRing{WrappedSecrets: maps.Clone(s.newestRing.WrappedSecrets)}
	changed := false
	for id := range next.WrappedSecrets {
		if s.publicKeys[id] == nil {
			delete(next.WrappedSecrets, id)
			changed = true
		}
	}
	for id, key := range s.publicKeys {
		if _, has := next.WrappedSecrets[id]; has {
			continue
		}
		secret, err := v.ringSecret(s.newestNumber)
		if errors.Is(err, ErrLocked) {
			return nil // somebody else's to do
		}
		if err != nil {
			return err
		}
		if next.WrappedSecrets[id], err = wrapSecret(s.newestNumber, id, key, secret); err != nil {
			return err
		}
		changed = true
	}
	if !changed {
		return nil
	}
	err = v.propose(ctx, circlestate.Command{PutSealed: &circlestate.PutSealed{
		Name: ringName(s.newestNumber), Value: wire.MustMarshal(next), Conditional: true, IfVersion: s.ringVersion,
	}})
	if errors.Is(err, ErrRejected) {
		return nil // another box was faster; there is news
	}
	return err
}

// isInUse reports whether anybody has sealed anything: a circle that never did has no rings, and
// its boxes tell no keys.
func (v *Vault) isInUse() bool {
	s, err := v.readRingState()
	return err == nil && s.newestNumber > 0
}

// Run tells this box's key, hands the secret on to others and finishes its change, until ctx ends.
func (v *Vault) Run(ctx context.Context) error {
	for {
		changed := v.CircleChanged()
		if v.isInUse() {
			if err := errors.Join(v.publishKey(ctx), v.distributeSecret(ctx), v.finishRotation(ctx)); err != nil && ctx.Err() == nil {
				v.cfg.Logger.Debug("secret not handed on", "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-time.After(time.Minute): // after an error
			continue
		}
		select { // not all at once
		case <-ctx.Done():
			return nil
		case <-time.After(200*time.Millisecond + rand.N(800*time.Millisecond)):
		}
	}
}
