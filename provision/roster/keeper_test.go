package roster

import (
	"errors"
	"testing"

	"redhen/provision/ident"
)

// to is the body that gives p's box to another.
func (p person) to(s *State, o person) KeeperBody {
	return KeeperBody{Circle: s.Circle(), Box: p.id(), Rev: p.current(s).KeeperRev(), Keeper: o.account(), KeeperKey: o.keeper.Public(), Time: 6_000}
}

func (p person) withKey(k ident.Key) person { p.keeper = k; return p }

func TestWhoGivesABoxAnotherKeeper(t *testing.T) {
	a, b, c, d, x := someone(1), someone(2), someone(3), someone(4), someone(9)
	anew := a.withKey(keyOf(77))
	type keys = []ident.Key
	helped := func(k *KeeperBody) { k.Helper = b.account() }
	for _, tt := range []struct {
		name   string
		houses byte
		kind   Kind
		to     person
		edit   func(*KeeperBody)
		by     keys
		want   error
	}{
		{"old and new", 3, Hand, x, nil, keys{a.keeper, x.keeper}, nil},
		{"to a keeper", 3, Hand, b, nil, keys{a.keeper, b.keeper}, nil},
		{"old alone", 3, Hand, x, nil, keys{a.keeper}, ErrSignature},
		{"new alone", 3, Hand, x, nil, keys{x.keeper}, ErrSignature},
		{"the box for its keeper", 3, Hand, x, nil, keys{a.box, x.keeper}, ErrSignature},
		{"a second key for a keeper", 3, Hand, b.withKey(x.keeper), nil, keys{a.keeper, x.keeper}, ErrKeeper},
		{"a second account for a key", 3, Hand, x.withKey(b.keeper), nil, keys{a.keeper, b.keeper}, ErrKeeper},
		{"to oneself", 3, Hand, a, nil, keys{a.keeper}, ErrKeeper},
		{"with a helper", 3, Hand, x, helped, keys{a.keeper, x.keeper}, ErrMalformed},
		{"another circle", 3, Hand, x, func(k *KeeperBody) { k.Circle = k.Circle[1:] + "0" }, keys{a.keeper, x.keeper}, ErrCircle},
		{"no such box", 3, Hand, x, func(k *KeeperBody) { k.Box = d.id() }, keys{d.keeper, x.keeper}, ErrUnknown},

		{"box and a third", 3, Rekey, anew, helped, keys{anew.keeper, a.box, c.keeper}, nil},
		{"box and helper", 3, Rekey, anew, helped, keys{anew.keeper, a.box, b.keeper}, ErrSignature},
		{"box and the box of a third", 3, Rekey, anew, helped, keys{anew.keeper, a.box, c.box}, nil},
		{"box and the helper's box", 3, Rekey, anew, helped, keys{anew.keeper, a.box, b.box}, ErrSignature},
		{"nobody at the box", 3, Rekey, anew, nil, keys{anew.keeper, b.keeper, c.keeper}, ErrSignature},
		{"not by the new key", 3, Rekey, anew, nil, keys{a.box, b.keeper, c.keeper}, ErrSignature},
		{"only the helper is left", 2, Rekey, anew, helped, keys{anew.keeper, a.box}, ErrSignature},
		{"of two, without help", 2, Rekey, anew, nil, keys{anew.keeper, a.box, b.keeper}, nil},
		{"the only keeper", 1, Rekey, anew, nil, keys{anew.keeper, a.box}, nil},
		{"the key of another", 3, Rekey, a.withKey(b.keeper), nil, keys{a.box, b.keeper}, ErrKeeper},
		{"the key of a box", 3, Rekey, a.withKey(b.box), nil, keys{a.box, b.box, c.keeper}, ErrKeeper},
		{"another person", 3, Rekey, x, nil, keys{x.keeper, a.box, c.keeper}, ErrKeeper},

		{"heir and two of three", 4, Inherit, x, nil, keys{x.keeper, b.keeper, d.keeper}, nil},
		{"heir and one of two", 3, Inherit, x, nil, keys{x.keeper, b.keeper}, ErrSignature},
		{"all but the heir", 4, Inherit, x, nil, keys{b.keeper, c.keeper, d.keeper}, ErrSignature},
		{"the heir counts once", 4, Inherit, b, nil, keys{b.keeper, c.keeper}, ErrSignature},
		{"a keeper and the only other", 3, Inherit, b, nil, keys{b.keeper, c.keeper}, nil},
		{"no other keeper", 1, Inherit, x, nil, keys{x.keeper}, nil},
		{"a second key for the heir", 3, Inherit, b.withKey(x.keeper), nil, keys{x.keeper, c.keeper}, ErrKeeper},
	} {
		t.Run(tt.kind.String()+"/"+tt.name, func(t *testing.T) {
			s := circle(t, tt.houses)
			body := a.to(s, tt.to)
			if tt.edit != nil {
				tt.edit(&body)
			}
			change := newChange(tt.kind, body, tt.by...)
			if tt.want != nil {
				refused(t, s, change, tt.want)
				return
			}
			next := apply(t, s, change)
			if got := a.current(next); got.Keeper != body.Keeper || !got.KeeperKey.Equal(body.KeeperKey) || got.Rev != a.current(s).Rev {
				t.Errorf("got %+v", got)
			}
			refused(t, next, change, ErrOutdated)
		})
	}
}

func TestWhichBoxesOfAKeeperChange(t *testing.T) {
	a, b, x := someone(1), someone(2), someone(9)
	second, gone, gift, anew := someone(5), someone(6), someone(7), a.withKey(keyOf(77))
	s := circle(t, 2)
	for _, p := range []person{second, gone, gift} {
		body := p.admit(s, a)
		body.Keeper, body.KeeperKey, body.Gift = a.account(), a.keeper.Public(), p.n == gift.n
		s = apply(t, s, NewAdmit(body, a.box, p.box))
	}
	s = apply(t, s, NewGone(gone.gone(s), b.keeper))
	for _, tt := range []struct {
		change Change
		others person
	}{
		{NewHand(a.to(s, x), a.keeper, x.keeper), a},
		{NewRekey(a.to(s, anew), a.box, anew.keeper, b.keeper), anew},
		{NewInherit(a.to(s, x), x.keeper, b.keeper), x},
	} {
		next := apply(t, s, tt.change)
		for _, p := range []person{second, gone, gift} {
			if got := p.current(next); got.Keeper != tt.others.account() || !got.KeeperKey.Equal(tt.others.keeper.Public()) {
				t.Errorf("%s: got %+v", tt.change.Kind, got)
			}
		}
		if b.current(next).Handed != 0 || !gift.current(next).Gift {
			t.Errorf("%s changed too much", tt.change.Kind)
		}
	}
	// Whoever has one of these in hand is not at the keeper's box.
	refused(t, s, NewRekey(gift.to(s, anew), gift.box, anew.keeper, b.keeper), ErrKeeper)
	refused(t, s, NewRekey(gone.to(s, anew), gone.box, anew.keeper, b.keeper), ErrNotActive)
}

func TestManyKeepersLeaveRoomForTheHeir(t *testing.T) {
	s, x := circle(t, 10), someone(20)
	body := someone(1).to(s, x)
	var copies []Change
	for n := byte(2); n <= 10; n++ {
		copies = append(copies, NewInherit(body, someone(n).keeper))
	}
	whole, before, err1 := s.Gather(copies[0], copies[1:]...)
	whole, after, err2 := s.Gather(whole, NewInherit(body, x.keeper))
	if err := errors.Join(err1, err2); err != nil || before != 1 || after != 0 {
		t.Fatalf("missing %d, then %d: %v", before, after, err)
	}
	apply(t, s, whole)
}

func TestAnotherKeeperSignsATakeoverInstead(t *testing.T) {
	s, a, b, x := circle(t, 2), someone(1), someone(2), someone(9)
	by := func(instead ident.AccountID, keys ...ident.Key) Change {
		lost := []Lost{{Box: b.id(), Rev: b.current(s).Rev}}
		return NewTakeover(TakeoverBody{Circle: s.Circle(), Box: a.id(), Era: 1, Head: s.Head(), Lost: lost, Time: 6_000, Instead: instead}, keys...)
	}
	refused(t, s, by("", a.box, b.keeper), ErrSignature)
	refused(t, s, by(b.account(), b.keeper), ErrSignature)
	refused(t, s, by(x.account(), a.box, x.keeper), ErrKeeper)
	apply(t, s, by(b.account(), a.box, b.keeper))
	if plain, instead := by("").Level(), by(b.account()).Level(); plain != 1 || instead != 2 {
		t.Errorf("levels: got %d and %d", plain, instead)
	}
}
