package catalog

import "testing"

// newScansSpace returns a space with the file a/scans/old/x, in which leaveOut has been applied to a/scans.
func newScansSpace(t *testing.T, level uint64, leaveOut func(*testSpace)) *testSpace {
	s := newTestSpace(t)
	s.level = level
	for _, dir := range []string{"a", "a/scans", "a/scans/old"} {
		s.mkdir(dir)
	}
	s.put("a/scans/old/x", "x")
	leaveOut(s)
	return s
}

func (s *testSpace) switchOff(dir string, value []byte) {
	op := s.propsOp(dir, "")
	op.DeadProps = map[string][]byte{}
	if value != nil {
		op.DeadProps[notInPhotosProp] = value
	}
	s.mustApply(ann, op)
}

func (s *testSpace) isSwitchedOff(dir string) bool {
	return s.stat(dir).DeadProps[notInPhotosProp] != nil
}

func (s *testSpace) remove(path string) {
	s.now++
	s.mustApply(ann, s.removeOp(path))
}

func TestLeftOut_SurvivesWhateverRecreatesTheDirectory(t *testing.T) {
	restrictions := map[string]func(*testSpace){
		"switch":   func(s *testSpace) { s.switchOff("a/scans", []byte("1")) },
		".nomedia": func(s *testSpace) { s.put("a/scans/.NoMedia", "") },
		"none":     func(*testSpace) {},
		"a member's .nomedia": func(s *testSpace) {
			op := s.putOp("a/scans/.nomedia", "")
			op.DeadProps = map[string][]byte{addedByProp: []byte("member")}
			s.mustApply(bob, op)
		},
	}
	lateWrite := func(op func(*testSpace) Op) func(*testSpace) {
		return func(s *testSpace) {
			late := op(s)
			s.remove("a")
			s.mustApply(bob, late)
		}
	}
	recreations := map[string]func(*testSpace){
		"restore": func(s *testSpace) {
			file := s.stat("a/scans/old/x")
			s.remove("a/scans/old/x")
			s.remove("a/scans")
			announced := s.view().ListTrash("", 2)
			s.mustApply(ann, Op{Kind: Restore, Node: file.Node})
			for _, row := range announced {
				if row.StaysLeftOut != s.isSwitchedOff("a/scans") {
					s.t.Errorf("the trash says that %s stays left out: %t", row.Path, row.StaysLeftOut)
				}
			}
		},
		"late edit":      lateWrite(func(s *testSpace) Op { return s.putOp("a/scans/old/x", "edited") }),
		"late upload":    lateWrite(func(s *testSpace) Op { return s.putOp("a/scans/y", "y") }),
		"late directory": lateWrite(func(s *testSpace) Op { return s.mkdirOp("a/scans/new") }),
		"sync app": func(s *testSpace) {
			s.remove("a/scans")
			s.mkdir("a/scans")
		},
		"sync app, after the parent was removed twice": func(s *testSpace) {
			for range 2 {
				s.remove("a")
				s.mkdir("a")
			}
			s.mkdir("a/scans")
		},
	}
	for restriction, leaveOut := range restrictions {
		for recreation, recreate := range recreations {
			for _, level := range []uint64{5, 6} {
				s := newScansSpace(t, level, leaveOut)
				recreate(s)
				want := level == 6 && (restriction == "switch" || restriction == ".nomedia")
				if got := s.isSwitchedOff("a/scans"); got != want || s.isSwitchedOff("a") {
					t.Errorf("level %d, restriction %s, %s: left out is %t, want %t", level, restriction, recreation, got, want)
				}
				for range s.state.Scan([]byte{tableRemovedDirs}, nil) {
					if level < 6 {
						t.Errorf("%s stores a row of level 6 at level %d", recreation, level)
					}
				}
				checkInvariants(t, s.view())
			}
		}
	}
}

func TestLeftOut_EndsWithTheOwnersDecision(t *testing.T) {
	for name, decide := range map[string]func(*testSpace){
		"switched on again": func(s *testSpace) {
			s.mkdir("a/scans")
			s.switchOff("a/scans", nil)
			s.remove("a/scans")
		},
		"restored elsewhere": func(s *testSpace) {
			s.mustApply(ann, Op{Kind: Restore, Node: s.view().ListTrash("", 1)[0].Entry.Node, ToName: "elsewhere"})
		},
		"deleted permanently": func(s *testSpace) {
			s.mustApply(ann, Op{Kind: Purge, PurgeRefs: []TrashRef{s.view().ListTrash("", 1)[0].Ref()}})
		},
	} {
		s := newScansSpace(t, 6, func(s *testSpace) { s.switchOff("a/scans", []byte("1")) })
		s.remove("a/scans")
		decide(s)
		s.mkdir("a/scans")
		if s.isSwitchedOff("a/scans") {
			t.Errorf("%s: the new directory is left out", name)
		}
	}
}

func TestLeftOut_CoversADirectoryRemovedBeforeTheUpgrade(t *testing.T) {
	for _, removed := range []string{"a/scans", "a"} {
		s := newScansSpace(t, 5, func(s *testSpace) { s.switchOff("a/scans", []byte("1")) })
		s.remove(removed)
		s.level = 6
		if removed == "a" {
			s.mkdir("a")
		}
		s.mkdir("a/scans")
		if !s.isSwitchedOff("a/scans") || s.isSwitchedOff("a") {
			t.Errorf("after the removal of %s at level 5, a/scans must be the only directory that is left out", removed)
		}
		checkInvariants(t, s.view())
	}
}
