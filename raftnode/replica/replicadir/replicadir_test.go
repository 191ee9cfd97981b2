package replicadir_test

import (
	"errors"
	"os"
	"testing"

	"redhen/provision/statedir"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/replica/replicadir/replicatest"
)

func TestOpen_ReportsReplicaCondition(t *testing.T) {
	for name, tt := range map[string]struct {
		setup func(*replicadir.Folder, *replicadir.Replica) error
		want  replicadir.OpenResult
	}{
		"all is well":      {func(*replicadir.Folder, *replicadir.Replica) error { return nil }, replicadir.OpenResult{}},
		"no log":           {func(f *replicadir.Folder, r *replicadir.Replica) error { return f.DiscardLog(r.Shard) }, replicadir.OpenResult{IsLogLost: true}},
		"a log once lost":  {func(_ *replicadir.Folder, r *replicadir.Replica) error { return r.MarkLogLost() }, replicadir.OpenResult{IsLogLost: true}},
		"no state":         {func(_ *replicadir.Folder, r *replicadir.Replica) error { return os.Remove(r.StatePath) }, replicadir.OpenResult{WasStateRestored: true}},
		"nor a second one": {func(_ *replicadir.Folder, r *replicadir.Replica) error { return r.RemoveFiles() }, replicadir.OpenResult{IsStateMissing: true}},
	} {
		f := replicatest.NewFolder(t)
		r := replicatest.NewReplica(t, f)
		if err := errors.Join(r.StateStore.UpdateBackup(func(int64) bool { return true }, nil), r.StateStore.Close(), tt.setup(f, r)); err != nil {
			t.Fatal(err)
		}
		r, got, err := f.Open(r.Shard, r.ID, nil)
		if err != nil || got != tt.want {
			t.Fatalf("%s: %+v, %v; want %+v", name, got, err, tt.want)
		}
		r.StateStore.Close()
	}
}

func TestChangeIDSteps_LogStaysLostUntilIDChanges(t *testing.T) {
	for done, all := 0, 0; done <= all; done++ {
		f := replicatest.NewFolder(t)
		r := replicatest.NewReplica(t, f)
		steps := r.ChangeIDSteps(9, 0)
		all = len(steps)
		err := errors.Join(r.MarkLogLost(), replicadir.RunSteps(steps[:done]), r.StateStore.Close())
		found, _ := f.FindReplicas(statedir.SuffixDB)
		if err != nil || len(found) != 1 {
			t.Fatalf("after %d steps: %d states, %v", done, len(found), err)
		}
		r, got, err := f.Open(r.Shard, found[0].ID, nil)
		if err != nil || got.IsLogLost != (r.ID == 1) || r.AppliedIndex() != 1 || done == all && (r.ID != 9 || f.HighestUsedReplicaID(r.Shard) != 9) {
			t.Fatalf("after %d steps: replica %d, %+v, %v", done, found[0].ID, got, err)
		}
		r.StateStore.Close()
	}
}
