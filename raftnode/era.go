package raftnode

import (
	"fmt"

	"redhen/raftnode/disk"
	"redhen/raftnode/recovery"
)

// beginEra has the replica of a group begin an era; on the loop. Then is called on it.
// Where a step goes wrong the box stops, and the next start goes on by the note.
func (n *Node) beginEra(g *group, note recovery.Era, then func(error)) {
	if err := n.recovery.NoteEra(g.shard, note); err != nil {
		then(fmt.Errorf("note of an era: %w", err))
		return
	}
	n.log.Info("era begins", "shard", g.shard, "era", note.Era, "replica", note.New)
	n.endReplica(g.rep, exit{as: note.New, steps: func() error { return disk.InOrder(n.recovery.EraSteps(g.rep.Replica, note)) }, fatal: true, then: then})
}
