package catalog

import "errors"

// Package raftnode returns the errors in this file and exports them under the same names. They are
// declared here so that code which only recognizes them need not link a node.

// ErrNoHistory means that the history of a bucket does not reach back to the requested time.
var ErrNoHistory = errors.New("the history does not reach back to that time")
