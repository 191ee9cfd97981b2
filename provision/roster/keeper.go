package roster

import (
	"crypto/ed25519"
	"fmt"
	"slices"

	"redhen/provision/ident"
)

// KeeperBody puts another word in the place of that of a box's keeper. The new key
// always signs; who else does, and which boxes change, depends on the kind:
//
//	Hand     this box                 the old keeper
//	Rekey    all boxes of its keeper  this box, and another keeper than Helper, if the circle has two
//	Inherit  all boxes of its keeper  all other keepers, two at most; the heir is not one of them
//
// In a Rekey a box may sign for that other keeper, if it is theirs and no gift: where all have
// lost their keys, nobody else could.
//
// Nobody gets a second word by it: whoever keeps a box already keeps the next under the same key.
type KeeperBody struct {
	Circle    ident.CircleID    `cbor:"1,keyasint"`
	Box       ident.BoxID       `cbor:"2,keyasint"` // active, and no gift
	Rev       uint64            `cbor:"3,keyasint"` // Box.KeeperRev()
	Keeper    ident.AccountID   `cbor:"4,keyasint"` // the new one; in a Rekey the same
	KeeperKey ed25519.PublicKey `cbor:"5,keyasint"`
	// Helper, in a Rekey alone, is the keeper who opened the way to the new password, and
	// so may know it; empty: nobody did.
	Helper ident.AccountID `cbor:"6,keyasint,omitempty"`
	Time   int64           `cbor:"7,keyasint"`
}

// NewHand hands a box on to another keeper, and signs that.
func NewHand(b KeeperBody, keys ...ident.Key) Change { return newChange(Hand, b, keys...) }

// NewRekey gives a keeper a key in the place of a lost one, and signs that.
func NewRekey(b KeeperBody, keys ...ident.Key) Change { return newChange(Rekey, b, keys...) }

// NewInherit gives the boxes of a keeper who died to an heir, and signs that.
func NewInherit(b KeeperBody, keys ...ident.Key) Change { return newChange(Inherit, b, keys...) }

// KeeperBody returns the body of a Hand, a Rekey or an Inherit change.
func (c Change) KeeperBody() (KeeperBody, error) { return bodyOf[KeeperBody](c, Hand, Rekey, Inherit) }

// KeeperRev is what a KeeperBody names. Rev itself stays when the keeper changes: no
// box escapes by it from what others have signed about it.
func (b Box) KeeperRev() uint64 { return max(b.Rev, b.Handed) }

// handing is a KeeperBody with its change's kind.
type handing struct {
	KeeperBody
	kind Kind
}

var _ body = handing{}

func (b handing) check() error {
	err := firstOf(checkCircle(b.Circle), checkBox(b.Box), checkKeeper(b.Box, b.Keeper, b.KeeperKey), checkTime(b.Time))
	switch {
	case err != nil || b.Helper == "":
		return err
	case b.kind != Rekey || b.Helper == b.Keeper:
		return fmt.Errorf("%w: a helper where none can be", ErrMalformed)
	}
	return checkAccount(b.Helper)
}

func (b handing) rule(s *State) (rule, error) {
	box, ok := s.boxes[b.Box]
	switch {
	case b.Circle != s.circle:
		return rule{}, ErrCircle
	case !ok:
		return rule{}, ErrUnknown
	case box.Status != StatusActive:
		return rule{}, ErrNotActive
	case box.KeeperRev() != b.Rev:
		return rule{}, ErrOutdated
	case box.Gift:
		return rule{}, fmt.Errorf("a gift: %w", ErrKeeper)
	case (b.Keeper == box.Keeper) != (b.kind == Rekey):
		return rule{}, ErrKeeper
	case b.kind == Rekey:
		return b.rekeyRule(s)
	}
	r := rule{each: []ed25519.PublicKey{b.KeeperKey}}
	if b.kind == Hand {
		r.each = append(r.each, box.KeeperKey)
	} else {
		r.keys = s.keepersBut(box.Keeper, b.Keeper)
		r.n = min(2, len(r.keys))
	}
	return r, s.mayKeep(b.Box, b.Keeper, b.KeeperKey)
}

func (b handing) rekeyRule(s *State) (rule, error) {
	r := rule{
		each: []ed25519.PublicKey{b.KeeperKey, b.Box.PublicKey()},
		keys: s.keepersBut(b.Keeper, b.Helper),
		n:    min(1, len(s.keepersBut(b.Keeper))),
	}
	for box := range s.active() {
		if !box.Gift && box.Keeper != b.Keeper && box.Keeper != b.Helper {
			r.keys = append(r.keys, box.ID.PublicKey())
		}
	}
	return r, firstOf(s.mayKeep(b.Box, "", b.KeeperKey), r.possible()) // the key is nobody's yet
}

// apply changes the boxes that are gone, too: they come home with the word that counts then.
func (b handing) apply(s *State, n uint64) {
	old := s.boxes[b.Box].Keeper
	for id, box := range s.boxes {
		along := b.kind != Hand && box.Keeper == old && (box.Status == StatusActive || box.Status == StatusGone)
		if id == b.Box || along {
			box.Keeper, box.KeeperKey, box.Handed = b.Keeper, b.KeeperKey, n
			s.boxes[id] = box
		}
	}
}

// keepersBut returns the keys of all other keepers than these, in no order.
func (s *State) keepersBut(these ...ident.AccountID) (keys []ed25519.PublicKey) {
	for account, key := range s.keepers() {
		if !slices.Contains(these, account) {
			keys = append(keys, key)
		}
	}
	return keys
}
