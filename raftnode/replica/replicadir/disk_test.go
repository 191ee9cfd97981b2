package replicadir_test

import (
	"errors"
	"os"
	"testing"

	"redhen/provision/statedir"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/replica/replicadir/replicatest"
)

func TestWhatOpenFinds(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(*replicadir.Folder, *replicadir.Replica) error
		want   replicadir.Condition
	}{
		"all is well":      {func(*replicadir.Folder, *replicadir.Replica) error { return nil }, replicadir.Condition{}},
		"no log":           {func(f *replicadir.Folder, r *replicadir.Replica) error { return f.ForgetLog(r.Shard) }, replicadir.Condition{Logless: true}},
		"a log once lost":  {func(_ *replicadir.Folder, r *replicadir.Replica) error { return r.NoteLost() }, replicadir.Condition{Logless: true}},
		"no state":         {func(_ *replicadir.Folder, r *replicadir.Replica) error { return os.Remove(r.Path) }, replicadir.Condition{Restored: true}},
		"nor a second one": {func(_ *replicadir.Folder, r *replicadir.Replica) error { return r.Remove() }, replicadir.Condition{Stateless: true}},
	} {
		f := replicatest.Folder(t)
		r := replicatest.Begun(t, f)
		if err := errors.Join(r.State.KeepSecond(func(int64) bool { return true }, nil), r.State.Close(), tt.before(f, r)); err != nil {
			t.Fatal(err)
		}
		r, got, err := f.Open(r.Shard, r.ID, nil)
		if err != nil || got != tt.want {
			t.Fatalf("%s: %+v, %v; want %+v", name, got, err, tt.want)
		}
		r.State.Close()
	}
}

func TestALostReplicaVotesOnlyUnderItsNewNumber(t *testing.T) {
	for done, all := 0, 0; done <= all; done++ {
		f := replicatest.Folder(t)
		r := replicatest.Begun(t, f)
		steps := r.Renumber(9, 0)
		all = len(steps)
		err := errors.Join(r.NoteLost(), replicadir.InOrder(steps[:done]), r.State.Close())
		found, _ := f.Find(statedir.DotDB)
		if err != nil || len(found) != 1 {
			t.Fatalf("after %d steps: %d states, %v", done, len(found), err)
		}
		r, got, err := f.Open(r.Shard, found[0].ID, nil)
		if err != nil || got.Logless != (r.ID == 1) || r.Applied() != 1 || done == all && (r.ID != 9 || f.Used(r.Shard) != 9) {
			t.Fatalf("after %d steps: replica %d, %+v, %v", done, found[0].ID, got, err)
		}
		r.State.Close()
	}
}
