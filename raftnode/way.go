package raftnode

import (
	"context"
	"errors"
	"fmt"

	"redhen/provision/ident"
	"redhen/raftnode/chunk"
	"redhen/raftnode/manifest"
)

// ErrAnew ends Run when the box must be started again: what it has to do next, it does
// before anything else moves.
var ErrAnew = errors.New("the box begins anew")

// MergeInto has this box leave its branch of the circle for the one of others, who have
// admitted it under a number in the circle's shard. When it returns, Run ends with
// ErrAnew, and the next start goes on from there. Before that, nothing is changed.
func (n *Node) MergeInto(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	old := n.replica(ident.CircleShard)
	if old == nil {
		return ErrNoCircle
	}
	if old.failure() != nil {
		return fmt.Errorf("give way: %w", old.failure())
	}
	if err := n.fetchForMerge(ctx, id, boxes); err != nil {
		return fmt.Errorf("give way: %w", err)
	}
	if err := n.recovery.NoteMerge(old.ID, id); err != nil {
		return fmt.Errorf("give way: %w", err)
	}
	n.log.Info("gives way", "replica", id)
	n.mail.put(func() { n.stopWith(ErrAnew) })
	return nil
}

// hasBytes reports whether a content is here.
func (n *Node) hasBytes(c *manifest.Content) bool {
	var hs []chunk.Hash
	err := n.walk(n.life, c, func(h chunk.Hash) { hs = append(hs, h) })
	return err == nil && n.hasAll(hs)
}
