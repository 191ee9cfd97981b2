//go:build !race || long

package catalog

import "testing"

func switchOffScans(s *testSpace) { s.switchOff("a/scans", []byte("1")) }

func TestLeftOut_SurvivesARepair(t *testing.T) {
	for _, level := range []uint64{5, 6} {
		s := newScansSpace(t, level, switchOffScans)
		s.remove("a/scans")
		rows := func() [][]byte { return s.view().firstKeys([]byte{tableRemovedDirs}, nil, 10) }
		for _, key := range rows() {
			s.state.Delete(key)
			s.state.Delete(expiryKey(s.view().readMeta().CatalogTime+RetentionPeriod, key))
		}
		Repair(s.state, repairWriteID, s.now)
		checkInvariants(t, s.view())
		s.mkdir("a/scans")
		if got := s.isSwitchedOff("a/scans"); got != (level == 6) || (level == 5 && rows() != nil) {
			t.Errorf("level %d: left out is %t, with %d rows", level, got, len(rows()))
		}
	}
}

// The two sides of a branch merge each get a part of the steps after which a new a/scans is left out.
func TestLeftOut_SurvivesABranchMerge(t *testing.T) {
	nothing := func(*testSpace) {}
	remove := func(path string) func(*testSpace) { return func(s *testSpace) { s.remove(path) } }
	both := func(first, second func(*testSpace)) func(*testSpace) {
		return func(s *testSpace) { first(s); second(s) }
	}
	recreate := func(s *testSpace) { s.mkdir("a/scans") }
	addMarker := func(s *testSpace) { s.put("a/scans/.nomedia", "") }
	for name, c := range map[string]struct{ common, source, target func(*testSpace) }{
		"removed in the branch":                {switchOffScans, remove("a/scans"), nothing},
		"recreated in the branch":              {switchOffScans, both(remove("a/scans"), recreate), nothing},
		"left out and removed in the branch":   {nothing, both(switchOffScans, remove("a/scans")), nothing},
		"left out, and the parent removed":     {nothing, both(switchOffScans, remove("a")), nothing},
		"marked and removed in the branch":     {nothing, both(addMarker, remove("a/scans")), nothing},
		"left out here, recreated there":       {nothing, both(remove("a/scans"), recreate), both(switchOffScans, remove("a/scans"))},
		"left out here, removed in the branch": {nothing, remove("a/scans"), switchOffScans},
	} {
		target := newScansSpace(t, 6, c.common)
		source := target.fork()
		source.seq[ann] += 1000 // the sides must not use the same write IDs
		c.source(source)
		c.target(target)
		target.mergeBranch(source)
		for _, dir := range []string{"a", "a/scans"} {
			if _, err := target.view().Stat(dir); err != nil {
				target.mkdir(dir)
			}
		}
		if !target.isSwitchedOff("a/scans") || target.isSwitchedOff("a") {
			t.Errorf("%s: the wrong directories are left out", name)
		}
	}
}
