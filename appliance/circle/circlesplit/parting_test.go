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
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/storage/kv"
)

// side is the records of a circle as its first box has them, and all else that Partings ask for.
type side struct {
	Node
	Circle
	t       *testing.T
	machine circlestate.Machine
	state   *kv.Layer
	index   uint64
	by      ident.BoxID
}

func (s *side) Directory(fn func(circlestate.View) error) error { return fn(s.view()) }
func (s *side) view() circlestate.View                          { return s.machine.View(s.state) }
func (s *side) Apart() bool                                     { return false }
func (s *side) Newest() *roster.State                           { return s.view().Roster() }
func (s *side) Report(context.Context) (status.Report, error)   { return status.Report{}, nil }

func (s *side) Box(id string) (roster.Box, error) {
	b, _ := s.Newest().Box(ident.BoxID(id))
	return b, nil
}

func (s *side) Command(_ context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	s.index++
	c.ID, c.By, c.Time = [16]byte{byte(s.index >> 8), byte(s.index)}, s.by, time.Now().UnixMilli()
	return s.machine.Apply(s.state, s.index, c)
}

func (s *side) do(c circlestate.Command) {
	s.t.Helper()
	if out, err := s.Command(s.t.Context(), c); err != nil || out.Code != circlestate.Done {
		s.t.Fatalf("%q, %v", out.Code, err)
	}
}

func keyOf(n byte) ident.Key {
	k, _ := ident.KeyFromSeed(append(make([]byte, 31), n)) // it has the length
	return k
}

func personOf(n byte) circlestate.Account {
	return circlestate.Account{ID: ident.AccountID(fmt.Sprintf("%016x", n)), Name: fmt.Sprint("person", n), KeeperKey: keyOf(100 + n).Public()}
}

// twoHouses are the boxes and keepers 1 and 2, at level 1. Person 3 keeps no box, and has files at both.
func twoHouses(t *testing.T) (*side, *Partings) {
	mill, oak := keyOf(1), keyOf(2)
	s := &side{t: t, state: kv.NewLayer(kv.Empty{}), by: mill.BoxID()}
	anna, bela, robin := personOf(1), personOf(2), personOf(3)
	s.do(circlestate.Command{Found: &circlestate.Found{Account: anna, Change: roster.NewFound(roster.FoundBody{
		CircleName: "Hens", Box: mill.BoxID(), BoxName: "mill", House: ident.NewHouseID(), HouseName: "Mill Lane", Keeper: anna.ID, KeeperKey: anna.KeeperKey,
	}, mill)}})
	s.do(circlestate.Command{Admit: &circlestate.Admit{Account: &bela, Change: roster.NewAdmit(roster.AdmitBody{
		Circle: s.Newest().Circle(), Inviter: mill.BoxID(), Box: oak.BoxID(), BoxName: "oak", House: ident.NewHouseID(), HouseName: "Oak Street", Keeper: bela.ID, KeeperKey: bela.KeeperKey,
	}, mill, oak)}})
	robin.Space = 77
	s.do(circlestate.Command{PutAccount: &circlestate.PutAccount{Account: robin, Space: &circlestate.NewSpace{
		Space:    circlestate.Space{ID: robin.Space, Name: robin.Name, Owner: robin.ID},
		Replicas: []placement.Replica{{ID: 1, Box: mill.BoxID(), Role: placement.Voter}, {ID: 2, Box: oak.BoxID(), Role: placement.Voter}},
	}}})
	s.do(circlestate.Command{SetBox: &circlestate.SetBox{Settings: circlestate.BoxSettings{Reads: 2}}})
	return s, &Partings{self: mill.BoxID(), cfg: Config{Key: mill, Node: s, Circle: s, Status: s, Date: time.Now, Logger: slog.New(slog.DiscardHandler)}}
}

// parted is twoHouses after the second has gone.
func parted(t *testing.T) (*side, *Partings) {
	s, p := twoHouses(t)
	s.by = keyOf(2).BoxID()
	s.do(circlestate.Command{SetBox: &circlestate.SetBox{Settings: circlestate.BoxSettings{Reads: 2}}})
	s.by = p.self
	body := roster.PartBody{Circle: s.Newest().Circle(), Boxes: []roster.Lost{{Box: keyOf(2).BoxID(), Rev: 2}}, Own: true}
	s.do(circlestate.Command{Roster: &circlestate.RosterChange{Change: roster.NewPart(body, keyOf(102))}})
	return s, p
}

// leaves is the word of a key that person 3 leaves the side of a box.
func leaves(key ident.Key, box ident.BoxID) choice {
	who, at := personOf(3).ID, time.Now().UnixMilli()
	return choice{who, circlestate.OnlyHere, at, key.Sign(leavePurpose, leaving(who, at, box))}
}

func TestAtTheFirstLevelTheOldBoxIsNamed(t *testing.T) {
	_, p := twoHouses(t)
	o, err := p.Outlook(t.Context(), []string{string(keyOf(2).BoxID())}, personOf(1).ID)
	if no := o.Hindrance(i18n.English()); err != nil || no == nil || !strings.Contains(no.Error(), "Oak Street") || strings.Contains(no.Error(), "Mill Lane") {
		t.Errorf("got %v, %v", no, err)
	}
}

// Rule: the other side cannot have anybody's files removed here.
func TestOnlyAPersonsOwnWordLeavesASide(t *testing.T) {
	s, p := parted(t)
	oak := keyOf(2).BoxID()
	later := leaves(keyOf(103), p.self)
	later.At++
	for name, c := range map[string]choice{
		"by the other keeper": leaves(keyOf(102), p.self), "about the other side": leaves(keyOf(103), oak), "of another time": later,
	} {
		if err := p.hear(t.Context(), oak, c); !errors.Is(err, errNotTheirWord) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := p.hear(t.Context(), keyOf(9).BoxID(), leaves(keyOf(103), p.self)); err == nil || len(s.view().Sides()) > 0 {
		t.Errorf("from a stranger: %v, %+v", err, s.view().Sides())
	}
}

func TestASideKeepsWhoLeavesItForThirtyDaysOfItsOwnRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, p := parted(t)
		robin := personOf(3).ID
		if err := p.hear(t.Context(), keyOf(2).BoxID(), leaves(keyOf(103), p.self)); err != nil {
			t.Fatal(err)
		}
		p.cfg.Date = func() time.Time { return time.Now().AddDate(10, 0, 0) } // a wrong clock shortens nothing
		begun, seen := time.Now(), count{}
		for !s.view().Removed(77) && time.Since(begun) < 50*24*time.Hour {
			if err := p.countDays(t.Context(), &seen); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Minute)
		}
		a, _ := s.view().Account(robin)
		if days := time.Since(begun).Hours() / 24; !a.Removed || days < 30 || days > 31.1 {
			t.Errorf("after %.1f days: account removed %v", days, a.Removed)
		}
	})
}

// Whatever the other side sends, nobody leaves this one by it.
func FuzzNoCallRemovesAnybody(f *testing.F) {
	f.Add(wire.MustMarshal(call{Choice: &choice{personOf(3).ID, circlestate.OnlyHere, 1, []byte("hen")}}))
	f.Add(wire.MustMarshal(call{Choice: &choice{personOf(3).ID, circlestate.OnlyThere, -1, nil}}))
	f.Add(wire.MustMarshal(call{Choice: &choice{Account: "nobody", Stay: 9}}))
	f.Fuzz(func(t *testing.T, raw []byte) {
		var c call
		if wire.Unmarshal(raw, &c) != nil || c.Choice == nil {
			return
		}
		s, p := parted(t)
		_ = p.hear(t.Context(), keyOf(2).BoxID(), *c.Choice) // most are refused
		for _, chose := range s.view().Sides() {
			if chose.Stay == circlestate.OnlyThere {
				t.Errorf("%+v", chose)
			}
		}
	})
}
