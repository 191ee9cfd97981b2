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

// ErrOutdatedBox is returned if a request needs a format level that some box of the circle cannot
// read yet. Nothing was changed.
var ErrOutdatedBox = errors.New("a box of the circle must be updated first")

// Level implements [Node.Level].
func (c *circleReader) Level() uint64 {
	return c.readLevel(circlestate.View.StoredLevel)
}

// boxLevel returns the format level that a box has announced that it can read. Use it only for data
// that is sent and never stored: until the circle has agreed on a level, the box may still be
// downgraded.
func (c *circleReader) boxLevel(box ident.BoxID) uint64 {
	return c.readLevel(func(v circlestate.View) uint64 { return max(v.StoredLevel(), v.BoxSettings(box).SupportedLevel) })
}

func (c *circleReader) readLevel(read func(circlestate.View) uint64) (level uint64) {
	_ = c.ViewCircleState(func(v circlestate.View) error { // level 1 is always a safe default
		level = read(v)
		return nil
	})
	return max(level, 1)
}

// level returns the format level at which writes to the space are stored and sent, which is the
// circle's level. A local state that has been upgraded also implies that level, and may do so
// before the circle state does.
func (s *Space) level() uint64 {
	if rep := s.replicas.get(s.id); rep != nil && rep.level() == catalog.Level {
		return catalog.Level
	}
	return min(s.circle.Level(), catalog.Level)
}

// canCallLevel2 reports whether a box offers the services of format level 2 and may be reachable.
func (c *circleReader) canCallLevel2(box ident.BoxID) bool {
	return c.peers.MayBeOnline(box) && c.boxLevel(box) >= 2
}

// boxesSupporting returns those of the boxes that understand a read request of the given kind.
func (c *circleReader) boxesSupporting(boxes []ident.BoxID, kind readKind) []ident.BoxID {
	return slices.DeleteFunc(boxes, func(box ident.BoxID) bool { return kind > readStats && c.boxLevel(box) < 2 })
}

// callList calls a service that returns a list. It fails unless the box offers the services of
// format level 2 and may be reachable.
func callList[T any](ctx context.Context, c *circleReader, box ident.BoxID, service string, request any) ([]T, error) {
	if !c.canCallLevel2(box) {
		return nil, fmt.Errorf("call %s at %s: %w", service, box.Short(), ErrPartitioned)
	}
	return peer.CallList[T](ctx, c.rpc, box, service, request)
}
