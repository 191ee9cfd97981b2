package rejoin

import (
	"context"
	"errors"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// rejoinProtocol is the libp2p protocol with which a box asks to rejoin its circle. It is open to
// members and to former members, but not to stolen boxes.
const rejoinProtocol = "/redhen/home/1"

// Limits of the protocol.
const (
	maxRequestSize        = 16 << 10 // bytes
	maxResponseSize       = 1 << 20
	maxChangesPerResponse = 200 // roster changes per response
	requestTimeout        = 10 * time.Second
	pendingRequestTTL     = time.Minute
	maxPendingRequests    = 64
)

// syncRequest asks a peer for the membership changes that the requester does not have yet, and
// optionally asks to be admitted to the circle again.
type syncRequest struct {
	CircleID            ident.CircleID        `cbor:"1,keyasint"`
	RosterChainLen      int                   `cbor:"2,keyasint"` // number of membership changes that the requester has
	RosterHead          [32]byte              `cbor:"3,keyasint"`
	ReadmissionRequest  []byte                `cbor:"4,keyasint,omitempty"` // an encoded request for readmission, signed by the requester, that names the receiver as inviter
	OnlyCheckDivergence bool                  `cbor:"5,keyasint,omitempty"` // only ask whether the first RosterChainLen membership changes are the same on both boxes
	ForkSideChoice      *signedForkSideChoice `cbor:"6,keyasint,omitempty"` // a keeper's signed choice of the side that continues after a [Fork], if any
	FormatLevel         uint64                `cbor:"7,keyasint,omitempty"` // the data format version that the requester reads; zero means version 1
}

// syncResponse is the response to a [syncRequest].
type syncResponse struct {
	RosterChanges      [][]byte        `cbor:"1,keyasint,omitempty"` // the encoded membership changes that the requester lacks, in order
	RosterHead         [32]byte        `cbor:"2,keyasint"`           // hash of the membership history up to the end of RosterChanges
	IsForked           bool            `cbor:"3,keyasint,omitempty"` // the membership histories of the two boxes have diverged
	RequesterReplicaID ident.ReplicaID `cbor:"4,keyasint,omitempty"` // the requester's Raft ID in the circle's Raft group, if it is a member
	MemberBoxIDs       []ident.BoxID   `cbor:"5,keyasint,omitempty"` // the members of the circle; set together with RequesterReplicaID
	AwaitingApproval   bool            `cbor:"6,keyasint,omitempty"` // a user has to approve the admission

	ResponderHasMajority bool                  `cbor:"7,keyasint,omitempty"` // the responding box is in contact with a majority of the circle
	ForkSideChoice       *signedForkSideChoice `cbor:"8,keyasint,omitempty"` // a keeper's signed choice of the side that continues after a [Fork], if any
	IsReleaseTooOld      bool                  `cbor:"9,keyasint,omitempty"` // the requester must be updated; set only with AwaitingApproval, and only if the requester sent its format level
}

var errUnknownRequester = errors.New("the request is from another circle, or from a box that was never a member")

// serve handles one request.
func (m *Manager) serve(ctx context.Context, from ident.BoxID, s p2papi.Stream) {
	var c syncRequest
	err := s.SetDeadline(time.Now().Add(requestTimeout))
	if err == nil {
		err = wire.Read(s, maxRequestSize, &c)
	}
	var r syncResponse
	if err == nil {
		r, err = m.handleRequest(from, c)
	}
	if err == nil {
		err = wire.Write(s, r)
	}
	if err != nil {
		m.log.Debug("cannot answer rejoin request", "box", from.Short(), "err", err)
		s.Reset()
	}
}

func (m *Manager) handleRequest(from ident.BoxID, c syncRequest) (r syncResponse, err error) {
	level, tooOld := max(c.FormatLevel, 1), false
	err = m.cfg.RaftNode.ViewCircleState(func(v circlestate.View) error {
		mine := v.Roster()
		if mine == nil || c.CircleID != mine.Circle() {
			return errUnknownRequester
		}
		box, known := mine.Box(from)
		if !known || box.Status == roster.StatusStolen {
			return errUnknownRequester
		}
		tooOld = level < v.StoredFormatLevel()
		head, ok := mine.HeadHashAt(c.RosterChainLen)
		if !ok || head != c.RosterHead {
			r.IsForked = true
			return nil
		}
		if c.OnlyCheckDivergence {
			return nil
		}
		changes := rosterChangesFor(v, box, c.RosterChainLen, level)
		for _, n := range changes {
			r.RosterChanges = append(r.RosterChanges, roster.Encode(n))
		}
		r.RosterHead, _ = mine.HeadHashAt(c.RosterChainLen + len(changes))
		if mine.IsActive(from) && c.RosterChainLen+len(changes) == mine.ChangeCount() {
			r.RequesterReplicaID, r.MemberBoxIDs = replicaIDAndMemberBoxIDs(v, from)
		}
		return nil
	})
	if err != nil || r.IsForked || c.OnlyCheckDivergence {
		return r, err
	}
	// ResponderHasMajority tells the requester whether this box is still part of a majority of the original
	// circle. The requester is left out of the count, because it may have broken away and continued
	// the circle on its own.
	r.ResponderHasMajority, r.ForkSideChoice = m.cfg.RaftNode.HasQuorumWithout(from), m.loadForkSideChoice()
	m.receiveForkSideChoice(c.ForkSideChoice)
	if r.RequesterReplicaID == 0 && len(r.RosterChanges) == 0 && len(c.ReadmissionRequest) > 0 {
		r.AwaitingApproval, r.IsReleaseTooOld = true, tooOld && c.FormatLevel > 0
		if err = m.recordRequest(from, c.ReadmissionRequest, level, tooOld); err == nil && !tooOld && m.isThisSideChosen() {
			ctx, cancel := context.WithTimeout(context.Background(), requestTimeout/2) // leave time to send the AwaitingApproval response if this times out
			defer cancel()
			if err := m.Approve(ctx, from); err != nil {
				m.log.Debug("cannot approve rejoin request yet", "box", from.Short(), "err", err)
			}
		}
	}
	return r, err
}

// rosterChangesFor returns the membership changes to send to box, starting at index from. They end before
// the first change that needs a higher format level (data format version) than level, because the
// box could not read that change and would reject all of them. The box still learns of its own
// removal: the circle's level cannot have risen above the box's while the box was a member, so the
// removal comes earlier. For a box that has split off, the changes end with the split.
func rosterChangesFor(v circlestate.View, box roster.Box, from int, level uint64) []roster.Change {
	changes := v.RosterChanges(uint64(from), maxChangesPerResponse)
	for i, c := range changes {
		if c.RequiredFormatLevel() > level || box.Status == roster.StatusSplitOff && uint64(from+i) >= box.StatusRevision {
			return changes[:i]
		}
	}
	return changes
}

// replicaIDAndMemberBoxIDs returns the replica ID of box in the Raft group that holds the circle state,
// and the IDs of all member boxes.
func replicaIDAndMemberBoxIDs(v circlestate.View, box ident.BoxID) (id ident.ReplicaID, boxes []ident.BoxID) {
	p, _ := v.Placement(ident.CircleShard)
	for _, r := range p.Replicas {
		if r.Box == box {
			id = r.ID
		}
	}
	for _, b := range v.Roster().ActiveBoxes() {
		boxes = append(boxes, b.ID)
	}
	return id, boxes
}

// recordRequest queues the request of the box from to rejoin, for a user to approve. The argument
// encoded is the signed membership change that would admit the box; a change that cannot be valid
// is rejected. The argument level is the data format version that the box reads, and tooOld means
// that the circle uses a higher one.
func (m *Manager) recordRequest(from ident.BoxID, encoded []byte, level uint64, tooOld bool) error {
	change, err := roster.Decode(encoded)
	if err != nil {
		return err
	}
	body, err := change.AdmitBody()
	if err != nil {
		return err
	}
	if body.JoiningBox != from || body.InviterBox != m.cfg.BoxKey.BoxID() || !change.IsSignedBy(from.PublicKey()) {
		return errUnknownRequester
	}
	mine := m.roster()
	switch box, _ := mine.Box(from); {
	case box.Status == roster.StatusSplitOff && tooOld:
		return nil // the box has split off but is too old to read that change; let it learn of its removal, but queue no request
	case hasLeftCircle(box):
		return errLeftCircle
	}
	// A box whose software is too old has received only part of the membership history, so the
	// admission that it signed may not fit the current roster. Its request is recorded anyway. It
	// signs a new one after it is updated.
	if _, _, err := mine.MergeSignatures(change); err != nil && (!tooOld || mine.IsActive(from)) {
		return err
	}
	house, _ := mine.House(body.House)
	m.mu.Lock()
	defer m.mu.Unlock()
	known, ok := m.pendingRequests[from]
	if !ok && len(m.pendingRequests) >= maxPendingRequests {
		return errors.New("too many rejoin requests")
	}
	now := m.cfg.Now()
	if !ok {
		known.FirstRequestedAt = now
		m.log.Info("received rejoin request", "box", from.Short())
	}
	m.pendingRequests[from] = Request{Box: from, BoxName: body.BoxName, HouseName: house.Name, FirstRequestedAt: known.FirstRequestedAt, IsReleaseTooOld: tooOld, formatLevel: level, lastSeen: now, admissionChange: change}
	return nil
}
