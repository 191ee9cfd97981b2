package circlestate

import (
	"crypto/sha256"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// InheritanceDelay is for how many milliseconds a roster.KindInherit waits after the last signature
// that it needs. Meanwhile SignPetition answers Waiting with no Needs; afterwards it makes
// the change when it is proposed with Waited, by a box of one of the other keepers, if there
// are any: the heir may be able to set the other clocks.
const InheritanceDelay = 30 * 24 * 60 * 60 * 1000

// DropPetition ends a petition of a kind of level 2. Account has signed it, or is the
// old or the new keeper in it, or a keeper who may be asked to vouch for it. Whoever hands its
// signatures in again begins to wait anew.
type DropPetition struct {
	// ID is Petition.ID. Zero says that Account is alive, and ends all that takes them for dead: so
	// a box that was cut off need not know what was asked meanwhile.
	ID      [32]byte        `cbor:"1,keyasint"`
	Account ident.AccountID `cbor:"2,keyasint"`
}

// ID names a petition by what is signed: two kinds may share a body.
func (p Petition) ID() [32]byte { return petitionID(p.Change) }

func petitionID(c roster.Change) [32]byte {
	return sha256.Sum256(append([]byte{byte(c.Kind)}, c.Body...))
}

// NewAliveCommand returns what to propose when a person has logged in: the end of every petition
// that takes them for dead.
func NewAliveCommand(id ident.AccountID) Command {
	return Command{DropPetition: &DropPetition{Account: id}}
}

// InheritanceClaims returns the petitions that take a keeper for dead.
func (v View) InheritanceClaims(id ident.AccountID) []Petition {
	return slices.DeleteFunc(v.Petitions(), func(p Petition) bool {
		old, _ := v.oldAndNewKeeper(p.Change)
		return p.Change.Kind != roster.KindInherit || old != id
	})
}

// oldAndNewKeeper returns from whom to whom a change gives a box; nobody, if it does not.
func (v View) oldAndNewKeeper(c roster.Change) (old, next ident.AccountID) {
	body, _ := c.KeeperChangeBody()
	box, _ := v.Roster().Box(body.Box)
	return box.Keeper, body.Keeper
}

func (p *SignPetition) apply(t *txn) ResultCode {
	kind := p.Change.Kind
	if kind != roster.KindDeclareLost && kind != roster.KindDeclareStolen && kind.Level() < 2 || kind == roster.KindBreakaway || kind == roster.KindMergeAdmit {
		return Invalid
	}
	key := petitionKey(petitionID(p.Change))
	var known Petition
	open := t.get(key, &known)
	combined, missing, code := t.combineSignatures(p.Change, known, open)
	switch {
	case p.ElapsedDueAt != 0 && p.ElapsedDueAt != known.DueAt:
		return NotFound // it was ended meanwhile
	case code != Done:
		return code
	case missing == 0 && !t.needsVoteTransfer(combined) && (kind != roster.KindInherit || t.isInheritanceDue(known, p.ElapsedDueAt)): // see Parts
		return t.applyRosterChange(combined)
	case !open && t.meta.PetitionCount >= petitionLimit(kind):
		return LimitReached
	case !open:
		known.OpenedAt = t.cmd.Time
		t.meta.PetitionCount++
	}
	if kind == roster.KindInherit {
		known.DueAt = t.scheduleInheritance(known, combined, missing)
	}
	known.Change, t.missingSignatures = combined, missing
	t.put(key, known)
	return PetitionPending
}

// combineSignatures unites the signatures of a change with those of its petition, and counts the missing ones.
func (t *txn) combineSignatures(c roster.Change, known Petition, open bool) (combined roster.Change, missing int, code ResultCode) {
	combined, missing, err := t.roster.MergeSignatures(c)
	if err == nil && open {
		combined, missing, err = t.roster.MergeSignatures(combined, known.Change)
	}
	switch {
	case errors.Is(err, roster.ErrStaleRevision):
		return combined, 0, VersionConflict
	case err != nil:
		return combined, 0, Rejected
	}
	if body, err := c.KeeperChangeBody(); err == nil {
		_, code = t.checkNewKeeper(c.Kind, body)
	}
	return combined, missing, code
}

// petitionLimit keeps places for saying that a box is lost: anybody with an account can ask for a box.
func petitionLimit(k roster.Kind) uint64 {
	if k.Level() > 1 {
		return MaxPetitions / 2
	}
	return MaxPetitions
}

// scheduleInheritance returns when an inheritance is due. The wait begins by the latest of three
// clocks, so that one which is behind does not shorten it.
func (t *txn) scheduleInheritance(p Petition, combined roster.Change, missing int) int64 {
	if missing > 0 || p.DueAt != 0 {
		return p.DueAt
	}
	body, _ := combined.KeeperChangeBody() // it was gathered
	t.logEvent(t.keeperChangeEvent("heir-named", t.roster, body.Box, body.Keeper))
	return max(t.cmd.Time, p.OpenedAt, body.Time) + InheritanceDelay
}

func (t *txn) isInheritanceDue(p Petition, elapsedDueAt int64) bool {
	return p.DueAt > 0 && elapsedDueAt == p.DueAt && t.cmd.Time >= p.DueAt && t.CanTimeInheritance(t.cmd.Proposer, p)
}

// CanTimeInheritance reports whether a box is one of those that count the days of an inheritance.
func (v View) CanTimeInheritance(box ident.BoxID, p Petition) bool {
	old, heir := v.oldAndNewKeeper(p.Change)
	other := func(b roster.Box) bool { return b.Keeper != old && b.Keeper != heir }
	by, _ := v.Roster().Box(box)
	return other(by) || !slices.ContainsFunc(v.Roster().Members(), other)
}

func (d *DropPetition) check() error { return checkHexID(string(d.Account)) }

func (d *DropPetition) apply(t *txn) ResultCode {
	var p Petition
	a, ok := t.activeAccount(d.Account)
	switch {
	case ok && d.ID == [32]byte{}:
		for _, claim := range t.InheritanceClaims(a.ID) {
			t.withdrawPetition(claim, a)
		}
		return Done
	case !ok || !t.get(petitionKey(d.ID), &p):
		return NotFound
	case !t.canDropPetition(p, a):
		return NotAuthorized
	}
	t.withdrawPetition(p, a)
	return Done
}

func (t *txn) canDropPetition(p Petition, a Account) bool {
	old, next := t.oldAndNewKeeper(p.Change)
	kind := p.Change.Kind
	canVouch := (kind == roster.KindRekey || kind == roster.KindInherit) && t.isKeeper(a.ID)
	return kind.Level() > 1 && (a.ID == old || a.ID == next || canVouch || p.Change.IsSignedBy(a.KeeperKey))
}

// withdrawPetition drops a petition because of a person. The diary tells of an inheritance that all had
// signed, or that was asked for while its keeper lives.
func (t *txn) withdrawPetition(p Petition, by Account) {
	t.dropPetition(p)
	body, _ := p.Change.KeeperChangeBody()
	if old, heir := t.oldAndNewKeeper(p.Change); p.Change.Kind == roster.KindInherit && (p.DueAt != 0 || by.ID == old) {
		e := t.keeperChangeEvent("heir-dropped", t.roster, body.Box, heir)
		e.Attrs["by"] = by.Name
		t.logEvent(e)
	}
}

// dropTransfersTo drops what would give a box to an account under a key that its password opens no more.
func (t *txn) dropTransfersTo(a Account) {
	for _, p := range t.Petitions() {
		if _, next := t.oldAndNewKeeper(p.Change); next == a.ID {
			t.withdrawPetition(p, a)
		}
	}
}

// dropObsoletePetitions drops those that no signature can complete in the new roster;
// the one that has just succeeded is among them.
func (t *txn) dropObsoletePetitions() {
	for _, p := range t.Petitions() {
		if _, _, err := t.roster.MergeSignatures(p.Change); err != nil {
			t.dropPetition(p)
		}
	}
}

func (t *txn) dropPetition(p Petition) {
	t.delete(petitionKey(p.ID()))
	t.meta.PetitionCount--
}
