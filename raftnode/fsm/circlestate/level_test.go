package circlestate

import (
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/ident"
)

func (c *circle) reads(level uint64, boxes ...member) {
	c.t.Helper()
	for _, b := range boxes {
		c.want(Done, b, Command{SetBox: &SetBox{BoxSettings{Reads: level}}})
	}
}

// ofLevelTwo has a command of each new kind, and one for each place of a new field.
func ofLevelTwo(m member) []Command {
	brought, person := &Brought{If: 1, Trail: Trail{2}}, m.person()
	list := []Command{
		{SetMember: &SetMember{siteID, m.account, Add, brought}},
		{SetOwner: &SetOwner{siteID, m.account, brought}},
		{EndSpace: &EndSpace{siteID, true, brought}},
		{RemoveSpace: &RemoveSpace{siteID, 1}},
		{SetSite: &SetSite{siteID, 1, Site{ForLinks, []string{"eggs.example"}}, brought}},
		{PutLink: &PutLink{Link{Hash: [32]byte{1}, Space: siteID, Node: [16]byte{1}, Look: true, By: m.account}, 1, brought}},
		{DropLink: &DropLink{siteID, [32]byte{1}}},
		{ReadRefusal: &ReadRefusal{m.id(), m.account}},
		{ResetKeeper: &ResetKeeper{Account: m.account, Password: []byte{1}, Key: otherKey(), SealedKey: []byte{1}}},
		{DropPetition: &DropPetition{Account: m.account}},
		{Petition: &SignPetition{Waited: 1}},
		{ChooseSide: &ChooseSide{Side{Account: m.account, Stay: OnBoth}}},
		{AwaitSide: &AwaitSide{Account: m.account, For: 1}},
		{Engage: &Engage{Step: Closing, Ticket: "t"}},
		{Marry: &Marry{From: "0123456789abcdef0123456789abcdef", Parts: 1}},
		{Admit: &Admit{Reads: 2}},
		{CountNotice: &CountNotice{m.account, 1, 1}},
		{LoseSpace: &LoseSpace{siteID, 1, true, []ident.BoxID{m.id()}}},
		{BeginAnew: &BeginAnew{siteID, 1, m.id(), 2}},
		{SetBox: &SetBox{BoxSettings{Refusals: map[ident.AccountID]Refusal{m.account: {}}}}},
		{SetBox: &SetBox{BoxSettings{Room: map[ident.AccountID]int64{m.account: 0}}}},
		{SetBox: &SetBox{BoxSettings{Hides: []ident.ShardID{7}}}},
		{SetBox: &SetBox{BoxSettings{GivenHolds: true}}},
	}
	for _, s := range []Space{{Members: []Member{{idOf("b"), Look}}}, {Ended: 1}, {Site: &Site{}}, {Listed: true}} {
		s.ID, s.Name, s.Owner = 7, "eggs", m.account
		n := &NewSpace{s, m.space().Replicas}
		list = append(list, Command{CreateSpace: n}, Command{PutSpace: &PutSpace{Space: s}},
			Command{Found: &Found{Account: person, Space: &s}}, Command{Admit: &Admit{Account: &person, Space: n}},
			Command{PutAccount: &PutAccount{Account: person, Space: n}}, Command{UseInvite: &UseInvite{Account: person, Space: n}})
	}
	return list
}

func TestWhatIsNewWaitsForItsLevel(t *testing.T) {
	c, m := founded(t, 2)
	c.reads(2, m[0])
	for i, cmd := range ofLevelTwo(m[0]) {
		if out := c.do(m[0], cmd); cmd.Level() != 2 || out.Code != TooNew && (cmd.Petition == nil || out.Code != Invalid) {
			t.Errorf("command %d: level %d, %q", i, cmd.Level(), out.Code)
		}
	}
}

func TestReview_NeedsLevelThree(t *testing.T) {
	c, m := founded(t, 2)
	c.reads(2, m...)
	if out := c.do(m[0], Command{Review: &Review{Ref: CredentialRef{Kind: CredAccount, Account: m[0].account}, By: m[0].account}}); out.Code != TooNew {
		t.Errorf("got %q, want %q", out.Code, TooNew)
	}
}

// Rule: whoever adds a field to a command, however deep, says which level it needs.
func TestEveryFieldHasItsLevel(t *testing.T) {
	seen, got := map[reflect.Type]bool{}, 0
	var count func(reflect.Type)
	count = func(of reflect.Type) {
		switch k := of.Kind(); {
		case k == reflect.Pointer, k == reflect.Slice, k == reflect.Map:
			count(of.Elem())
		case k == reflect.Struct && !seen[of]:
			seen[of] = true
			for i := range of.NumField() {
				got++
				count(of.Field(i).Type)
			}
		}
	}
	count(reflect.TypeFor[Command]())
	if want := 273; got != want {
		t.Errorf("%d fields, want %d: tell Command.Level and ofLevelTwo of the new ones, then count them here", got, want)
	}
}

func TestNobodyIsAdmittedBelowTheLevel(t *testing.T) {
	for reads, want := range []Code{TooOld, TooOld, Done, Done} {
		c, m := founded(t, 2)
		c.reads(2, m[0])
		c.reads(5, m[1])
		c.want(Done, m[0], Command{Roster: &RosterChange{c.gone(m[1], m[0])}})
		fresh := newMember(t, 3)
		for box, cmd := range map[ident.BoxID]Command{m[1].id(): c.admitAgain(m[0], m[1]), fresh.id(): c.admit(m[0], fresh)} {
			cmd.Admit.Reads = uint64(reads)
			c.want(want, m[0], cmd)
			if got := c.view().BoxSettings(box).Reads; want == Done && got != uint64(reads) {
				t.Errorf("reads %d, want %d", got, reads)
			}
		}
	}
}

func TestWhoKeepsTheLevelDown(t *testing.T) {
	c, m := founded(t, 3)
	c.reads(2, m[0], m[1])
	if v := c.view(); len(v.Behind(1)) != 0 || len(v.Behind(2)) != 1 || v.Behind(2)[0].ID != m[2].id() || v.Ripe() {
		t.Errorf("behind: %v; ripe: %v", v.Behind(2), v.Ripe())
	}
	c.want(Done, m[0], Command{Roster: &RosterChange{c.gone(m[2], m[0], m[1])}})
	if v := c.view(); len(v.Behind(2)) != 0 || !v.Ripe() || v.Level() != 1 {
		t.Errorf("behind: %v; ripe: %v; level %d", v.Behind(2), v.Ripe(), v.Level())
	}
}

func TestABranchBringsWhatTheOthersRead(t *testing.T) {
	for level, spaces := range map[uint64]string{1: "a | a", 2: "a b3 c1 link1(look) | a b3 for1"} {
		c, m := founded(t, 1)
		branch := c.parts()
		c.reads(level, m...)
		branch.reads(2, m...)
		branch.tell(sharing)
		branch.want(Done, m[0], Command{SetBox: &SetBox{BoxSettings{
			Reads: 2, Refuses: []ident.AccountID{idOf("a")}, Room: map[ident.AccountID]int64{idOf("b"): 5}, Hides: []ident.ShardID{siteID}, GivenHolds: true,
		}}})
		c.merge(m[0], branch, true)
		want := branch.view().BoxSettings(m[0].id())
		if level == 1 {
			want = BoxSettings{Reads: 1, Refuses: want.Refuses}
		} else {
			want.Refusals = c.view().BoxSettings(m[0].id()).Refusals // notices begin again
		}
		if d := cmp.Diff(want, c.view().BoxSettings(m[0].id())); d != "" {
			t.Error(d)
		}
		if got := c.shown(albumID) + " | " + c.shown(siteID); got != spaces {
			t.Errorf("level %d: got %q, want %q", level, got, spaces)
		}
	}
}
