package circle

import (
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// Signers are the keepers who have a say in something.
type Signers struct {
	All []Signer // by name
	Old bool     // the circle is at level 1, where no word comes back
}

// Signer is one of them.
type Signer struct {
	ID      ident.AccountID
	Name    string
	HasWord bool // else it went with a password
	Signed  bool
}

// signersOf lists the keepers of the boxes that have a say.
func signersOf(v circlestate.View, hasSay func(roster.Box) bool) Signers {
	s, names := Signers{Old: v.Level() < 2}, account.Called(v.Accounts())
	for _, b := range v.Roster().Members() {
		if _, seen := s.find(b.Keeper); !seen && hasSay(b) {
			s.All = append(s.All, Signer{ID: b.Keeper, Name: names[b.Keeper], HasWord: v.HasWord(b.Keeper)})
		}
	}
	slices.SortFunc(s.All, func(a, b Signer) int { return collation.Compare(a.Name, b.Name) })
	return s
}

// removers are those who say that a box is gone.
func removers(v circlestate.View, body roster.GoneBody) Signers {
	r := v.Roster()
	s := signersOf(v, func(b roster.Box) bool { return r.MayRemove(b.KeeperKey, body.Box) })
	for _, p := range v.Petitions() {
		said, err := p.Change.GoneBody()
		for i, one := range s.All {
			if key, _ := r.KeeperKey(one.ID); err == nil && said.Box == body.Box && p.Change.SignedBy(key) {
				s.All[i].Signed = true
			}
		}
	}
	return s
}

// Instead reports whether the keeper of this box has lost their word, and returns who may
// sign a takeover here in their place.
func (c *Circle) Instead() (s Signers, needed bool) {
	_ = c.look(func(v circlestate.View) error { // without a circle there is nothing to sign
		s, needed = instead(v, c.cfg.Key.BoxID())
		return nil
	})
	return s, needed
}

func instead(v circlestate.View, box ident.BoxID) (s Signers, needed bool) {
	here, _ := v.Roster().Box(box)
	if v.HasWord(here.Keeper) {
		return s, false
	}
	return signersOf(v, func(b roster.Box) bool { return v.Level() >= 2 && v.HasWord(b.Keeper) }), true
}

func (s Signers) find(id ident.AccountID) (Signer, bool) {
	if i := slices.IndexFunc(s.All, func(one Signer) bool { return one.ID == id }); i >= 0 {
		return s.All[i], true
	}
	return Signer{}, false
}

// Can reports whether somebody has a say, and their word.
func (s Signers) Can(id ident.AccountID) bool {
	one, _ := s.find(id)
	return one.HasWord
}

// Lacks reports whether somebody has a say, but not their word.
func (s Signers) Lacks(id ident.AccountID) bool {
	one, ok := s.find(id)
	return ok && !one.HasWord
}

// Names lists those who have their word or do not, and have yet to sign.
func (s Signers) Names(withWord bool) (names []string) {
	for _, one := range s.All {
		if one.HasWord == withWord && !one.Signed {
			names = append(names, one.Name)
		}
	}
	return names
}

// Say tells somebody who signs, and the way where too few can; more is how many still must.
func (s Signers) Say(w *i18n.Words, to ident.AccountID, more int) string {
	me, hasSay := s.find(to)
	can, cannot := s.Names(true), s.Names(false)
	var said []string
	switch {
	case !hasSay:
		said = append(said, w.Say("signs.others", "n", more))
	case me.Signed:
		said = append(said, w.Say("signs.signed", "n", more))
	case !me.HasWord:
		said = append(said, w.Say("signs.not-you", "n", more))
	default:
		said = append(said, w.Say("gone.signs", "n", more))
	}
	if len(can) > 0 && (!me.HasWord || me.Signed || len(cannot) > 0) {
		said = append(said, w.Say("signs.can", "names", w.List(can)))
	}
	switch {
	case len(can) >= more:
	case s.Old:
		said = append(said, w.Say("signs.old", "names", w.List(cannot)))
	case me.HasWord || !hasSay:
		said = append(said, w.Say("signs.call", "names", w.List(cannot)))
	}
	return strings.Join(said, " ")
}
