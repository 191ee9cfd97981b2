package circlestate

import (
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/placement"
)

const day = 24 * time.Hour

// hosting is a circle of level 2 whose three boxes hold the files of the person a.
type hosting struct {
	*circle
	boxes []member
}

func hosted(t *testing.T) hosting {
	c, m := founded(t, 3)
	c.reads(2, m...)
	own := Space{ID: ownID, Name: "a", Owner: idOf("a")}
	c.want(Done, m[0], Command{PutAccount: &PutAccount{
		Account: Account{ID: own.Owner, Name: own.Name, Space: own.ID}, Space: &NewSpace{own, m[0].space(m[1:]...).Replicas},
	}})
	return hosting{c, m}
}

func (h hosting) refuse(box int, whom ...ident.AccountID) {
	s := h.view().BoxSettings(h.boxes[box].id())
	s.Refuses = whom
	h.want(Done, h.boxes[box], Command{SetBox: &SetBox{s}})
}

func (h hosting) notice(box int) Refusal { return h.view().Notices(h.boxes[box].id())[idOf("a")] }

func (h hosting) pass(box int, days int64) {
	h.want(Done, h.boxes[box], Command{CountNotice: &CountNotice{idOf("a"), h.notice(box).Version, 24 * days}})
}

func (h hosting) read(box int) {
	h.want(Done, h.boxes[0], Command{ReadRefusal: &ReadRefusal{h.boxes[box].id(), idOf("a")}})
}

func (h hosting) left(box int, days time.Duration) {
	h.t.Helper()
	if got := h.notice(box).Left(); got != days*day {
		h.t.Errorf("box %d: %v left, want %d days", box, got, days)
	}
}

func (h hosting) placed() Placement {
	p, _ := h.view().Placement(ownID)
	return p
}

func (h hosting) lose(want Code, full ...ident.BoxID) {
	h.t.Helper()
	h.want(want, h.boxes[0], Command{LoseSpace: &LoseSpace{ownID, h.placed().Version, true, full}})
}

func TestANoticeBeginsWhenItIsReadOrAfterSixtyDays(t *testing.T) {
	for readOn, left := range map[int64]time.Duration{0: 30, 59: 30, 80: 10, 95: 0} {
		h := hosted(t)
		h.want(Missing, h.boxes[0], Command{ReadRefusal: &ReadRefusal{h.boxes[1].id(), idOf("a")}})
		h.refuse(1, idOf("a"))
		h.left(1, 90)
		h.pass(1, readOn/2)
		h.pass(1, readOn-readOn/2)
		h.now += 1 << 40 // no clock matters
		h.read(1)
		h.read(1)
		h.refuse(1, idOf("a"), idOf("b"))
		h.left(1, left)
	}
}

func TestNobodyBringsHoursToANotice(t *testing.T) {
	h := hosted(t)
	h.refuse(1, idOf("a"))
	unread := h.notice(1).Version
	h.read(1)
	h.want(Done, h.boxes[1], Command{CountNotice: &CountNotice{idOf("a"), unread, 24}})
	h.left(1, 30)
	h.pass(1, 30)
	stale := h.view().BoxSettings(h.boxes[1].id())
	h.refuse(1)
	h.want(Done, h.boxes[1], Command{SetBox: &SetBox{stale}})
	h.left(1, 90)
}

// Whoever read that another house keeps the files was not told that nothing will be left.
func TestANoticeBeginsAgainWhenItsCopyBecomesTheLast(t *testing.T) {
	h := hosted(t)
	for box := range 2 {
		h.refuse(box, idOf("a"))
		h.pass(box, 90)
	}
	h.want(Done, h.boxes[0], Command{Roster: &RosterChange{h.gone(h.boxes[2], h.boxes[0], h.boxes[1])}})
	h.lose(Refused)
	h.pass(0, 0)
	h.left(0, 90)
	h.left(1, 0) // one is enough
	h.lose(Refused)
	h.pass(0, 90)
	h.lose(Done)
}

// The keeper who refused first does not wait for another 90 days because the other's notice was over an hour sooner.
func TestANoticeThatEndsLaterNeedNotBeginAgain(t *testing.T) {
	h := hosted(t)
	h.refuse(0, idOf("a"))
	h.pass(0, 1)
	h.refuse(1, idOf("a"))
	h.refuse(2, idOf("a"))
	h.pass(2, 90)
	h.pass(0, 88)
	h.want(Done, h.boxes[0], Command{SetPlacement: &SetPlacement{ownID, h.placed().Version, h.placed().Replicas[:1], 4}})
	h.left(0, 1)
}

func TestANoticeBeginsAgainForASpaceThatIsHandedOn(t *testing.T) {
	h := hosted(t)
	h.refuse(0, idOf("a"))
	h.pass(0, 90)
	h.tell("person b, make b, owner a")
	h.left(0, 90)
}

func TestATickSavesTheLastCopy(t *testing.T) {
	h := hosted(t)
	h.want(Done, h.boxes[0], Command{SetPlacement: &SetPlacement{ownID, h.placed().Version, h.placed().Replicas[:1], 4}})
	for box := range 3 {
		h.refuse(box, idOf("a"))
	}
	h.pass(0, 89)
	h.lose(Refused)
	h.pass(0, 1)
	h.refuse(2)
	h.lose(Refused)
	h.lose(Done, h.boxes[2].id())
}

func TestOnlyALostSpaceBeginsAnew(t *testing.T) {
	h := hosted(t)
	by := h.boxes[0]
	anew := func(id ident.ReplicaID) Command {
		return Command{BeginAnew: &BeginAnew{ownID, h.placed().Version, by.id(), id}}
	}
	h.want(Changed, by, anew(9))
	h.want(Done, by, Command{LoseSpace: &LoseSpace{Space: ownID, If: h.placed().Version}})
	again := []placement.Replica{{ID: 9, Box: by.id(), Role: placement.Voter}}
	h.want(Invalid, by, Command{SetPlacement: &SetPlacement{ownID, h.placed().Version, again, 10}})
	h.want(Invalid, by, anew(3))
	if !h.view().Lost(ownID) {
		t.Error("not lost")
	}
	h.want(Done, by, anew(9))
	h.want(Done, by, Command{SetPlacement: &SetPlacement{ownID, h.placed().Version, again, 10}})
	if p := h.placed(); h.view().Lost(ownID) || p.Era != 1 || p.Anew != 1 || p.Begins != 9 {
		t.Errorf("after it began anew: %+v", p)
	}
}

func TestTheDiaryNamesALostSite(t *testing.T) {
	h := hosted(t)
	by, eggs := h.boxes[0], Space{ID: siteID, Name: "eggs", Owner: idOf("a"), Site: &Site{}}
	h.want(Done, by, Command{CreateSpace: &NewSpace{eggs, by.space().Replicas}})
	p, _ := h.view().Placement(siteID)
	h.want(Done, by, Command{LoseSpace: &LoseSpace{Space: siteID, If: p.Version}})
	if last := h.view().Diary(1)[0]; last.What != "site-lost" || last.About["site"] != "eggs" {
		t.Errorf("the diary says %+v", last)
	}
}
