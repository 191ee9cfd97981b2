package circlestate

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/ident"
)

// shareChosen returns the command that shares some folders of the library of user a.
func shareChosen(user string, folders LibraryFolders) Command {
	c := shareLibrary(user, 0)
	c.SetShareMembers.Members[0].Folders = &folders
	return c
}

func (s side) wantLibraries(want map[string]*LibraryFolders) {
	s.t.Helper()
	got := map[string]*LibraryFolders{}
	for _, l := range s.view().Libraries() {
		got[string(l.Member.Account[:1])] = l.Member.Folders
	}
	if d := cmp.Diff(want, got); d != "" {
		s.t.Error(d)
	}
}

func TestLibraryFolders_NeedLevelFive(t *testing.T) {
	s := newFullCircle(t, 4)
	s.applyExpect(CircleLevelTooLow, s.by, shareChosen("b", LibraryFolders{}))
	s.upgrade(5)
	s.do(shareChosen("b", LibraryFolders{}))
	s.wantLibraries(map[string]*LibraryFolders{"b": {}}) // a choice of nothing must not decode as "all"
}

func TestLibraryFolders_RejectsInvalidChoices(t *testing.T) {
	inFolder := shareChosen("b", LibraryFolders{})
	inFolder.SetShareMembers.Folder = testFolder
	tooMany := shareChosen("b", LibraryFolders{IDs: make([][16]byte, MaxLibraryFolders+1)})
	for _, c := range []Command{inFolder, tooMany, shareChosen("b", LibraryFolders{IsAll: true, Names: []string{"Photos"}})} {
		if c.SetShareMembers.check() == nil {
			t.Errorf("%+v is valid", c.SetShareMembers)
		}
	}
}

func TestLibraryFolders_MergeKeepsWhatBothAllow(t *testing.T) {
	base, all := newFullCircle(t, 5), LibraryFolders{IsAll: true}
	base.do(shareLibrary("b", 0), shareLibrary("c", 0), shareLibrary("d", 0), shareLibrary("e", 0))
	left := LibraryFolders{IDs: [][16]byte{{1}, {2}}, Names: []string{"Photos", "DCIM"}}
	right := LibraryFolders{IDs: [][16]byte{{2}, {3}}, Names: []string{"Photos"}}
	for _, k := range mergeKinds {
		for _, isSwapped := range []bool{false, true} {
			target, source := k.diverge(t, base)
			first, second := target, source
			if isSwapped {
				first, second = source, target
			}
			first.do(shareChosen("b", left), shareChosen("c", left), shareChosen("d", left), shareChosen("e", left))
			second.do(shareChosen("b", right), shareChosen("c", all), shareLibrary("d", 7))
			k.merge(target, source)
			target.wantLibraries(map[string]*LibraryFolders{"b": {IDs: [][16]byte{{2}}, Names: []string{"Photos"}}, "c": &left, "d": &left, "e": &left})
		}
	}
}

func TestLibraryFolders_MergeIntoAnOlderCircleEndsALimitedShare(t *testing.T) {
	base := newFullCircle(t, 4)
	base.do(shareLibrary("b", 0), shareLibrary("c", 0))
	target, source := takeOver(base, t, true)
	source.upgrade(5)
	source.do(shareChosen("b", LibraryFolders{Names: []string{"Photos"}}), shareChosen("c", LibraryFolders{IsAll: true}))
	target.readmit(source.by)
	target.mergeBack(source)
	target.wantLibraries(map[string]*LibraryFolders{"c": nil})
}

func TestLibraryFolders_AddedAtAStolenBoxAreReviewed(t *testing.T) {
	c, m, _ := newCircleWithKeepers(t, 3)
	s, stolen := side{c, m[0], m}, side{c, m[2], m}
	s.upgrade(5)
	s.run("person a, person b, person c")
	two := LibraryFolders{IDs: [][16]byte{{1}, {2}}}
	s.do(shareChosen("b", two), shareChosen("c", two))
	stolen.do(shareChosen("b", LibraryFolders{IDs: [][16]byte{{1}}}), shareChosen("c", LibraryFolders{IDs: [][16]byte{{1}, {3}}}))
	c.declareStolen(m[2], m[0], m[1])
	var reviewed []string
	for _, o := range s.view().ExposedCredentials() {
		if _, member, ok := s.view().ShareOfCredential(o.Ref); ok {
			reviewed = append(reviewed, string(member[:1]))
		}
	}
	if !slices.Equal(reviewed, []string{"c"}) {
		t.Errorf("the rights of %q are reviewed, want only c", reviewed)
	}
}

func TestLibraryFolders_PauseAfterALossOfTheFileList(t *testing.T) {
	damage := func(s side, space ident.ShardID) {
		s.do(Command{LogEvent: DataLossEvent{Space: space}.ToEvent()})
	}
	restart := func(s side, space ident.ShardID) {
		p, _ := s.view().Placement(space)
		s.do(Command{MarkSpaceLost: &MarkSpaceLost{Space: space, IfVersion: p.ModifiedAtIndex}})
		p, _ = s.view().Placement(space)
		s.do(Command{ResetLostSpace: &ResetLostSpace{space, p.ModifiedAtIndex, s.by.boxID(), p.NextReplicaID}})
	}
	for _, lose := range []func(side, ident.ShardID){damage, restart} {
		for level, want := range map[uint64]*LibraryFolders{4: nil, 5: {IsPaused: true}, 6: {IsPaused: true, BeforePause: &LibraryFolders{IsAll: true}}} {
			s := newFullCircle(t, level)
			s.do(shareLibrary("b", 0), shareLibrary("c", 7))
			lose(s, otherAlbumID)
			s.wantLibraries(map[string]*LibraryFolders{"b": nil, "c": nil})
			lose(s, personalSpaceID)
			s.wantLibraries(map[string]*LibraryFolders{"b": want, "c": want})
		}
	}
}

func TestLibraryFolders_PauseSurvivesAMerge(t *testing.T) {
	base := newFullCircle(t, 5)
	base.do(shareLibrary("b", 0), shareLibrary("c", 0))
	for _, k := range mergeKinds {
		target, source := k.diverge(t, base)
		source.do(Command{LogEvent: DataLossEvent{Space: personalSpaceID}.ToEvent()})
		target.do(shareChosen("b", LibraryFolders{Names: []string{"Photos"}}))
		k.merge(target, source)
		target.wantLibraries(map[string]*LibraryFolders{"b": {IsPaused: true}, "c": {IsPaused: true}})
	}
}

func TestLibraryFolders_PauseKeepsTheChoiceFromLevelSix(t *testing.T) {
	both, one := LibraryFolders{Names: []string{"Photos", "DCIM"}}, LibraryFolders{Names: []string{"Photos"}}
	loss := Command{LogEvent: DataLossEvent{Space: personalSpaceID}.ToEvent()}
	old := newFullCircle(t, 5)
	old.applyExpect(CircleLevelTooLow, old.by, shareChosen("b", LibraryFolders{IsPaused: true, BeforePause: &one}))
	old.do(shareChosen("b", both))
	target, source := takeOver(old, t, true)
	source.upgrade(6)
	source.do(loss)
	target.readmit(source.by)
	target.mergeBack(source)
	target.wantLibraries(map[string]*LibraryFolders{"b": {IsPaused: true}})

	base := newFullCircle(t, 6)
	base.do(shareChosen("b", both), shareChosen("c", both))
	for _, k := range mergeKinds {
		target, source := k.diverge(t, base)
		source.do(source.view().PauseLibraryCommands()...)
		source.do(loss)
		target.do(shareChosen("b", one))
		k.merge(target, source)
		target.wantLibraries(map[string]*LibraryFolders{"b": {IsPaused: true, BeforePause: &one}, "c": {IsPaused: true, BeforePause: &both}})
	}
}
