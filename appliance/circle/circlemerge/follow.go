package circlemerge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// Each box moves to the inviting circle by itself. It asks the inviter, or a peer that has already
// moved, whether its circle has been merged. It does not trust the box that answers. It trusts only
// its own keeper's signature in the other circle's roster chain.

const mergeQueryProtocol = "/redhen/married/1"

const (
	changesPerPage            = 200 // roster changes per frame
	maxPageSize               = 1 << 20
	moveToMergedCircleTimeout = 5 * time.Minute // includes the time to fetch the replicated state of the other circle
	// requeryInterval is how long a box that knows of no merge waits before it asks a peer again
	// over the same connection.
	requeryInterval = 10 * time.Minute
)

// mergeQueryRequest asks whether the circle OldCircle, including the box that asks, has been merged
// into the circle of the box that answers.
type mergeQueryRequest struct {
	OldCircle ident.CircleID `cbor:"1,keyasint"`
}

// rosterChainPage is one frame of the response to a [mergeQueryRequest]. A page without changes ends the
// response and carries the other fields.
type rosterChainPage struct {
	Changes        [][]byte        `cbor:"1,keyasint,omitempty"` // encoded [roster.Change] values
	Replica        ident.ReplicaID `cbor:"2,keyasint,omitempty"` // the requester's ID in the circle shard; zero if it was declared lost
	AddressRecords [][]byte        `cbor:"3,keyasint,omitempty"` // address records of the boxes
}

// lookupMergedBox returns the roster, its chain and the replica ID of box, if box was merged into
// this circle from the circle from and has not left voluntarily since. Otherwise it returns zero
// values.
func (r *Coordinator) lookupMergedBox(from ident.CircleID, box ident.BoxID) (members *roster.State, chain []roster.Change, id ident.ReplicaID) {
	_ = r.readState(func(v circlestate.View) error { // without a circle no box was merged
		b, _ := v.Roster().Box(box)
		if _, ok := v.FindCompletedMerge(from, box); ok && (b.Status == roster.StatusActive || b.Status == roster.StatusLost) {
			members, chain = v.Roster(), v.RosterChanges(0, roster.MaxChanges)
		}
		if p, _ := v.Placement(ident.CircleShard); members.IsActive(box) {
			id = p.ReplicaIDOnBox(box)
		}
		return nil
	})
	return members, chain, id
}

func (r *Coordinator) serveMergeQuery(_ context.Context, from ident.BoxID, s p2p.Stream) {
	s.SetDeadline(time.Now().Add(requestTimeout))
	var q mergeQueryRequest
	if err := wire.Read(s, 1<<10, &q); err != nil {
		s.Reset()
		return
	}
	_, chain, id := r.lookupMergedBox(q.OldCircle, from)
	var last rosterChainPage
	for changes := range slices.Chunk(chain, changesPerPage) {
		var p rosterChainPage
		for _, c := range changes {
			p.Changes = append(p.Changes, roster.Encode(c))
		}
		if wire.Write(s, p) != nil {
			return
		}
	}
	if id != 0 {
		last = rosterChainPage{Replica: id, AddressRecords: r.cfg.Host.AddrRecords()}
	}
	if wire.Write(s, last) == nil {
		s.Read(make([]byte, 1)) // wait until the requester has read the response
	}
}

// mergedCircleMover is the part of [Coordinator.Run] that finds out whether this box's circle has been
// merged, and then moves the box.
type mergedCircleMover struct {
	*Coordinator
	lastQueried            map[ident.BoxID]time.Time
	mergeSeen              bool // the circle is known to have been merged
	hasMovedToMergedCircle bool
}

// poll queries the boxes that are due, and moves this box if its circle has been merged.
func (f *mergedCircleMover) poll(ctx context.Context, s *inviterSession) (err error) {
	e, mine := f.pendingMerge()
	if f.hasMovedToMergedCircle || !mine.IsActive(f.self) {
		return nil
	}
	frozen := e.IsActive() && e.FrozenAt != 0
	f.watchApplicant(e.ContactBox, frozen)
	for _, box := range f.peersToQuery(frozen) {
		if err = errors.Join(err, f.queryAndMoveIfMerged(ctx, box, mine)); f.hasMovedToMergedCircle {
			return nil
		}
	}
	// The box that transfers the merge bundle waits for the inviter's response, which arrives when
	// the inviter has stored everything.
	if frozen && s.attempt == attemptOf(e) && (e.ContactBox != f.self || s.isBundleTransferred || f.isStalled(e) || f.isTicketRefused(e)) {
		if dialErr := pair.DialInviter(ctx, s.joiner); dialErr != nil {
			return errors.Join(err, dialErr)
		}
		queryErr := f.queryAndMoveIfMerged(ctx, e.Preview.InvitingBox, mine)
		err = errors.Join(err, queryErr)
		notMerged := !f.mergeSeen && (queryErr == nil || p2p.IsRemoteReset(queryErr)) // the inviter rejects this box until it has committed the merge bundle
		if notMerged && f.isApplicantLost() {
			f.log.Info("merge is called off: the applicant is offline", "box", e.ContactBox.Short())
			return f.proposeStep(ctx, circlestate.UpdatePendingMerge{Step: circlestate.MergeStepCancel, Ticket: e.Ticket, CancelReason: ReasonApplicantLost, ConfirmUnfreeze: true})
		}
	}
	return err
}

// applicantTimeout is how long a frozen circle state waits for the box that transfers it to come
// back online.
const applicantTimeout = time.Minute

// watchApplicant records since when the box that transfers the frozen circle state has been
// offline.
func (r *Coordinator) watchApplicant(box ident.BoxID, frozen bool) {
	online := box == r.self || slices.ContainsFunc(r.cfg.Host.Links(), func(l p2p.Link) bool { return l.Box == box && l.State != p2p.LinkDown })
	r.mu.Lock()
	defer r.mu.Unlock()
	if online || !frozen {
		r.applicantOfflineSince = time.Time{}
	} else if r.applicantOfflineSince.IsZero() {
		r.applicantOfflineSince = time.Now()
	}
}

func (r *Coordinator) isApplicantLost() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.applicantOfflineSince.IsZero() && time.Since(r.applicantOfflineSince) >= applicantTimeout
}

// isTicketRefused reports whether the inviter has stopped accepting the ticket.
func (f *mergedCircleMover) isTicketRefused(e circlestate.PendingMerge) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.lastInviterContact.attempt == attemptOf(e) && f.lastInviterContact.refusal != nil
}

// peersToQuery returns the peers to query now. A box that was switched off may have missed the
// whole merge, so it queries each peer once per connection. In a circle at format level 1, only a
// partitioned box queries its peers, because it may have missed that the level rose.
func (f *mergedCircleMover) peersToQuery(frozen bool) (boxes []ident.BoxID) {
	partitioned := f.cfg.Node.Partitioned()
	if !partitioned && f.cfg.Node.Level() < 2 {
		return nil
	}
	for _, l := range f.cfg.Host.Links() {
		last := f.lastQueried[l.Box]
		due := frozen || f.mergeSeen || last.Before(l.StateChangedAt) || time.Since(last) > requeryInterval || partitioned && time.Since(last) > 5*pollInterval
		// A peer that has declared this box lost answers no heartbeats, but it can still be
		// queried.
		if due && (l.State != p2p.LinkDown || partitioned || f.mergeSeen) {
			boxes = append(boxes, l.Box)
		}
	}
	return boxes
}

// queryAndMoveIfMerged queries one box, and moves this box if the response proves that its circle has
// been merged.
func (f *mergedCircleMover) queryAndMoveIfMerged(ctx context.Context, box ident.BoxID, mine *roster.State) error {
	ctx, cancel := context.WithTimeout(ctx, moveToMergedCircleTimeout)
	defer cancel()
	chain, last, err := f.fetchChain(ctx, box, mine.Circle())
	if f.lastQueried[box] = time.Now(); err != nil || len(chain) == 0 {
		return err
	}
	theirs, err := verifyConsent(chain, mine, f.self)
	if err != nil {
		return err
	}
	f.mergeSeen = true
	if !theirs.IsActive(f.self) {
		return f.requestRejoin(ctx, box, theirs)
	}
	return f.moveToCircle(ctx, theirs, last)
}

func (f *mergedCircleMover) fetchChain(ctx context.Context, box ident.BoxID, from ident.CircleID) (chain []roster.Change, last rosterChainPage, _ error) {
	s, err := f.cfg.Host.Open(ctx, box, mergeQueryProtocol)
	if err != nil {
		return nil, last, err
	}
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	if err := wire.Write(s, mergeQueryRequest{from}); err != nil {
		return nil, last, err
	}
	for len(chain) <= roster.MaxChanges {
		var p rosterChainPage
		s.SetDeadline(time.Now().Add(3 * commitTimeout))
		if err := wire.Read(s, maxPageSize, &p); err != nil || len(p.Changes) == 0 {
			return chain, p, err
		}
		for _, raw := range p.Changes {
			c, err := roster.Decode(raw)
			if err != nil {
				return nil, last, err
			}
			chain = append(chain, c)
		}
	}
	return nil, last, errors.New("the chain does not end")
}

// errNoKeeperConsent means that a roster chain contains no admission that the keeper of this box
// has signed for its current circle.
var errNoKeeperConsent = errors.New("the keeper of this box has not agreed to that circle")

// verifyConsent verifies the roster chain of another circle and checks that the keeper of the box
// self has agreed to merge the box into that circle.
func verifyConsent(chain []roster.Change, mine *roster.State, self ident.BoxID) (*roster.State, error) {
	theirs, err := roster.Replay(chain)
	if err != nil {
		return nil, fmt.Errorf("chain of the other circle: %w", err)
	}
	me, _ := mine.Box(self)
	commonLen := roster.CommonPrefixLen(mine, theirs) // signatures from before a split of the two circles have been used already
	signed := slices.ContainsFunc(chain[commonLen:], func(c roster.Change) bool {
		body, err := c.MergeAdmitBody()
		return err == nil && body.Box == self && c.IsSignedBy(me.KeeperKey)
	})
	if !signed || theirs.Circle() == mine.Circle() {
		return nil, errNoKeeperConsent
	}
	return theirs, nil
}

// moveToCircle connects this box to the members of the other circle, fetches their circle state,
// and restarts the node.
func (f *mergedCircleMover) moveToCircle(ctx context.Context, theirs *roster.State, at rosterChainPage) error {
	var boxes []ident.BoxID
	var members []p2p.Member
	for _, b := range theirs.Members() {
		boxes, members = append(boxes, b.ID), append(members, p2p.Member{Box: b.ID, Name: b.Name})
	}
	f.setPendingRejoin(nil)
	f.cfg.Circle.SetPendingRoster(theirs)
	if err := errors.Join(f.cfg.Host.SetMembers(members), f.cfg.Host.ImportAddrRecords(at.AddressRecords, theirs.IsActive)); err != nil {
		return err
	}
	if err := f.cfg.Node.MoveToCircle(ctx, at.Replica, boxes); err != nil {
		return err
	}
	f.hasMovedToMergedCircle = true
	f.log.Info("box follows its circle", "replica", at.Replica)
	return nil
}

// requestRejoin asks to rejoin the other circle, which declared this box lost before the box could
// move.
func (f *mergedCircleMover) requestRejoin(ctx context.Context, box ident.BoxID, theirs *roster.State) error {
	out, err := f.cfg.Rejoin.RequestAfterMerge(ctx, box, theirs)
	if out != nil {
		f.setPendingRejoin(&PendingRejoin{Circle: theirs.Name(), Box: out.Box, House: out.House})
	}
	return err
}

func (r *Coordinator) setPendingRejoin(b *PendingRejoin) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pendingRejoin = b
}
