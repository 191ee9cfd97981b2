package circlestate

import (
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/ident"
)

func (c *testCircle) setSupportedLevel(level uint64, boxes ...testMember) {
	c.t.Helper()
	for _, b := range boxes {
		c.applyExpect(Done, b, Command{SetBoxSettings: &SetBoxSettings{BoxSettings{SupportedLevel: level}}})
	}
}

// level2Commands returns one command of each kind that level 2 introduced, and one for each place
// in which a level 2 field can occur.
func level2Commands(m testMember) []Command {
	history, person := &BranchHistory{IfLastChangeID: 1, ChangeIDs: ChangeHistory{2}}, m.newAccount()
	list := []Command{
		{SetMember: &SetMember{siteID, m.account, PermissionAdd, history, false}},
		{SetOwner: &SetOwner{siteID, m.account, history}},
		{SoftDeleteSpace: &SoftDeleteSpace{siteID, true, history}},
		{PurgeSpace: &PurgeSpace{siteID, 1}},
		{SetSite: &SetSite{siteID, 1, Site{SiteAudience: AudienceLinkHolders, Domains: []string{"eggs.example"}}, history}},
		{PutShareLink: &PutShareLink{ShareLink{KeyHash: [32]byte{1}, Space: siteID, CatalogNodeID: [16]byte{1}, AllowView: true, CreatedBy: m.account}, 1, history}},
		{DropShareLink: &DropShareLink{siteID, [32]byte{1}}},
		{MarkEvictionNoticeRead: &MarkEvictionNoticeRead{m.boxID(), m.account}},
		{ResetKeeperPassword: &ResetKeeperPassword{Account: m.account, PasswordRecord: []byte{1}, NewPublicKey: unrelatedPublicKey(), SealedKey: []byte{1}}},
		{DropPetition: &DropPetition{Account: m.account}},
		{SignPetition: &SignPetition{AwaitedInheritanceDueAt: 1}},
		{ChooseSplitSide: &ChooseSplitSide{SideChoice{Account: m.account, ChosenSide: StayOnBothSides}}},
		{AdvanceLeaveTimer: &AdvanceLeaveTimer{Account: m.account, ElapsedMillis: 1}},
		{UpdatePendingMerge: &UpdatePendingMerge{Step: MergeStepFreeze, Ticket: "t"}},
		{MergeCircle: &MergeCircle{JoiningCircleID: "0123456789abcdef0123456789abcdef", BundlePartCount: 1}},
		{AdmitBox: &AdmitBox{SupportedLevel: 2}},
		{AdvanceEvictionNotice: &AdvanceEvictionNotice{m.account, 1, 1}},
		{MarkSpaceLost: &MarkSpaceLost{siteID, 1, true, []ident.BoxID{m.boxID()}}},
		{ResetLostSpace: &ResetLostSpace{siteID, 1, m.boxID(), 2}},
		{SetBoxSettings: &SetBoxSettings{BoxSettings{EvictionNotices: map[ident.AccountID]EvictionNotice{m.account: {}}}}},
		{SetBoxSettings: &SetBoxSettings{BoxSettings{AccountQuotas: map[ident.AccountID]int64{m.account: 0}}}},
		{SetBoxSettings: &SetBoxSettings{BoxSettings{HiddenSites: []ident.ShardID{7}}}},
		{SetBoxSettings: &SetBoxSettings{BoxSettings{IsQuotaConfirmed: true}}},
	}
	for _, s := range []Space{{Members: []SpaceMember{{Account: accountIDOf("b"), Permission: PermissionView}}}, {DeletedAt: 1}, {Site: &Site{}}, {IsSharedFolder: true}} {
		s.ID, s.Name, s.OwnerID = 7, "eggs", m.account
		n := &SpaceSpec{s, m.spaceSpec().Replicas}
		list = append(list, Command{CreateSpace: n}, Command{UpdateSpace: &UpdateSpace{Space: s}},
			Command{CreateCircle: &CreateCircle{Account: person, Space: &s}}, Command{AdmitBox: &AdmitBox{Account: &person, Space: n}},
			Command{PutAccount: &PutAccount{Account: person, Space: n}}, Command{UseInvite: &UseInvite{Account: person, Space: n}})
	}
	return list
}

func TestApply_RejectsLevel2CommandsAtLevel1(t *testing.T) {
	c, m := newCircleWithMembers(t, 2)
	c.setSupportedLevel(2, m[0])
	for i, cmd := range level2Commands(m[0]) {
		if out := c.apply(m[0], cmd); cmd.RequiredLevel() != 2 || out.Code != CircleLevelTooLow && (cmd.SignPetition == nil || out.Code != Invalid) {
			t.Errorf("command %d: level %d, %q", i, cmd.RequiredLevel(), out.Code)
		}
	}
}

func TestReviewCredential_NeedsLevelThree(t *testing.T) {
	c, m := newCircleWithMembers(t, 2)
	c.setSupportedLevel(2, m...)
	if out := c.apply(m[0], Command{ReviewCredential: &ReviewCredential{Ref: CredentialRef{Kind: CredAccount, Account: m[0].account}, Reviewer: m[0].account}}); out.Code != CircleLevelTooLow {
		t.Errorf("got %q, want %q", out.Code, CircleLevelTooLow)
	}
}

func TestTrafficCap_NeedsLevelFour(t *testing.T) {
	c, m := newCircleWithMembers(t, 2)
	c.setSupportedLevel(3, m...)
	settings := BoxSettings{SupportedLevel: 4, TrafficCap: TrafficCap{MonthlyBytes: 1e9, ResetDay: 1}}
	if out := c.apply(m[0], Command{SetBoxSettings: &SetBoxSettings{settings}}); out.Code != CircleLevelTooLow {
		t.Errorf("got %q, want %q", out.Code, CircleLevelTooLow)
	}
}

// This test counts the fields of Command at any depth, so that whoever adds a field must also
// declare which format level (version of the data formats) it requires.
func TestCommand_EveryFieldHasLevel(t *testing.T) {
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
	if want := 444; got != want {
		t.Errorf("%d fields, want %d: tell Command.Level and ofLevelTwo of the new ones, then count them here", got, want)
	}
}

func TestAdmitBox_RejectsBoxBelowCircleLevel(t *testing.T) {
	for reads, want := range []ResultCode{BoxTooOld, BoxTooOld, Done, Done} {
		c, m := newCircleWithMembers(t, 2)
		c.setSupportedLevel(2, m[0])
		c.setSupportedLevel(5, m[1])
		c.applyExpect(Done, m[0], Command{RosterChange: &RosterChange{c.lostBoxChange(m[1], m[0])}})
		fresh := newTestMember(t, 3)
		for box, cmd := range map[ident.BoxID]Command{m[1].boxID(): c.readmitCommand(m[0], m[1]), fresh.boxID(): c.admitCommand(m[0], fresh)} {
			cmd.AdmitBox.SupportedLevel = uint64(reads)
			c.applyExpect(want, m[0], cmd)
			if got := c.view().BoxSettings(box).SupportedLevel; want == Done && got != uint64(reads) {
				t.Errorf("reads %d, want %d", got, reads)
			}
		}
	}
}

func TestBoxesBelowLevel_ListsOldBoxes(t *testing.T) {
	c, m := newCircleWithMembers(t, 3)
	c.setSupportedLevel(2, m[0], m[1])
	if v := c.view(); len(v.BoxesBelowLevel(1)) != 0 || len(v.BoxesBelowLevel(2)) != 1 || v.BoxesBelowLevel(2)[0].ID != m[2].boxID() || v.CanRaiseLevel() {
		t.Errorf("behind: %v; ripe: %v", v.BoxesBelowLevel(2), v.CanRaiseLevel())
	}
	c.applyExpect(Done, m[0], Command{RosterChange: &RosterChange{c.lostBoxChange(m[2], m[0], m[1])}})
	if v := c.view(); len(v.BoxesBelowLevel(2)) != 0 || !v.CanRaiseLevel() || v.FormatLevel() != 1 {
		t.Errorf("behind: %v; ripe: %v; level %d", v.BoxesBelowLevel(2), v.CanRaiseLevel(), v.FormatLevel())
	}
}

func TestBranchCommands_RespectTargetLevel(t *testing.T) {
	for level, spaces := range map[uint64]string{1: "a | a", 2: "a b3 c1 link1(look) | a b3 for1"} {
		c, m := newCircleWithMembers(t, 1)
		branch := c.fork()
		c.setSupportedLevel(level, m...)
		branch.setSupportedLevel(2, m...)
		branch.runScenario(baseSharingScenario)
		branch.applyExpect(Done, m[0], Command{SetBoxSettings: &SetBoxSettings{BoxSettings{
			SupportedLevel: 2, RefusedAccounts: []ident.AccountID{accountIDOf("a")}, AccountQuotas: map[ident.AccountID]int64{accountIDOf("b"): 5}, HiddenSites: []ident.ShardID{siteID}, IsQuotaConfirmed: true,
		}}})
		c.mergeBranch(m[0], branch, true)
		want := branch.view().BoxSettings(m[0].boxID())
		if level == 1 {
			want = BoxSettings{SupportedLevel: 1, RefusedAccounts: want.RefusedAccounts}
		} else {
			want.EvictionNotices = c.view().BoxSettings(m[0].boxID()).EvictionNotices // eviction notices are not merged; their notice periods restart
		}
		if d := cmp.Diff(want, c.view().BoxSettings(m[0].boxID())); d != "" {
			t.Error(d)
		}
		if got := c.describeSpace(albumID) + " | " + c.describeSpace(siteID); got != spaces {
			t.Errorf("level %d: got %q, want %q", level, got, spaces)
		}
	}
}
