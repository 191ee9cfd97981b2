package circlesplit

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

// splitProtocol is between boxes that were in one circle. It is all that two sides still say to each other.
const splitProtocol = "/redhen/parting/1"

const (
	maxRequestSize  = 16 << 10 // bytes
	maxResponseSize = 16 << 10
	requestTimeout  = 15 * time.Second
)

// splitRequest asks a box that went with this one what has become of it; with Choice it tells the other side of one.
type splitRequest struct {
	Circle ident.CircleID `cbor:"1,keyasint"` // the asker's
	Choice *sideChoice    `cbor:"2,keyasint,omitempty"`
}

// splitResponse answers it.
type splitResponse struct {
	// The box has a circle of its own, of a name, in which the asker has a number and these are the members.
	CircleName string          `cbor:"1,keyasint,omitempty"`
	Replica    ident.ReplicaID `cbor:"2,keyasint,omitempty"`
	Boxes      []ident.BoxID   `cbor:"3,keyasint,omitempty"`

	RequesterExcluded bool `cbor:"4,keyasint,omitempty"` // it has one without the asker
	CreatingCircle    bool `cbor:"5,keyasint,omitempty"` // it is about to begin one
	ChoiceRecorded    bool `cbor:"6,keyasint,omitempty"` // its circle has the choice, or a later one
}

func (r splitResponse) successorAt(b BoxInfo) *SuccessorCircle {
	return &SuccessorCircle{Name: r.CircleName, ReportedBy: b, replica: r.Replica, boxes: r.Boxes}
}

func (p *Manager) sendRequest(ctx context.Context, box ident.BoxID, c splitRequest) (r splitResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	c.Circle = p.cfg.Circle.LatestRoster().Circle()
	if err := p.cfg.Host.ConnectDeparted(ctx, box); err != nil && !errors.Is(err, p2p.ErrNotMember) { // who went along is called like a member
		return r, err
	}
	s, err := p.cfg.Host.Open(ctx, box, splitProtocol)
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
	if r.Replica != 0 && (roster.ValidateName(r.CircleName) != nil || len(r.Boxes) > roster.MaxBoxes) {
		return splitResponse{}, errors.New("no possible circle")
	}
	return r, nil
}

func (p *Manager) serve(ctx context.Context, from ident.BoxID, s p2p.Stream) {
	var c splitRequest
	var r splitResponse
	err := s.SetDeadline(time.Now().Add(requestTimeout))
	if err == nil {
		err = wire.Read(s, maxRequestSize, &c)
	}
	switch {
	case err != nil:
	case c.Choice != nil:
		err = p.receiveChoice(ctx, from, *c.Choice)
		r.ChoiceRecorded = err == nil
	default:
		r, err = p.successorStatus(from, c.Circle)
	}
	if err == nil {
		err = wire.Write(s, r)
	}
	if err != nil {
		p.cfg.Logger.Debug("a box that has parted", "box", from.Short(), "err", err)
		s.Reset()
	}
}

// successorStatus tells a box of the circle that was left whether this one has begun another.
func (p *Manager) successorStatus(from ident.BoxID, oldCircle ident.CircleID) (r splitResponse, err error) {
	p.mu.Lock()
	r.CreatingCircle = p.creatingCircle // before the directory is read: a beginning shows in one of them
	p.mu.Unlock()
	err = p.readState(func(v circlestate.View) error {
		mine := v.Roster()
		if !mine.HasFormerCircle(oldCircle) {
			return nil
		}
		if r.RequesterExcluded = !mine.IsActive(from); r.RequesterExcluded {
			return nil
		}
		circlePlacement, _ := v.Placement(ident.CircleShard)
		r.CircleName, r.Replica = mine.Name(), circlePlacement.ReplicaIDAt(from)
		for _, b := range mine.Members() {
			r.Boxes = append(r.Boxes, b.ID)
		}
		return nil
	})
	return r, err
}
