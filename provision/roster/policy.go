package roster

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"slices"
	"strings"

	"redhen/provision/ident"
)

// signaturePolicy says whose signatures a change needs: all of each, n of keys, and none of anybody else.
type signaturePolicy struct {
	required    []ed25519.PublicKey // distinct, and none of them among keys
	eligible    []ed25519.PublicKey
	threshold   int
	isDeparture bool // it takes an active box out
}

// requireAllBoxes is the rule that each of the boxes signs.
func requireAllBoxes(boxes ...ident.BoxID) signaturePolicy {
	r := signaturePolicy{threshold: len(boxes)}
	for _, b := range boxes {
		r.eligible = append(r.eligible, b.PublicKey())
	}
	return r
}

func (r signaturePolicy) allowsSigner(key ed25519.PublicKey) bool {
	return containsKey(r.required, key) || containsKey(r.eligible, key)
}

func containsKey(keys []ed25519.PublicKey, key ed25519.PublicKey) bool {
	return slices.ContainsFunc(keys, func(k ed25519.PublicKey) bool { return bytes.Equal(k, key) })
}

// countSignedBy counts the signatures that are of one of the keys.
func countSignedBy(keys []ed25519.PublicKey, sigs []Signature) (n int) {
	for _, s := range sigs {
		if containsKey(keys, s.Key) {
			n++
		}
	}
	return n
}

// numMissing returns how many more must sign.
func (r signaturePolicy) numMissing(sigs []Signature) int {
	return len(r.required) - countSignedBy(r.required, sigs) + max(0, r.threshold-countSignedBy(r.eligible, sigs))
}

// hasRoomFor reports whether one more may sign: those who must keep their places.
func (r signaturePolicy) hasRoomFor(sigs []Signature, key ed25519.PublicKey) bool {
	return containsKey(r.required, key) || len(r.required)+countSignedBy(r.eligible, sigs) < MaxSignatures
}

// checkSatisfiable says whether any signatures could keep the rule.
func (r signaturePolicy) checkSatisfiable() error {
	if len(r.eligible) < r.threshold || len(r.required)+r.threshold > MaxSignatures {
		return fmt.Errorf("%w: too few have a say, or too many must sign", ErrBadSignature)
	}
	return nil
}

// verifySignatures verifies all signatures. Check has seen to it that no key signs twice.
func (r signaturePolicy) verifySignatures(c Change) error {
	for _, s := range c.Sigs {
		if !r.allowsSigner(s.Key) {
			return fmt.Errorf("%w: signer has no say in this", ErrBadSignature)
		}
		if !c.isValidSignature(s) {
			return fmt.Errorf("%w: signature does not verify", ErrBadSignature)
		}
	}
	if n := r.numMissing(c.Sigs); n > 0 {
		return fmt.Errorf("%w: %d of %d", ErrBadSignature, len(c.Sigs), len(c.Sigs)+n)
	}
	return nil
}

func (b CreateCircleBody) requiredSigners(s *State) (signaturePolicy, error) {
	if s.Len() > 0 {
		return signaturePolicy{}, ErrCircleExists
	}
	return requireAllBoxes(b.Box), nil
}

func (b CreateCircleBody) apply(s *State, n uint64) {
	s.name = b.CircleName
	s.houses[b.House] = House{ID: b.House, Name: b.HouseName, NameRev: n}
	s.boxes[b.Box] = Box{
		ID: b.Box, Name: b.BoxName, House: b.House, Keeper: b.Keeper, KeeperKey: b.KeeperKey,
		AdmittedAt: b.Time, Status: StatusActive, Rev: n, NameRev: n,
	}
}

func (b AdmitBody) requiredSigners(s *State) (signaturePolicy, error) {
	if b.Circle != s.circle {
		return signaturePolicy{}, ErrWrongCircle
	}
	if !s.IsActive(b.Inviter) {
		return signaturePolicy{}, fmt.Errorf("inviter: %w", ErrNotActive)
	}
	switch previous := s.boxes[b.Box]; { // the zero Box when never seen
	case previous.Status == StatusActive:
		return signaturePolicy{}, ErrAlreadyMember
	case previous.Status == StatusStolen:
		return signaturePolicy{}, ErrBoxStolen
	case previous.Rev != b.Rev:
		return signaturePolicy{}, ErrStaleRevision
	}
	if s.numMembers() >= MaxBoxes {
		return signaturePolicy{}, fmt.Errorf("%w: %d boxes", ErrCircleFull, MaxBoxes)
	}
	if err := firstError(s.checkBoxNameFree(b.BoxName, b.Box), s.checkHouseName(b.House, b.HouseName), s.checkKeeperKey(b.Box, b.Keeper, b.KeeperKey)); err != nil {
		return signaturePolicy{}, err
	}
	if b.Gift && s.boxes[b.Inviter].Keeper != b.Keeper {
		return signaturePolicy{}, fmt.Errorf("gift: %w", ErrKeeperMismatch)
	}
	return requireAllBoxes(b.Inviter, b.Box), nil
}

func (b AdmitBody) apply(s *State, n uint64) {
	if h := s.houses[b.House]; b.HouseName != "" && b.HouseName != h.Name {
		s.houses[b.House] = House{ID: b.House, Name: b.HouseName, NameRev: n, FormerNames: updateFormerNames(h.FormerNames, h.Name, b.HouseName)}
	}
	previous := s.boxes[b.Box]
	s.boxes[b.Box] = Box{
		ID: b.Box, Name: b.BoxName, House: b.House, Keeper: b.Keeper, KeeperKey: b.KeeperKey,
		Gift: b.Gift, Inviter: b.Inviter, AdmittedAt: b.Time, Status: StatusActive, Rev: n, NameRev: n,
		FormerNames: updateFormerNames(previous.FormerNames, previous.Name, b.BoxName),
	}
}

// checkHouseName says whether a box may be admitted to a house under a name. A house
// that has active boxes keeps its name; one that has none may get another.
func (s *State) checkHouseName(id ident.HouseID, name string) error {
	h, exists := s.House(id)
	if name == "" {
		name = h.Name
	}
	switch {
	case !exists && name == "":
		return fmt.Errorf("%w: a new house has none", ErrInvalidName)
	case len(h.Boxes) > 0 && name != h.Name:
		return fmt.Errorf("%w: the house is called otherwise", ErrInvalidName)
	}
	return s.checkHouseNameFree(name, id)
}

// checkKeeperKey keeps accounts and keepers' keys paired one to one, so that distinct
// keys are distinct keepers, and keepers' keys apart from boxes' keys.
func (s *State) checkKeeperKey(box ident.BoxID, keeper ident.AccountID, key ed25519.PublicKey) error {
	if _, clash := s.boxes[ident.BoxIDFromPublicKey(key)]; clash {
		return ErrKeeperMismatch
	}
	joiner := box.PublicKey()
	for _, o := range s.boxes {
		if bytes.Equal(o.KeeperKey, joiner) ||
			o.Status == StatusActive && (o.Keeper == keeper) != bytes.Equal(o.KeeperKey, key) {
			return ErrKeeperMismatch
		}
	}
	return nil
}

func (b ClaimGiftBody) requiredSigners(s *State) (signaturePolicy, error) {
	if b.Circle != s.circle {
		return signaturePolicy{}, ErrWrongCircle
	}
	box, ok := s.boxes[b.Box]
	switch {
	case !ok:
		return signaturePolicy{}, ErrUnknownBoxOrHouse
	case box.Status != StatusActive:
		return signaturePolicy{}, ErrNotActive
	case !box.Gift:
		return signaturePolicy{}, fmt.Errorf("no gift (any more): %w", ErrKeeperMismatch)
	}
	r := requireAllBoxes(b.Box)
	r.eligible, r.threshold = append(r.eligible, b.KeeperKey), 2
	return r, firstError(checkRevision(box, b.Rev), s.checkKeeperKey(b.Box, b.Keeper, b.KeeperKey))
}

func (b ClaimGiftBody) apply(s *State, n uint64) {
	box := s.boxes[b.Box]
	box.Keeper, box.KeeperKey, box.Gift, box.Rev = b.Keeper, b.KeeperKey, false, n
	s.boxes[b.Box] = box
}

func (s *State) checkBoxNameFree(name string, except ident.BoxID) error {
	for b := range s.activeBoxes() {
		if b.ID != except && strings.EqualFold(b.Name, name) {
			return ErrNameTaken
		}
	}
	return nil
}

func (s *State) checkHouseNameFree(name string, except ident.HouseID) error {
	for b := range s.activeBoxes() {
		if b.House != except && strings.EqualFold(s.houses[b.House].Name, name) {
			return ErrNameTaken
		}
	}
	return nil
}

// numMembers counts the active boxes.
func (s *State) numMembers() (n int) {
	for range s.activeBoxes() {
		n++
	}
	return n
}

func (b RenameBody) requiredSigners(s *State) (signaturePolicy, error) {
	if b.Circle != s.circle {
		return signaturePolicy{}, ErrWrongCircle
	}
	if b.House != "" {
		return b.houseRenameSigners(s)
	}
	box, ok := s.boxes[b.Box]
	switch {
	case !ok:
		return signaturePolicy{}, ErrUnknownBoxOrHouse
	case box.Status != StatusActive:
		return signaturePolicy{}, ErrNotActive
	case box.NameRev != b.Rev:
		return signaturePolicy{}, ErrStaleRevision
	}
	return requireAllBoxes(b.Box), s.checkBoxNameFree(b.Name, b.Box)
}

func (b RenameBody) houseRenameSigners(s *State) (signaturePolicy, error) {
	h, ok := s.House(b.House)
	switch {
	case !ok:
		return signaturePolicy{}, ErrUnknownBoxOrHouse
	case len(h.Boxes) == 0:
		return signaturePolicy{}, ErrNotActive
	case h.NameRev != b.Rev:
		return signaturePolicy{}, ErrStaleRevision
	}
	r := requireAllBoxes(h.Boxes...)
	r.threshold = 1
	return r, s.checkHouseNameFree(b.Name, b.House)
}

func (b RenameBody) apply(s *State, n uint64) {
	if b.House != "" {
		h := s.houses[b.House]
		s.houses[b.House] = House{ID: b.House, Name: b.Name, NameRev: n, FormerNames: updateFormerNames(h.FormerNames, h.Name, b.Name)}
		return
	}
	box := s.boxes[b.Box]
	box.Name, box.NameRev, box.FormerNames = b.Name, n, updateFormerNames(box.FormerNames, box.Name, b.Name)
	s.boxes[b.Box] = box
}

func (b RetireBody) requiredSigners(s *State) (signaturePolicy, error) {
	if b.Circle != s.circle {
		return signaturePolicy{}, ErrWrongCircle
	}
	if err := s.checkCanLeave(b.Box, b.Rev, b.Replacement); err != nil {
		return signaturePolicy{}, err
	}
	r := requireAllBoxes(b.Box)
	r.isDeparture = true
	return r, nil
}

func (b RetireBody) apply(s *State, n uint64) {
	s.setStatus(b.Box, StatusRetired, b.Replacement, b.Time, n)
}

func (b boxRemoval) requiredSigners(s *State) (signaturePolicy, error) {
	if b.Circle != s.circle {
		return signaturePolicy{}, ErrWrongCircle
	}
	box := s.boxes[b.Box]
	err := error(nil)
	switch {
	case box.Status == StatusStolen:
		err = ErrBoxStolen
	case box.Status != StatusActive && box.Status != 0 && b.status == StatusStolen:
		// A box that left before may turn out to be in wrong hands.
		err = firstError(checkRevision(box, b.Rev), s.checkReplacement(b.Box, b.Replacement))
	default:
		err = s.checkCanLeave(b.Box, b.Rev, b.Replacement)
	}
	if err != nil {
		return signaturePolicy{}, err
	}
	r := s.removalPolicy(box)
	r.isDeparture = box.Status == StatusActive
	return r, nil
}

func (b boxRemoval) apply(s *State, n uint64) { s.setStatus(b.Box, b.status, b.Replacement, b.Time, n) }

// removalPolicy is the rule for gone and stolen: the other keepers, one
// of them, or two when the circle has three keepers or more. Where one keeper
// keeps all boxes, that keeper.
func (s *State) removalPolicy(box Box) signaturePolicy {
	r := signaturePolicy{eligible: s.keeperKeysExcept(box.Keeper), threshold: s.removalQuorum()}
	if len(r.eligible) == 0 {
		r.eligible = append(r.eligible, box.KeeperKey)
	}
	return r
}

// removalQuorum is how many keepers it takes to put out the box of another.
func (s *State) removalQuorum() int {
	if len(s.keeperKeys()) >= 3 {
		return 2
	}
	return 1
}

func (s *State) checkCanLeave(id ident.BoxID, rev uint64, replacement ident.BoxID) error {
	box, ok := s.boxes[id]
	switch {
	case !ok:
		return ErrUnknownBoxOrHouse
	case box.Status != StatusActive:
		return ErrNotActive
	case s.numMembers() == 1:
		return ErrLastBox
	}
	return firstError(checkRevision(box, rev), s.checkReplacement(id, replacement))
}

func checkRevision(box Box, rev uint64) error {
	if box.Rev != rev {
		return ErrStaleRevision
	}
	return nil
}

func (s *State) checkReplacement(old, replacement ident.BoxID) error {
	if replacement != "" && (replacement == old || !s.IsActive(replacement)) {
		return ErrInvalidReplacement
	}
	return nil
}

func (s *State) setStatus(id ident.BoxID, status Status, replacement ident.BoxID, time int64, n uint64) {
	box := s.boxes[id]
	box.Status, box.Replacement, box.Until, box.Rev = status, replacement, time, n
	box.LeftVoluntarily = false
	s.boxes[id] = box
}
