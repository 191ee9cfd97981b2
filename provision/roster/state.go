package roster

import (
	"cmp"
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"redhen/provision/ident"
)

// State is the membership of a circle that results from applying a chain of signed changes. It is
// immutable, so it can be shared. A nil *State represents the empty chain.
type State struct {
	circleID      ident.CircleID
	formerCircles []ident.CircleID // earlier IDs of the circle, one for each KindBreakaway change
	circleName    string
	era           uint64     // number of KindTakeover and KindBreakaway changes so far
	lastHeirRev   uint64     // position (from 1) of the last takeover with an Heir, or 0
	headHashes    [][32]byte // headHashes[n] is the hash of the first n changes; headHashes[0] is zero
	boxes         map[ident.BoxID]Box
	houses        map[ident.HouseID]House // House.ActiveBoxIDs is not set in these values
}

// Box describes a current or former member of the circle.
type Box struct {
	ID                  ident.BoxID
	Name                string
	House               ident.HouseID
	KeeperID            ident.AccountID
	KeeperKey           ed25519.PublicKey
	IsUnclaimedGift     bool        // a box prepared for a friend; until the friend takes over, KeeperID is the giver
	InviterBox          ident.BoxID // empty for the box that created the circle
	AdmittedAt          int64       // latest admission, in Unix milliseconds by the joiner's clock
	Status              BoxStatus
	SplitOffVoluntarily bool        // the box left in a KindSplit change that its own keeper signed
	LeftAt              int64       // when the box left the circle, in Unix milliseconds; 0 while it is active
	ReplacedBy          ident.BoxID // the box that replaced this one, if any
	StatusRevision      uint64      // position (from 1) of the change that last set Status or claimed the gift box
	NameRev             uint64      // position in the chain (from 1) of the membership change that set Name
	KeeperChangeRev     uint64      // position in the chain of the last change of the box's keeper or keeper key since admission, or 0
	FormerNames         []string    // most recent first; at most maxFormerNames
}

// House describes a house that has or had boxes in the circle.
type House struct {
	ID           ident.HouseID
	Name         string
	NameRev      uint64        // position in the chain (from 1) of the membership change that set Name
	ActiveBoxIDs []ident.BoxID // the active boxes, in ascending order
	FormerNames  []string      // most recent first; at most maxFormerNames
}

// maxFormerNames limits how many former names are recorded for a box or a house.
const maxFormerNames = 4

// updateFormerNames returns the list of former names after a rename from old to name.
func updateFormerNames(former []string, old, name string) []string {
	list := slices.DeleteFunc(append([]string{old}, former...), func(n string) bool { return n == "" || n == name })
	if len(list) == 0 {
		return nil
	}
	return list[:min(len(list), maxFormerNames)]
}

// Replay verifies a circle's whole chain of signed membership changes and returns the resulting
// state. An empty chain yields a nil State.
func Replay(changes []Change) (*State, error) {
	if len(changes) == 0 {
		return nil, nil
	}
	return (*State)(nil).applyAll(changes)
}

// Apply verifies c and returns the state after it. It never modifies s, and returns no new state on
// an error.
func (s *State) Apply(c Change) (*State, error) { return s.applyAll([]Change{c}) }

func (s *State) applyAll(changes []Change) (*State, error) {
	next := s.clone()
	for _, c := range changes {
		if err := next.apply(c); err != nil {
			return nil, fmt.Errorf("roster change %d (%s): %w", next.ChangeCount()+1, c.ChangeKind, err)
		}
	}
	return next, nil
}

// apply applies c to s in place. It verifies c first, so only a panic can leave s partly modified.
func (s *State) apply(c Change) error {
	b, err := c.decodeAndValidate()
	if err != nil {
		return err
	}
	r, err := b.requiredSigners(s)
	if err != nil {
		return err
	}
	if err := s.checkChainCapacity(r.isDeparture); err != nil {
		return err
	}
	if err := r.verifySignatures(c); err != nil {
		return err
	}
	encoded := Encode(c)
	s.circleID = cmp.Or(c.CreatedCircleID(), s.circleID)
	head := s.HeadHash()
	s.headHashes = append(s.headHashes, sha256.Sum256(append(head[:], encoded...)))
	b.apply(s, uint64(s.ChangeCount()))
	return nil
}

// checkChainCapacity returns an error if the chain of membership changes, which is limited to
// MaxChainLength, has no room for another one. departure says whether the change removes a member. The
// last positions are reserved for such changes, so that no box can make itself irremovable by
// filling the chain with renames and admissions.
func (s *State) checkChainCapacity(departure bool) error {
	limit := MaxChainLength
	if !departure {
		limit -= changesReservedForDepartures
	}
	if s.ChangeCount() >= limit {
		return fmt.Errorf("%w: %d changes", ErrCircleFull, s.ChangeCount())
	}
	return nil
}

func (s *State) clone() *State {
	if s == nil {
		return &State{headHashes: make([][32]byte, 1), boxes: map[ident.BoxID]Box{}, houses: map[ident.HouseID]House{}}
	}
	c := *s
	c.headHashes = slices.Clip(s.headHashes) // force append to copy, because states can share this array
	c.boxes, c.houses = maps.Clone(s.boxes), maps.Clone(s.houses)
	return &c
}

// Circle returns the circle's ID, which is empty if no change has been applied.
func (s *State) Circle() ident.CircleID {
	if s == nil {
		return ""
	}
	return s.circleID
}

// Name returns the circle's display name.
func (s *State) Name() string {
	if s == nil {
		return ""
	}
	return s.circleName
}

// ChangeCount returns the number of membership changes that have been applied.
func (s *State) ChangeCount() int {
	if s == nil {
		return 0
	}
	return len(s.headHashes) - 1
}

// HeadHash returns the hash of the whole chain of membership changes: head_n = SHA-256(head_{n-1} ‖
// change_n), where head_0 is zero.
func (s *State) HeadHash() [32]byte {
	h, _ := s.HeadHashAt(s.ChangeCount())
	return h
}

// HeadHashAt returns the value that [State.HeadHash] had after the first n changes. It returns false if
// there are fewer than n changes.
func (s *State) HeadHashAt(n int) ([32]byte, bool) {
	if n < 0 || n > s.ChangeCount() {
		return [32]byte{}, false
	}
	if s == nil {
		return [32]byte{}, true
	}
	return s.headHashes[n], true
}

// Box returns the record of a current or former member.
func (s *State) Box(id ident.BoxID) (Box, bool) {
	if s == nil {
		return Box{}, false
	}
	b, ok := s.boxes[id]
	b.KeeperKey = slices.Clone(b.KeeperKey)
	return b, ok
}

// IsActive reports whether the box is currently a member of the circle. There is no other list of
// allowed boxes.
func (s *State) IsActive(id ident.BoxID) bool { return s != nil && s.boxes[id].Status == StatusActive }

// activeBoxes iterates over the members in no particular order.
func (s *State) activeBoxes() iter.Seq[Box] {
	return func(yield func(Box) bool) {
		if s == nil {
			return
		}
		for _, b := range s.boxes {
			if b.Status == StatusActive && !yield(b) {
				return
			}
		}
	}
}

// AllBoxes returns all current and former members, sorted by ID.
func (s *State) AllBoxes() []Box {
	if s == nil {
		return nil
	}
	return sortedBoxes(maps.Values(s.boxes))
}

// ActiveBoxes returns the active boxes, sorted by ID.
func (s *State) ActiveBoxes() []Box { return sortedBoxes(s.activeBoxes()) }

// LastLockoutRev returns the position, counting from 1, of the last membership change that declared
// a box stolen or split it off from the circle. It returns 0 if there is none.
func (s *State) LastLockoutRev() (rev uint64) {
	for _, b := range s.AllBoxes() {
		if b.Status.IsLockedOut() {
			rev = max(rev, b.StatusRevision)
		}
	}
	return rev
}

func sortedBoxes(boxes iter.Seq[Box]) []Box {
	all := slices.SortedFunc(boxes, func(a, b Box) int { return strings.Compare(string(a.ID), string(b.ID)) })
	for i := range all {
		all[i].KeeperKey = slices.Clone(all[i].KeeperKey)
	}
	return all
}

// House returns the record of a house, even if the house has no active box left.
func (s *State) House(id ident.HouseID) (House, bool) {
	if s == nil {
		return House{}, false
	}
	h, ok := s.houses[id]
	for b := range s.activeBoxes() {
		if b.House == id {
			h.ActiveBoxIDs = append(h.ActiveBoxIDs, b.ID)
		}
	}
	slices.Sort(h.ActiveBoxIDs)
	return h, ok
}

// ActiveHouses returns the houses that have active boxes, sorted by ID.
func (s *State) ActiveHouses() []House {
	boxes := map[ident.HouseID][]ident.BoxID{}
	for _, b := range s.ActiveBoxes() {
		boxes[b.House] = append(boxes[b.House], b.ID)
	}
	var houses []House
	for _, id := range slices.Sorted(maps.Keys(boxes)) {
		h := s.houses[id]
		h.ActiveBoxIDs = boxes[id]
		houses = append(houses, h)
	}
	return houses
}

// KeeperKey returns the public key with which the account a signs as a keeper. It returns false
// unless the account owns a member box.
func (s *State) KeeperKey(a ident.AccountID) (ed25519.PublicKey, bool) {
	key, ok := s.keeperKeys()[a]
	return slices.Clone(key), ok
}

// keeperKeys returns the keys of the keepers of all active boxes, by account. The keys are
// distinct.
func (s *State) keeperKeys() map[ident.AccountID]ed25519.PublicKey {
	keys := map[ident.AccountID]ed25519.PublicKey{}
	for b := range s.activeBoxes() {
		keys[b.KeeperID] = b.KeeperKey
	}
	return keys
}
