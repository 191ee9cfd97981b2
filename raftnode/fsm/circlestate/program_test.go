package circlestate

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func testProgram() *Program {
	return &Program{Image: "sha256:" + strings.Repeat("a", 64), Port: 80, MemoryMiB: 256, DiskMiB: 512, Volumes: []string{"/data"}}
}

func (s side) editProgram(edit func(*Program)) Command {
	return s.editSite(serviceID, func(site *Site) {
		if site.Service.Program == nil {
			site.Service.Program = testProgram()
		}
		edit(site.Service.Program)
	})
}

// setProgram stores new secrets, and then a program with the given port that names them.
func (s side) setProgram(port int) {
	id := fmt.Sprintf("%016x", port)
	s.do(putValue("value/"+ProgramSecretsDir(serviceID)+"/"+id, fmt.Sprint("secret ", port)))
	s.do(s.editProgram(func(p *Program) { p.Port, p.SecretsID, p.GoBack = port, id, GoBack{Snapshot: 7, RequestID: id} }))
}

// describeProgram returns the port, the secrets and whether the program is stopped or must go back.
func (s side) describeProgram() string {
	p := s.space(serviceID).Program()
	if p == nil {
		return "none"
	}
	secrets, _ := s.view().SealedValue("value/" + ProgramSecretsDir(serviceID) + "/" + p.SecretsID)
	return fmt.Sprintf("%d, %s", p.Port, secrets.Value) + map[bool]string{true: ", stopped"}[p.IsStopped] + map[bool]string{true: ", goes back"}[p.GoBack != GoBack{}]
}

func TestProgram_CheckNamesTheSetting(t *testing.T) {
	for i, tc := range []struct {
		want string
		edit func(*Program)
	}{
		{"", func(p *Program) {
			p.Volumes, p.Args = []string{"/data", "/data2", "/system", "/my files"}, []string{"", "a\nb"}
			p.Env = []Variable{{Name: "GITEA__log.console-x__MODE", Value: "line\nline"}, {Name: "KEY", IsSecret: true}}
		}},
		{"image", func(p *Program) { p.Image = "sha256:../x" }},
		{"image", func(p *Program) { p.SecretsID = "../../mail" }},
		{"image", func(p *Program) { p.ImageName = "\xff" }},
		{"port", func(p *Program) { p.Port = 65536 }},
		{"memory", func(p *Program) { p.MemoryMiB = -1 }},
		{"disk", func(p *Program) { p.DiskMiB = 4097 }},
		{"argument", func(p *Program) { p.Args = []string{"a\x00"} }},
		{"size", func(p *Program) { p.Args = []string{strings.Repeat("a", MaxProgramSize)} }},
		{"volume", func(p *Program) { p.Volumes = []string{"data"} }},
		{"volume", func(p *Program) { p.Volumes = []string{"/"} }},
		{"volume", func(p *Program) { p.Volumes = []string{"/a/../b"} }},
		{"volume", func(p *Program) { p.Volumes = []string{"/proc"} }},
		{"volume", func(p *Program) { p.Volumes = []string{"/a", "/a"} }},
		{"volume", func(p *Program) { p.Volumes = []string{"/a/b", "/a"} }},
		{"variable", func(p *Program) { p.Env = []Variable{{Name: "A"}, {Name: "A"}} }},
		{"variable", func(p *Program) { p.Env = []Variable{{Name: "A=B"}} }},
		{"variable", func(p *Program) { p.Env = []Variable{{Name: "A\u00a0"}} }},
		{"variable", func(p *Program) { p.Env = []Variable{{Name: "A", Value: "plain", IsSecret: true}} }},
	} {
		p, got := testProgram(), ""
		tc.edit(p)
		if e, ok := errors.AsType[*ProgramError]((&Service{Program: p}).check()); ok {
			got = e.Setting
		}
		if got != tc.want {
			t.Errorf("case %d: the invalid setting is %q, want %q", i, got, tc.want)
		}
	}
}

func TestProgram_StaysOutOfCircleWithOlderBox(t *testing.T) {
	old, branch := newFullCircle(t, 3).fork(t)
	if out := old.apply(old.by, old.editProgram(func(*Program) {})); out.Code != CircleLevelTooLow {
		t.Errorf("a program at level 3: %s", out.Code)
	}
	branch.upgrade(4)
	branch.setProgram(1)
	if old.mergeBranch(branch.by, branch.testCircle, true); old.describeProgram() != "none" || !BranchNeedsUpgrade(branch.view(), old.view()) {
		t.Errorf("the merge brought the program %s, or would discard the branch", old.describeProgram())
	}
	old.upgrade(4)
	if old.mergeBranch(branch.by, branch.testCircle, true); old.describeProgram() != "1, secret 1" {
		t.Errorf("after the upgrade: %s", old.describeProgram())
	}
}

func TestBranchMerge_KeepsProgramWithItsSecrets(t *testing.T) {
	base := newFullCircle(t, 4)
	for _, tc := range []struct {
		name                  string
		common, target, other int // the ports that are set; zero for no change
		isRotated             bool
		want                  string
	}{
		{"installed in the branch", 0, 0, 3, false, "3, secret 3"},
		{"changed in the branch", 1, 0, 3, false, "3, secret 3"},
		{"changed in the circle", 1, 2, 0, false, "2, secret 2, goes back"},
		{"changed in both", 1, 2, 3, false, "2, secret 2"},
		{"changed with an unknown key", 1, 0, 3, true, "1, secret 1"},
		{"installed with an unknown key", 0, 0, 3, true, "3, , stopped"},
	} {
		common, _ := base.fork(t)
		if tc.common != 0 {
			common.setProgram(tc.common)
		}
		target, source := common.fork(t)
		if tc.isRotated {
			source.do(putValue("ring/secret/2", "ring"))
		}
		for i, s := range []side{target, source} {
			if port := []int{tc.target, tc.other}[i]; port != 0 {
				s.setProgram(port)
			}
		}
		if target.mergeBranch(source.by, source.testCircle, true); target.describeProgram() != tc.want {
			t.Errorf("%s: %q, want %q", tc.name, target.describeProgram(), tc.want)
		}
	}
}

func TestBranchMerge_KeepsTheReplacedSecretsOfAProgram(t *testing.T) {
	common, _ := newFullCircle(t, 5).fork(t)
	common.setProgram(1)
	target, source := common.fork(t)
	source.setProgram(2)
	source.setProgram(3)
	target.mergeBranch(source.by, source.testCircle, true)
	if got := target.view().SealedValueNames("value/" + ProgramSecretsDir(serviceID)); len(got) != 3 {
		t.Errorf("the merged circle has the secrets %q, want those of all three versions", got)
	}
}

func TestBranchMerge_KeepsTheSecretsOfTheProgramThatLoses(t *testing.T) {
	common, _ := newFullCircle(t, 5).fork(t)
	common.setProgram(1)
	target, source := common.fork(t)
	target.setProgram(2)
	source.setProgram(3)
	target.mergeBranch(source.by, source.testCircle, true)
	if got := target.view().SealedValueNames("value/" + ProgramSecretsDir(serviceID)); len(got) != 3 {
		t.Errorf("the merged circle has the secrets %q, want those of all three versions", got)
	}
}

func TestBranchMerge_KeepsARequestToGoBackThatMayBePending(t *testing.T) {
	request := GoBack{Snapshot: 7, RequestID: "request", SnapshotTime: 1000, Sequence: 1}
	goBack := func(p *Program) { p.GoBack = request }
	stopAndGoBack := func(p *Program) {
		p.IsStopped = true
		p.GoBack = request
	}
	addMemory := func(p *Program) { p.MemoryMiB++ }
	keep := func(*Program) {}
	base := newFullCircle(t, 5)
	for _, tc := range []struct {
		name                   string
		common, target, source func(*Program)
		want                   GoBack
	}{
		{"before the histories diverged", stopAndGoBack, keep, addMemory, request},
		{"in the circle", keep, goBack, addMemory, request},
		{"in the branch, while stopped", keep, keep, stopAndGoBack, request},
		{"in the branch, which has carried it out", keep, keep, goBack, GoBack{}},
	} {
		common, _ := base.fork(t)
		common.do(common.editProgram(tc.common))
		target, source := common.fork(t)
		target.do(target.editProgram(tc.target))
		source.do(source.editProgram(tc.source))
		target.mergeBranch(source.by, source.testCircle, true)
		if got := target.space(serviceID).Program().GoBack; got != tc.want {
			t.Errorf("%s: the request is %+v", tc.name, got)
		}
	}
	old := newFullCircle(t, 4)
	old.applyExpect(CircleLevelTooLow, old.by, old.editProgram(goBack))
}

func TestSplit_StopsProgramOnSideThatLeaves(t *testing.T) {
	base := newFullCircle(t, 4)
	base.setProgram(1)
	stayed, left := base.split(t)
	if a, b := stayed.describeProgram(), left.describeProgram(); a != "1, secret 1, goes back" || b != "1, secret 1, stopped, goes back" {
		t.Errorf("the old circle has %q, and the new one %q", a, b)
	}
	if stayed.admit(left); stayed.space(serviceID).Program().IsStopped {
		t.Error("the reunion stopped the program")
	}
}

func TestSplit_KeepsProgramOfUserWhoLeaves(t *testing.T) {
	base, leaver := newFullCircle(t, 4), newTestMember(t, 77).account
	base.setProgram(1)
	base.do(Command{PutAccount: &PutAccount{Account: Account{ID: leaver, LoginName: "leaver"}}})
	base.do(Command{SetOwner: &SetOwner{Space: serviceID, NewOwnerID: leaver}}, Command{SetMember: &SetMember{Space: serviceID, Account: accountIDOf("a")}})
	s, _ := base.split(t)
	s.do(Command{ChooseSplitSide: &ChooseSplitSide{SideChoice{Account: leaver, SplitRosterRev: s.view().CircleSplits()[0].RosterRev, ChosenSide: StayOnOtherSide, ChosenAt: 1}}})
	for choice, ok := s.view().SideChoice(leaver); ok; choice, ok = s.view().SideChoice(leaver) {
		s.do(Command{AdvanceLeaveTimer: &AdvanceLeaveTimer{leaver, choice.Version, MaxLeaveTimerStepMillis}})
	}
	if !slices.ContainsFunc(s.view().OrphanedSpaces(), Space.IsService) || s.describeProgram() != "1, secret 1, goes back" {
		t.Errorf("the service is %+v", s.space(serviceID))
	}
}

func TestTheft_QueuesProgramForReviewAndEndsItsClientSecret(t *testing.T) {
	for _, isChangedThere := range []bool{false, true} {
		c, m := newCircleWithService(t, 4)
		setProgram := func(at testMember, port int) {
			s, _ := c.view().Space(siteID)
			s.Site.Service.Program = testProgram()
			s.Program().Port = port
			c.applyExpect(Done, at, Command{SetSite: &SetSite{Space: siteID, IfVersion: s.ModifiedAtIndex, Site: *s.Site}})
		}
		setProgram(m[0], 1)
		setProgram(m[2], map[bool]int{false: 1, true: 2}[isChangedThere])
		setProgram(m[0], 3)
		c.setClientSecret(m[2], 1)
		c.setClientSecret(m[0], 2)
		c.declareStolen(m[2], m[0], m[1])
		var found []CredentialOrigin
		for _, o := range c.view().ExposedCredentials() {
			if o.Ref.Kind == CredProgram {
				found = append(found, o)
			}
		}
		if s, _ := c.view().Space(siteID); len(found) != 1 || (found[0].CreatedAt != 0) != isChangedThere || c.clientSecret() != 0 || s.Program().IsStopped {
			t.Fatalf("changed there: %t; to review: %+v; service: %+v", isChangedThere, found, s.Site.Service)
		}
		review := Command{ReviewCredential: &ReviewCredential{found[0].Ref, m[0].account, isChangedThere}}
		c.applyExpect(Done, m[0], review)
		c.applyExpect(NotFound, m[0], review)
		if s, _ := c.view().Space(siteID); s.Program().IsStopped != isChangedThere {
			t.Errorf("revoked: %t; program: %+v", isChangedThere, s.Program())
		}
	}
}

func TestPurgeSpace_DeletesSecretsOfProgram(t *testing.T) {
	s := newFullCircle(t, 4)
	before := (&txn{View: s.view()}).readSealedTotals()
	s.setProgram(1)
	s.do(Command{SoftDeleteSpace: &SoftDeleteSpace{Space: serviceID}})
	if got := s.describeProgram(); got != "1, secret 1, goes back" {
		t.Errorf("the removed service has %q", got)
	}
	s.do(Command{PurgeSpace: &PurgeSpace{serviceID, s.space(serviceID).ModifiedAtIndex}})
	if after := (&txn{View: s.view()}).readSealedTotals(); after != before || s.view().has(programRef(serviceID, s.by.boxID()).key()) {
		t.Errorf("sealed values %+v, want %+v; or an origin is left", after, before)
	}
}
