package circle

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"redhen/appliance/account"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/provision/ticket"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// Host is what pairing needs of the box's host beside pair itself.
type Host = *p2p.Host

// openInviter lets this box invite others.
func (c *Circle) openInviter() (err error) {
	c.inviter, err = pair.NewInviter(pair.Config{
		Host: c.cfg.Host, Key: c.cfg.Key, Dir: c.cfg.Dir, Roster: c.Roster, Admit: c.admitBoxForPairing, CircleInfo: c.describeCircle, Logger: c.log,
		RequiredLevel: c.formatLevel, SendRelease: c.cfg.Program.SendRelease, Now: c.cfg.Now,
	})
	return err
}

// Roster returns who belongs to the circle, nil when this box is in none.
func (c *Circle) Roster() (r *roster.State) {
	_ = c.cfg.Node.ViewCircleState(func(v circlestate.View) error { // without a circle there is none
		r = v.Roster()
		return nil
	})
	return r
}

// EncodedRosterChain returns the circle's signed changes, encoded, nil in no circle: what a rented
// relay is shown.
func (c *Circle) EncodedRosterChain() (raw [][]byte) {
	_ = c.readState(func(v circlestate.View) error { // without a circle there is none
		for _, change := range v.RosterChanges(0, roster.MaxChanges) {
			raw = append(raw, roster.Encode(change))
		}
		return nil
	})
	return raw
}

// InviteBox makes a ticket for one box; zero ttl is ten minutes.
func (c *Circle) InviteBox(ttl time.Duration) (ticket.Ticket, error) {
	return c.IssueTicket(pair.TicketOptions{TTL: ttl})
}

// IssueTicket makes a ticket for one box, on terms.
func (c *Circle) IssueTicket(terms pair.TicketOptions) (ticket.Ticket, error) {
	if !c.IsClaimed() {
		return ticket.Ticket{}, ErrNoCircle
	}
	return c.inviter.Issue(terms)
}

// Inviter is where tickets and waiting boxes are listed, approved and refused.
func (c *Circle) Inviter() *pair.Inviter { return c.inviter }

// stateArrivalTimeout is how long Join waits for the directory after it was let in.
const stateArrivalTimeout = 30 * time.Second

// Join brings this box into the circle of whoever made the ticket. It returns
// when the directory is here, or at least on its way. Nothing is changed when it
// fails, and the log says once why it did.
func (c *Circle) Join(ctx context.Context, ticketText string, place BoxLocation, keeper UserDetails, progress func(pair.JoinProgress)) error {
	w, err := c.requestAdmission(ctx, ticketText, place, keeper, progress)
	if err == nil {
		err = c.startAsMember(ctx, w)
	}
	if err != nil {
		c.log.Info("circle not joined", "err", err)
		return err
	}
	c.waitForCircleState(ctx)
	return nil
}

// requestAdmission has the inviter let this box in.
func (c *Circle) requestAdmission(ctx context.Context, ticketText string, place BoxLocation, keeper UserDetails, progress func(pair.JoinProgress)) (w pair.Welcome, err error) {
	if c.hasEverJoined() {
		return w, &pair.RefusalError{Code: pair.CodeAlreadyInCircle}
	}
	t, err := ticket.Parse(ticketText)
	if err != nil {
		return w, err
	}
	defer c.previewLock.lockForJoin()()
	place = place.normalized()
	builder := applicationBuilder{c: c, location: place, keeper: keeper}
	if err := account.CheckLoginName(account.NormalizeLoginName(keeper.Login)); err != nil {
		return w, err
	}
	return c.joinWithLevel(ctx, pair.Joiner{
		Host: c.cfg.Host, Key: c.cfg.Key, Ticket: t, OnProgress: progress, Logger: c.log, CompleteApplication: builder.complete,
		Application: pair.Application{BoxName: place.Box, HouseName: place.House, KeeperName: keeper.lookupName()},
	})
}

// startAsMember begins to take part in the circle that a welcome describes.
func (c *Circle) startAsMember(ctx context.Context, w pair.Welcome) error {
	r, err := roster.Replay(w.Roster)
	if err != nil {
		return fmt.Errorf("welcome: %w", err)
	}
	if r.Circle() != w.Circle || !r.IsActive(c.cfg.Key.BoxID()) {
		return errors.New("welcome: of another circle, or for another box")
	}
	var boxes []ident.BoxID
	var members []p2p.Member
	for _, b := range r.Members() {
		boxes = append(boxes, b.ID)
		members = append(members, p2p.Member{Box: b.ID, Name: b.Name})
		c.cfg.Host.AddAddrHints(b.ID, w.Addrs[b.ID]...)
	}
	c.joinMu.Lock()
	defer c.joinMu.Unlock()
	if c.hasEverJoined() {
		return &pair.RefusalError{Code: pair.CodeAlreadyInCircle} // somebody began one here meanwhile
	}
	if err := c.cfg.Host.SetMembers(members); err != nil {
		return err
	}
	if err := c.saveMembers(members); err != nil {
		return err // a restart would not find the others
	}
	if err := c.cfg.Node.Join(ctx, w.ReplicaID, boxes); err != nil {
		return err
	}
	c.admitted.Store(true)
	return nil
}

// waitForCircleState waits until the directory is here, or for so long that a person would
// rather be told.
func (c *Circle) waitForCircleState(ctx context.Context) {
	timeout := time.NewTimer(stateArrivalTimeout)
	defer timeout.Stop()
	for {
		changed := c.cfg.Node.CircleChanged()
		if r := c.Roster(); r != nil && r.IsActive(c.cfg.Key.BoxID()) {
			return
		}
		select {
		case <-changed:
		case <-timeout.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// admitBoxForPairing has the circle let a box in; for pair.
func (c *Circle) admitBoxForPairing(ctx context.Context, app pair.Application, change roster.Change) (pair.Welcome, error) {
	body, err := change.AdmitBody()
	if err != nil {
		return pair.Welcome{}, err
	}
	if r := c.Roster(); r == nil || !r.IsActive(body.Box) {
		err = c.admitNewBox(ctx, app, change)
	} else {
		err = c.reassignReplicaIDs(ctx, body.Box)
	}
	if err != nil {
		return pair.Welcome{}, err
	}
	return c.buildWelcome(body.Box)
}

// reassignReplicaIDs gives every replica of a box a new number. A box that asks again for
// what it was told may have lost its disk, and with it the votes that it gave under
// the old numbers.
func (c *Circle) reassignReplicaIDs(ctx context.Context, box ident.BoxID) error {
	var changes []circlestate.SetPlacement
	err := c.readState(func(v circlestate.View) error {
		for shard, p := range v.Placements() {
			for i, r := range p.Replicas {
				if r.Box == box {
					p.Replicas[i].ID = p.NextReplicaID
					changes = append(changes, circlestate.SetPlacement{Shard: shard, IfVersion: p.Version, Replicas: p.Replicas, NextReplicaID: p.NextReplicaID + 1})
				}
			}
		}
		return nil
	})
	for i := 0; err == nil && i < len(changes); i++ {
		_, err = c.propose(ctx, circlestate.Command{SetPlacement: &changes[i]})
	}
	return err
}

func (c *Circle) admitNewBox(ctx context.Context, app pair.Application, change roster.Change) error {
	admit, err := c.admitCommand(app, change)
	if err != nil {
		return err
	}
	if err := c.waitForQuorum(ctx); err != nil {
		return err
	}
	out, err := c.cfg.Node.ProposeCommand(ctx, circlestate.Command{AdmitBox: admit})
	if err != nil {
		return err
	}
	switch out.Code {
	case circlestate.Done:
		return nil
	case circlestate.NameTaken, circlestate.AlreadyExists:
		return &pair.RefusalError{Code: pair.CodeNameTaken}
	case circlestate.BoxTooOld:
		return &pair.RefusalError{Code: pair.CodeBoxTooOld}
	case circlestate.LimitReached:
		return &pair.RefusalError{Code: pair.CodeCircleFull}
	case circlestate.Invalid:
		return &pair.RefusalError{Code: pair.CodeInvalidName}
	case circlestate.NotFound:
		return &pair.RefusalError{Code: pair.CodeKeeperKeyMismatch}
	}
	return &RefusedError{out.Code}
}

// admitCommand is what the circle is to decide: with an account and its space, unless
// the keeper has one, which the desk has seen proved.
func (c *Circle) admitCommand(app pair.Application, change roster.Change) (*circlestate.AdmitBox, error) {
	if len(app.Account) == 0 {
		return &circlestate.AdmitBox{Change: change, SupportedLevel: app.FormatLevel()}, nil
	}
	var acc circlestate.Account
	if err := wire.Unmarshal(app.Account, &acc); err != nil {
		return nil, &pair.RefusalError{Code: pair.CodeMalformed}
	}
	if acc.ID != app.Keeper || len(acc.AppPasswords) > 0 || acc.Removed || account.CheckLoginName(acc.Name) != nil {
		return nil, &pair.RefusalError{Code: pair.CodeMalformed}
	}
	acc.Version, acc.SessionEpoch = 0, 0
	space, err := c.newSpace(acc)
	return &circlestate.AdmitBox{Change: change, Account: &acc, Space: space, SupportedLevel: app.FormatLevel()}, err
}

// buildWelcome is what an admitted box needs to take part.
func (c *Circle) buildWelcome(box ident.BoxID) (w pair.Welcome, err error) {
	err = c.readState(func(v circlestate.View) error {
		r := v.Roster()
		p, _ := v.Placement(ident.CircleShard)
		for _, rep := range p.Replicas {
			if rep.Box == box {
				w.ReplicaID = rep.ID
			}
		}
		w.Circle, w.CircleName = r.Circle(), r.Name()
		w.Roster = v.RosterChanges(0, roster.MaxChanges)
		w.Addrs = map[ident.BoxID][]netip.AddrPort{c.cfg.Key.BoxID(): c.cfg.Host.Addrs()}
		for _, b := range r.Members() {
			if b.ID != box && b.ID != c.cfg.Key.BoxID() {
				w.Addrs[b.ID] = c.cfg.Host.AddrsOf(b.ID)
			}
		}
		if w.ReplicaID == 0 {
			return fmt.Errorf("box %s has no replica of the circle shard", box.Short())
		}
		return nil
	})
	return w, err
}
