package rejoin

import (
	"errors"
	"testing"

	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

func (b *testBox) raiseFormatLevel() {
	b.formatLevel = 2
	b.mustApply(circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: circlestate.BoxSettings{SupportedLevel: 2}}})
}

func (b *testBox) applyRosterChange(c roster.Change) {
	b.t.Helper()
	b.mustApply(circlestate.Command{RosterChange: &circlestate.RosterChange{Change: c}})
}

// newRekeyedCircle returns a circle with one keeper. The circle has declared the box elm lost, then
// moved to a newer data format version (format level), and then replaced the keeper's signing key.
func newRekeyedCircle(t *testing.T) (w *testEnv, ash, elm *testBox) {
	w = newTestEnv(t)
	ash, elm = w.newBox(1, "ash"), w.newBox(2, "elm")
	ash.createCircle()
	keeper, circle, key := ash.keeperAccount().ID, ash.roster().Circle(), elm.keeperKey
	ash.mustApply(circlestate.Command{AdmitBox: &circlestate.AdmitBox{RosterChange: roster.NewAdmitChange(roster.AdmitBody{
		Circle: circle, InviterBox: ash.id(), JoiningBox: elm.id(), BoxName: "elm", House: ash.houseID(), KeeperID: keeper, KeeperKey: ash.keeperKey.Public(),
	}, ash.key, elm.key)}})
	elm.CopyStateFrom(ash.Node)
	elm.partitioned = true
	ash.takeOver(elm)
	ash.raiseFormatLevel()
	ash.mustApply(circlestate.Command{ResetKeeperPassword: &circlestate.ResetKeeperPassword{Account: keeper, IfVersion: 1, PasswordRecord: []byte{2}, NewPublicKey: key.Public(), SealedKey: []byte{2}}})
	ash.applyRosterChange(roster.NewRekeyChange(roster.KeeperChangeBody{CircleID: circle, Box: ash.id(), KeeperRevision: 1, NewKeeperID: keeper, NewKeeperKey: key.Public()}, ash.key, key))
	return w, ash, elm
}

func TestRejoin_OutdatedBoxGetsOnlyReadableChanges(t *testing.T) {
	_, ash, elm := newRekeyedCircle(t)
	mine := elm.roster()
	r, err := ash.handleRequest(elm.id(), syncRequest{CircleID: mine.Circle(), RosterChainLen: mine.ChangeCount(), RosterHead: mine.HeadHash()})
	if err != nil || len(r.RosterChanges) != 1 {
		t.Fatalf("got %d changes, %v; want the takeover alone", len(r.RosterChanges), err)
	}
	if err := elm.poll(); err != nil || elm.OwnRemoval() == nil {
		t.Fatalf("it does not learn that it is out: %v", err)
	}
	if got := ash.PendingRequests(); len(got) != 1 || !got[0].IsReleaseTooOld || ash.Approve(t.Context(), elm.id()) == nil {
		t.Fatalf("returns: %+v", got)
	}
	elm.formatLevel = 2
	if err := errors.Join(elm.poll(), ash.Approve(t.Context(), elm.id()), elm.poll()); err != nil || elm.rejoinedAs == 0 {
		t.Errorf("not home: %v", err)
	}
}

func TestRejoin_SplitOffBoxDoesNotRejoin(t *testing.T) {
	_, ash, elm := newCircleAfterTakeover(t)
	ash.raiseFormatLevel()
	gone := ash.removalBody(elm)
	ash.applyRosterChange(roster.NewSplitChange(roster.SplitBody{CircleID: gone.CircleID, LeavingBoxes: []roster.BoxRevision{{Box: gone.RemovedBox, Rev: gone.BoxRevision}}}, ash.keeperKey))
	atSplit := ash.roster()
	ash.applyRosterChange(roster.NewRenameChange(roster.RenameBody{Circle: gone.CircleID, Box: ash.id(), NameRevision: 1, NewName: "later"}, ash.key))

	if err := elm.poll(); err != nil || elm.OwnRemoval() == nil {
		t.Errorf("while it is old: %v, %v", elm.OwnRemoval(), err)
	}
	elm.formatLevel = 2
	if err := elm.poll(); !errors.Is(err, errLeftCircle) || elm.OwnRemoval() != nil || elm.pendingRoster.HeadHash() != atSplit.HeadHash() {
		t.Errorf("got %v and %d changes, want %d", err, elm.pendingRoster.ChangeCount(), atSplit.ChangeCount())
	}
	self, _ := atSplit.Box(elm.id())
	admission := roster.Encode(elm.buildReadmissionRequest(atSplit, self, ash.id()))
	if _, err := ash.handleRequest(elm.id(), syncRequest{CircleID: gone.CircleID, RosterChainLen: atSplit.ChangeCount(), RosterHead: atSplit.HeadHash(), ReadmissionRequest: admission, FormatLevel: 2}); !errors.Is(err, errLeftCircle) {
		t.Errorf("it asks all the same: %v", err)
	}
	elm.takeOver(ash)
	if err := elm.pollLostBoxes(t.Context()); !errors.Is(err, errLeftCircle) || elm.Fork() != nil {
		t.Errorf("on its own: %v, %+v", err, elm.Fork())
	}
	if got := ash.PendingRequests(); len(got) != 0 || elm.rejoinedAs != 0 || elm.mergedAs != 0 {
		t.Errorf("on its way home: %+v", got)
	}
}

func TestFork_EndedByCircleSplit(t *testing.T) {
	_, ash, elm := newCircleAfterTakeover(t)
	elm.takeOver(ash)
	ash.raiseFormatLevel()
	if err := ash.pollLostBoxes(t.Context()); ash.Fork() == nil {
		t.Fatalf("nothing to pick: %v", err)
	}
	gone := ash.removalBody(elm)
	ash.applyRosterChange(roster.NewSplitChange(roster.SplitBody{CircleID: gone.CircleID, LeavingBoxes: []roster.BoxRevision{{Box: gone.RemovedBox, Rev: gone.BoxRevision}}}, ash.keeperKey))
	if err := ash.pollLostBoxes(t.Context()); err != nil || ash.Fork() != nil {
		t.Errorf("got %+v, %v", ash.Fork(), err)
	}
}
