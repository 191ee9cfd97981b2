package raftnode

import (
	"context"
	"errors"
	"fmt"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/kv"
	"redhen/raftnode/peer"
)

// States of other boxes are fetched to compare with, and to take their place.

// fetchForMerge brings the states of those who go on: the circle's, which must count this
// box, and those of the spaces that both have, to compare with. A space that is not to
// be had now is compared later.
func (n *Node) fetchForMerge(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	if err := n.fetchCopy(ctx, ident.CircleShard, boxes, id); err != nil {
		return err
	}
	theirs, err := kv.Open(n.folder.ShardPath(ident.CircleShard, statedir.DotTheirs))
	if err != nil {
		return err
	}
	defer theirs.Close()
	holders := map[ident.ShardID][]ident.BoxID{}
	err = theirs.View(func(r kv.Reader) error {
		v := n.machine.View(r)
		if p, _ := v.Placement(ident.CircleShard); !v.Roster().Active(n.cfg.Box) || p.NumberAt(n.cfg.Box) != id {
			return errors.New("they do not count this box yet")
		}
		for shard, p := range v.Placements() {
			for _, r := range p.Replicas {
				holders[shard] = append(holders[shard], r.Box)
			}
		}
		return v.Err()
	})
	if err != nil {
		return err
	}
	for shard, at := range holders {
		if n.replica(shard) == nil || shard == ident.CircleShard {
			continue
		}
		if err := n.fetchCopy(ctx, shard, at, 0); err != nil {
			n.log.Info("to be compared later", "shard", shard, "err", err)
		}
	}
	return nil
}

// fetchCopy brings a copy of a shard's state from one of the boxes; of the circle's, one
// that counts this box under a number.
func (n *Node) fetchCopy(ctx context.Context, shard ident.ShardID, boxes []ident.BoxID, counts ident.ReplicaID) error {
	last := errors.New("nobody has it")
	for _, box := range n.peers.Nearest(boxes) {
		if box == n.cfg.Box {
			continue
		}
		if err := n.fetchCopyOf(ctx, shard, box, counts); err == nil {
			return nil
		} else {
			last = err
		}
	}
	return fmt.Errorf("state of shard %s: %w", shard, last)
}

func (n *Node) fetchCopyOf(ctx context.Context, shard ident.ShardID, box ident.BoxID, counts ident.ReplicaID) error {
	ctx, end := context.WithTimeout(ctx, peer.CallFor)
	defer end()
	atLeast := uint64(1)
	if counts != 0 { // an older copy may be on offer
		var r stateReply
		if err := n.line.Call(ctx, box, serviceState, stateCall{Shard: shard, Placement: true}, &r); err != nil {
			return err
		}
		if r.Placement.NumberAt(n.cfg.Box) != counts {
			return fmt.Errorf("%s does not count this box yet", box.Short())
		}
		atLeast = r.Placement.Version
	}
	_, err := n.fetchStateOf(ctx, box, stateCall{Shard: shard, AtLeast: atLeast}, n.folder.ShardPath(shard, statedir.DotTheirs))
	return err
}

// fetchStateOf brings a state from one box, for as long as ctx allows, and returns its index.
func (n *Node) fetchStateOf(ctx context.Context, box ident.BoxID, q stateCall, path string) (uint64, error) {
	var r stateReply
	try, end := context.WithTimeout(ctx, peer.CallFor)
	defer end()
	if err := n.line.Call(try, box, serviceState, q, &r); err != nil {
		return 0, err
	}
	if !r.Have {
		return 0, fmt.Errorf("not at %s", box.Short())
	}
	return r.Index, n.exchange.FetchFile(ctx, box, r.Ref.Name, path, r.Ref.Size, r.Ref.Hash)
}
