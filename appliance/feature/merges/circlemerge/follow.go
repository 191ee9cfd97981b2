package circlemerge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// With mergeQueryProtocol a box asks whether its circle has been merged into another one. After a
// merge each box moves to the inviting circle by itself, so it asks the inviting box or a peer that
// has already moved. It does not trust the box that answers. It moves only if it finds its own
// keeper's signature in the other circle's chain of signed membership changes.

const mergeQueryProtocol = "/redhen/married/1"

const (
	rosterChangesPerPage      = 200 // roster changes per frame
	maxRosterPageBytes        = 1 << 20
	moveToMergedCircleTimeout = 5 * time.Minute // includes the time to fetch the replicated state of the other circle
	// requeryInterval is how long a box waits before it asks a peer again, over the same
	// connection, whether their circle has been merged into another one. It applies while the box
	// knows of no merge.
	requeryInterval = 10 * time.Minute
)

// mergeQueryRequest asks whether the circle OldCircleID, including the box that asks, has been merged
// into the circle of the box that answers.
type mergeQueryRequest struct {
	OldCircleID ident.CircleID `cbor:"1,keyasint"`
}

// rosterChainPage is one frame of the response to a [mergeQueryRequest]. A page without changes ends the
// response and carries the other fields.
type rosterChainPage struct {
	Changes            [][]byte        `cbor:"1,keyasint,omitempty"` // encoded [roster.Change] values
	RequesterReplicaID ident.ReplicaID `cbor:"2,keyasint,omitempty"` // the requester's Raft ID in the circle's Raft group; zero if it was declared lost
	AddressRecords     [][]byte        `cbor:"3,keyasint,omitempty"` // address records of the boxes
}

// lookupMergedBox looks up a box that was merged into this circle from the circle with the ID from.
// It returns this circle's roster, the signed membership changes that produce that roster, and the
// box's replica ID in the circle's Raft group. It returns zero values if the box was not merged in
// or has left voluntarily since.
func (r *Coordinator) lookupMergedBox(from ident.CircleID, box ident.BoxID) (members *roster.State, chain []roster.Change, id ident.ReplicaID) {
	_ = r.readState(func(v circlestate.View) error { // without a circle no box was merged
		b, _ := v.Roster().Box(box)
		if _, ok := v.FindCompletedMerge(from, box); ok && (b.Status == roster.StatusActive || b.Status == roster.StatusLost) {
			members, chain = v.Roster(), v.RosterChanges(0, roster.MaxChainLength)
		}
		if p, _ := v.Placement(ident.CircleShard); members.IsActive(box) {
			id = p.ReplicaIDOnBox(box)
		}
		return nil
	})
	return members, chain, id
}

func (r *Coordinator) serveMergeQuery(_ context.Context, from ident.BoxID, s p2papi.Stream) {
	s.SetDeadline(time.Now().Add(requestTimeout))
	var q mergeQueryRequest
	if err := wire.Read(s, 1<<10, &q); err != nil {
		s.Reset()
		return
	}
	_, chain, id := r.lookupMergedBox(q.OldCircleID, from)
	var last rosterChainPage
	for changes := range slices.Chunk(chain, rosterChangesPerPage) {
		var p rosterChainPage
		for _, c := range changes {
			p.Changes = append(p.Changes, roster.Encode(c))
		}
		if wire.Write(s, p) != nil {
			return
		}
	}
	if id != 0 {
		last = rosterChainPage{RequesterReplicaID: id, AddressRecords: r.cfg.Host.AddrRecords()}
	}
	if wire.Write(s, last) == nil {
		s.Read(make([]byte, 1)) // wait until the requester has read the response
	}
}

// mergedCircleMover is the part of [Coordinator.Run] that finds out whether this box's circle has been
// merged, and then moves the box.
type mergedCircleMover struct {
	*Coordinator
	lastQueriedAtByBox     map[ident.BoxID]time.Time
	isMergeKnown           bool // the circle is known to have been merged
	hasMovedToMergedCircle bool
}

// poll asks other boxes whether this box's circle has been merged into another one, and if so moves
// this box there. [mergedCircleMover.peersToQuery] decides which peers are asked.
func (m *mergedCircleMover) poll(ctx context.Context, s *inviterSession) (err error) {
	e, mine := m.pendingMerge()
	if m.hasMovedToMergedCircle || !mine.IsActive(m.localBoxID) {
		return nil
	}
	frozen := e.IsActive() && e.FrozenAt != 0
	m.trackContactBoxOffline(e.ContactBox, frozen)
	for _, box := range m.peersToQuery(frozen) {
		if err = errors.Join(err, m.queryAndMoveIfMerged(ctx, box, mine)); m.hasMovedToMergedCircle {
			return nil
		}
	}
	// While the circle state is frozen for a merge, also ask the inviting box whether the merge has
	// been committed. The box that sends the state (ContactBox) does not ask until the transfer has
	// been acknowledged, has stalled or has been refused, because the acknowledgement is what shows
	// that the inviting box has stored everything.
	if frozen && s.mergeAttemptID == mergeAttemptIDOf(e) && (e.ContactBox != m.localBoxID || s.isBundleTransferred || m.isTransferStalled(e) || m.isTicketRefused(e)) {
		if dialErr := pair.DialInviter(ctx, s.joiner); dialErr != nil {
			return errors.Join(err, dialErr)
		}
		queryErr := m.queryAndMoveIfMerged(ctx, e.Preview.InvitingBox, mine)
		err = errors.Join(err, queryErr)
		notMerged := !m.isMergeKnown && (queryErr == nil || m.cfg.Host.IsRemoteReset(queryErr)) // a stream reset also means "not merged": the inviting box resets this box's streams until it commits the merge
		if notMerged && m.isContactBoxOfflineTooLong() {
			m.log.Info("merge canceled: the applicant is offline", "box", e.ContactBox.Short())
			return m.proposeStep(ctx, circlestate.UpdatePendingMerge{Step: circlestate.MergeStepCancel, Ticket: e.Ticket, CancelReason: ReasonContactBoxOffline, ConfirmUnfreeze: true})
		}
	}
	return err
}

// contactBoxOfflineTimeout is how long the box that sends this circle's state to the inviting circle may be
// offline during the transfer. After that, the other boxes may cancel the merge and make the state
// writable again.
const contactBoxOfflineTimeout = time.Minute

// trackContactBoxOffline records since when box, which sends this circle's state to the inviting circle,
// has been offline. It clears the time if box is online or if frozen is false, which means that the
// state is not locked for the transfer.
func (r *Coordinator) trackContactBoxOffline(box ident.BoxID, frozen bool) {
	online := box == r.localBoxID || slices.ContainsFunc(r.cfg.Host.LinkStatuses(), func(l p2papi.LinkStatus) bool { return l.Box == box && l.State != p2papi.LinkDown })
	r.mu.Lock()
	defer r.mu.Unlock()
	if online || !frozen {
		r.contactBoxOfflineSince = time.Time{}
	} else if r.contactBoxOfflineSince.IsZero() {
		r.contactBoxOfflineSince = time.Now()
	}
}

func (r *Coordinator) isContactBoxOfflineTooLong() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.contactBoxOfflineSince.IsZero() && time.Since(r.contactBoxOfflineSince) >= contactBoxOfflineTimeout
}

// isTicketRefused reports whether the inviting circle refused this box's latest request about the
// merge e, and so has stopped accepting the invitation ticket.
func (m *mergedCircleMover) isTicketRefused(e circlestate.PendingMerge) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lastInviterContact.mergeAttemptID == mergeAttemptIDOf(e) && m.lastInviterContact.refusal != nil
}

// peersToQuery returns the peers to ask whether this circle has been merged into another one. If
// frozen is true, the circle state is locked for a merge and peers are asked on every call.
// Otherwise each peer is still asked once per connection, because a box that was switched off may
// have missed the whole merge.
//
// A circle at format level (data format version) 1 cannot merge. At that level a box asks only
// while it is cut off from the quorum, because it may then have missed that the level rose.
func (m *mergedCircleMover) peersToQuery(frozen bool) (boxes []ident.BoxID) {
	partitioned := m.cfg.RaftNode.Partitioned()
	if !partitioned && m.cfg.RaftNode.CircleFormatLevel() < 2 {
		return nil
	}
	for _, l := range m.cfg.Host.LinkStatuses() {
		last := m.lastQueriedAtByBox[l.Box]
		due := frozen || m.isMergeKnown || last.Before(l.StateChangedAt) || time.Since(last) > requeryInterval || partitioned && time.Since(last) > 5*pollInterval
		// Query a peer even if its link looks down while this box is cut off from the quorum or
		// knows of a merge. A peer that has declared this box lost answers no heartbeats, but it
		// still answers this query.
		if due && (l.State != p2papi.LinkDown || partitioned || m.isMergeKnown) {
			boxes = append(boxes, l.Box)
		}
	}
	return boxes
}

// queryAndMoveIfMerged queries one box, and moves this box if the response proves that its circle has
// been merged.
func (m *mergedCircleMover) queryAndMoveIfMerged(ctx context.Context, box ident.BoxID, mine *roster.State) error {
	ctx, cancel := context.WithTimeout(ctx, moveToMergedCircleTimeout)
	defer cancel()
	chain, last, err := m.fetchRosterChain(ctx, box, mine.Circle())
	if m.lastQueriedAtByBox[box] = time.Now(); err != nil || len(chain) == 0 {
		return err
	}
	theirs, err := verifyConsent(chain, mine, m.localBoxID)
	if err != nil {
		return err
	}
	m.isMergeKnown = true
	if !theirs.IsActive(m.localBoxID) {
		return m.requestRejoin(ctx, box, theirs)
	}
	return m.moveToCircle(ctx, theirs, last)
}

func (m *mergedCircleMover) fetchRosterChain(ctx context.Context, box ident.BoxID, from ident.CircleID) (chain []roster.Change, last rosterChainPage, _ error) {
	s, err := m.cfg.Host.Open(ctx, box, mergeQueryProtocol)
	if err != nil {
		return nil, last, err
	}
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	if err := wire.Write(s, mergeQueryRequest{from}); err != nil {
		return nil, last, err
	}
	for len(chain) <= roster.MaxChainLength {
		var p rosterChainPage
		s.SetDeadline(time.Now().Add(3 * commitTimeout))
		if err := wire.Read(s, maxRosterPageBytes, &p); err != nil || len(p.Changes) == 0 {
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
	return nil, last, errors.New("the roster chain is too long")
}

// errNoKeeperConsent means that the membership history of another circle contains no change, signed
// by this box's keeper, that admits this box through a merge.
var errNoKeeperConsent = errors.New("the keeper of this box has not agreed to that circle")

// verifyConsent verifies chain, the signed membership changes of another circle, and checks that
// the keeper of the box self has agreed to merge the box into that circle. The argument mine is the
// roster of the box's current circle. The result is the roster of the other circle.
func verifyConsent(chain []roster.Change, mine *roster.State, self ident.BoxID) (*roster.State, error) {
	theirs, err := roster.Replay(chain)
	if err != nil {
		return nil, fmt.Errorf("roster chain of the other circle: %w", err)
	}
	me, _ := mine.Box(self)
	commonLen := roster.CommonPrefixLen(mine, theirs) // if the circles were once one, consent in their shared history does not count
	signed := slices.ContainsFunc(chain[commonLen:], func(c roster.Change) bool {
		body, err := c.MergeAdmitBody()
		return err == nil && body.JoiningBox == self && c.IsSignedBy(me.KeeperKey)
	})
	if !signed || theirs.Circle() == mine.Circle() {
		return nil, errNoKeeperConsent
	}
	return theirs, nil
}

// moveToCircle moves this box to the circle that its own has been merged into. It connects to the
// members in theirs, that circle's roster, fetches their circle state, and restarts the Raft node.
// The page at supplies this box's replica ID and the members' addresses.
func (m *mergedCircleMover) moveToCircle(ctx context.Context, theirs *roster.State, at rosterChainPage) error {
	var boxes []ident.BoxID
	var members []p2papi.Member
	for _, b := range theirs.ActiveBoxes() {
		boxes, members = append(boxes, b.ID), append(members, p2papi.Member{Box: b.ID, Name: b.Name})
	}
	m.setPendingRejoin(nil)
	m.cfg.Circle.SetPendingRoster(theirs)
	if err := errors.Join(m.cfg.Host.SetMembers(members), m.cfg.Host.ImportAddrRecords(at.AddressRecords, theirs.IsActive)); err != nil {
		return err
	}
	if err := m.cfg.RaftNode.MoveToCircle(ctx, at.RequesterReplicaID, boxes); err != nil {
		return err
	}
	m.hasMovedToMergedCircle = true
	m.log.Info("box follows its circle into the merged circle", "replica", at.RequesterReplicaID)
	return nil
}

// requestRejoin asks box to readmit this box to the circle with the roster theirs. It is used when
// this box's circle was merged into that circle, which then declared this box lost before it could
// move there.
func (m *mergedCircleMover) requestRejoin(ctx context.Context, box ident.BoxID, theirs *roster.State) error {
	out, err := m.cfg.RejoinManager.RequestAfterMerge(ctx, box, theirs)
	if out != nil {
		m.setPendingRejoin(&PendingRejoin{CircleName: theirs.Name(), ApprovingBoxName: out.ReportingBoxName, ApprovingHouseName: out.ReportingHouseName})
	}
	return err
}

func (r *Coordinator) setPendingRejoin(b *PendingRejoin) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pendingRejoin = b
}
