package raftnode

import (
	"fmt"

	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/replica/replicadir"
)

// eras sees to shards whose history has split: it begins an era where most voters are lost, and has a replica of
// the side that does not go on give way. It says when; package recovery has the steps.
type eras struct {
	*base
	loop      *loop
	settler   *settler
	copies    *copies
	branches  *branches
	reporter  *reporter
	lifecycle *lifecycle
}

// begin has the replica of a group begin an era; on the loop. Then is called on it.
// Where a step goes wrong the box stops, and the next start goes on by the note.
func (e *eras) begin(g *group, note recovery.Era, then func(error)) {
	if err := e.recovery.NoteEra(g.shard, note); err != nil {
		then(fmt.Errorf("note of an era: %w", err))
		return
	}
	e.log.Info("era begins", "shard", g.shard, "era", note.Era, "replica", note.New)
	e.lifecycle.end(g.rep, exit{as: note.New, steps: func() error { return replicadir.InOrder(e.recovery.EraSteps(g.rep.Replica, note)) }, fatal: true, then: then})
}
