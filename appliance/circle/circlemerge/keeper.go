package circlemerge

import (
	"context"
	"errors"
	"time"

	"redhen/appliance/circle"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/provision/ticket"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// What the keepers of the circle that comes decide.

// Preview tells what would happen if this circle joined the one of an invite. Nothing is changed; the
// inviter's box learns the names of this circle's people. Errors: *Hitch, *pair.RefusalError, those of ticket.Parse.
func (r *Coordinator) Preview(ctx context.Context, ticketText string) (circlestate.MergePreview, error) {
	t, err := ticket.Parse(ticketText)
	if err != nil {
		return circlestate.MergePreview{}, err
	}
	bundle, err := r.bundleForTicket(t)
	if err != nil {
		return circlestate.MergePreview{}, err
	}
	j := pair.Joiner{Host: r.cfg.Host, Ticket: t, Logger: r.log}
	defer pair.DisconnectInviter(j)
	a, _, err := r.sendRequest(ctx, j, mergeRequest{Step: stepPreview, Bundle: wire.MustMarshal(bundle.Redacted())})
	if _, refused := errors.AsType[*pair.RefusalError](err); err == nil || refused || permanentRefusal(err) != nil {
		return a.Preview, err
	}
	r.log.Info("inviter does not answer", "err", err)
	if errors.Is(err, errRequestNotAccepted) {
		if _, err := pair.PreviewTicket(ctx, j); err == nil { // it answers what every release does
			return circlestate.MergePreview{}, &RefusedError{Reason: ReasonRemoteOutdated}
		}
	}
	return circlestate.MergePreview{}, &RefusedError{Reason: ReasonInviterOffline}
}

// bundleForTicket returns the records of this circle, unless it is known here that it cannot follow an invite.
func (r *Coordinator) bundleForTicket(t ticket.Ticket) (d circlestate.MergeBundle, err error) {
	err = r.readState(func(v circlestate.View) error {
		switch e, _ := v.PendingMerge(); {
		case v.Roster().IsActive(t.Inviter):
			return &RefusedError{Reason: ReasonOwnTicket}
		case e.IsActive():
			return &RefusedError{Reason: ReasonAlreadyPending}
		case v.Level() < 2:
			return &RefusedError{Reason: ReasonLocalOutdated, OutdatedBoxes: outdatedBoxes(v, 2)}
		}
		d = v.MergeBundle()
		return nil
	})
	if err == nil && len(wire.MustMarshal(d)) > circlestate.MaxMergeBundleSize-roster.MaxBoxes*roster.MaxChangeSize/4 {
		err = &RefusedError{Reason: ReasonTooLarge}
	}
	return d, err
}

// Propose has this circle ask to join the one of an invite, by the word of a keeper, who agrees for their own boxes.
// From then on it goes on by itself; see Standing. Errors: those of Look and of circle.Circle.
func (r *Coordinator) Propose(ctx context.Context, ticketText, keeper, password string) error {
	who, key, err := r.openKeeperKey(ctx, keeper, password)
	if err != nil {
		return err
	}
	preview, err := r.Preview(ctx, ticketText)
	if err != nil {
		return err
	}
	t, _ := ticket.Parse(ticketText) // Look has
	signed := preview.SignAdmissions(r.cfg.Circle.Roster(), key, r.cfg.Node.AgreedTime().UnixMilli())
	return r.proposeStep(ctx, circlestate.UpdatePendingMerge{Step: circlestate.MergeStepBegin, Ticket: t.Text(), Preview: &preview, Account: who, SignedAdmissions: signed})
}

// Agree has a keeper agree, for all their boxes, that the circle joins the one that is named.
func (r *Coordinator) Agree(ctx context.Context, into ident.CircleID, keeper, password string) error {
	e, members := r.pendingMerge()
	if !e.IsActive() || e.Preview.Circle != into {
		return &RefusedError{Reason: ReasonNotPending}
	}
	_, key, err := r.openKeeperKey(ctx, keeper, password)
	if err != nil || e.FrozenAt != 0 { // all have agreed
		return err
	}
	signed := e.Preview.SignAdmissions(members, key, r.cfg.Node.AgreedTime().UnixMilli())
	return r.proposeStep(ctx, circlestate.UpdatePendingMerge{Step: circlestate.MergeStepConsent, Ticket: e.Ticket, SignedAdmissions: signed})
}

// openKeeperKey opens the key by which an account keeps a box.
func (r *Coordinator) openKeeperKey(ctx context.Context, login, password string) (ident.AccountID, ident.Key, error) {
	acc, err := r.cfg.Circle.Account(login)
	if err != nil {
		return "", ident.Key{}, err
	}
	rosterKey, isKeeper := r.cfg.Circle.Roster().KeeperKey(acc.ID)
	if !isKeeper {
		return "", ident.Key{}, circle.ErrNotKeeper
	}
	key, err := r.cfg.Circle.KeeperKey(ctx, login, password)
	if err == nil && !rosterKey.Equal(key.Public()) {
		err = circle.ErrNotKeeper
	}
	return acc.ID, key, err
}

// stallTimeout is for how long closed records wait for the other circle, before a keeper may open them again.
const stallTimeout = 10 * time.Minute

// Cancel has a keeper say no; one is enough. While the records are handed over it is ReasonTooLateToCancel, unless the other
// circle has not been heard of for long.
func (r *Coordinator) Cancel(ctx context.Context, keeper ident.AccountID) error {
	e, members := r.pendingMerge()
	if _, isKeeper := members.KeeperKey(keeper); !isKeeper {
		return circle.ErrNotKeeper
	}
	switch {
	case !e.IsActive():
		return nil
	case e.FrozenAt != 0 && !r.isStalled(e):
		return &RefusedError{Reason: ReasonTooLateToCancel}
	}
	err := r.proposeStep(ctx, circlestate.UpdatePendingMerge{Step: circlestate.MergeStepCancel, Ticket: e.Ticket, CancelReason: ReasonCancelled, Account: keeper, ConfirmUnfreeze: e.FrozenAt != 0})
	if refused, ok := errors.AsType[*circle.RefusedError](err); ok && refused.Code == circlestate.VersionConflict {
		return &RefusedError{Reason: ReasonTooLateToCancel}
	}
	return err
}

func (r *Coordinator) isStalled(e circlestate.PendingMerge) bool {
	return e.FrozenAt != 0 && (r.isApplicantLost() || r.cfg.Node.AgreedTime().Sub(time.UnixMilli(e.FrozenAt)).Abs() > stallTimeout)
}
