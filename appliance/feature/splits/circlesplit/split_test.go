package circlesplit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
	"redhen/raftnode/fsm/placement"
)

// fakeSide holds the circle state as the first box has it, and fakes the other dependencies of a
// [Manager].
type fakeSide struct {
	*circlestatetest.Node
	unusedMethods
	t *testing.T
}

// unusedMethods completes the interfaces with methods that no test calls.
type unusedMethods struct {
	RaftNode
	CircleLookup
}

func (s *fakeSide) LatestRoster() *roster.State                   { return s.View().Roster() }
func (s *fakeSide) Report(context.Context) (status.Report, error) { return status.Report{}, nil }

func (s *fakeSide) FindBox(id string) (roster.Box, error) {
	b, _ := s.LatestRoster().Box(ident.BoxID(id))
	return b, nil
}

func testAccount(n byte) circlestate.Account {
	return circlestate.Account{ID: ident.AccountID(fmt.Sprintf("%016x", n)), LoginName: fmt.Sprint("person", n), KeeperKey: identtest.Key(100 + n).Public()}
}

// newTwoHouseCircle creates a circle at format level 1 with the boxes and keepers 1 and 2. User 3
// keeps no box and has files on both boxes.
func newTwoHouseCircle(t *testing.T) (*fakeSide, *Manager) {
	mill, oak := identtest.Key(1), identtest.Key(2)
	s, robin := &fakeSide{Node: circlestatetest.New(mill), t: t}, testAccount(3)
	s.Add(t, circlestatetest.Member{Key: mill, BoxName: "mill", HouseName: "Mill Lane", Keeper: testAccount(1)})
	s.Add(t, circlestatetest.Member{Key: oak, BoxName: "oak", HouseName: "Oak Street", Keeper: testAccount(2)})
	robin.PersonalSpace = 77
	s.MustApply(t, circlestate.Command{PutAccount: &circlestate.PutAccount{Account: robin, Space: &circlestate.SpaceSpec{
		Space:    circlestate.Space{ID: robin.PersonalSpace, Name: robin.LoginName, OwnerID: robin.ID},
		Replicas: []placement.Replica{{ID: 1, Box: mill.BoxID(), Role: placement.Voter}, {ID: 2, Box: oak.BoxID(), Role: placement.Voter}},
	}}})
	s.MustApply(t, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: circlestate.BoxSettings{SupportedLevel: 2}}})
	return s, &Manager{localBoxID: mill.BoxID(), cfg: Config{BoxKey: mill, RaftNode: s, CircleLookup: s, StatusReporter: s, Now: time.Now, Logger: slog.New(slog.DiscardHandler)}}
}

// newSplitCircle is like [newTwoHouseCircle], but the second box has split off.
func newSplitCircle(t *testing.T) (*fakeSide, *Manager) {
	s, p := newTwoHouseCircle(t)
	s.Peer(identtest.Key(2)).MustApply(t, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: circlestate.BoxSettings{SupportedLevel: 2}}})
	body := roster.SplitBody{CircleID: s.LatestRoster().Circle(), LeavingBoxes: []roster.BoxRevision{{Box: identtest.Key(2).BoxID(), Rev: 2}}, IsVoluntary: true}
	s.MustApply(t, circlestate.Command{RosterChange: &circlestate.RosterChange{Change: roster.NewSplitChange(body, identtest.Key(102))}})
	return s, p
}

// signedLeaveChoice returns the message, signed with key, with which user 3 gives up their account
// on one side of a circle split. The argument box is a box of that side.
func signedLeaveChoice(key ident.Key, box ident.BoxID) sideChoice {
	who, at := testAccount(3).ID, time.Now().UnixMilli()
	return sideChoice{who, circlestate.StayOnThisSide, at, key.Sign(leaveSignaturePurpose, leaveMessageToSign(who, at, box))}
}

func TestPreview_NamesOutdatedBoxAtLevelOne(t *testing.T) {
	_, p := newTwoHouseCircle(t)
	o, err := p.Preview(t.Context(), []string{string(identtest.Key(2).BoxID())}, testAccount(1).ID)
	if blocked := o.CheckCanSign(i18n.English()); err != nil || blocked == nil || !strings.Contains(blocked.Error(), "Oak Street") || strings.Contains(blocked.Error(), "Mill Lane") {
		t.Errorf("got %v, %v", blocked, err)
	}
}

func TestPlaceReplica_MovesCopyOfFullyCopiedSpace(t *testing.T) {
	s, p := newTwoHouseCircle(t)
	for n := byte(4); n <= 5; n++ {
		s.Add(t, circlestatetest.Member{Key: identtest.Key(n), BoxName: fmt.Sprint("box", n), HouseName: fmt.Sprint("House ", n), Keeper: testAccount(n)})
	}
	for _, n := range []byte{4, 5} { // the first adds the third copy, and the second moves it
		to := BoxList{{ID: identtest.Key(n).BoxID()}}
		err := p.placeReplica(t.Context(), 77, AffectedOwner{}, to)
		if got, _ := s.View().Placement(77); err != nil || len(got.Replicas) != 3 || got.Replicas[2].Box != to[0].ID || got.Replicas[2].Role != placement.Learner {
			t.Fatalf("to box %d: %+v, %v", n, got.Replicas, err)
		}
	}
}

// After a circle split, a user's choice to leave one side removes their files there. That side must
// accept the choice only with the user's own signature, so that the other side cannot forge it.
func TestReceiveChoice_LeavingRequiresUserSignature(t *testing.T) {
	s, p := newSplitCircle(t)
	oak := identtest.Key(2).BoxID()
	later := signedLeaveChoice(identtest.Key(103), p.localBoxID)
	later.ChosenAt++
	for name, c := range map[string]sideChoice{
		"by the other keeper": signedLeaveChoice(identtest.Key(102), p.localBoxID), "about the other side": signedLeaveChoice(identtest.Key(103), oak), "of another time": later,
	} {
		if err := p.receiveChoice(t.Context(), oak, c); !errors.Is(err, errUnauthorizedChoice) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := p.receiveChoice(t.Context(), identtest.Key(9).BoxID(), signedLeaveChoice(identtest.Key(103), p.localBoxID)); err == nil || len(s.View().SideChoices()) > 0 {
		t.Errorf("from a stranger: %v, %+v", err, s.View().SideChoices())
	}
}

func TestLeaveTimers_RemoveAccountAfterThirtyDaysOfUptime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, p := newSplitCircle(t)
		robin := testAccount(3).ID
		if err := p.receiveChoice(t.Context(), identtest.Key(2).BoxID(), signedLeaveChoice(identtest.Key(103), p.localBoxID)); err != nil {
			t.Fatal(err)
		}
		p.cfg.Now = func() time.Time { return time.Now().AddDate(10, 0, 0) } // setting the clock ten years ahead must not shorten the 30 days before the account is removed
		begun, seen := time.Now(), accountRemovalTimers{}
		for !s.View().IsSpacePurged(77) && time.Since(begun) < 50*24*time.Hour {
			if err := p.advanceAccountRemovalTimers(t.Context(), &seen); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Minute)
		}
		a, _ := s.View().Account(robin)
		if days := time.Since(begun).Hours() / 24; !a.IsRemoved || days < 30 || days > 31.1 {
			t.Errorf("after %.1f days: account removed %v", days, a.IsRemoved)
		}
	})
}

// FuzzNoCallRemovesAnybody checks that, after a circle split, no request from the other side can
// make a user leave this side without the user's signature.
func FuzzNoCallRemovesAnybody(f *testing.F) {
	f.Add(wire.MustMarshal(splitRequest{SideChoice: &sideChoice{testAccount(3).ID, circlestate.StayOnThisSide, 1, []byte("hen")}}))
	f.Add(wire.MustMarshal(splitRequest{SideChoice: &sideChoice{testAccount(3).ID, circlestate.StayOnOtherSide, -1, nil}}))
	f.Add(wire.MustMarshal(splitRequest{SideChoice: &sideChoice{Account: "nobody", ChosenSide: 9}}))
	f.Fuzz(func(t *testing.T, raw []byte) {
		var c splitRequest
		if wire.Unmarshal(raw, &c) != nil || c.SideChoice == nil {
			return
		}
		s, p := newSplitCircle(t)
		_ = p.receiveChoice(t.Context(), identtest.Key(2).BoxID(), *c.SideChoice) // most inputs are rejected
		for _, chose := range s.View().SideChoices() {
			if chose.ChosenSide == circlestate.StayOnOtherSide {
				t.Errorf("%+v", chose)
			}
		}
	})
}
