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

// Every box follows by itself: it asks the inviter, or a friend that has gone ahead, whether its circle has
// been taken in. It believes no box for that, but the signature of its own keeper in their chain.

const followProtocol = "/redhen/married/1"

const (
	changesPerPage = 200 // changes in one frame
	maxPageSize    = 1 << 20
	followTimeout  = 5 * time.Minute // with the states that are fetched
	// requeryInterval is the pause before a box that knows of nothing asks a friend again over the same connection.
	requeryInterval = 10 * time.Minute
)

// followRequest asks whether a circle has come, with the box that asks.
type followRequest struct {
	OldCircle ident.CircleID `cbor:"1,keyasint"`
}

// chainPage is a part of the answer. One without changes ends it, and has the rest.
type chainPage struct {
	Changes        [][]byte        `cbor:"1,keyasint,omitempty"` // roster.Change
	Replica        ident.ReplicaID `cbor:"2,keyasint,omitempty"` // the asker's in the circle's shard; zero: it was given up
	AddressRecords [][]byte        `cbor:"3,keyasint,omitempty"` // where the boxes are
}

// lookupMergedBox returns the roster and its chain, with a box's number, if that came here from a circle and has not left on purpose since.
func (r *Coordinator) lookupMergedBox(from ident.CircleID, box ident.BoxID) (members *roster.State, chain []roster.Change, id ident.ReplicaID) {
	_ = r.readState(func(v circlestate.View) error { // without a circle nobody came
		b, _ := v.Roster().Box(box)
		if _, ok := v.FindCompletedMerge(from, box); ok && (b.Status == roster.StatusActive || b.Status == roster.StatusLost) {
			members, chain = v.Roster(), v.RosterChanges(0, roster.MaxChanges)
		}
		if p, _ := v.Placement(ident.CircleShard); members.IsActive(box) {
			id = p.ReplicaIDAt(box)
		}
		return nil
	})
	return members, chain, id
}

func (r *Coordinator) serveFollow(_ context.Context, from ident.BoxID, s p2p.Stream) {
	s.SetDeadline(time.Now().Add(requestTimeout))
	var q followRequest
	if err := wire.Read(s, 1<<10, &q); err != nil {
		s.Reset()
		return
	}
	_, chain, id := r.lookupMergedBox(q.OldCircle, from)
	var last chainPage
	for changes := range slices.Chunk(chain, changesPerPage) {
		var p chainPage
		for _, c := range changes {
			p.Changes = append(p.Changes, roster.Encode(c))
		}
		if wire.Write(s, p) != nil {
			return
		}
	}
	if id != 0 {
		last = chainPage{Replica: id, AddressRecords: r.cfg.Host.AddrRecords()}
	}
	if wire.Write(s, last) == nil {
		s.Read(make([]byte, 1)) // until the asker has taken it
	}
}

// mergeFollower is the part of Run that asks.
type mergeFollower struct {
	*Coordinator
	lastQueried map[ident.BoxID]time.Time
	mergeSeen   bool // the circle is known to have gone
	moved       bool
}

// poll asks whom it is time to ask, and follows where the circle has gone.
func (f *mergeFollower) poll(ctx context.Context, s *inviterSession) (err error) {
	e, mine := f.pendingMerge()
	if f.moved || !mine.IsActive(f.self) {
		return nil
	}
	frozen := e.IsActive() && e.FrozenAt != 0
	f.watchApplicant(e.ContactBox, frozen)
	for _, box := range f.peersToQuery(frozen) {
		if err = errors.Join(err, f.queryAndFollow(ctx, box, mine)); f.moved {
			return nil
		}
	}
	// The box that hands over waits for the inviter's word, which comes when it has taken all.
	if frozen && s.attempt == attemptOf(e) && (e.ContactBox != f.self || s.transferred || f.isStalled(e) || f.isTicketRefused(e)) {
		if dialErr := pair.DialInviter(ctx, s.joiner); dialErr != nil {
			return errors.Join(err, dialErr)
		}
		queryErr := f.queryAndFollow(ctx, e.Preview.Inviter, mine)
		err = errors.Join(err, queryErr)
		notMerged := !f.mergeSeen && (queryErr == nil || p2p.IsRemoteReset(queryErr)) // until it has the records, the inviter turns this box away
		if notMerged && f.isApplicantLost() {
			f.log.Info("merge is called off: the applicant is offline", "box", e.ContactBox.Short())
			return f.proposeStep(ctx, circlestate.UpdatePendingMerge{Step: circlestate.MergeStepCancel, Ticket: e.Ticket, CancelReason: ReasonApplicantLost, ConfirmUnfreeze: true})
		}
	}
	return err
}

// applicantTimeout is how long closed records wait for the box that hands them over.
const applicantTimeout = time.Minute

// watchApplicant notes since when the box that hands closed records over has been offline.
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

// isTicketRefused reports whether the inviter takes the invite no more.
func (f *mergeFollower) isTicketRefused(e circlestate.PendingMerge) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.lastContact.attempt == attemptOf(e) && f.lastContact.refusal != nil
}

// peersToQuery returns the friends to ask now. A box that was switched off knows of nothing: it asks each once for every
// connection. Boxes of level 1 are asked only by one that is apart, and may not have heard of the level.
func (f *mergeFollower) peersToQuery(frozen bool) (boxes []ident.BoxID) {
	partitioned := f.cfg.Node.Partitioned()
	if !partitioned && f.cfg.Node.Level() < 2 {
		return nil
	}
	for _, l := range f.cfg.Host.Links() {
		last := f.lastQueried[l.Box]
		due := frozen || f.mergeSeen || last.Before(l.Since) || time.Since(last) > requeryInterval || partitioned && time.Since(last) > 5*pollInterval
		// A friend that has given this box up answers no beat, and may be asked all the same.
		if due && (l.State != p2p.LinkDown || partitioned || f.mergeSeen) {
			boxes = append(boxes, l.Box)
		}
	}
	return boxes
}

// queryAndFollow asks one box, and follows if it shows the way.
func (f *mergeFollower) queryAndFollow(ctx context.Context, box ident.BoxID, mine *roster.State) error {
	ctx, cancel := context.WithTimeout(ctx, followTimeout)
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

func (f *mergeFollower) fetchChain(ctx context.Context, box ident.BoxID, from ident.CircleID) (chain []roster.Change, last chainPage, _ error) {
	s, err := f.cfg.Host.Open(ctx, box, followProtocol)
	if err != nil {
		return nil, last, err
	}
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	if err := wire.Write(s, followRequest{from}); err != nil {
		return nil, last, err
	}
	for len(chain) <= roster.MaxChanges {
		var p chainPage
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

// errNoKeeperConsent says that a chain has no admission that the keeper of this box has signed for its present circle.
var errNoKeeperConsent = errors.New("the keeper of this box has not agreed to that circle")

// verifyConsent verifies the chain of another circle, and that the keeper of a box has agreed that it goes there.
func verifyConsent(chain []roster.Change, mine *roster.State, self ident.BoxID) (*roster.State, error) {
	theirs, err := roster.Replay(chain)
	if err != nil {
		return nil, fmt.Errorf("chain of the other circle: %w", err)
	}
	me, _ := mine.Box(self)
	commonLen := roster.CommonPrefixLen(mine, theirs) // what was signed before two sides parted is used up
	signed := slices.ContainsFunc(chain[commonLen:], func(c roster.Change) bool {
		body, err := c.MergeAdmitBody()
		return err == nil && body.Box == self && c.IsSignedBy(me.KeeperKey)
	})
	if !signed || theirs.Circle() == mine.Circle() {
		return nil, errNoKeeperConsent
	}
	return theirs, nil
}

// moveToCircle has this box meet the others, take their records and start anew.
func (f *mergeFollower) moveToCircle(ctx context.Context, theirs *roster.State, at chainPage) error {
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
	f.moved = true
	f.log.Info("box follows its circle", "replica", at.Replica)
	return nil
}

// requestRejoin asks to be let in where this box was given up before it came.
func (f *mergeFollower) requestRejoin(ctx context.Context, box ident.BoxID, theirs *roster.State) error {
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
