package rejoin

import (
	"context"
	"errors"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// rejoinProtocol is open to members and to boxes that left; a stolen box is neither.
const rejoinProtocol = "/redhen/home/1"

// Limits of one exchange.
const (
	maxRequestSize        = 16 << 10 // bytes
	maxResponseSize       = 1 << 20
	maxChangesPerResponse = 200 // changes in one answer
	requestTimeout        = 10 * time.Second
	pendingRequestTTL     = time.Minute
	maxPendingRequests    = 64
)

// syncRequest asks for what happened behind a chain, and to be admitted again.
type syncRequest struct {
	Circle      ident.CircleID `cbor:"1,keyasint"`
	ChainLen    int            `cbor:"2,keyasint"` // of the asker's chain
	Head        [32]byte       `cbor:"3,keyasint"`
	Admission   []byte         `cbor:"4,keyasint,omitempty"` // roster.Change: an admission by this box, signed by the asker
	ProbeOnly   bool           `cbor:"5,keyasint,omitempty"` // only whether the chains have parted there
	Choice      *signedChoice  `cbor:"6,keyasint,omitempty"` // what was picked of two sides, if something was
	FormatLevel uint64         `cbor:"7,keyasint,omitempty"` // the asker's level of formats; 0: the first
}

// syncResponse answers it.
type syncResponse struct {
	Changes          [][]byte        `cbor:"1,keyasint,omitempty"` // roster.Change behind Len, in order
	Head             [32]byte        `cbor:"2,keyasint"`           // of the chain behind News
	Forked           bool            `cbor:"3,keyasint,omitempty"` // the chains have parted
	Replica          ident.ReplicaID `cbor:"4,keyasint,omitempty"` // the asker's in the circle's shard, when it is a member
	Members          []ident.BoxID   `cbor:"5,keyasint,omitempty"` // the members then
	AwaitingApproval bool            `cbor:"6,keyasint,omitempty"` // somebody has to say yes

	HasMajority bool          `cbor:"7,keyasint,omitempty"` // most of the circle is in touch with the box that answers
	Choice      *signedChoice `cbor:"8,keyasint,omitempty"` // what was picked of two sides, if something was
	TooOld      bool          `cbor:"9,keyasint,omitempty"` // with Waiting, and only to who said what it reads
}

var errUnknownRequester = errors.New("of another circle, or of a box that never was in it")

// serve answers one call.
func (h *Manager) serve(ctx context.Context, from ident.BoxID, s p2p.Stream) {
	var c syncRequest
	err := s.SetDeadline(time.Now().Add(requestTimeout))
	if err == nil {
		err = wire.Read(s, maxRequestSize, &c)
	}
	var r syncResponse
	if err == nil {
		r, err = h.handleRequest(from, c)
	}
	if err == nil {
		err = wire.Write(s, r)
	}
	if err != nil {
		h.log.Debug("a box that asks for the way home", "box", from.Short(), "err", err)
		s.Reset()
	}
}

func (h *Manager) handleRequest(from ident.BoxID, c syncRequest) (r syncResponse, err error) {
	level, tooOld := max(c.FormatLevel, 1), false
	err = h.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		mine := v.Roster()
		if mine == nil || c.Circle != mine.Circle() {
			return errUnknownRequester
		}
		box, known := mine.Box(from)
		if !known || box.Status == roster.StatusStolen {
			return errUnknownRequester
		}
		tooOld = level < v.StoredLevel()
		head, ok := mine.HeadAt(c.ChainLen)
		if !ok || head != c.Head {
			r.Forked = true
			return nil
		}
		if c.ProbeOnly {
			return nil
		}
		changes := changesFor(v, box, c.ChainLen, level)
		for _, n := range changes {
			r.Changes = append(r.Changes, roster.Encode(n))
		}
		r.Head, _ = mine.HeadAt(c.ChainLen + len(changes))
		if mine.IsActive(from) && c.ChainLen+len(changes) == mine.Len() {
			r.Replica, r.Members = replicaAndMembers(v, from)
		}
		return nil
	})
	if err != nil || r.Forked || c.ProbeOnly {
		return r, err
	}
	// Whoever asks may have gone on by itself: it does not speak for those from before.
	r.HasMajority, r.Choice = h.cfg.Node.HasQuorumWithout(from), h.loadChoice()
	h.receiveChoice(c.Choice)
	if r.Replica == 0 && len(r.Changes) == 0 && len(c.Admission) > 0 {
		r.AwaitingApproval, r.TooOld = true, tooOld && c.FormatLevel > 0
		if err = h.recordRequest(from, c.Admission, level, tooOld); err == nil && !tooOld && h.isThisSideChosen() {
			ctx, cancel := context.WithTimeout(context.Background(), requestTimeout/2) // who asks is still to hear that it waits
			defer cancel()
			if err := h.Approve(ctx, from); err != nil {
				h.log.Debug("not let in yet", "box", from.Short(), "err", err)
			}
		}
	}
	return r, err
}

// changesFor returns the next changes that a box gets. They end before the first that it cannot
// read, at which it would refuse them all; it was put out before that one, or the circle's level
// had not risen. For a box that has parted they end with the parting.
func changesFor(v circlestate.View, box roster.Box, from int, level uint64) []roster.Change {
	changes := v.RosterChanges(uint64(from), maxChangesPerResponse)
	for i, c := range changes {
		if c.Level() > level || box.Status == roster.StatusSplitOff && uint64(from+i) >= box.Rev {
			return changes[:i]
		}
	}
	return changes
}

// replicaAndMembers is where a member stands: its replica of the circle's shard, and who the others are.
func replicaAndMembers(v circlestate.View, box ident.BoxID) (id ident.ReplicaID, boxes []ident.BoxID) {
	p, _ := v.Placement(ident.CircleShard)
	for _, r := range p.Replicas {
		if r.Box == box {
			id = r.ID
		}
	}
	for _, b := range v.Roster().Members() {
		boxes = append(boxes, b.ID)
	}
	return id, boxes
}

// recordRequest remembers a box that asks to come home, if its admission could stand.
func (h *Manager) recordRequest(from ident.BoxID, encoded []byte, level uint64, tooOld bool) error {
	change, err := roster.Decode(encoded)
	if err != nil {
		return err
	}
	body, err := change.AdmitBody()
	if err != nil {
		return err
	}
	if body.Box != from || body.Inviter != h.cfg.Key.BoxID() || !change.IsSignedBy(from.PublicKey()) {
		return errUnknownRequester
	}
	mine := h.roster()
	switch box, _ := mine.Box(from); {
	case box.Status == roster.StatusSplitOff && tooOld:
		return nil // it cannot read that it has parted: it hears that it is out, and nobody is asked
	case hasLeftCircle(box):
		return errLeftCircle
	}
	// One that is too old has signed by a part of the chain, and signs anew when it is updated.
	if _, _, err := mine.MergeSignatures(change); err != nil && (!tooOld || mine.IsActive(from)) {
		return err
	}
	house, _ := mine.House(body.House)
	h.mu.Lock()
	defer h.mu.Unlock()
	known, ok := h.requests[from]
	if !ok && len(h.requests) >= maxPendingRequests {
		return errors.New("too many boxes ask to come home")
	}
	now := h.cfg.Now()
	if !ok {
		known.Since = now
		h.log.Info("a box asks to come home", "box", from.Short())
	}
	h.requests[from] = Request{Box: from, Name: body.BoxName, House: house.Name, Since: known.Since, TooOld: tooOld, formatLevel: level, lastSeen: now, admission: change}
	return nil
}
