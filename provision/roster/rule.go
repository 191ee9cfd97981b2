package roster

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"slices"
	"strings"

	"redhen/provision/ident"
)

// rule says whose signatures a change needs: all of each, n of keys, and none of anybody else.
type rule struct {
	each      []ed25519.PublicKey // distinct, and none of them among keys
	keys      []ed25519.PublicKey
	n         int
	departure bool // it takes an active box out
}

// allOf is the rule that each of the boxes signs.
func allOf(boxes ...ident.BoxID) rule {
	r := rule{n: len(boxes)}
	for _, b := range boxes {
		r.keys = append(r.keys, b.PublicKey())
	}
	return r
}

func (r rule) has(key ed25519.PublicKey) bool { return among(r.each, key) || among(r.keys, key) }

func among(keys []ed25519.PublicKey, key ed25519.PublicKey) bool {
	return slices.ContainsFunc(keys, func(k ed25519.PublicKey) bool { return bytes.Equal(k, key) })
}

// signed counts the signatures that are of one of the keys.
func signed(keys []ed25519.PublicKey, sigs []Signature) (n int) {
	for _, s := range sigs {
		if among(keys, s.Key) {
			n++
		}
	}
	return n
}

// missing returns how many more must sign.
func (r rule) missing(sigs []Signature) int {
	return len(r.each) - signed(r.each, sigs) + max(0, r.n-signed(r.keys, sigs))
}

// hasRoom reports whether one more may sign: those who must keep their places.
func (r rule) hasRoom(sigs []Signature, key ed25519.PublicKey) bool {
	return among(r.each, key) || len(r.each)+signed(r.keys, sigs) < MaxSignatures
}

// possible says whether any signatures could keep the rule.
func (r rule) possible() error {
	if len(r.keys) < r.n || len(r.each)+r.n > MaxSignatures {
		return fmt.Errorf("%w: too few have a say, or too many must sign", ErrSignature)
	}
	return nil
}

// keptBy verifies all signatures. Check has seen to it that no key signs twice.
func (r rule) keptBy(c Change) error {
	for _, s := range c.Sigs {
		if !r.has(s.Key) {
			return fmt.Errorf("%w: signer has no say in this", ErrSignature)
		}
		if !c.verifies(s) {
			return fmt.Errorf("%w: signature does not verify", ErrSignature)
		}
	}
	if n := r.missing(c.Sigs); n > 0 {
		return fmt.Errorf("%w: %d of %d", ErrSignature, len(c.Sigs), len(c.Sigs)+n)
	}
	return nil
}

func (b FoundBody) rule(s *State) (rule, error) {
	if s.Len() > 0 {
		return rule{}, ErrFounded
	}
	return allOf(b.Box), nil
}

func (b FoundBody) apply(s *State, n uint64) {
	s.name = b.CircleName
	s.houses[b.House] = House{ID: b.House, Name: b.HouseName, NameRev: n}
	s.boxes[b.Box] = Box{
		ID: b.Box, Name: b.BoxName, House: b.House, Keeper: b.Keeper, KeeperKey: b.KeeperKey,
		Since: b.Time, Status: StatusActive, Rev: n, NameRev: n,
	}
}

func (b AdmitBody) rule(s *State) (rule, error) {
	if b.Circle != s.circle {
		return rule{}, ErrCircle
	}
	if !s.Active(b.Inviter) {
		return rule{}, fmt.Errorf("inviter: %w", ErrNotActive)
	}
	switch known := s.boxes[b.Box]; { // the zero Box when never seen
	case known.Status == StatusActive:
		return rule{}, ErrMember
	case known.Status == StatusStolen:
		return rule{}, ErrStolen
	case known.Rev != b.Rev:
		return rule{}, ErrOutdated
	}
	if s.members() >= MaxBoxes {
		return rule{}, fmt.Errorf("%w: %d boxes", ErrFull, MaxBoxes)
	}
	if err := firstOf(s.boxNameFree(b.BoxName, b.Box), s.mayMoveIn(b.House, b.HouseName), s.mayKeep(b.Box, b.Keeper, b.KeeperKey)); err != nil {
		return rule{}, err
	}
	if b.Gift && s.boxes[b.Inviter].Keeper != b.Keeper {
		return rule{}, fmt.Errorf("gift: %w", ErrKeeper)
	}
	return allOf(b.Inviter, b.Box), nil
}

func (b AdmitBody) apply(s *State, n uint64) {
	if h := s.houses[b.House]; b.HouseName != "" && b.HouseName != h.Name {
		s.houses[b.House] = House{ID: b.House, Name: b.HouseName, NameRev: n, Former: formerly(h.Former, h.Name, b.HouseName)}
	}
	known := s.boxes[b.Box]
	s.boxes[b.Box] = Box{
		ID: b.Box, Name: b.BoxName, House: b.House, Keeper: b.Keeper, KeeperKey: b.KeeperKey,
		Gift: b.Gift, Inviter: b.Inviter, Since: b.Time, Status: StatusActive, Rev: n, NameRev: n,
		Former: formerly(known.Former, known.Name, b.BoxName),
	}
}

// mayMoveIn says whether a box may be admitted to a house under a name. A house
// that has active boxes keeps its name; one that has none may get another.
func (s *State) mayMoveIn(id ident.HouseID, name string) error {
	h, known := s.House(id)
	if name == "" {
		name = h.Name
	}
	switch {
	case !known && name == "":
		return fmt.Errorf("%w: a new house has none", ErrName)
	case len(h.Boxes) > 0 && name != h.Name:
		return fmt.Errorf("%w: the house is called otherwise", ErrName)
	}
	return s.houseNameFree(name, id)
}

// mayKeep keeps accounts and keepers' keys paired one to one, so that distinct
// keys are distinct keepers, and keepers' keys apart from boxes' keys.
func (s *State) mayKeep(box ident.BoxID, keeper ident.AccountID, key ed25519.PublicKey) error {
	if _, clash := s.boxes[ident.BoxIDOf(key)]; clash {
		return ErrKeeper
	}
	joiner := box.PublicKey()
	for _, o := range s.boxes {
		if bytes.Equal(o.KeeperKey, joiner) ||
			o.Status == StatusActive && (o.Keeper == keeper) != bytes.Equal(o.KeeperKey, key) {
			return ErrKeeper
		}
	}
	return nil
}

func (b KeepBody) rule(s *State) (rule, error) {
	if b.Circle != s.circle {
		return rule{}, ErrCircle
	}
	box, ok := s.boxes[b.Box]
	switch {
	case !ok:
		return rule{}, ErrUnknown
	case box.Status != StatusActive:
		return rule{}, ErrNotActive
	case !box.Gift:
		return rule{}, fmt.Errorf("no gift (any more): %w", ErrKeeper)
	}
	r := allOf(b.Box)
	r.keys, r.n = append(r.keys, b.KeeperKey), 2
	return r, firstOf(sameRev(box, b.Rev), s.mayKeep(b.Box, b.Keeper, b.KeeperKey))
}

func (b KeepBody) apply(s *State, n uint64) {
	box := s.boxes[b.Box]
	box.Keeper, box.KeeperKey, box.Gift, box.Rev = b.Keeper, b.KeeperKey, false, n
	s.boxes[b.Box] = box
}

func (s *State) boxNameFree(name string, except ident.BoxID) error {
	for b := range s.active() {
		if b.ID != except && strings.EqualFold(b.Name, name) {
			return ErrNameTaken
		}
	}
	return nil
}

func (s *State) houseNameFree(name string, except ident.HouseID) error {
	for b := range s.active() {
		if b.House != except && strings.EqualFold(s.houses[b.House].Name, name) {
			return ErrNameTaken
		}
	}
	return nil
}

// members counts the active boxes.
func (s *State) members() (n int) {
	for range s.active() {
		n++
	}
	return n
}

func (b RenameBody) rule(s *State) (rule, error) {
	if b.Circle != s.circle {
		return rule{}, ErrCircle
	}
	if b.House != "" {
		return b.houseRule(s)
	}
	box, ok := s.boxes[b.Box]
	switch {
	case !ok:
		return rule{}, ErrUnknown
	case box.Status != StatusActive:
		return rule{}, ErrNotActive
	case box.NameRev != b.Rev:
		return rule{}, ErrOutdated
	}
	return allOf(b.Box), s.boxNameFree(b.Name, b.Box)
}

func (b RenameBody) houseRule(s *State) (rule, error) {
	h, ok := s.House(b.House)
	switch {
	case !ok:
		return rule{}, ErrUnknown
	case len(h.Boxes) == 0:
		return rule{}, ErrNotActive
	case h.NameRev != b.Rev:
		return rule{}, ErrOutdated
	}
	r := allOf(h.Boxes...)
	r.n = 1
	return r, s.houseNameFree(b.Name, b.House)
}

func (b RenameBody) apply(s *State, n uint64) {
	if b.House != "" {
		h := s.houses[b.House]
		s.houses[b.House] = House{ID: b.House, Name: b.Name, NameRev: n, Former: formerly(h.Former, h.Name, b.Name)}
		return
	}
	box := s.boxes[b.Box]
	box.Name, box.NameRev, box.Former = b.Name, n, formerly(box.Former, box.Name, b.Name)
	s.boxes[b.Box] = box
}

func (b RetireBody) rule(s *State) (rule, error) {
	if b.Circle != s.circle {
		return rule{}, ErrCircle
	}
	if err := s.mayLeave(b.Box, b.Rev, b.Replacement); err != nil {
		return rule{}, err
	}
	r := allOf(b.Box)
	r.departure = true
	return r, nil
}

func (b RetireBody) apply(s *State, n uint64) {
	s.leave(b.Box, StatusRetired, b.Replacement, b.Time, n)
}

func (b removal) rule(s *State) (rule, error) {
	if b.Circle != s.circle {
		return rule{}, ErrCircle
	}
	box := s.boxes[b.Box]
	err := error(nil)
	switch {
	case box.Status == StatusStolen:
		err = ErrStolen
	case box.Status != StatusActive && box.Status != 0 && b.status == StatusStolen:
		// A box that left before may turn out to be in wrong hands.
		err = firstOf(sameRev(box, b.Rev), s.mayReplace(b.Box, b.Replacement))
	default:
		err = s.mayLeave(b.Box, b.Rev, b.Replacement)
	}
	if err != nil {
		return rule{}, err
	}
	r := s.removers(box)
	r.departure = box.Status == StatusActive
	return r, nil
}

func (b removal) apply(s *State, n uint64) { s.leave(b.Box, b.status, b.Replacement, b.Time, n) }

// removers is the rule for gone and stolen: the other keepers, one
// of them, or two when the circle has three keepers or more. Where one keeper
// keeps all boxes, that keeper.
func (s *State) removers(box Box) rule {
	r := rule{keys: s.keepersBut(box.Keeper), n: s.toRemove()}
	if len(r.keys) == 0 {
		r.keys = append(r.keys, box.KeeperKey)
	}
	return r
}

// toRemove is how many keepers it takes to put out the box of another.
func (s *State) toRemove() int {
	if len(s.keepers()) >= 3 {
		return 2
	}
	return 1
}

func (s *State) mayLeave(id ident.BoxID, rev uint64, replacement ident.BoxID) error {
	box, ok := s.boxes[id]
	switch {
	case !ok:
		return ErrUnknown
	case box.Status != StatusActive:
		return ErrNotActive
	case s.members() == 1:
		return ErrLast
	}
	return firstOf(sameRev(box, rev), s.mayReplace(id, replacement))
}

func sameRev(box Box, rev uint64) error {
	if box.Rev != rev {
		return ErrOutdated
	}
	return nil
}

func (s *State) mayReplace(old, replacement ident.BoxID) error {
	if replacement != "" && (replacement == old || !s.Active(replacement)) {
		return ErrReplacement
	}
	return nil
}

func (s *State) leave(id ident.BoxID, status Status, replacement ident.BoxID, time int64, n uint64) {
	box := s.boxes[id]
	box.Status, box.Replacement, box.Until, box.Rev = status, replacement, time, n
	box.OwnChoice = false
	s.boxes[id] = box
}
