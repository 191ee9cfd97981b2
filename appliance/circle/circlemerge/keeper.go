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

// Look tells what would happen if this circle joined the one of an invite. Nothing is changed; the
// inviter's box learns the names of this circle's people. Errors: *Hitch, *pair.Refusal, those of ticket.Parse.
func (r *Registry) Look(ctx context.Context, invite string) (circlestate.Outlook, error) {
	t, err := ticket.Parse(invite)
	if err != nil {
		return circlestate.Outlook{}, err
	}
	dowry, err := r.mayAsk(t)
	if err != nil {
		return circlestate.Outlook{}, err
	}
	j := pair.Joiner{Host: r.cfg.Host, Ticket: t, Logger: r.log}
	defer pair.HangUp(j)
	a, _, err := r.call(ctx, j, ask{Step: looking, Dowry: wire.MustMarshal(dowry.Sketch())})
	if _, refused := errors.AsType[*pair.Refusal](err); err == nil || refused || final(err) != nil {
		return a.Outlook, err
	}
	r.log.Info("inviter does not answer", "err", err)
	if errors.Is(err, errUnheard) {
		if _, err := pair.Look(ctx, j); err == nil { // it answers what every release does
			return circlestate.Outlook{}, &Hitch{Why: OldThere}
		}
	}
	return circlestate.Outlook{}, &Hitch{Why: Away}
}

// mayAsk returns the records of this circle, unless it is known here that it cannot follow an invite.
func (r *Registry) mayAsk(t ticket.Ticket) (d circlestate.Dowry, err error) {
	err = r.look(func(v circlestate.View) error {
		switch e, _ := v.Engagement(); {
		case v.Roster().Active(t.Inviter):
			return &Hitch{Why: Own}
		case e.Holds():
			return &Hitch{Why: Engaged}
		case v.Level() < 2:
			return &Hitch{Why: OldHere, Boxes: behind(v, 2)}
		}
		d = v.Dowry()
		return nil
	})
	if err == nil && len(wire.MustMarshal(d)) > circlestate.MaxDowry-roster.MaxBoxes*roster.MaxChangeSize/4 {
		err = &Hitch{Why: TooLarge}
	}
	return d, err
}

// Propose has this circle ask to join the one of an invite, by the word of a keeper, who agrees for their own boxes.
// From then on it goes on by itself; see Standing. Errors: those of Look and of circle.Circle.
func (r *Registry) Propose(ctx context.Context, invite, keeper, password string) error {
	who, key, err := r.keeper(ctx, keeper, password)
	if err != nil {
		return err
	}
	outlook, err := r.Look(ctx, invite)
	if err != nil {
		return err
	}
	t, _ := ticket.Parse(invite) // Look has
	signed := outlook.Consent(r.cfg.Circle.Roster(), key, r.cfg.Node.Date().UnixMilli())
	return r.engage(ctx, circlestate.Engage{Step: circlestate.Beginning, Ticket: t.Text(), Outlook: &outlook, Who: who, Signed: signed})
}

// Agree has a keeper agree, for all their boxes, that the circle joins the one that is named.
func (r *Registry) Agree(ctx context.Context, into ident.CircleID, keeper, password string) error {
	e, members := r.engagement()
	if !e.Holds() || e.Outlook.Circle != into {
		return &Hitch{Why: NoneAsked}
	}
	_, key, err := r.keeper(ctx, keeper, password)
	if err != nil || e.Closed != 0 { // all have agreed
		return err
	}
	signed := e.Outlook.Consent(members, key, r.cfg.Node.Date().UnixMilli())
	return r.engage(ctx, circlestate.Engage{Step: circlestate.Agreeing, Ticket: e.Ticket, Signed: signed})
}

// keeper opens the key by which an account keeps a box.
func (r *Registry) keeper(ctx context.Context, login, password string) (ident.AccountID, ident.Key, error) {
	acc, err := r.cfg.Circle.Account(login)
	if err != nil {
		return "", ident.Key{}, err
	}
	kept, keeps := r.cfg.Circle.Roster().KeeperKey(acc.ID)
	if !keeps {
		return "", ident.Key{}, circle.ErrNotKeeper
	}
	key, err := r.cfg.Circle.KeeperKey(ctx, login, password)
	if err == nil && !kept.Equal(key.Public()) {
		err = circle.ErrNotKeeper
	}
	return acc.ID, key, err
}

// stuckAfter is for how long closed records wait for the other circle, before a keeper may open them again.
const stuckAfter = 10 * time.Minute

// CallOff has a keeper say no; one is enough. While the records are handed over it is TooLate, unless the other
// circle has not been heard of for long.
func (r *Registry) CallOff(ctx context.Context, keeper ident.AccountID) error {
	e, members := r.engagement()
	if _, keeps := members.KeeperKey(keeper); !keeps {
		return circle.ErrNotKeeper
	}
	switch {
	case !e.Holds():
		return nil
	case e.Closed != 0 && !r.stuck(e):
		return &Hitch{Why: TooLate}
	}
	err := r.engage(ctx, circlestate.Engage{Step: circlestate.CallingOff, Ticket: e.Ticket, Why: CalledOff, Who: keeper, Closed: e.Closed != 0})
	if no, ok := errors.AsType[*circle.RefusedError](err); ok && no.Code == circlestate.Changed {
		return &Hitch{Why: TooLate}
	}
	return err
}

func (r *Registry) stuck(e circlestate.Engagement) bool {
	return e.Closed != 0 && (r.applicantLost() || r.cfg.Node.Date().Sub(time.UnixMilli(e.Closed)).Abs() > stuckAfter)
}
