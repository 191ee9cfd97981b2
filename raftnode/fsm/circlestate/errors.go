package circlestate

import "errors"

// Package raftnode returns the errors in this file and exports them under the same names. They are
// declared here so that code which only recognizes them need not link a node.

// ErrNoCircle is returned if this box does not belong to a circle yet.
var ErrNoCircle = errors.New("this box is in no circle yet")

// ErrBoxStillOnline means that a box that should be declared lost is still online.
var ErrBoxStillOnline = errors.New("that box is still online")

// ErrQuorumRemains means that the remaining boxes still form a majority.
var ErrQuorumRemains = errors.New("a quorum of boxes remains")
