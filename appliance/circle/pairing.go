package circle

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"redhen/appliance/account"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/pair"
	"redhen/provision/pair/ticket"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// Host is the part of the box's network host that this package uses. [p2p.Host] implements it.
type Host interface {
	pair.Host
	Port() int
	SetMembers([]p2papi.Member) error
	SetDeparted([]ident.BoxID) error
	AddAddrHints(ident.BoxID, ...netip.AddrPort)

	TypedAddr(ident.BoxID) string
	AnnouncedAddr(ident.BoxID) string
	SetTypedAddr(box ident.BoxID, text string) error
	LookupTypedAddr(context.Context, ident.BoxID) []netip.AddrPort

	AddDirectoryNodes(lines []string)
	CanBeFound(context.Context) bool
	DiagnoseTicket(ticketID string) p2papi.Diagnosis
}

// openInviter creates the inviter with which this box invites other boxes.
func (c *Circle) openInviter() (err error) {
	c.boxInviter, err = pair.NewInviter(pair.InviterConfig{
		Host: c.cfg.Host, Key: c.cfg.BoxKey, TicketDir: statedir.DataDir(c.cfg.Dir), Roster: c.rosterForInviter, AdmitBox: c.admitBoxForPairing, CircleInfo: c.circleInfoForJoiner, Logger: c.log,
		RequiredFormatLevel: c.formatLevel, SendRelease: c.cfg.ReleaseHooks.SendRelease, Now: c.cfg.Now,
	})
	return err
}

// rosterForInviter returns the roster, or nil if this box was declared stolen or has split off. The
// inviter then refuses all invitations, even if Raft never delivers the exclusion to this box.
func (c *Circle) rosterForInviter() *roster.State {
	r := c.Roster()
	if r == nil || c.IsBoxExcluded() {
		return nil
	}
	return r
}

// Roster returns the roster of the circle, or nil if this box is not in a circle.
func (c *Circle) Roster() *roster.State {
	return circlestate.ReadRoster(c.cfg.RaftNode)
}

// BoxID returns the ID of this box.
func (c *Circle) BoxID() ident.BoxID { return c.cfg.BoxKey.BoxID() }

// EncodedRosterChain returns the encoded, signed changes that make up the circle's membership list,
// or nil if this box is not in a circle. The box presents them to a relay that is rented from
// outside the circle.
func (c *Circle) EncodedRosterChain() (raw [][]byte) {
	_ = c.readState(func(v circlestate.View) error { // a box without a circle has no roster
		for _, change := range v.RosterChanges(0, roster.MaxChainLength) {
			raw = append(raw, roster.Encode(change))
		}
		return nil
	})
	return raw
}

// InviteBox issues a ticket, an invitation with which one box can join the circle. A zero ttl means
// ten minutes.
func (c *Circle) InviteBox(ttl time.Duration) (ticket.Ticket, error) {
	return c.IssueTicket(pair.TicketOptions{TTL: ttl})
}

// IssueTicket issues a ticket, an invitation with which one box can join the circle, with the
// options in terms. It returns [ErrExcluded] if this box was declared stolen or has split off.
func (c *Circle) IssueTicket(terms pair.TicketOptions) (ticket.Ticket, error) {
	if !c.IsClaimed() {
		return ticket.Ticket{}, ErrNoCircle
	}
	if c.IsBoxExcluded() {
		return ticket.Ticket{}, ErrExcluded
	}
	return c.boxInviter.IssueTicket(terms)
}

// Inviter returns the inviter, which lists tickets and waiting boxes and approves or rejects those
// boxes.
func (c *Circle) Inviter() *pair.Inviter { return c.boxInviter }

// circleStateArrivalTimeout is how long [Circle.Join] waits for the circle state after this box was
// admitted.
const circleStateArrivalTimeout = 30 * time.Second

// Join joins the circle of the box that issued the ticket. It returns when the circle state has
// arrived or is at least on its way. If Join fails, nothing has changed and the reason is logged
// once.
func (c *Circle) Join(ctx context.Context, ticketText string, place BoxLocation, keeper UserDetails, progress func(pair.JoinProgress)) error {
	w, err := c.requestAdmission(ctx, ticketText, place, keeper, progress)
	if err == nil {
		err = c.startAsMember(ctx, w)
	}
	if err != nil {
		c.log.Info("cannot join circle", "err", err)
		return err
	}
	c.waitForCircleState(ctx)
	return nil
}

// requestAdmission asks the inviter to admit this box.
func (c *Circle) requestAdmission(ctx context.Context, ticketText string, place BoxLocation, keeper UserDetails, progress func(pair.JoinProgress)) (w pair.Welcome, err error) {
	if c.hasEverJoined() {
		return w, &pair.RefusalError{Code: pair.CodeAlreadyInCircle}
	}
	t, err := ticket.Parse(ticketText)
	if err != nil {
		return w, err
	}
	defer c.ticketPreviewLock.lockForJoin()()
	place = place.normalized()
	if len(place.BoxName) > roster.MaxNameLen || len(place.HouseName) > roster.MaxNameLen {
		return w, roster.ErrNameTooLong // the refusal of the inviter would not name the cause
	}
	builder := joinApplicationBuilder{circle: c, location: place, keeper: keeper}
	if err := account.CheckLoginName(account.NormalizeLoginName(keeper.LoginName)); err != nil {
		return w, err
	}
	return c.joinWithFormatLevel(ctx, pair.Joiner{
		Host: c.cfg.Host, Key: c.cfg.BoxKey, Ticket: t, OnProgress: progress, Logger: c.log, CompleteApplication: builder.complete,
		Application: pair.JoinApplication{BoxName: place.BoxName, HouseName: place.HouseName, KeeperName: keeper.accountLookupName()},
	})
}

// startAsMember starts this box as a member of the circle that the welcome message describes.
func (c *Circle) startAsMember(ctx context.Context, w pair.Welcome) error {
	r, err := roster.Replay(w.RosterChanges)
	if err != nil {
		return fmt.Errorf("welcome: %w", err)
	}
	if r.Circle() != w.CircleID || !r.IsActive(c.cfg.BoxKey.BoxID()) {
		return errors.New("welcome message is from another circle or for another box")
	}
	var boxes []ident.BoxID
	var members []p2papi.Member
	for _, b := range r.ActiveBoxes() {
		boxes = append(boxes, b.ID)
		members = append(members, p2papi.Member{Box: b.ID, Name: b.Name})
		c.cfg.Host.AddAddrHints(b.ID, w.BoxAddrs[b.ID]...)
	}
	c.joinMu.Lock()
	defer c.joinMu.Unlock()
	if c.hasEverJoined() {
		return &pair.RefusalError{Code: pair.CodeAlreadyInCircle} // a circle was created on this box in the meantime
	}
	if err := c.cfg.Host.SetMembers(members); err != nil {
		return err
	}
	if err := c.saveMembers(members); err != nil {
		return err // without the saved member list, this box could not find its peers after a restart
	}
	if err := c.cfg.RaftNode.Join(ctx, w.ReplicaID, boxes); err != nil {
		return err
	}
	c.wasAdmitted.Store(true)
	return nil
}

// waitForCircleState waits until the circle state has arrived, but no longer than a user would want
// to wait for a response.
func (c *Circle) waitForCircleState(ctx context.Context) {
	timeout := time.NewTimer(circleStateArrivalTimeout)
	defer timeout.Stop()
	for {
		changed := c.cfg.RaftNode.CircleChanged()
		if r := c.Roster(); r != nil && r.IsActive(c.cfg.BoxKey.BoxID()) {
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

// admitBoxForPairing proposes the admission of a box and returns its welcome message. Package pair
// calls it.
func (c *Circle) admitBoxForPairing(ctx context.Context, app pair.JoinApplication, change roster.Change) (pair.Welcome, error) {
	body, err := change.AdmitBody()
	if err != nil {
		return pair.Welcome{}, err
	}
	if r := c.Roster(); r == nil || !r.IsActive(body.JoiningBox) {
		err = c.admitNewBox(ctx, app, change)
	} else {
		err = c.reassignReplicaIDs(ctx, body.JoiningBox)
	}
	if err != nil {
		return pair.Welcome{}, err
	}
	return c.buildWelcome(body.JoiningBox)
}

// reassignReplicaIDs gives every replica of a box a new Raft replica ID. It is called when a box
// that is already a member asks to join again. That box may have lost its disk, and with it the
// record of its Raft votes, so under the old IDs it could vote twice in one term.
func (c *Circle) reassignReplicaIDs(ctx context.Context, box ident.BoxID) error {
	var changes []circlestate.SetPlacement
	err := c.readState(func(v circlestate.View) error {
		for shard, p := range v.Placements() {
			for i, r := range p.Replicas {
				if r.Box == box {
					p.Replicas[i].ID = p.NextReplicaID
					changes = append(changes, circlestate.SetPlacement{Shard: shard, IfVersion: p.ModifiedAtIndex, Replicas: p.Replicas, NextReplicaID: p.NextReplicaID + 1})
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

func (c *Circle) admitNewBox(ctx context.Context, app pair.JoinApplication, change roster.Change) error {
	admit, err := c.buildAdmitBoxCommand(app, change)
	if err != nil {
		return err
	}
	if err := c.waitForQuorum(ctx); err != nil {
		return err
	}
	out, err := c.cfg.RaftNode.ProposeCommand(ctx, circlestate.Command{AdmitBox: admit})
	if err != nil {
		return err
	}
	switch out.Code {
	case circlestate.Done:
		return nil
	case circlestate.NameTaken, circlestate.AlreadyExists:
		return &pair.RefusalError{Code: pair.CodeNameTaken}
	case circlestate.BoxTooOld:
		return &pair.RefusalError{Code: pair.CodeSoftwareTooOld}
	case circlestate.LimitReached:
		return &pair.RefusalError{Code: pair.CodeCircleFull}
	case circlestate.Invalid:
		return &pair.RefusalError{Code: pair.CodeInvalidName}
	case circlestate.NotFound:
		return &pair.RefusalError{Code: pair.CodeKeeperKeyMismatch}
	}
	return &RefusedError{out.Code}
}

// buildAdmitBoxCommand returns the command that admits a box. The command includes a new account and its
// space, unless the keeper has proved to the inviter that they already have an account.
func (c *Circle) buildAdmitBoxCommand(app pair.JoinApplication, change roster.Change) (*circlestate.AdmitBox, error) {
	if len(app.NewAccountRecord) == 0 {
		return &circlestate.AdmitBox{RosterChange: change, SupportedLevel: app.FormatLevel()}, nil
	}
	var acc circlestate.Account
	if err := wire.Unmarshal(app.NewAccountRecord, &acc); err != nil {
		return nil, &pair.RefusalError{Code: pair.CodeMalformed}
	}
	if acc.ID != app.KeeperID || len(acc.AppPasswords) > 0 || acc.IsRemoved || account.CheckLoginName(acc.LoginName) != nil {
		return nil, &pair.RefusalError{Code: pair.CodeMalformed}
	}
	acc.ModifiedAtIndex, acc.SessionEpoch = 0, 0
	space, err := c.newAccountSpaceSpec(acc)
	return &circlestate.AdmitBox{RosterChange: change, Account: &acc, Space: space, SupportedLevel: app.FormatLevel()}, err
}

// buildWelcome returns what an admitted box needs to take part in the circle.
func (c *Circle) buildWelcome(box ident.BoxID) (w pair.Welcome, err error) {
	err = c.readState(func(v circlestate.View) error {
		r := v.Roster()
		p, _ := v.Placement(ident.CircleShard)
		for _, rep := range p.Replicas {
			if rep.Box == box {
				w.ReplicaID = rep.ID
			}
		}
		w.CircleID, w.CircleName = r.Circle(), r.Name()
		w.RosterChanges = v.RosterChanges(0, roster.MaxChainLength)
		w.BoxAddrs = map[ident.BoxID][]netip.AddrPort{c.cfg.BoxKey.BoxID(): c.cfg.Host.Addrs()}
		for _, b := range r.ActiveBoxes() {
			if b.ID != box && b.ID != c.cfg.BoxKey.BoxID() {
				w.BoxAddrs[b.ID] = c.cfg.Host.AddrsOf(b.ID)
			}
		}
		if w.ReplicaID == 0 {
			return fmt.Errorf("box %s has no replica of the circle shard", box.Short())
		}
		return nil
	})
	return w, err
}
