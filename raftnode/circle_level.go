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

// ErrOutdatedBox is returned if a request needs a newer data format version (format level) than
// some box of the circle can read. Nothing was changed.
var ErrOutdatedBox = errors.New("a box of the circle must be updated first")

// CircleFormatLevel implements [Node.CircleFormatLevel].
func (c *circleReader) CircleFormatLevel() uint64 {
	return c.readFormatLevel(circlestate.View.StoredFormatLevel)
}

// boxFormatLevel returns the highest format level (data format version) that a box has announced that it
// can read. Use it only for data that is sent and never stored. Until the whole circle has agreed
// on a level, that box's software may still be downgraded, and it could then not read data stored
// at this level.
func (c *circleReader) boxFormatLevel(box ident.BoxID) uint64 {
	return c.readFormatLevel(func(v circlestate.View) uint64 { return max(v.StoredFormatLevel(), v.BoxSettings(box).SupportedLevel) })
}

func (c *circleReader) readFormatLevel(read func(circlestate.View) uint64) (level uint64) {
	circlestate.Inspect(c, func(v circlestate.View) { // on error, the result is format level 1, which every box can read
		level = read(v)
	})
	return max(level, 1)
}

// formatLevel returns the format level (data format version) in which writes to the space are stored and
// sent, which is the level that the circle has agreed on. If the local replica of the space has
// already left level 1, the circle must have agreed on level 2, even if the local circle state does
// not show that yet. A higher level is never inferred in this way, because every space accepts
// writes of level 2, and the replica may be a branch that is ahead of the circle.
func (s *Space) formatLevel() uint64 {
	level := catalog.LevelForCircle(s.core.circleReader.CircleFormatLevel())
	if rep := s.core.replicas.get(s.id); rep != nil {
		return max(level, min(rep.formatLevel(), 2))
	}
	return level
}

// canCallLevel2RPCs reports whether a box may be reachable and runs a release that offers the RPC
// services introduced with format level 2.
func (c *circleReader) canCallLevel2RPCs(box ident.BoxID) bool {
	return c.peerTracker.MayBeOnline(box) && c.boxFormatLevel(box) >= 2
}

// boxesSupportingReadKind returns those of the boxes that understand a read request of the given kind.
func (c *circleReader) boxesSupportingReadKind(boxes []ident.BoxID, kind readKind) []ident.BoxID {
	return slices.DeleteFunc(boxes, func(box ident.BoxID) bool {
		level := c.boxFormatLevel(box)
		return kind > readKindSpaceStats && level < 2 || kind > readKindObjects && level < 4 || kind > readKindRetained && level < 5
	})
}

// callListRPC calls an RPC service on box that returns a list. It fails without calling if the box is
// known to be offline, or does not support format level 2, which introduced these services.
func callListRPC[T any](ctx context.Context, c *circleReader, box ident.BoxID, service string, request any) ([]T, error) {
	if !c.canCallLevel2RPCs(box) {
		return nil, fmt.Errorf("call %s at %s: %w", service, box.Short(), ErrPartitioned)
	}
	return peer.CallList[T](ctx, c.rpc, box, service, request)
}
