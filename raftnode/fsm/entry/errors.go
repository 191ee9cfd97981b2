package entry

import "errors"

// Package raftnode returns the errors in this file and exports them under the same names. They are
// declared here so that code which only recognizes them need not link a node.

// ErrPartitioned means that no majority of a shard's houses was reachable in time. If the request
// was sent, it may still take effect.
var ErrPartitioned = errors.New("not enough houses are reachable")

// ErrCommitTimeout means that a commit timed out although this box needs no other house to commit,
// so the cause is not an unreachable house. The request may still take effect.
var ErrCommitTimeout = errors.New("commit timed out on this box")
