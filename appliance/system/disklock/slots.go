package disklock

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"slices"

	"golang.org/x/crypto/chacha20poly1305"
	"golang.org/x/sync/errgroup"

	"redhen/appliance/account"
	"redhen/appliance/account/throttle"
	"redhen/appliance/system/papercode"
	"redhen/board/disk/fscrypt"
	"redhen/provision/ident"
	"redhen/provision/wire"
)

// keySlots is the content of the file key-slots, which a thief can read.
type keySlots struct {
	IdentitySeed     []byte `cbor:"1,keyasint,omitempty"` // of the unlock identity
	Passwords        []slot `cbor:"2,keyasint,omitempty"`
	Codes            []slot `cbor:"3,keyasint,omitempty"`
	PendingCode      slot   `cbor:"4,keyasint"`
	RelayCredentials []byte `cbor:"5,keyasint,omitempty"`
	// Circle and Confirmations identify the policy that Codes was last updated from.
	Circle        ident.CircleID `cbor:"6,keyasint,omitempty"`
	Confirmations uint64         `cbor:"7,keyasint,omitempty"`
}

// slot is the disk key, encrypted with XChaCha20-Poly1305 under a key derived from one secret.
type slot struct {
	Params  []byte                            `cbor:"1,keyasint,omitempty"` // salt and cost of a password
	Nonce   [chacha20poly1305.NonceSizeX]byte `cbor:"2,keyasint"`
	Wrapped []byte                            `cbor:"3,keyasint,omitempty"`
	// MAC lets a box that has the disk key verify, without the slow key derivation, that the slot is
	// intact and belongs to the current secret.
	MAC []byte `cbor:"4,keyasint,omitempty"`
}

func newSlot(key fscrypt.Key, secret, wrappingKey, params []byte) slot {
	s := slot{Params: params}
	rand.Read(s.Nonce[:])
	aead, _ := chacha20poly1305.NewX(wrappingKey) // every wrapping key has 32 bytes
	s.Wrapped = aead.Seal(nil, s.Nonce[:], key[:], nil)
	s.MAC = s.computeMAC(key, secret)
	return s
}

func (s slot) computeMAC(key fscrypt.Key, secret []byte) []byte {
	mac := hmac.New(sha256.New, key[:])
	mac.Write(wire.MustMarshal([][]byte{[]byte("redhen key slot"), secret, s.Nonce[:], slices.Concat(s.Wrapped, s.Params)}))
	return mac.Sum(nil)
}

func (s slot) open(wrappingKey []byte) (fscrypt.Key, bool) {
	aead, _ := chacha20poly1305.NewX(wrappingKey)
	key, _ := aead.Open(nil, s.Nonce[:], s.Wrapped, nil) // a failure returns no key
	return toKey(key)
}

// findSlot returns the intact slot that wraps key for a secret.
func findSlot(key fscrypt.Key, secret []byte, slots ...slot) (slot, bool) {
	for _, s := range slots {
		if hmac.Equal(s.MAC, s.computeMAC(key, secret)) {
			return s, true
		}
	}
	return slot{}, false
}

// codeWrappingKey uses a fast hash, because a recovery code has too many bits to be guessed.
func codeWrappingKey(code string) []byte {
	sum := sha256.Sum256([]byte("redhen recovery code " + code))
	return sum[:]
}

// codeSlot returns the slot for a code, and creates it if it is not among the existing ones.
func codeSlot(key fscrypt.Key, code string, existing ...slot) (s slot, isNew bool) {
	if s, ok := findSlot(key, []byte(code), existing...); ok || code == "" {
		return s, false
	}
	return newSlot(key, []byte(code), codeWrappingKey(code), nil), true
}

// setCodes adds the policy's recovery codes. Earlier codes, such as that of a circle that has
// merged into this one, keep working until a keeper next types a code back.
func (k *keySlots) setCodes(key fscrypt.Key, circle ident.CircleID, p policy) {
	if k.Circle != circle {
		k.Circle, k.Confirmations = circle, p.Confirmations
	}
	switch current, isNew := codeSlot(key, p.Code, k.Codes...); {
	case p.Confirmations > k.Confirmations:
		k.Codes = []slot{current}
	case isNew:
		k.Codes = append(k.Codes, current)
	}
	k.Confirmations = p.Confirmations
	k.PendingCode, _ = codeSlot(key, p.PendingCode, k.PendingCode)
}

// setPasswords replaces the password slots with one for each password record. It skips an
// unreadable record, because one damaged account must not keep every box from locking.
func (k *keySlots) setPasswords(ctx context.Context, h *account.Hasher, key fscrypt.Key, records [][]byte) error {
	var slots []slot
	for _, record := range records {
		s, ok := findSlot(key, record, k.Passwords...)
		if !ok {
			wrappingKey, params, err := h.WrappingKey(ctx, record)
			if errors.Is(err, account.ErrInvalidRecord) {
				continue
			} else if err != nil {
				return err
			}
			s = newSlot(key, record, wrappingKey, params)
		}
		slots = append(slots, s)
	}
	k.Passwords = slots
	return nil
}

// open returns the disk key for a recovery code or a password. Only passwords are throttled, so
// wrong guesses never delay someone who has the code.
func (k keySlots) open(ctx context.Context, h *account.Hasher, t *throttle.Throttler, secret string) (fscrypt.Key, error) {
	if code, ok := papercode.DiskRecovery.Parse(secret); ok {
		for _, s := range append([]slot{k.PendingCode}, k.Codes...) {
			if key, ok := s.open(codeWrappingKey(code)); ok {
				return key, nil
			}
		}
	}
	attempt, wait := t.Begin(account.ThrottleAttempt(ctx, "disk key"))
	if attempt == nil {
		return fscrypt.Key{}, &ThrottledError{Wait: wait}
	}
	for pair := range slices.Chunk(k.Passwords, 2) { // a Hasher runs two hashes at once
		var keys [2]*fscrypt.Key
		var group errgroup.Group
		for i, s := range pair {
			group.Go(func() (err error) {
				keys[i], err = s.openWithPassword(ctx, h, secret)
				return err
			})
		}
		err := group.Wait()
		if key := cmp.Or(keys[:]...); key != nil {
			attempt.MarkCorrect()
			return *key, nil
		} else if err != nil {
			return fscrypt.Key{}, err
		}
	}
	return fscrypt.Key{}, wrongSecretError(secret)
}

// openWithPassword returns neither a key nor an error if the password is wrong or the slot corrupt.
func (s slot) openWithPassword(ctx context.Context, h *account.Hasher, password string) (*fscrypt.Key, error) {
	candidates, err := h.WrappingKeyCandidates(ctx, s.Params, password)
	for _, wrappingKey := range candidates {
		if key, ok := s.open(wrappingKey); ok {
			return &key, nil
		}
	}
	if errors.Is(err, account.ErrInvalidRecord) {
		return nil, nil
	}
	return nil, err
}

// identity returns the unlock identity, or the zero key if it is lost.
func (k keySlots) identity() ident.Key {
	key, _ := ident.KeyFromSeed(k.IdentitySeed)
	return key
}
