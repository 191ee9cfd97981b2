package raftnodetest

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Standing is what the records at the box say of a box; zero while it is down.
func (b *Box) Standing(of *Box) (box roster.Box) {
	if n, err := b.Running(); err == nil {
		_ = n.Directory(func(v circlestate.View) error { // without a circle nothing is known
			box, _ = v.Roster().Box(of.Key.BoxID())
			return nil
		})
	}
	return box
}

// lost names boxes as a change of the roster does.
func lost(r *roster.State, boxes []*Box) (list []roster.Lost) {
	for _, b := range boxes {
		box, _ := r.Box(b.Key.BoxID())
		list = append(list, roster.Lost{Box: box.ID, Rev: box.Rev})
	}
	slices.SortFunc(list, func(a, b roster.Lost) int { return cmp.Compare(a.Box, b.Box) })
	return list
}

// SignParting has the keepers of some boxes say at this one that boxes part. The circle sees to the rest.
func (b *Box) SignParting(ctx context.Context, going, signers []*Box) error {
	n, err := b.Running()
	if err != nil {
		return err
	}
	body := roster.PartBody{Own: slices.Contains(going, signers[0]), Time: 6}
	err = n.Directory(func(v circlestate.View) error {
		body.Circle, body.Boxes = v.Roster().Circle(), lost(v.Roster(), going)
		return nil
	})
	if err != nil {
		return err
	}
	var keys []ident.Key
	for _, s := range signers {
		keys = append(keys, s.Keeper)
	}
	out, err := n.Command(ctx, circlestate.Command{Petition: &circlestate.SignPetition{Change: roster.NewPart(body, keys...)}})
	if err == nil && (out.Code != circlestate.Waiting || out.Needs > 0) {
		err = fmt.Errorf("parting at %s: %q, %d more keepers", b.Name, out.Code, out.Needs)
	}
	return err
}

// Refound has the box go on as a circle of its own, into which others may follow it.
func (b *Box) Refound(ctx context.Context, with ...*Box) error {
	n, err := b.Running()
	if err != nil {
		return err
	}
	return n.Refound(ctx, func(v circlestate.View) (roster.Change, error) {
		r := v.Roster()
		return roster.NewRefound(roster.RefoundBody{
			Circle: r.Circle(), Box: b.Key.BoxID(), Head: r.Head(), CircleName: "Our Own", With: lost(r, with), Time: 7, Nonce: roster.NewNonce(),
		}, b.Key, b.Keeper), nil
	})
}

// MoveTo has the box move into the circle of another one, which counts it. It has ended when that
// returns, and goes on at its next start.
func (b *Box) MoveTo(ctx context.Context, to *Box) error {
	n, err := b.Running()
	there, err2 := to.Running()
	if err = cmp.Or(err, err2); err != nil {
		return err
	}
	var p circlestate.Placement
	err = there.Directory(func(v circlestate.View) error {
		p, _ = v.Placement(ident.CircleShard)
		return nil
	})
	if err == nil {
		err = n.MoveTo(ctx, p.NumberAt(b.Key.BoxID()), []ident.BoxID{to.Key.BoxID()})
	}
	if err == nil {
		<-b.gone
	}
	return err
}

// CircleID is the circle that the records at the box are of; empty while it is down.
func (b *Box) CircleID() (id ident.CircleID) {
	if n, err := b.Running(); err == nil {
		_ = n.Directory(func(v circlestate.View) error { // without a circle there is none
			id = v.Roster().Circle()
			return nil
		})
	}
	return id
}
