package circlestate

import (
	"crypto/sha256"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// InheritAfter is for how many milliseconds a roster.Inherit waits after the last signature
// that it needs. Meanwhile SignPetition answers Waiting with no Needs; afterwards it makes
// the change when it is proposed with Waited, by a box of one of the other keepers, if there
// are any: the heir may be able to set the other clocks.
const InheritAfter = 30 * 24 * 60 * 60 * 1000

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

// Alive returns what to propose when a person has logged in: the end of every petition
// that takes them for dead.
func Alive(id ident.AccountID) Command { return Command{DropPetition: &DropPetition{Account: id}} }

// Claims returns the petitions that take a keeper for dead.
func (v View) Claims(id ident.AccountID) []Petition {
	return slices.DeleteFunc(v.Petitions(), func(p Petition) bool {
		old, _ := v.keepersIn(p.Change)
		return p.Change.Kind != roster.Inherit || old != id
	})
}

// keepersIn returns from whom to whom a change gives a box; nobody, if it does not.
func (v View) keepersIn(c roster.Change) (old, next ident.AccountID) {
	body, _ := c.KeeperBody()
	box, _ := v.Roster().Box(body.Box)
	return box.Keeper, body.Keeper
}

func (p *SignPetition) apply(t *txn) Code {
	kind := p.Change.Kind
	if kind != roster.Gone && kind != roster.Stolen && kind.Level() < 2 || kind == roster.Refound || kind == roster.Marry {
		return Invalid
	}
	key := petitionKey(petitionID(p.Change))
	var known Petition
	open := t.get(key, &known)
	whole, needs, code := t.gather(p.Change, known, open)
	switch {
	case p.Waited != 0 && p.Waited != known.Due:
		return Missing // it was ended meanwhile
	case code != Done:
		return code
	case needs == 0 && !t.waitsForVotes(whole) && (kind != roster.Inherit || t.isDue(known, p.Waited)): // see Parts
		return t.change(whole)
	case !open && t.meta.Petitions >= petitionRoom(kind):
		return Full
	case !open:
		known.Since = t.cmd.Time
		t.meta.Petitions++
	}
	if kind == roster.Inherit {
		known.Due = t.awaitHeir(known, whole, needs)
	}
	known.Change, t.needs = whole, needs
	t.put(key, known)
	return Waiting
}

// gather unites the signatures of a change with those of its petition, and counts the missing ones.
func (t *txn) gather(c roster.Change, known Petition, open bool) (whole roster.Change, needs int, code Code) {
	whole, needs, err := t.roster.Gather(c)
	if err == nil && open {
		whole, needs, err = t.roster.Gather(whole, known.Change)
	}
	switch {
	case errors.Is(err, roster.ErrOutdated):
		return whole, 0, Changed
	case err != nil:
		return whole, 0, Refused
	}
	if body, err := c.KeeperBody(); err == nil {
		_, code = t.newKeeper(c.Kind, body)
	}
	return whole, needs, code
}

// petitionRoom keeps places for saying that a box is lost: anybody with an account can ask for a box.
func petitionRoom(k roster.Kind) uint64 {
	if k.Level() > 1 {
		return MaxPetitions / 2
	}
	return MaxPetitions
}

// awaitHeir returns when an inheritance is due. The wait begins by the latest of three
// clocks, so that one which is behind does not shorten it.
func (t *txn) awaitHeir(p Petition, whole roster.Change, needs int) int64 {
	if needs > 0 || p.Due != 0 {
		return p.Due
	}
	body, _ := whole.KeeperBody() // it was gathered
	t.note(t.keeperEntry("heir-named", t.roster, body.Box, body.Keeper))
	return max(t.cmd.Time, p.Since, body.Time) + InheritAfter
}

func (t *txn) isDue(p Petition, waited int64) bool {
	return p.Due > 0 && waited == p.Due && t.cmd.Time >= p.Due && t.Counts(t.cmd.By, p)
}

// Counts reports whether a box is one of those that count the days of an inheritance.
func (v View) Counts(box ident.BoxID, p Petition) bool {
	old, heir := v.keepersIn(p.Change)
	other := func(b roster.Box) bool { return b.Keeper != old && b.Keeper != heir }
	by, _ := v.Roster().Box(box)
	return other(by) || !slices.ContainsFunc(v.Roster().Members(), other)
}

func (d *DropPetition) check() error { return checkHexID(string(d.Account)) }

func (d *DropPetition) apply(t *txn) Code {
	var p Petition
	a, ok := t.standing(d.Account)
	switch {
	case ok && d.ID == [32]byte{}:
		for _, claim := range t.Claims(a.ID) {
			t.withdraw(claim, a)
		}
		return Done
	case !ok || !t.get(petitionKey(d.ID), &p):
		return Missing
	case !t.mayDrop(p, a):
		return NotYours
	}
	t.withdraw(p, a)
	return Done
}

func (t *txn) mayDrop(p Petition, a Account) bool {
	old, next := t.keepersIn(p.Change)
	kind := p.Change.Kind
	vouches := (kind == roster.Rekey || kind == roster.Inherit) && t.keeps(a.ID)
	return kind.Level() > 1 && (a.ID == old || a.ID == next || vouches || p.Change.SignedBy(a.KeeperKey))
}

// withdraw drops a petition because of a person. The diary tells of an inheritance that all had
// signed, or that was asked for while its keeper lives.
func (t *txn) withdraw(p Petition, by Account) {
	t.dropPetition(p)
	body, _ := p.Change.KeeperBody()
	if old, heir := t.keepersIn(p.Change); p.Change.Kind == roster.Inherit && (p.Due != 0 || by.ID == old) {
		e := t.keeperEntry("heir-dropped", t.roster, body.Box, heir)
		e.About["by"] = by.Name
		t.note(e)
	}
}

// dropFor drops what would give a box to an account under a key that its password opens no more.
func (t *txn) dropFor(a Account) {
	for _, p := range t.Petitions() {
		if _, next := t.keepersIn(p.Change); next == a.ID {
			t.withdraw(p, a)
		}
	}
}

// dropPetitions drops those that no signature can complete in the new roster;
// the one that has just succeeded is among them.
func (t *txn) dropPetitions() {
	for _, p := range t.Petitions() {
		if _, _, err := t.roster.Gather(p.Change); err != nil {
			t.dropPetition(p)
		}
	}
}

func (t *txn) dropPetition(p Petition) {
	t.delete(petitionKey(p.ID()))
	t.meta.Petitions--
}
