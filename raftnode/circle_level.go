package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/peer"
)

// ErrOutdatedBox says that what was asked needs a level of formats that some box of the circle
// does not read yet. Nothing was changed.
var ErrOutdatedBox = errors.New("a box of the circle must be updated first")

// Level is Node.Level.
func (c *circleReader) Level() uint64 {
	return c.readLevel(circlestate.View.StoredLevel)
}

// boxLevel returns the level of formats that a box has said it reads. It is for what is sent
// and never stored: until the circle has agreed, the box may still go back.
func (c *circleReader) boxLevel(box ident.BoxID) uint64 {
	return c.readLevel(func(v circlestate.View) uint64 { return max(v.StoredLevel(), v.BoxSettings(box).SupportedLevel) })
}

func (c *circleReader) readLevel(read func(circlestate.View) uint64) (level uint64) {
	_ = c.ViewCircleState(func(v circlestate.View) error { // the first level is always right
		level = read(v)
		return nil
	})
	return max(level, 1)
}

// level returns the level at which writes of the space are stored and sent: the circle's. A state
// here that has switched knows of it, too, and perhaps sooner.
func (s *Space) level() uint64 {
	if rep := s.replicas.get(s.id); rep != nil && rep.level() == catalog.Level {
		return catalog.Level
	}
	return min(s.circle.Level(), catalog.Level)
}

// canCallLevel2 reports whether a box has the services of level 2, and may be in reach.
func (c *circleReader) canCallLevel2(box ident.BoxID) bool {
	return c.peers.MayBeOnline(box) && c.boxLevel(box) >= 2
}

// boxesSupporting returns those of the boxes that understand a question.
func (c *circleReader) boxesSupporting(boxes []ident.BoxID, kind readKind) []ident.BoxID {
	return slices.DeleteFunc(boxes, func(box ident.BoxID) bool { return kind > readStats && c.boxLevel(box) < 2 })
}

// callList asks a box for a list, if it has the services of level 2 and may be in reach.
func callList[T any](ctx context.Context, c *circleReader, box ident.BoxID, service string, request any) ([]T, error) {
	if !c.canCallLevel2(box) {
		return nil, fmt.Errorf("call %s at %s: %w", service, box.Short(), ErrPartitioned)
	}
	return peer.CallList[T](ctx, c.rpc, box, service, request)
}
