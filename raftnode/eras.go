package raftnode

import (
	"fmt"

	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/replica/replicadir"
)

// eraManager handles shards whose history has split. It begins a new era when most voters are lost,
// and makes replicas on the side that does not continue give way. It decides when to act, and
// package recovery implements the steps.
type eraManager struct {
	*nodeCore
	loop          *raftLoop
	proposer      *entryProposer
	stateTransfer *stateTransfer
	branches      *branchMerger
	reporter      *statusReporter
	lifecycle     *replicaLifecycle
}

// beginEra starts a new era from the group's replica. It runs on the Raft loop, and onDone is
// called there too. If a step fails, the box stops, and the next startup resumes from the era's
// state file.
func (e *eraManager) beginEra(g *raftGroup, era recovery.EraIntent, onDone func(error)) {
	if err := e.recovery.SaveEraIntent(g.shard, era); err != nil {
		onDone(fmt.Errorf("note of an era: %w", err))
		return
	}
	e.log.Info("era begins", "shard", g.shard, "era", era.Era, "replica", era.NewReplicaID)
	e.lifecycle.endReplica(g.localReplica, endReplicaOptions{newID: era.NewReplicaID, finalFileSteps: func() error { return replicadir.RunSteps(e.recovery.BeginEraSteps(g.localReplica.Replica, era)) }, stopOnError: true, onDone: onDone})
}
