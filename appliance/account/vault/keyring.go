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
	keyRingNamePrefix = "ring/secret"
	boxKeyNamePrefix  = "ring/box"
	keyPurposeLabel   = "redhen vault key"
)

// boxKeyPair is the HPKE key pair of this box. The circle secret is wrapped for its public key. The
// pair is derived from the box's identity key, so there is no additional key to store.
type boxKeyPair struct {
	identityKey ident.Key
	privateKey  hpke.PrivateKey
}

// signedPublicKey is the record in which a box publishes its HPKE public key, signed with its
// identity key.
type signedPublicKey struct {
	PublicKey []byte `cbor:"1,keyasint"`
	Signature []byte `cbor:"2,keyasint"`
}

// keyRing holds one circle secret, wrapped separately for each box that may use it.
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

// parseSignedPublicKey parses the public key that a box has published. It returns an error unless
// that box signed the key.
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

// hpkeInfo returns the HPKE info string, which binds a wrapped secret to its ring number and its
// recipient.
func hpkeInfo(ringNumber uint64, recipient ident.BoxID) []byte {
	return fmt.Appendf(nil, "redhen circle secret %d for %s", ringNumber, recipient)
}

func wrapSecret(n uint64, recipient ident.BoxID, key hpke.PublicKey, secret [32]byte) ([]byte, error) {
	return hpke.Seal(key, hpke.HKDFSHA256(), hpke.ChaCha20Poly1305(), hpkeInfo(n, recipient), secret[:])
}

func (k *boxKeyPair) unwrapSecret(n uint64, raw []byte) (secret [32]byte, err error) {
	b, err := hpke.Open(k.privateKey, hpke.HKDFSHA256(), hpke.ChaCha20Poly1305(), hpkeInfo(n, k.identityKey.BoxID()), raw)
	if err != nil || len(b) != len(secret) {
		return secret, fmt.Errorf("vault: ring %d cannot be opened: %w", n, errors.Join(err, ErrSecretNotReceived))
	}
	return [32]byte(b), nil
}

// keyRingState is what the circle state records about the key rings and the public keys of the
// boxes.
type keyRingState struct {
	newestRingNumber  uint64
	olderRingNumbers  []uint64 // not empty only during a rotation
	newestRing        keyRing
	newestRingVersion uint64 // version of newestRing in the circle state
	publicKeys        map[ident.BoxID]hpke.PublicKey
	ownKeyPublished   bool // this box has published its current key
}

func ringName(n uint64) string         { return keyRingNamePrefix + "/" + strconv.FormatUint(n, 10) }
func boxKeyName(id ident.BoxID) string { return boxKeyNamePrefix + "/" + string(id) }

// mayReceiveSecret reports whether box b is an active member of the circle and not a gift that has
// yet to be received.
func mayReceiveSecret(r *roster.State, b ident.BoxID) bool {
	box, _ := r.Box(b)
	return r.IsActive(b) && !box.IsUnclaimedGift
}

// readRingState reads the key rings from the circle state, and the public keys of the boxes that
// may receive the secret.
func (v *Vault) readRingState() (s keyRingState, err error) {
	s.publicKeys = map[ident.BoxID]hpke.PublicKey{}
	self := v.cfg.Key.BoxID()
	err = v.cfg.RaftNode.ViewCircleState(func(view circlestate.View) error {
		r := view.Roster()
		if r == nil {
			return raftnode.ErrNoCircle
		}
		for _, name := range view.SealedValueNames(keyRingNamePrefix) {
			n, err := strconv.ParseUint(strings.TrimPrefix(name, keyRingNamePrefix+"/"), 10, 64)
			if err == nil {
				s.newestRingNumber, s.olderRingNumbers = max(s.newestRingNumber, n), append(s.olderRingNumbers, n)
			}
		}
		s.olderRingNumbers = slices.DeleteFunc(s.olderRingNumbers, func(n uint64) bool { return n == s.newestRingNumber })
		if s.newestRingNumber > 0 {
			sealed, _ := view.SealedValue(ringName(s.newestRingNumber))
			s.newestRingVersion = sealed.Version
			if err := wire.Unmarshal(sealed.Value, &s.newestRing); err != nil {
				return fmt.Errorf("vault: ring %d: %w", s.newestRingNumber, err)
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

// ringSecret returns the circle secret of key ring n. It returns [ErrSecretNotReceived] if the
// secret is not wrapped for this box.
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
		return secret, ErrSecretNotReceived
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

// ensureNewestSecret returns the number and the secret of the newest key ring. It creates the first
// ring if there is none.
func (v *Vault) ensureNewestSecret(ctx context.Context) (n uint64, secret [32]byte, err error) {
	s, err := v.readRingState()
	if err != nil {
		return 0, secret, err
	}
	if s.newestRingNumber == 0 {
		if err := v.createRing(ctx, 1); err != nil && !errors.Is(err, ErrRejected) {
			return 0, secret, err
		}
		if s, err = v.readRingState(); err != nil {
			return 0, secret, err
		}
	}
	secret, err = v.ringSecret(s.newestRingNumber)
	return s.newestRingNumber, secret, err
}

// createRing creates key ring n with a new random secret, wrapped for all current boxes that have
// published a key.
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
	return v.propose(ctx, circlestate.Command{PutSealedValue: &circlestate.PutSealedValue{Name: ringName(n), Value: wire.MustMarshal(r), Conditional: true}})
}

// publishKey publishes this box's public key, unless the circle state already has it or the box may
// not receive the secret.
func (v *Vault) publishKey(ctx context.Context) error {
	s, err := v.readRingState()
	if err != nil || s.ownKeyPublished {
		return err
	}
	var eligible bool
	err = v.cfg.RaftNode.ViewCircleState(func(view circlestate.View) error {
		eligible = mayReceiveSecret(view.Roster(), v.cfg.Key.BoxID())
		return nil
	})
	if err != nil || !eligible {
		return err
	}
	return v.propose(ctx, circlestate.Command{PutSealedValue: &circlestate.PutSealedValue{Name: boxKeyName(v.cfg.Key.BoxID()), Value: v.keyPair.encodeSignedPublicKey()}})
}

// distributeSecret wraps the newest secret for the boxes that are missing from its key ring, and
// removes the boxes that have left the circle.
func (v *Vault) distributeSecret(ctx context.Context) error {
	s, err := v.readRingState()
	if err != nil || s.newestRingNumber == 0 {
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
		secret, err := v.ringSecret(s.newestRingNumber)
		if errors.Is(err, ErrSecretNotReceived) {
			return nil // a box that has the secret must do this
		}
		if err != nil {
			return err
		}
		if next.WrappedSecrets[id], err = wrapSecret(s.newestRingNumber, id, key, secret); err != nil {
			return err
		}
		changed = true
	}
	if !changed {
		return nil
	}
	err = v.propose(ctx, circlestate.Command{PutSealedValue: &circlestate.PutSealedValue{
		Name: ringName(s.newestRingNumber), Value: wire.MustMarshal(next), Conditional: true, IfVersion: s.newestRingVersion,
	}})
	if errors.Is(err, ErrRejected) {
		return nil // another box was first, and its change wakes Run again
	}
	return err
}

// isInUse reports whether any value was ever stored in the vault. Until then the circle has no key
// rings, and its boxes publish no keys.
func (v *Vault) isInUse() bool {
	s, err := v.readRingState()
	return err == nil && s.newestRingNumber > 0
}

// Run maintains the key rings until ctx is done. It publishes this box's public key, shares the
// secret with other boxes, and completes unfinished rotations.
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
		case <-time.After(time.Minute): // retry in case of an error
			continue
		}
		select { // jitter, so that the boxes do not all act at once
		case <-ctx.Done():
			return nil
		case <-time.After(200*time.Millisecond + rand.N(800*time.Millisecond)):
		}
	}
}
