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

// RosterEntry looks up the given box in b's copy of the circle's membership list and returns its
// entry. It returns the zero value while b is down.
func (b *Box) RosterEntry(of *Box) (box roster.Box) {
	if n, err := b.RunningNode(); err == nil {
		circlestate.Inspect(n, func(v circlestate.View) {
			box, _ = v.Roster().Box(of.BoxKey.BoxID())
		})
	}
	return box
}

// boxRevisionsOf returns the IDs and current revisions of the given boxes, sorted by ID, which is how a
// membership change refers to boxes.
func boxRevisionsOf(r *roster.State, boxes []*Box) (list []roster.BoxRevision) {
	for _, b := range boxes {
		box, _ := r.Box(b.BoxKey.BoxID())
		list = append(list, roster.BoxRevision{Box: box.ID, Rev: box.StatusRevision})
	}
	slices.SortFunc(list, func(a, b roster.BoxRevision) int { return cmp.Compare(a.Box, b.Box) })
	return list
}

// SubmitCircleSplit submits a circle split at this box. The leaving argument lists the boxes that
// leave the circle, and the keepers of the boxes in signers sign the split. The circle carries out
// the remaining steps.
func (b *Box) SubmitCircleSplit(ctx context.Context, leaving, signers []*Box) error {
	n, err := b.RunningNode()
	if err != nil {
		return err
	}
	body := roster.SplitBody{IsVoluntary: slices.Contains(leaving, signers[0]), Time: 6}
	err = n.ViewCircleState(func(v circlestate.View) error {
		body.CircleID, body.LeavingBoxes = v.Roster().Circle(), boxRevisionsOf(v.Roster(), leaving)
		return nil
	})
	if err != nil {
		return err
	}
	var keys []ident.Key
	for _, s := range signers {
		keys = append(keys, s.KeeperKey)
	}
	out, err := n.ProposeCommand(ctx, circlestate.Command{SignPetition: &circlestate.SignPetition{RosterChange: roster.NewSplitChange(body, keys...)}})
	if err == nil && (out.Code != circlestate.PetitionPending || out.MissingSignatureCount > 0) {
		err = fmt.Errorf("circle split at %s: %q, %d more keepers must sign", b.Name, out.Code, out.MissingSignatureCount)
	}
	return err
}

// StartOwnCircle makes the box leave its circle and start a new one. The argument with lists other
// boxes that may follow it into the new circle.
func (b *Box) StartOwnCircle(ctx context.Context, with ...*Box) error {
	n, err := b.RunningNode()
	if err != nil {
		return err
	}
	return n.Refound(ctx, func(v circlestate.View) (roster.Change, error) {
		r := v.Roster()
		return roster.NewBreakawayChange(roster.BreakawayBody{
			FormerCircle: r.Circle(), InitiatingBox: b.BoxKey.BoxID(), RosterHeadHash: r.HeadHash(), NewCircleName: "Our Own", OtherBoxes: boxRevisionsOf(r, with), Time: 7, Nonce: roster.NewNonce(),
		}, b.BoxKey, b.KeeperKey), nil
	})
}

// MoveToCircleOf moves the box into the circle of another box. That circle must already list the
// box as a member. The Node has exited when MoveToCircleOf returns, and the move is completed at
// the next start.
func (b *Box) MoveToCircleOf(ctx context.Context, to *Box) error {
	n, err := b.RunningNode()
	target, err2 := to.RunningNode()
	if err = cmp.Or(err, err2); err != nil {
		return err
	}
	var p circlestate.Placement
	err = target.ViewCircleState(func(v circlestate.View) error {
		p, _ = v.Placement(ident.CircleShard)
		return nil
	})
	if err == nil {
		err = n.MoveToCircle(ctx, p.ReplicaIDOnBox(b.BoxKey.BoxID()), []ident.BoxID{to.BoxKey.BoxID()})
	}
	if err == nil {
		<-b.exitedChan
	}
	return err
}

// CircleID returns the ID of the circle in the box's circle state, or an empty ID while the box is
// down.
func (b *Box) CircleID() (id ident.CircleID) {
	if n, err := b.RunningNode(); err == nil {
		circlestate.Inspect(n, func(v circlestate.View) {
			id = v.Roster().Circle()
		})
	}
	return id
}
