package raftnode

import (
	"fmt"

	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/replica/replicadir"
)

// eraManager sees to shards whose history has split: it begins an era where most voters are lost, and has a replica of
// the side that does not go on give way. It says when; package recovery has the steps.
type eraManager struct {
	*nodeCore
	loop          *raftLoop
	proposer      *entryProposer
	stateTransfer *stateTransfer
	branches      *branchMerger
	reporter      *statusReporter
	lifecycle     *replicaLifecycle
}

// beginEra has the replica of a group begin an era; on the loop. Then is called on it.
// Where a step goes wrong the box stops, and the next start goes on by the note.
func (e *eraManager) beginEra(g *raftGroup, era recovery.EraIntent, onDone func(error)) {
	if err := e.recovery.SaveEraIntent(g.shard, era); err != nil {
		onDone(fmt.Errorf("note of an era: %w", err))
		return
	}
	e.log.Info("era begins", "shard", g.shard, "era", era.Era, "replica", era.NewID)
	e.lifecycle.endReplica(g.rep, endOptions{newID: era.NewID, steps: func() error { return replicadir.RunSteps(e.recovery.EraSteps(g.rep.Replica, era)) }, stopOnError: true, onDone: onDone})
}
