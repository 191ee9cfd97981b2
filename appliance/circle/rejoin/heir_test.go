package rejoin

import (
	"errors"
	"testing"

	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// inherit continues the circle from b without the box lost, and without a keeper's signature.
func (b *testBox) inherit(lost *testBox) {
	b.t.Helper()
	r := b.roster()
	box, _ := r.Box(lost.id())
	body := roster.TakeoverBody{
		CircleID: r.Circle(), SurvivingBox: b.id(), NewEra: r.Era() + 1, RosterHeadHash: r.HeadHash(), Time: 3,
		LostBoxes: []roster.BoxRevision{{Box: box.ID, Rev: box.StatusRevision}}, Heir: &roster.Heir{KeeperID: b.keeperAccount().ID, KeeperKey: b.keeperKey.Public()},
	}
	b.mustApply(circlestate.Command{Takeover: &circlestate.Takeover{RosterChange: roster.NewTakeoverChange(body, b.key), ReplicaID: 50}})
}

func TestFork_KeeperOfInheritedSideMayOnlyGiveItUp(t *testing.T) {
	e := newTestEnv(t)
	oak, elm, heir := e.newBox(1, "oak"), e.newBox(2, "elm"), e.newBox(3, "ash")
	oak.createCircle()
	oak.admit(elm)
	elm.CopyStateFrom(oak.Node)
	base := oak.roster()
	oak.inherit(elm)
	acc := heir.keeperAccount() // a keeper whom the other side never knew
	oak.mustApply(circlestate.Command{AdmitBox: &circlestate.AdmitBox{Account: &acc, SupportedLevel: roster.HeirMinFormatLevel, RosterChange: roster.NewAdmitChange(roster.AdmitBody{
		Circle: base.Circle(), InviterBox: oak.id(), JoiningBox: heir.id(), BoxName: heir.name, House: heir.houseID(), HouseName: "ash house", KeeperID: acc.ID, KeeperKey: acc.KeeperKey, Time: 4,
	}, oak.key, heir.key)}})
	elm.takeOver(oak)
	oak.recordFork(base, oak.roster(), elm.roster(), nil)

	fork := oak.Fork()
	if err := oak.ChooseSide(fork.ThisSideHouseNames[0], heir.keeperKey); !errors.Is(err, ErrNotKeeperBeforeFork) {
		t.Errorf("a new keeper chose the inherited side: %v", err)
	}
	if err := oak.ChooseSide(fork.OtherSideHouseNames[0], heir.keeperKey); err != nil {
		t.Errorf("a new keeper cannot give up the inherited side: %v", err)
	}
	if !elm.recordFork(base, elm.roster(), oak.roster(), oak.loadForkSideChoice()).isLocalChosen {
		t.Error("the other side does not accept the choice")
	}
}
