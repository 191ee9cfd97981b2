package recovery

import (
	"errors"
	"testing"

	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/replica/replicadir/replicatest"
)

func TestAStartFinishesAnEraAfterAnyStep(t *testing.T) {
	for done, all := 0, 0; done <= all; done++ {
		b, note := Box{Folder: replicatest.Folder(t)}, Era{Old: 1, New: 9, Era: 1}
		r := replicatest.Begun(t, b.Folder)
		steps := b.EraSteps(r, note)
		all = len(steps)
		var found replicadir.Condition
		err := errors.Join(b.NoteEra(r.Shard, note), replicadir.InOrder(steps[:done]), r.State.Close(),
			b.Start(OfCircle, func(held *replicadir.Replica, c replicadir.Condition) { r, found = held, c }))
		if err != nil || found != (replicadir.Condition{}) || r.ID != 9 || !r.VotesAlone() || r.Members().Era != 1 || r.Applied() != 3 {
			t.Errorf("after %d steps: replica %d at entry %d of %v, %+v, %v", done, r.ID, r.Applied(), r.Members(), found, err)
		}
		r.State.Close()
	}
}
