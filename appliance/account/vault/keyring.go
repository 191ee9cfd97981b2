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
	keyRingNamePrefix        = "ring/secret"
	boxPublicKeyRecordPrefix = "ring/box"
	keyPurposeLabel          = "redhen vault key"
)

// boxKeyPair is the HPKE key pair of this box. The circle secret, the shared key that encrypts the
// vault's values, is delivered to this box encrypted with the public key. The pair is derived from
// the box's identity key, so there is no additional key to store.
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

// keyRing holds one generation of the circle secret, the shared key that encrypts the vault's
// values. The secret is wrapped (encrypted) separately for each box that may use it.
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
		return nil, fmt.Errorf("vault: key of %s is not signed by that box", id.Short())
	}
	return hpke.DHKEM(ecdh.X25519()).NewPublicKey(p.PublicKey)
}

// hpkeInfo returns the HPKE info string, which binds an encrypted copy of the vault's key to the
// box that receives it and to ringNumber, the generation of that key.
func hpkeInfo(ringNumber uint64, recipient ident.BoxID) []byte {
	return fmt.Appendf(nil, "redhen circle secret %d for %s", ringNumber, recipient)
}

func wrapSecret(n uint64, recipient ident.BoxID, key hpke.PublicKey, secret [32]byte) ([]byte, error) {
	return hpke.Seal(key, hpke.HKDFSHA256(), hpke.ChaCha20Poly1305(), hpkeInfo(n, recipient), secret[:])
}

func (k *boxKeyPair) unwrapSecret(n uint64, raw []byte) (secret [32]byte, err error) {
	b, err := hpke.Open(k.privateKey, hpke.HKDFSHA256(), hpke.ChaCha20Poly1305(), hpkeInfo(n, k.identityKey.BoxID()), raw)
	if err != nil || len(b) != len(secret) {
		return secret, fmt.Errorf("vault: decrypt key ring %d: %w", n, errors.Join(err, ErrSecretNotReceived))
	}
	return [32]byte(b), nil
}

// keyRingState is what the replicated circle state records about the key rings, each of which holds
// one generation of the vault's key, and about the public keys of the boxes.
type keyRingState struct {
	newestRingNumber  uint64
	olderRingNumbers  []uint64 // older key rings; empty except while the vault's key is being rotated
	newestRing        keyRing
	newestRingVersion uint64 // version of newestRing in the circle state
	publicKeys        map[ident.BoxID]hpke.PublicKey
	isOwnKeyPublished bool // this box may be given the vault's key, and has published its current key
}

func ringName(n uint64) string { return keyRingNamePrefix + "/" + strconv.FormatUint(n, 10) }
func boxPublicKeyRecordName(id ident.BoxID) string {
	return boxPublicKeyRecordPrefix + "/" + string(id)
}

// mayReceiveSecret reports whether box b may be given the vault's key. It must be an active member
// of the circle, and not a gift that its recipient has yet to claim.
func mayReceiveSecret(r *roster.State, b ident.BoxID) bool {
	box, _ := r.Box(b)
	return r.IsActive(b) && !box.IsUnclaimedGift
}

// readRingState reads the key rings (the generations of the vault's key) from the replicated circle
// state, together with the public keys of the boxes that may be given that key.
func (v *Vault) readRingState() (s keyRingState, err error) {
	s.publicKeys = map[ident.BoxID]hpke.PublicKey{}
	self := v.cfg.BoxKey.BoxID()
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
			s.newestRingVersion = sealed.ModifiedAtIndex
			if err := wire.Unmarshal(sealed.Value, &s.newestRing); err != nil {
				return fmt.Errorf("vault: ring %d: %w", s.newestRingNumber, err)
			}
		}
		for _, b := range r.ActiveBoxes() {
			sealed, isPublished := view.SealedValue(boxPublicKeyRecordName(b.ID))
			if !isPublished || !mayReceiveSecret(r, b.ID) {
				continue
			}
			key, err := parseSignedPublicKey(b.ID, sealed.Value)
			if err != nil {
				v.cfg.Logger.Warn("invalid vault key of a box", "box", b.ID.Short(), "err", err)
				continue
			}
			s.publicKeys[b.ID] = key
			s.isOwnKeyPublished = s.isOwnKeyPublished || b.ID == self && slices.Equal(key.Bytes(), v.keyPair.privateKey.PublicKey().Bytes())
		}
		return nil
	})
	return s, err
}

// ringSecret returns generation n of the key that encrypts the vault's values, which key ring n
// holds. It returns [ErrSecretNotReceived] if the ring has no copy that is encrypted for this box.
func (v *Vault) ringSecret(n uint64) (secret [32]byte, err error) {
	sealed, err := v.readRecord(ringName(n))
	if err != nil {
		return secret, fmt.Errorf("vault: ring %d: %w", n, err)
	}
	var r keyRing
	if err := wire.Unmarshal(sealed.Value, &r); err != nil {
		return secret, fmt.Errorf("vault: ring %d: %w", n, err)
	}
	raw, ok := r.WrappedSecrets[v.cfg.BoxKey.BoxID()]
	if !ok {
		return secret, ErrSecretNotReceived
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.lastUnwrapped.ringNumber == n && v.lastUnwrapped.wrappedSecret == string(raw) {
		return v.lastUnwrapped.secret, nil
	}
	if secret, err = v.keyPair.unwrapSecret(n, raw); err == nil {
		v.lastUnwrapped = unwrappedSecret{n, string(raw), secret}
	}
	return secret, err
}

// ensureNewestSecret returns the newest generation of the key that encrypts the vault's values, and
// the number of the key ring that holds it. It creates the first ring if there is none.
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

// createRing generates a new random key for the vault's values and stores it as key ring n,
// encrypted separately for each current box that has published a public key.
func (v *Vault) createRing(ctx context.Context, n uint64) error {
	if err := v.publishOwnPublicKey(ctx); err != nil {
		return err
	}
	s, err := v.readRingState()
	if err != nil {
		return err
	} else if !s.isOwnKeyPublished { // see distributeSecret
		return ErrSecretNotReceived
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

// publishOwnPublicKey publishes this box's public key, with which other boxes encrypt the vault's key for
// it. It does nothing if the circle state already has the public key or this box may not be given
// the vault's key.
func (v *Vault) publishOwnPublicKey(ctx context.Context) error {
	s, err := v.readRingState()
	if err != nil || s.isOwnKeyPublished {
		return err
	}
	var eligible bool
	err = v.cfg.RaftNode.ViewCircleState(func(view circlestate.View) error {
		eligible = mayReceiveSecret(view.Roster(), v.cfg.BoxKey.BoxID())
		return nil
	})
	if err != nil || !eligible {
		return err
	}
	return v.propose(ctx, circlestate.Command{PutSealedValue: &circlestate.PutSealedValue{Name: boxPublicKeyRecordName(v.cfg.BoxKey.BoxID()), Value: v.keyPair.encodeSignedPublicKey()}})
}

// distributeSecret updates the newest key ring, which holds a copy of the vault's key for each box.
// It adds an encrypted copy for each box that lacks one, and removes the copies of boxes that have
// left the circle.
//
// A box that has left must not propose a ring. That ring would lack the box's own copy, and would be
// committed if the box started its own circle while the proposal was waiting.
func (v *Vault) distributeSecret(ctx context.Context) error {
	s, err := v.readRingState()
	if err != nil || s.newestRingNumber == 0 || !s.isOwnKeyPublished {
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
			return nil // this box lacks the key itself, so another box must share it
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
		return nil // another box updated the ring first, and that change makes Run call this again
	}
	return err
}

// isInUse reports whether any value was ever stored in the vault. Until then the circle has no key
// rings, and its boxes publish no keys.
func (v *Vault) isInUse() bool {
	s, err := v.readRingState()
	return err == nil && s.newestRingNumber > 0
}

// Run distributes the vault's key until ctx is done. It publishes this box's public key, encrypts
// the vault's key for boxes that lack it, and completes unfinished key rotations.
func (v *Vault) Run(ctx context.Context) error {
	for {
		changed := v.CircleChanged()
		if v.isInUse() {
			if err := errors.Join(v.publishOwnPublicKey(ctx), v.distributeSecret(ctx), v.finishRotation(ctx)); err != nil && ctx.Err() == nil {
				v.cfg.Logger.Debug("cannot distribute vault secret", "err", err)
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
