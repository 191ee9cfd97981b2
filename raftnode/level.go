package raftnode

import (
	"errors"

	"redhen/provision/ident"
	"redhen/raftnode/catalog"
	"redhen/raftnode/directory"
)

// ErrOldBox says that what was asked needs a level of formats that some box of the circle
// does not read yet. Nothing was changed.
var ErrOldBox = errors.New("a box of the circle must be updated first")

// Level returns the level of formats that the circle has agreed to, as far as this box knows.
func (n *Node) Level() uint64 {
	return n.levelBy(directory.View.Formats)
}

// levelOf returns the level of formats that a box has said it reads. It is for what is sent
// and never stored: until the circle has agreed, the box may still go back.
func (n *Node) levelOf(box ident.BoxID) uint64 {
	return n.levelBy(func(v directory.View) uint64 { return max(v.Formats(), v.BoxSettings(box).Reads) })
}

func (n *Node) levelBy(read func(directory.View) uint64) (level uint64) {
	_ = n.Directory(func(v directory.View) error { // the first level is always right
		level = read(v)
		return nil
	})
	return max(level, 1)
}

// level returns the level at which writes of the space are stored and sent: the circle's. A state
// here that has switched knows of it, too, and perhaps sooner.
func (s *Space) level() uint64 {
	if rep := s.n.replica(s.id); rep != nil && rep.level() == catalog.Level {
		return catalog.Level
	}
	return min(s.n.Level(), catalog.Level)
}
