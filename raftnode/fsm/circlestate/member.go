package circlestate

import (
	"errors"
	"fmt"
	"slices"

	"redhen/provision/ident"
)

// MaxMembers is how many people a space may have beside its owner.
const MaxMembers = 256

// Right is what a person may do in a space. Each includes those before it.
type Right uint8

// The rights. Their numbers are stored.
const (
	Nothing Right = iota
	Look          // look, give hearts, comment
	Add           // add, and remove one's own
	Care          // remove all, add people, make links; of a site: its makers
)

// Member is a person with a right in a space that another owns.
type Member struct {
	Account ident.AccountID `cbor:"1,keyasint"`
	May     Right           `cbor:"2,keyasint"`
}

// SetMember says what one person may do in an album or a site; Nothing takes them out.
// Who no longer cares for it loses the links that they made there.
type SetMember struct {
	Space   ident.ShardID   `cbor:"1,keyasint"`
	Account ident.AccountID `cbor:"2,keyasint"`
	May     Right           `cbor:"3,keyasint,omitempty"`
	Brought *Brought        `cbor:"4,keyasint,omitempty"`
}

// SetOwner gives an album or a site to another person. Who had it goes on caring for it.
type SetOwner struct {
	Space   ident.ShardID   `cbor:"1,keyasint"`
	Owner   ident.AccountID `cbor:"2,keyasint"`
	Brought *Brought        `cbor:"3,keyasint,omitempty"`
}

// AlbumName returns the name for an album. It is as much by chance as the ID, so that no
// album takes a name that a person or a site could want; people see its Title.
func AlbumName(id ident.ShardID) string { return fmt.Sprintf("album.%016x", uint64(id)) }

// May returns what a person may do in the space; the caller minds Ended.
func (s Space) May(who ident.AccountID) Right {
	if who != "" && who == s.Owner {
		return Care
	}
	if i := s.member(who); i >= 0 {
		return s.Members[i].May
	}
	return Nothing
}

func (s Space) member(who ident.AccountID) int {
	return slices.IndexFunc(s.Members, func(m Member) bool { return m.Account == who })
}

func (s *Space) setMember(who ident.AccountID, may Right) {
	switch i := s.member(who); {
	case i >= 0 && may == Nothing:
		s.Members = slices.Delete(s.Members, i, i+1)
	case i >= 0:
		s.Members[i].May = may
	case may != Nothing:
		s.Members = append(s.Members, Member{who, may})
	}
}

// IsOwn reports whether a space holds the own files of an account, also of a removed one.
// It has no members, is no site and never gets another owner.
func (v View) IsOwn(s Space) bool {
	a, ok := v.Account(s.Owner)
	return ok && a.Space == s.ID
}

// IsAlbum reports whether a space is an album or a shared folder: nobody's own, and no site.
func (v View) IsAlbum(s Space) bool { return s.Site == nil && !v.IsOwn(s) }

// SpacesOf returns the spaces in which a person has a right, their own and ended ones too,
// ordered by shard.
func (v View) SpacesOf(who ident.AccountID) []Space {
	return slices.DeleteFunc(v.Spaces(), func(s Space) bool { return s.May(who) == Nothing })
}

// Orphans returns the albums and sites whose owner was removed and had no heir. They stay
// until the keepers give them an owner or an end.
func (v View) Orphans() []Space {
	return slices.DeleteFunc(v.Spaces(), func(s Space) bool { return v.stands(s.Owner) || v.IsOwn(s) || s.Ended != 0 })
}

func (s *Space) checkMembers() error {
	if len(s.Members) > MaxMembers {
		return errSize
	}
	for i, m := range s.Members {
		if checkHexID(string(m.Account)) != nil || m.May == Nothing || m.May > Care || m.Account == s.Owner || s.member(m.Account) != i {
			return fmt.Errorf("member %.32q with right %d", m.Account, m.May)
		}
	}
	return nil
}

func (m *SetMember) check() error {
	if m.May > Care {
		return fmt.Errorf("right %d", m.May)
	}
	return errors.Join(checkHexID(string(m.Account)), m.Brought.check())
}

func (o *SetOwner) check() error { return errors.Join(checkHexID(string(o.Owner)), o.Brought.check()) }

func memberTrail(space ident.ShardID, who ident.AccountID) []byte {
	return trailKey(space, matterMember, string(who))
}

func (m *SetMember) apply(t *txn) Code {
	s, ok := t.Space(m.Space)
	switch {
	case !ok, !t.stands(m.Account):
		return Missing
	case t.IsOwn(s), m.Account == s.Owner:
		return Invalid
	}
	if s.setMember(m.Account, m.May); len(s.Members) > MaxMembers {
		return Full
	}
	if m.May < Care {
		t.dropLinksBy(s.ID, m.Account)
	}
	t.putSpace(s)
	return t.mark(memberTrail(s.ID, m.Account), m.Brought)
}

func (o *SetOwner) apply(t *txn) Code {
	s, ok := t.Space(o.Space)
	switch {
	case !ok, !t.stands(o.Owner):
		return Missing
	case t.IsOwn(s):
		return Invalid
	case o.Brought != nil && s.May(o.Owner) == Nothing:
		return Changed
	}
	if t.stands(s.Owner) {
		s.setMember(s.Owner, Care)
		t.mark(memberTrail(s.ID, s.Owner), nil)
	}
	return t.handTo(s, o.Owner, o.Brought)
}

func (t *txn) handTo(s Space, owner ident.AccountID, b *Brought) Code {
	if s.May(owner) < Care {
		t.mark(memberTrail(s.ID, owner), nil)
	}
	if s.setMember(owner, Nothing); len(s.Members) > MaxMembers {
		return Full
	}
	s.Owner = owner
	t.putSpace(s)
	return t.mark(trailKey(s.ID, matterOwner, ""), b)
}

// leaveSpaces takes a person who is removed out of all spaces. What they shared stays with
// whom they shared it; links to their own files end, since nobody else could end them.
func (t *txn) leaveSpaces(a Account) {
	t.dropLinksBy(a.Space, a.ID)
	for _, s := range t.SpacesOf(a.ID) {
		if s.Owner != a.ID {
			s.setMember(a.ID, Nothing)
			t.putSpace(s)
		} else if heir, ok := s.Heir(); ok {
			t.handTo(s, heir, nil)
		}
	}
}

// Heir is the first who cares for a space, else the first member of an album. Nobody
// becomes a maker of a site unasked.
func (s Space) Heir() (ident.AccountID, bool) {
	i := slices.IndexFunc(s.Members, func(m Member) bool { return m.May == Care })
	if i < 0 && (s.Site != nil || len(s.Members) == 0) {
		return "", false
	}
	return s.Members[max(i, 0)].Account, true
}
