package circlesplit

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

// splitProtocol is used between boxes that were in the same circle before a split. It is the only
// communication that remains between the two sides.
const splitProtocol = "/redhen/parting/1"

const (
	maxRequestSize  = 16 << 10 // bytes
	maxResponseSize = 16 << 10
	requestTimeout  = 15 * time.Second
)

// splitRequest asks a box that split off together with this one whether it has created a new
// circle. If SideChoice is set, it instead informs the other side of a user's choice.
type splitRequest struct {
	RequesterCircleID ident.CircleID `cbor:"1,keyasint"` // the requester's circle
	SideChoice        *sideChoice    `cbor:"2,keyasint,omitempty"`
}

// splitResponse is the response to a [splitRequest].
type splitResponse struct {
	// CircleName, ReplicaID and Boxes are set if the box has created a new circle that includes the
	// requester. They hold the name of that circle, the requester's replica ID in it, and its
	// members.
	SuccessorCircleName string          `cbor:"1,keyasint,omitempty"`
	ReplicaID           ident.ReplicaID `cbor:"2,keyasint,omitempty"`
	MemberBoxIDs        []ident.BoxID   `cbor:"3,keyasint,omitempty"`

	RequesterExcluded bool `cbor:"4,keyasint,omitempty"` // the box has created a circle without the requester
	IsCreatingCircle  bool `cbor:"5,keyasint,omitempty"` // the box is about to create a circle
	ChoiceRecorded    bool `cbor:"6,keyasint,omitempty"` // the box's circle has recorded this choice or a later one
}

func (r splitResponse) toSuccessorCircle(b BoxInfo) *SuccessorCircle {
	return &SuccessorCircle{Name: r.SuccessorCircleName, ReportedBy: b, replicaID: r.ReplicaID, memberBoxIDs: r.MemberBoxIDs}
}

func (m *Manager) sendRequest(ctx context.Context, box ident.BoxID, c splitRequest) (r splitResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	c.RequesterCircleID = m.cfg.CircleLookup.LatestRoster().Circle()
	if err := m.cfg.Host.ConnectDeparted(ctx, box); err != nil && !errors.Is(err, p2papi.ErrNotMember) { // ErrNotMember is expected for a box that split off with this one; Open below dials it
		return r, err
	}
	s, err := m.cfg.Host.Open(ctx, box, splitProtocol)
	if err != nil {
		return r, err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	if err = wire.Write(s, c); err == nil {
		err = s.CloseWrite()
	}
	if err == nil {
		err = wire.Read(s, maxResponseSize, &r)
	}
	if err != nil {
		return splitResponse{}, err
	}
	if r.ReplicaID != 0 && (roster.ValidateName(r.SuccessorCircleName) != nil || len(r.MemberBoxIDs) > roster.MaxActiveBoxes) {
		return splitResponse{}, errors.New("invalid circle in split response")
	}
	return r, nil
}

func (m *Manager) serve(ctx context.Context, from ident.BoxID, s p2papi.Stream) {
	var c splitRequest
	var r splitResponse
	err := s.SetDeadline(time.Now().Add(requestTimeout))
	if err == nil {
		err = wire.Read(s, maxRequestSize, &c)
	}
	switch {
	case err != nil:
	case c.SideChoice != nil:
		err = m.receiveChoice(ctx, from, *c.SideChoice)
		r.ChoiceRecorded = err == nil
	default:
		r, err = m.successorCircleResponse(from, c.RequesterCircleID)
	}
	if err == nil {
		err = wire.Write(s, r)
	}
	if err != nil {
		m.cfg.Logger.Debug("cannot answer a box that has split off", "box", from.Short(), "err", err)
		s.Reset()
	}
}

// successorCircleResponse tells the box from, which asks as a member of oldCircle, whether this box has
// created a new circle after splitting off from oldCircle, and whether that circle includes from.
func (m *Manager) successorCircleResponse(from ident.BoxID, oldCircle ident.CircleID) (r splitResponse, err error) {
	m.mu.Lock()
	r.IsCreatingCircle = m.isCreatingCircle // read the flag before the circle state, so that a circle created in between shows in one of them
	m.mu.Unlock()
	err = m.readState(func(v circlestate.View) error {
		mine := v.Roster()
		if !mine.HasFormerCircle(oldCircle) {
			return nil
		}
		if r.RequesterExcluded = !mine.IsActive(from); r.RequesterExcluded {
			return nil
		}
		circlePlacement, _ := v.Placement(ident.CircleShard)
		r.SuccessorCircleName, r.ReplicaID = mine.Name(), circlePlacement.ReplicaIDOnBox(from)
		for _, b := range mine.ActiveBoxes() {
			r.MemberBoxIDs = append(r.MemberBoxIDs, b.ID)
		}
		return nil
	})
	return r, err
}
