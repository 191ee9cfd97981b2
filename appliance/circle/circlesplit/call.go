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

// protocol is between boxes that were in one circle. It is all that two sides still say to each other.
const protocol = "/redhen/parting/1"

const (
	maxCall  = 16 << 10 // bytes
	maxReply = 16 << 10
	callFor  = 15 * time.Second
)

// call asks a box that went with this one what has become of it; with Choice it tells the other side of one.
type call struct {
	Circle ident.CircleID `cbor:"1,keyasint"` // the asker's
	Choice *choice        `cbor:"2,keyasint,omitempty"`
}

// reply answers it.
type reply struct {
	// The box has a circle of its own, of a name, in which the asker has a number and these are the members.
	Name    string          `cbor:"1,keyasint,omitempty"`
	Replica ident.ReplicaID `cbor:"2,keyasint,omitempty"`
	Boxes   []ident.BoxID   `cbor:"3,keyasint,omitempty"`

	Without   bool `cbor:"4,keyasint,omitempty"` // it has one without the asker
	Beginning bool `cbor:"5,keyasint,omitempty"` // it is about to begin one
	Took      bool `cbor:"6,keyasint,omitempty"` // its circle has the choice, or a later one
}

func (r reply) begunAt(b Place) *Begun {
	return &Begun{Name: r.Name, At: b, replica: r.Replica, boxes: r.Boxes}
}

func (p *Partings) ask(ctx context.Context, box ident.BoxID, c call) (r reply, err error) {
	ctx, end := context.WithTimeout(ctx, callFor)
	defer end()
	c.Circle = p.cfg.Circle.Newest().Circle()
	if err := p.cfg.Host.Visit(ctx, box); err != nil && !errors.Is(err, p2p.ErrNotMember) { // who went along is called like a member
		return r, err
	}
	s, err := p.cfg.Host.Open(ctx, box, protocol)
	if err != nil {
		return r, err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	if err = wire.Write(s, c); err == nil {
		err = s.CloseWrite()
	}
	if err == nil {
		err = wire.Read(s, maxReply, &r)
	}
	if err != nil {
		return reply{}, err
	}
	if r.Replica != 0 && (roster.CheckName(r.Name) != nil || len(r.Boxes) > roster.MaxBoxes) {
		return reply{}, errors.New("no possible circle")
	}
	return r, nil
}

func (p *Partings) serve(ctx context.Context, from ident.BoxID, s p2p.Stream) {
	var c call
	var r reply
	err := s.SetDeadline(time.Now().Add(callFor))
	if err == nil {
		err = wire.Read(s, maxCall, &c)
	}
	switch {
	case err != nil:
	case c.Choice != nil:
		err = p.hear(ctx, from, *c.Choice)
		r.Took = err == nil
	default:
		r, err = p.answer(from, c.Circle)
	}
	if err == nil {
		err = wire.Write(s, r)
	}
	if err != nil {
		p.cfg.Logger.Debug("a box that has parted", "box", from.Short(), "err", err)
		s.Reset()
	}
}

// answer tells a box of the circle that was left whether this one has begun another.
func (p *Partings) answer(from ident.BoxID, left ident.CircleID) (r reply, err error) {
	p.mu.Lock()
	r.Beginning = p.beginning // before the directory is read: a beginning shows in one of them
	p.mu.Unlock()
	err = p.look(func(v circlestate.View) error {
		mine := v.Roster()
		if !mine.CameFrom(left) {
			return nil
		}
		if r.Without = !mine.Active(from); r.Without {
			return nil
		}
		placed, _ := v.Placement(ident.CircleShard)
		r.Name, r.Replica = mine.Name(), placed.NumberAt(from)
		for _, b := range mine.Members() {
			r.Boxes = append(r.Boxes, b.ID)
		}
		return nil
	})
	return r, err
}
