package rejoin

import (
	"errors"
	"testing"

	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

func (b *box) rise() {
	b.reads = 2
	b.must(circlestate.Command{SetBox: &circlestate.SetBox{Settings: circlestate.BoxSettings{Reads: 2}}})
}

func (b *box) change(c roster.Change) {
	b.t.Helper()
	b.must(circlestate.Command{Roster: &circlestate.RosterChange{Change: c}})
}

// rekeyed is one keeper's circle, which gave elm up, rose, and has another key for its keeper.
func rekeyed(t *testing.T) (w *world, ash, elm *box) {
	w = newWorld(t)
	ash, elm = w.box(1, "ash"), w.box(2, "elm")
	ash.found()
	keeper, circle, key := ash.account().ID, ash.roster().Circle(), elm.keeper
	ash.must(circlestate.Command{Admit: &circlestate.Admit{Change: roster.NewAdmit(roster.AdmitBody{
		Circle: circle, Inviter: ash.id(), Box: elm.id(), BoxName: "elm", House: ash.house(), Keeper: keeper, KeeperKey: ash.keeper.Public(),
	}, ash.key, elm.key)}})
	elm.copyOf(ash)
	elm.apart = true
	ash.takeOver(elm)
	ash.rise()
	ash.must(circlestate.Command{ResetKeeper: &circlestate.ResetKeeper{Account: keeper, If: 1, Password: []byte{2}, Key: key.Public(), SealedKey: []byte{2}}})
	ash.change(roster.NewRekey(roster.KeeperBody{Circle: circle, Box: ash.id(), Rev: 1, Keeper: keeper, KeeperKey: key.Public()}, ash.key, key))
	return w, ash, elm
}

func TestAnOldBoxGetsTheChainThatItReadsAndTheRestWhenUpdated(t *testing.T) {
	_, ash, elm := rekeyed(t)
	mine := elm.roster()
	r, err := ash.answer(elm.id(), call{Circle: mine.Circle(), Len: mine.Len(), Head: mine.Head()})
	if err != nil || len(r.News) != 1 {
		t.Fatalf("got %d changes, %v; want the takeover alone", len(r.News), err)
	}
	if err := elm.look(); err != nil || elm.Outcast() == nil {
		t.Fatalf("it does not learn that it is out: %v", err)
	}
	if got := ash.Returns(); len(got) != 1 || !got[0].TooOld || ash.LetIn(t.Context(), elm.id()) == nil {
		t.Fatalf("returns: %+v", got)
	}
	elm.reads = 2
	if err := errors.Join(elm.look(), ash.LetIn(t.Context(), elm.id()), elm.look()); err != nil || elm.rejoined == 0 {
		t.Errorf("not home: %v", err)
	}
}

func TestABoxThatPartedDoesNotComeHome(t *testing.T) {
	_, ash, elm := parted(t)
	ash.rise()
	gone := ash.goneBody(elm)
	ash.change(roster.NewPart(roster.PartBody{Circle: gone.Circle, Boxes: []roster.Lost{{Box: gone.Box, Rev: gone.Rev}}}, ash.keeper))
	then := ash.roster()
	ash.change(roster.NewRename(roster.RenameBody{Circle: gone.Circle, Box: ash.id(), Rev: 1, Name: "later"}, ash.key))

	if err := elm.look(); err != nil || elm.Outcast() == nil {
		t.Errorf("while it is old: %v, %v", elm.Outcast(), err)
	}
	elm.reads = 2
	if err := elm.look(); !errors.Is(err, errLeft) || elm.Outcast() != nil || elm.ahead.Head() != then.Head() {
		t.Errorf("got %v and %d changes, want %d", err, elm.ahead.Len(), then.Len())
	}
	self, _ := then.Box(elm.id())
	wish := roster.Encode(elm.admission(then, self, ash.id()))
	if _, err := ash.answer(elm.id(), call{Circle: gone.Circle, Len: then.Len(), Head: then.Head(), Admit: wish, Reads: 2}); !errors.Is(err, errLeft) {
		t.Errorf("it asks all the same: %v", err)
	}
	elm.takeOver(ash)
	if err := elm.visit(t.Context()); !errors.Is(err, errLeft) || elm.Parted() != nil {
		t.Errorf("on its own: %v, %+v", err, elm.Parted())
	}
	if got := ash.Returns(); len(got) != 0 || elm.rejoined != 0 || elm.gaveWay != 0 {
		t.Errorf("on its way home: %+v", got)
	}
}

func TestAPartingEndsTheQuestionWhichSideGoesOn(t *testing.T) {
	_, ash, elm := parted(t)
	elm.takeOver(ash)
	ash.rise()
	if err := ash.visit(t.Context()); ash.Parted() == nil {
		t.Fatalf("nothing to pick: %v", err)
	}
	gone := ash.goneBody(elm)
	ash.change(roster.NewPart(roster.PartBody{Circle: gone.Circle, Boxes: []roster.Lost{{Box: gone.Box, Rev: gone.Rev}}}, ash.keeper))
	if err := ash.visit(t.Context()); err != nil || ash.Parted() != nil {
		t.Errorf("got %+v, %v", ash.Parted(), err)
	}
}
