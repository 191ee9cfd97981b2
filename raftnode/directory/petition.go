package directory

import (
	"crypto/sha256"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// InheritAfter is for how many milliseconds a roster.Inherit waits after the last signature
// that it needs. Meanwhile SignPetition answers Waiting with no Needs; afterwards it makes
// the change when it is proposed once more, by a box of one of the other keepers, if there
// are any: the heir may be able to set the other clocks.
const InheritAfter = 30 * 24 * 60 * 60 * 1000

// DropPetition ends a petition of a kind of level 2. Account has signed it, or is the
// old or the new keeper in it. Whoever hands its signatures in again begins to wait anew.
type DropPetition struct {
	ID      [32]byte        `cbor:"1,keyasint"` // Petition.ID
	Account ident.AccountID `cbor:"2,keyasint"`
}

// ID names a petition by what is signed: two kinds may share a body.
func (p Petition) ID() [32]byte { return petitionID(p.Change) }

func petitionID(c roster.Change) [32]byte {
	return sha256.Sum256(append([]byte{byte(c.Kind)}, c.Body...))
}

// Alive returns what to propose when a person has logged in: the end of every petition
// that takes them for dead.
func (v View) Alive(id ident.AccountID) (list []Command) {
	for _, p := range v.Petitions() {
		if old, _ := v.keepersIn(p.Change); p.Change.Kind == roster.Inherit && old == id {
			list = append(list, Command{DropPetition: &DropPetition{ID: p.ID(), Account: id}})
		}
	}
	return list
}

// keepersIn returns from whom to whom a change gives a box; nobody, if it does not.
func (v View) keepersIn(c roster.Change) (old, next ident.AccountID) {
	body, _ := c.KeeperBody()
	box, _ := v.Roster().Box(body.Box)
	return box.Keeper, body.Keeper
}

func (p *SignPetition) apply(t *txn) Code {
	kind := p.Change.Kind
	if kind != roster.Gone && kind != roster.Stolen && kind.Level() < 2 || kind == roster.Refound {
		return Invalid
	}
	key := petitionKey(petitionID(p.Change))
	var known Petition
	open := t.get(key, &known)
	whole, needs, code := t.gather(p.Change, known, open)
	switch {
	case code != Done:
		return code
	case needs == 0 && kind != roster.Part && (kind != roster.Inherit || t.isDue(known)): // see Parts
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
	t.noteKeeper("heir-named", t.roster, body.Box, body.Keeper)
	return max(t.cmd.Time, p.Since, body.Time) + InheritAfter
}

func (t *txn) isDue(p Petition) bool {
	old, heir := t.keepersIn(p.Change)
	other := func(b roster.Box) bool { return b.Keeper != old && b.Keeper != heir }
	by, _ := t.roster.Box(t.cmd.By)
	return p.Due > 0 && t.cmd.Time >= p.Due && (other(by) || !slices.ContainsFunc(t.roster.Members(), other))
}

func (d *DropPetition) check() error { return checkHexID(string(d.Account)) }

func (d *DropPetition) apply(t *txn) Code {
	var p Petition
	a, ok := t.standing(d.Account)
	if !ok || !t.get(petitionKey(d.ID), &p) {
		return Missing
	}
	old, next := t.keepersIn(p.Change)
	if p.Change.Kind.Level() < 2 || a.ID != old && a.ID != next && !p.Change.SignedBy(a.KeeperKey) {
		return NotYours
	}
	if body, err := p.Change.KeeperBody(); err == nil && p.Due != 0 {
		t.noteKeeper("heir-dropped", t.roster, body.Box, next)
	}
	t.dropPetition(p)
	return Done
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
