package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/catalog"
	"redhen/raftnode/directory"
	"redhen/raftnode/kv"
	"redhen/raftnode/peer"
)

// States of other boxes are fetched to compare with, and to take their place.

// fetchTheirs brings the states of those who go on: the circle's, which must count this
// box, and those of the spaces that both have, to compare with. A space that is not to
// be had now is compared later.
func (n *Node) fetchTheirs(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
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
		if p, _ := v.Placement(ident.CircleShard); !v.Roster().Active(n.cfg.Box) || numberOf(p, n.cfg.Box) != id {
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

func numberOf(p directory.Placement, box ident.BoxID) (id ident.ReplicaID) {
	for _, r := range p.Replicas {
		if r.Box == box {
			id = r.ID
		}
	}
	return id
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
		if numberOf(r.Placement, n.cfg.Box) != counts {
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

// namesOnDisk names the houses as those do who go on.
func (n *Node) namesOnDisk() (names map[ident.BoxID]string) {
	theirs, err := kv.Open(n.folder.ShardPath(ident.CircleShard, statedir.DotTheirs))
	if err != nil {
		return nil
	}
	defer theirs.Close()
	_ = theirs.View(func(r kv.Reader) error { // names are for people: without any it goes on
		names = houseNames(n.machine.View(r))
		return nil
	})
	return names
}

// differences returns writes that one state has and the other has not, but for those
// that are known already, at most branchWrites.
func (n *Node) differences(mine, theirs *kv.Store, hand catalog.Hand, known map[catalog.WriteID]bool) (ws []catalog.Write, err error) {
	size := 0
	err = mine.View(func(m kv.Reader) error {
		return theirs.View(func(t kv.Reader) error {
			catalog.Branch(catalog.View{Reader: m}, catalog.View{Reader: t}, hand, func(w catalog.Write) bool {
				if !known[w.ID] {
					ws = append(ws, w)
					if c := w.Op.Content; c != nil {
						size += len(c.Inline)
					}
				}
				return len(ws) < branchWrites && size < branchBytes
			})
			return nil
		})
	})
	return ws, err
}

// hand is this box, as it brings the branch of a replica home. No start draws so small
// an incarnation: it is that of no running box.
func (n *Node) hand(id ident.ReplicaID, names map[ident.BoxID]string) catalog.Hand {
	return catalog.Hand{Box: n.cfg.Box, Inc: uint64(id), Now: n.now().UnixMilli(), House: func(box ident.BoxID) string {
		return cmp.Or(names[box], names[n.cfg.Box])
	}}
}

// houseNames names the house of every box.
func houseNames(v directory.View) map[ident.BoxID]string {
	names := map[ident.BoxID]string{}
	r := v.Roster()
	for _, b := range r.Boxes() {
		h, _ := r.House(b.House)
		names[b.ID] = h.Name
	}
	return names
}

// dropTheirs removes copies that were fetched and are of no use any more.
func (n *Node) dropTheirs() error {
	files, err := statedir.Glob(n.folder.Path("*" + statedir.DotTheirs + "*"))
	for _, f := range files {
		err = errors.Join(err, os.Remove(f))
	}
	return err
}

// namesHere names the house of every box, as far as it is known.
func (n *Node) namesHere() (names map[ident.BoxID]string) {
	_ = n.Directory(func(v directory.View) error { // names are for people: without any it goes on
		names = houseNames(v)
		return nil
	})
	return names
}

// withTheirs opens the state that was fetched from another box.
func (n *Node) withTheirs(shard ident.ShardID, fn func(*kv.Store) error) error {
	theirs, err := kv.Open(n.folder.ShardPath(shard, statedir.DotTheirs))
	if err != nil {
		return err
	}
	return errors.Join(fn(theirs), theirs.Close())
}
