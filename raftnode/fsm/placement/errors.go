package placement

import "errors"

// Package raftnode returns the errors in this file and exports them under the same names. They are
// declared here so that code which only recognizes them need not link a node.

// ErrNoEligibleBox means that no reachable box may hold a space.
var ErrNoEligibleBox = errors.New("no box may hold the space")
