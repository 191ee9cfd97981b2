package circlestate

import (
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// ResetKeeper sets the password of a keeper who lost the old one, and the key with it. It
// ends all sessions, and puts a NextKey aside. If is the account's Version.
type ResetKeeper struct {
	Account   ident.AccountID   `cbor:"1,keyasint"`
	If        uint64            `cbor:"2,keyasint"`
	Password  []byte            `cbor:"3,keyasint"`
	Key       ed25519.PublicKey `cbor:"4,keyasint"`
	SealedKey []byte            `cbor:"5,keyasint"`
	// Helper made the link, and must be a keeper who has their own key. Empty: somebody had the
	// proposing box in hand, and its keeper counts as the helper. Account itself: the password
	// of a NextKey is changed, and its helper stays.
	Helper ident.AccountID `cbor:"6,keyasint,omitempty"`
}

// NextKey is a keeper's new key. It becomes the account's by a roster.Rekey that names
// the same Key and Helper.
type NextKey struct {
	Key       ed25519.PublicKey `cbor:"1,keyasint"`
	SealedKey []byte            `cbor:"2,keyasint"`
	// Helper may know the password; empty when it was set at a box of the keeper's own.
	Helper ident.AccountID `cbor:"3,keyasint,omitempty"`
	// With is the SHA-256 of Account.Password: a password that is set in another way ends the key.
	With [32]byte `cbor:"4,keyasint"`
}

// NextKey returns the key that waits for a keeper, if one does.
func (v View) NextKey(id ident.AccountID) (NextKey, bool) {
	var k NextKey
	a, _ := v.Account(id)
	if len(a.SealedKey) > 0 || !v.get(nextKeyKey(id), &k) || k.With != sha256.Sum256(a.Password) {
		return NextKey{}, false
	}
	return k, true
}

// HasWord reports whether somebody keeps a box, and has the key by which the roster knows them.
func (v View) HasWord(id ident.AccountID) bool {
	a, _ := v.Account(id)
	key, keeps := v.Roster().KeeperKey(id)
	return keeps && len(a.SealedKey) > 0 && key.Equal(a.KeeperKey)
}

// WithKey returns an account with the key under which it gets a box. That is its NextKey where
// it keeps none any more: there is no word left for which anybody would have to vouch.
func (v View) WithKey(a Account) Account {
	_, keeps := v.Roster().KeeperKey(a.ID)
	if next, waits := v.NextKey(a.ID); waits && !keeps {
		a.KeeperKey, a.SealedKey = next.Key, next.SealedKey
	}
	return a
}

func nextKeyKey(id ident.AccountID) []byte { return textKey(tableNextKeys, string(id)) }

func (r *ResetKeeper) check() error {
	if len(r.Key) != ed25519.PublicKeySize || len(r.Password) == 0 || len(r.SealedKey) == 0 {
		return errors.New("a password or a key is missing")
	}
	err := errors.Join(checkHexID(string(r.Account)), checkSizes(r.Password, r.SealedKey))
	if r.Helper != "" {
		err = errors.Join(err, checkHexID(string(r.Helper)))
	}
	return err
}

func (r *ResetKeeper) apply(t *txn) Code {
	a, ok := t.standing(r.Account)
	helper, may := r.helper(t)
	switch {
	case !ok || !t.keeps(a.ID):
		return Missing
	case a.Version != r.If:
		return Changed
	case !may:
		return NotYours
	}
	a.Password, a.SealedKey = r.Password, nil
	a.Epoch++
	t.putAccount(a)
	t.dropFor(a)
	t.put(nextKeyKey(a.ID), NextKey{Key: r.Key, SealedKey: r.SealedKey, Helper: helper, With: sha256.Sum256(r.Password)})
	return Done
}

// helper returns who may know the new password; false when that cannot be told. Behind an
// account that has lost its own key may stand whoever helped that one.
func (r *ResetKeeper) helper(t *txn) (ident.AccountID, bool) {
	id := r.Helper
	switch id {
	case r.Account:
		k, ok := t.NextKey(id)
		return k.Helper, ok
	case "":
		box, _ := t.roster.Box(t.cmd.By)
		if id = box.Keeper; id == r.Account {
			return "", !box.Gift
		}
	}
	return id, t.HasWord(id)
}

// newKeeper returns the account that a change names as keeper, as it is afterwards. The
// key must be the one that this account's password opens: the chain cannot know that.
func (t *txn) newKeeper(kind roster.Kind, body roster.KeeperBody) (Account, Code) {
	a, ok := t.standing(body.Keeper)
	next, waits := t.NextKey(a.ID)
	if waits { // whether it may take the place of a key in the roster, the roster says
		a.KeeperKey, a.SealedKey = next.Key, next.SealedKey
	}
	switch {
	case !ok, kind == roster.Rekey && !waits:
		return a, Missing
	case !a.KeeperKey.Equal(body.KeeperKey) || len(a.SealedKey) == 0, kind == roster.Rekey && next.Helper != body.Helper:
		return a, Refused
	}
	return a, Done
}

// followKeeper does to accounts and settings what a change of the roster asks for, if it gives a box another keeper.
func (t *txn) followKeeper(c roster.Change) Code {
	body, err := c.KeeperBody()
	if err != nil {
		return Done
	}
	a, code := t.newKeeper(c.Kind, body)
	if code != Done {
		return code
	}
	if _, waits := t.NextKey(a.ID); waits {
		t.takeKey(a)
	}
	for _, b := range t.roster.Boxes() {
		if b.Handed == uint64(t.roster.Len()) {
			t.welcome(b.ID, a.ID)
		}
	}
	return Done
}

// takeKey stores an account that has its NextKey for its own.
func (t *txn) takeKey(a Account) {
	t.putAccount(a)
	t.delete(nextKeyKey(a.ID))
}

// welcome ends what the keeper before decided against the new one, whose own box it is now.
func (t *txn) welcome(box ident.BoxID, keeper ident.AccountID) {
	s := t.BoxSettings(box)
	s.Refuses = slices.DeleteFunc(s.Refuses, func(id ident.AccountID) bool { return id == keeper })
	delete(s.Refusals, keeper)
	delete(s.Room, keeper)
	t.put(boxKey(box), s)
}

// keeperEntry is a row for the diary about a box, its keeper by r, and the one whom a change names.
func (t *txn) keeperEntry(what string, r *roster.State, id ident.BoxID, to ident.AccountID) Entry {
	box, _ := r.Box(id)
	house, _ := r.House(box.House)
	was, _ := t.Account(box.Keeper)
	keeper, _ := t.Account(to)
	return Entry{What: what, About: map[string]string{"box": box.Name, "house": house.Name, "keeper": keeper.Name, "name": was.Name}}
}
