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

// ErrOldBox says that what was asked needs a level of formats that some box of the circle
// does not read yet. Nothing was changed.
var ErrOldBox = errors.New("a box of the circle must be updated first")

// Level is Node.Level.
func (c *circle) Level() uint64 {
	return c.levelBy(circlestate.View.Formats)
}

// levelOf returns the level of formats that a box has said it reads. It is for what is sent
// and never stored: until the circle has agreed, the box may still go back.
func (c *circle) levelOf(box ident.BoxID) uint64 {
	return c.levelBy(func(v circlestate.View) uint64 { return max(v.Formats(), v.BoxSettings(box).Reads) })
}

func (c *circle) levelBy(read func(circlestate.View) uint64) (level uint64) {
	_ = c.Directory(func(v circlestate.View) error { // the first level is always right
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

// canAsk reports whether a box has the services of level 2, and may be in reach.
func (c *circle) canAsk(box ident.BoxID) bool { return c.peers.MayBeThere(box) && c.levelOf(box) >= 2 }

// readers returns those of the boxes that understand a question.
func (c *circle) readers(boxes []ident.BoxID, kind readKind) []ident.BoxID {
	return slices.DeleteFunc(boxes, func(box ident.BoxID) bool { return kind > readStats && c.levelOf(box) < 2 })
}

// askList asks a box for a list, if it has the services of level 2 and may be in reach.
func askList[T any](ctx context.Context, c *circle, box ident.BoxID, service string, question any) ([]T, error) {
	if !c.canAsk(box) {
		return nil, fmt.Errorf("call %s at %s: %w", service, box.Short(), ErrApart)
	}
	return peer.CallList[T](ctx, c.line, box, service, question)
}
