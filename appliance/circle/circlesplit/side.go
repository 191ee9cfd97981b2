package circlesplit

import (
	"context"
	"errors"
	"slices"
	"time"

	"redhen/appliance/circle"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// Sides is a parting as one person sees it.
type Sides struct {
	Since       time.Time
	Here, There Places
	// Stay is what they chose; zero: nothing yet. Told says that the other side knows.
	Stay circlestate.Stay
	Told bool
	// Left is for how long this side still keeps somebody who leaves it.
	Left time.Duration
	// OnlyHere and OnlyThere: one side alone got their own files.
	OnlyHere, OnlyThere bool
	// KeepsHere and KeepsThere: they keep a box.
	KeepsHere, KeepsThere bool
	// Went says that this side went, and the other one has the name and the links.
	Went bool

	rev uint64
	at  int64 // of their last choice
}

// May reports whether the person can choose that.
func (s Sides) May(stay circlestate.Stay) bool {
	switch stay {
	case circlestate.OnlyHere:
		return !s.OnlyThere && !s.KeepsThere
	case circlestate.OnlyThere:
		return !s.OnlyHere && !s.KeepsHere
	}
	return stay == circlestate.OnBoth
}

// Sides returns the last parting that a person was there for, false when there is none or the sides are one again.
func (p *Partings) Sides(who ident.AccountID) (s Sides, ok bool) {
	_ = p.look(func(v circlestate.View) error { // without a circle there is none
		s, ok = sidesOf(v, who)
		return nil
	})
	return s, ok && p.Out() == nil
}

func sidesOf(v circlestate.View, who ident.AccountID) (Sides, bool) {
	r := v.Roster()
	person, _ := v.Account(who)
	chose, _ := v.Side(who)
	for _, one := range slices.Backward(v.Partings()) {
		there := otherSide(r, one)
		leaves := chose.Stay == circlestate.OnlyThere // they must see it, and be able to undo it, whatever came since
		if leaves && one.Rev != chose.Parting || !leaves && (len(there) == 0 || person.Created > one.Time) {
			continue
		}
		s := Sides{Since: time.UnixMilli(one.Time), Here: placesOf(r, r.Members()), There: there, Went: one.Went, rev: one.Rev, at: chose.At}
		s.OnlyHere, s.OnlyThere = slices.Contains(one.OnlyHere, person.Space), slices.Contains(one.OnlyThere, person.Space)
		s.KeepsHere, s.KeepsThere = s.Here.KeptBy(who), there.KeptBy(who)
		if chose.Parting == one.Rev {
			s.Stay, s.Told, s.Left = chose.Stay, chose.Told, time.Duration(circlestate.LeaveAfter-chose.Waited)*time.Millisecond
		}
		return s, true
	}
	return Sides{}, false
}

// otherSide returns the boxes of a parting that have neither come back nor been called stolen since.
func otherSide(r *roster.State, one circlestate.Parting) Places {
	return boxesWhere(r, func(b roster.Box) bool { return b.Status == roster.StatusParted && slices.Contains(one.Others, b.ID) })
}

// Choose notes with which side a person stays. To leave one takes their password, to stay on both does not.
func (p *Partings) Choose(ctx context.Context, login string, stay circlestate.Stay, password string) error {
	acc, err := p.cfg.Circle.Account(login)
	if err != nil {
		return err
	}
	s, ok := p.Sides(acc.ID)
	if !ok || !s.May(stay) {
		return refuse("part.no.no-choice")
	}
	side := circlestate.Side{Account: acc.ID, Parting: s.rev, Stay: stay, At: max(p.cfg.Date().UnixMilli(), s.at+1)}
	if stay != circlestate.OnBoth {
		key, err := p.cfg.Circle.KeeperKey(ctx, login, password)
		if err != nil {
			return err
		}
		if stay == circlestate.OnlyHere {
			side.Word = key.Sign(leavePurpose, leaving(acc.ID, side.At, s.There[0].ID))
		}
	}
	_, err = p.command(ctx, circlestate.Command{ChooseSide: &circlestate.ChooseSide{Side: side}})
	return err
}

const leavePurpose = "redhen leave a side"

// leaving is what a person signs who leaves the side on which a box stands.
func leaving(who ident.AccountID, at int64, box ident.BoxID) []byte {
	return wire.MustMarshal([]any{who, at, box})
}

// choice is a directory.Side on its way to the other side.
type choice struct {
	Account ident.AccountID  `cbor:"1,keyasint"`
	Stay    circlestate.Stay `cbor:"2,keyasint"` // as the side that tells sees it
	At      int64            `cbor:"3,keyasint"`
	Word    []byte           `cbor:"4,keyasint,omitempty"`
}

var errNotTheirWord = errors.New("not signed by that person, or not of the other side")

// hear takes a choice that was made at the other side. That a person leaves this one, it believes only by their own signature:
// the two sides may have quarrelled. All else keeps files, and anybody may say it.
func (p *Partings) hear(ctx context.Context, from ident.BoxID, c choice) error {
	side := circlestate.Side{Account: c.Account, Stay: circlestate.OnBoth, At: c.At, Told: true}
	err := p.look(func(v circlestate.View) error {
		s, ok := sidesOf(v, c.Account)
		person, _ := v.Account(c.Account)
		side.Parting = s.rev
		signed := func(b roster.Box) bool {
			return !b.Status.ShutOut() && ident.Verify(person.KeeperKey, leavePurpose, leaving(c.Account, c.At, b.ID), c.Word)
		}
		switch {
		case !ok || !s.There.Has(from) || c.At > p.cfg.Date().Add(aheadBy).UnixMilli():
			return errNotTheirWord
		case c.Stay == circlestate.OnlyThere:
			side.Stay = circlestate.OnlyHere
		case c.Stay != circlestate.OnlyHere:
		case !slices.ContainsFunc(v.Roster().Boxes(), signed):
			return errNotTheirWord
		default:
			side.Stay = circlestate.OnlyThere
		}
		return nil
	})
	if err != nil {
		return err
	}
	_, err = p.command(ctx, circlestate.Command{ChooseSide: &circlestate.ChooseSide{Side: side}})
	if no, ok := errors.AsType[*circle.RefusedError](err); ok && no.Code == circlestate.Changed {
		return nil // a later choice is on its way back
	}
	return err
}

const (
	aheadBy  = 24 * time.Hour // the other side's date may be
	tellRest = time.Hour      // the longest pause between two tries
)

// post is when the other side is tried next.
type post struct {
	next   time.Time
	rest   time.Duration
	newest int64 // Side.At of the last choice that was tried
}

// tellSides tells the other side what it does not know yet. Any box does: perhaps one alone can reach it.
func (p *Partings) tellSides(ctx context.Context, when *post) error {
	var untold []circlestate.Side
	there := map[uint64]Places{}
	err := p.look(func(v circlestate.View) error {
		untold = slices.DeleteFunc(v.Sides(), func(s circlestate.Side) bool { return s.Told })
		if len(untold) > 0 {
			for _, one := range v.Partings() {
				there[one.Rev] = otherSide(v.Roster(), one)
			}
		}
		return nil
	})
	for _, s := range untold {
		if s.At > when.newest {
			*when = post{newest: s.At}
		}
	}
	if len(untold) == 0 || time.Now().Before(when.next) {
		return nil
	}
	for _, s := range untold {
		err = errors.Join(err, p.tell(ctx, s, there[s.Parting]))
	}
	when.rest = min(2*when.rest+lookEvery, tellRest)
	when.next = time.Now().Add(when.rest)
	return err
}

// tell asks every box, since those that went together may be several circles by now.
func (p *Partings) tell(ctx context.Context, s circlestate.Side, there Places) (err error) {
	for _, b := range there {
		r, failed := p.ask(ctx, b.ID, call{Choice: &choice{s.Account, s.Stay, s.At, s.Word}})
		s.Told, err = s.Told || r.Took, errors.Join(err, failed)
	}
	if s.Told {
		_, err = p.command(ctx, circlestate.Command{ChooseSide: &circlestate.ChooseSide{Side: s}})
	}
	return err
}

// countEvery is one step of the wait of those who leave this side.
const countEvery = time.Hour

// count is since when this box has seen each version of a choice to leave, by its running time.
type count map[uint64]time.Time

// countDays has the circle count an hour for each who leaves. The box that has run for that long first is the one that counts.
func (p *Partings) countDays(ctx context.Context, seen *count) (err error) {
	var leave []circlestate.Side
	_ = p.look(func(v circlestate.View) error { // without a circle nobody leaves
		for _, s := range v.Sides() {
			if s.Stay != circlestate.OnlyThere {
				continue
			}
			if sides, _ := sidesOf(v, s.Account); len(sides.There) > 0 { // else there is no other side to stay with
				leave = append(leave, s)
			}
		}
		return nil
	})
	next := count{}
	for _, s := range leave {
		since, known := (*seen)[s.Version]
		if !known {
			since = time.Now()
		}
		if next[s.Version] = since; time.Since(since) >= countEvery {
			_, failed := p.command(ctx, circlestate.Command{AwaitSide: &circlestate.AwaitSide{Account: s.Account, If: s.Version, For: countEvery.Milliseconds()}})
			err = errors.Join(err, failed)
		}
	}
	*seen = next
	return err
}
