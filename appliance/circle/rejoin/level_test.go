package rejoin

import (
	"errors"
	"testing"

	"redhen/raftnode/fsm/circlestate"
)

func TestABoxThatIsTooOldComesHomeOnceItIsUpdated(t *testing.T) {
	_, ash, elm := parted(t)
	ash.must(circlestate.Command{SetBox: &circlestate.SetBox{Settings: circlestate.BoxSettings{Reads: 3}}})
	for _, elm.reads = range []uint64{0, 2} {
		if err := elm.look(); err != nil {
			t.Fatal(err)
		}
		if got := ash.Returns(); len(got) != 1 || !got[0].TooOld || ash.LetIn(t.Context(), elm.id()) == nil {
			t.Fatalf("reads %d: let in, or not told: %+v", elm.reads, got)
		}
		if o := elm.Outcast(); o == nil || o.TooOld != (elm.reads > 0) { // level 1 knows no such answer
			t.Errorf("reads %d: outcast %+v", elm.reads, o)
		}
	}
	elm.reads = 3
	if err := errors.Join(elm.look(), ash.LetIn(t.Context(), elm.id()), elm.look()); err != nil || elm.rejoined == 0 {
		t.Errorf("updated: replica %d, %v", elm.rejoined, err)
	}
}

func TestTheSideThatGivesWayIsUpdatedFirst(t *testing.T) {
	_, ash, elm := parted(t)
	elm.takeOver(ash)
	elm.apart = false
	ash.must(circlestate.Command{SetBox: &circlestate.SetBox{Settings: circlestate.BoxSettings{Reads: 2}}})
	ash.visit(t.Context()) // finds that they have parted
	if err := errors.Join(ash.Keep("ash house", ash.keeper), elm.visit(t.Context())); err != nil {
		t.Fatal(err)
	}
	if got := ash.Returns(); len(got) != 1 || !got[0].TooOld || ash.roster().Active(elm.id()) || elm.gaveWay != 0 {
		t.Fatalf("let in, or not told: %+v", got)
	}
	elm.reads = 2
	if err := errors.Join(elm.visit(t.Context()), elm.visit(t.Context())); err != nil || elm.gaveWay == 0 {
		t.Errorf("updated: replica %d, %v", elm.gaveWay, err)
	}
}
