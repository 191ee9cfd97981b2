package recovery

import (
	"errors"
	"testing"

	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/replica/replicadir/replicatest"
)

func TestStart_ResumesEraTransitionAfterAnyStep(t *testing.T) {
	for done, all := 0, 0; done <= all; done++ {
		b, intent := Recoverer{Folder: replicatest.NewFolder(t)}, EraIntent{OldReplicaID: 1, NewReplicaID: 9, Era: 1}
		r := replicatest.NewReplica(t, b.Folder)
		steps := b.BeginEraSteps(r, intent)
		all = len(steps)
		var found replicadir.OpenResult
		err := errors.Join(b.SaveEraIntent(r.Shard, intent), replicadir.RunSteps(steps[:done]), r.StateStore.Close(),
			b.Start(DiskHasCircle, func(opened *replicadir.Replica, c replicadir.OpenResult) { r, found = opened, c }))
		if err != nil || found != (replicadir.OpenResult{}) || r.ID != 9 || !r.IsSoleVoter() || r.Membership().Era != 1 || r.AppliedIndex() != 3 {
			t.Errorf("after %d steps: replica %d at entry %d of %v, %+v, %v", done, r.ID, r.AppliedIndex(), r.Membership(), found, err)
		}
		r.StateStore.Close()
	}
}
