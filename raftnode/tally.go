package raftnode

import (
	"context"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/catalog"
	"redhen/raftnode/kv"
	"redhen/raftnode/tally"
)

// Sizes returns the bytes of each space that a box holds, this box too, as it told last: files,
// older versions and what was removed, rounded up by at most 1 MiB or a sixteenth. A box
// that was not heard since the start is missing, and all are below level 2.
func (n *Node) Sizes() map[ident.BoxID]map[ident.ShardID]int64 {
	return n.tallies.Sizes(n.cfg.Box, n.peers.Others())
}

// keepTallies does what the loop must not wait for: it reads the states, and saves the counts.
func (n *Node) keepTallies(ctx context.Context) {
	look, save := time.NewTicker(beatEvery), time.NewTicker(countsEvery)
	defer look.Stop()
	defer save.Stop()
	defer n.saveCounts()
	for {
		n.measure()
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		case <-save.C:
			n.saveCounts()
		}
	}
}

// measure brings this box's own rows up to date.
func (n *Node) measure() {
	if n.Level() < 2 {
		n.tallies.Note(nil, false)
		return
	}
	n.tallies.Note(n.changedRows(n.tallies.Own()), true)
}

func (n *Node) changedRows(since map[ident.ShardID]tally.Count) (rows []tally.Row) {
	replicas := n.held()
	for shard, rep := range replicas {
		if c, ok := rep.count(); ok && c != since[shard] {
			if size, err := rep.size(); err == nil { // else it is being mended, or given up
				rows = append(rows, tally.Row{Count: c, Bytes: size})
			}
		}
	}
	for shard, c := range since {
		if replicas[shard] == nil && c.Replica != 0 {
			rows = append(rows, tally.Row{Count: tally.Count{Shard: shard}})
		}
	}
	return rows
}

func (r *replica) size() (size int64, err error) {
	if r.Shard == ident.CircleShard {
		return 0, nil
	}
	err = r.State.View(func(rd kv.Reader) error {
		stats := catalog.View{Reader: rd}.Stats()
		size = stats.Bytes + stats.Kept
		return nil
	})
	return size, err
}
