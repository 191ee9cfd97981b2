package circlestate

import (
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// ResetKeeperPassword sets the password of a keeper who lost the old one, and the key with it. It
// ends all sessions, and puts a PendingKeeperKey aside. If is the account's Version.
type ResetKeeperPassword struct {
	Account   ident.AccountID   `cbor:"1,keyasint"`
	IfVersion uint64            `cbor:"2,keyasint"`
	Password  []byte            `cbor:"3,keyasint"`
	Key       ed25519.PublicKey `cbor:"4,keyasint"`
	SealedKey []byte            `cbor:"5,keyasint"`
	// Helper made the link, and must be a keeper who has their own key. Empty: somebody had the
	// proposing box in hand, and its keeper counts as the helper. Account itself: the password
	// of a PendingKeeperKey is changed, and its helper stays.
	Helper ident.AccountID `cbor:"6,keyasint,omitempty"`
}

// PendingKeeperKey is a keeper's new key. It becomes the account's by a roster.KindRekey that names
// the same Key and Helper.
type PendingKeeperKey struct {
	Key       ed25519.PublicKey `cbor:"1,keyasint"`
	SealedKey []byte            `cbor:"2,keyasint"`
	// Helper may know the password; empty when it was set at a box of the keeper's own.
	Helper ident.AccountID `cbor:"3,keyasint,omitempty"`
	// PasswordHash is the SHA-256 of Account.Password: a password that is set in another way ends the key.
	PasswordHash [32]byte `cbor:"4,keyasint"`
}

// PendingKeeperKey returns the key that waits for a keeper, if one does.
func (v View) PendingKeeperKey(id ident.AccountID) (PendingKeeperKey, bool) {
	var k PendingKeeperKey
	a, _ := v.Account(id)
	if len(a.SealedKey) > 0 || !v.get(pendingKeeperKeyKey(id), &k) || k.PasswordHash != sha256.Sum256(a.Password) {
		return PendingKeeperKey{}, false
	}
	return k, true
}

// HasKeeperKey reports whether somebody keeps a box, and has the key by which the roster knows them.
func (v View) HasKeeperKey(id ident.AccountID) bool {
	a, _ := v.Account(id)
	key, isKeeper := v.Roster().KeeperKey(id)
	return isKeeper && len(a.SealedKey) > 0 && key.Equal(a.KeeperKey)
}

// WithEffectiveKey returns an account with the key under which it gets a box. That is its PendingKeeperKey where
// it keeps none any more: there is no word left for which anybody would have to vouch.
func (v View) WithEffectiveKey(a Account) Account {
	_, isKeeper := v.Roster().KeeperKey(a.ID)
	if next, hasPendingKey := v.PendingKeeperKey(a.ID); hasPendingKey && !isKeeper {
		a.KeeperKey, a.SealedKey = next.Key, next.SealedKey
	}
	return a
}

func pendingKeeperKeyKey(id ident.AccountID) []byte { return textKey(tablePendingKeys, string(id)) }

func (r *ResetKeeperPassword) check() error {
	if len(r.Key) != ed25519.PublicKeySize || len(r.Password) == 0 || len(r.SealedKey) == 0 {
		return errors.New("a password or a key is missing")
	}
	err := errors.Join(checkHexID(string(r.Account)), checkSecretSizes(r.Password, r.SealedKey))
	if r.Helper != "" {
		err = errors.Join(err, checkHexID(string(r.Helper)))
	}
	return err
}

func (r *ResetKeeperPassword) apply(t *txn) ResultCode {
	a, ok := t.activeAccount(r.Account)
	helper, helperKnown := r.resolveHelper(t)
	switch {
	case !ok || !t.isKeeper(a.ID):
		return NotFound
	case a.Version != r.IfVersion:
		return VersionConflict
	case !helperKnown:
		return NotAuthorized
	}
	a.Password, a.SealedKey = r.Password, nil
	a.SessionEpoch++
	t.putAccount(a)
	t.dropTransfersTo(a)
	t.put(pendingKeeperKeyKey(a.ID), PendingKeeperKey{Key: r.Key, SealedKey: r.SealedKey, Helper: helper, PasswordHash: sha256.Sum256(r.Password)})
	return Done
}

// resolveHelper returns who may know the new password; false when that cannot be told. Behind an
// account that has lost its own key may stand whoever helped that one.
func (r *ResetKeeperPassword) resolveHelper(t *txn) (ident.AccountID, bool) {
	id := r.Helper
	switch id {
	case r.Account:
		k, ok := t.PendingKeeperKey(id)
		return k.Helper, ok
	case "":
		box, _ := t.roster.Box(t.cmd.Proposer)
		if id = box.Keeper; id == r.Account {
			return "", !box.Gift
		}
	}
	return id, t.HasKeeperKey(id)
}

// checkNewKeeper returns the account that a change names as keeper, as it is afterwards. The
// key must be the one that this account's password opens: the chain cannot know that.
func (t *txn) checkNewKeeper(kind roster.Kind, body roster.KeeperChangeBody) (Account, ResultCode) {
	a, ok := t.activeAccount(body.Keeper)
	next, hasPendingKey := t.PendingKeeperKey(a.ID)
	if hasPendingKey { // whether it may take the place of a key in the roster, the roster says
		a.KeeperKey, a.SealedKey = next.Key, next.SealedKey
	}
	switch {
	case !ok, kind == roster.KindRekey && !hasPendingKey:
		return a, NotFound
	case !a.KeeperKey.Equal(body.KeeperKey) || len(a.SealedKey) == 0, kind == roster.KindRekey && next.Helper != body.ResetHelper:
		return a, Rejected
	}
	return a, Done
}

// applyKeeperChange does to accounts and settings what a change of the roster asks for, if it gives a box another keeper.
func (t *txn) applyKeeperChange(c roster.Change) ResultCode {
	body, err := c.KeeperChangeBody()
	if err != nil {
		return Done
	}
	a, code := t.checkNewKeeper(c.Kind, body)
	if code != Done {
		return code
	}
	if _, hasPendingKey := t.PendingKeeperKey(a.ID); hasPendingKey {
		t.adoptPendingKey(a)
	}
	for _, b := range t.roster.Boxes() {
		if b.KeeperChangeRev == uint64(t.roster.Len()) {
			t.liftKeeperRestrictions(b.ID, a.ID)
		}
	}
	return Done
}

// adoptPendingKey stores an account that has its PendingKeeperKey for its own.
func (t *txn) adoptPendingKey(a Account) {
	t.putAccount(a)
	t.delete(pendingKeeperKeyKey(a.ID))
}

// liftKeeperRestrictions ends what the keeper before decided against the new one, whose own box it is now.
func (t *txn) liftKeeperRestrictions(box ident.BoxID, keeper ident.AccountID) {
	s := t.BoxSettings(box)
	s.RefusedAccounts = slices.DeleteFunc(s.RefusedAccounts, func(id ident.AccountID) bool { return id == keeper })
	delete(s.EvictionNotices, keeper)
	delete(s.AccountQuotas, keeper)
	t.put(boxSettingsKey(box), s)
}

// keeperChangeEvent is a row for the diary about a box, its keeper by r, and the one whom a change names.
func (t *txn) keeperChangeEvent(eventType string, r *roster.State, id ident.BoxID, to ident.AccountID) Event {
	box, _ := r.Box(id)
	house, _ := r.House(box.House)
	oldKeeper, _ := t.Account(box.Keeper)
	keeper, _ := t.Account(to)
	return Event{Type: eventType, Attrs: map[string]string{"box": box.Name, "house": house.Name, "keeper": keeper.Name, "name": oldKeeper.Name}}
}
