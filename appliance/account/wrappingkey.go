package account

import (
	"context"
	"encoding/hex"

	"redhen/provision/wire"
)

// wrappingCostFactor is how many times more passes a wrapping key takes than a password hash. A
// wrapped key is stored where a thief can read it, so no throttle limits the guesses.
const wrappingCostFactor = 32

// WrappingKey derives a 32-byte encryption key from a stored password record, without the password.
// The returned params hold only the salt and the cost. [Hasher.WrappingKeyCandidates] derives the
// same key from them and the password.
func (h *Hasher) WrappingKey(ctx context.Context, record []byte) (key, params []byte, err error) {
	r, err := decodePasswordRecord(record)
	if err != nil {
		return nil, nil, err
	}
	key, err = h.stretchHash(ctx, r.KDF, r.Hash)
	return key, wire.MustMarshal(r.KDF), err
}

// WrappingKeyCandidates returns a key for each spelling of the password that a login would accept.
func (h *Hasher) WrappingKeyCandidates(ctx context.Context, params []byte, password string) (keys [][]byte, err error) {
	var k kdfParams
	if decodeRecord(params, &k) != nil || k.validate() != nil {
		return nil, ErrInvalidRecord
	}
	for _, candidate := range passwordCandidates(password) {
		hash, err := h.deriveKey(ctx, k, candidate)
		if err != nil {
			return nil, err
		}
		key, err := h.stretchHash(ctx, k, hash)
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return keys, nil
}

func (h *Hasher) stretchHash(ctx context.Context, k kdfParams, hash []byte) ([]byte, error) {
	k.Passes *= wrappingCostFactor
	return h.deriveKey(ctx, k, "redhen wrapping key "+hex.EncodeToString(hash))
}
