//go:build !race || long

package catalog

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"redhen/raftnode/fsm/visibility"
)

// planWithoutEarlierContents plans a rewind for which no earlier content can be read.
func (s *testSpace) planWithoutEarlierContents(q RewindRequest) RewindPlan {
	q.Sharing.ListsContents = true
	for {
		plan, known := s.planRewind(q), len(q.Sharing.MissingContents)
		for _, step := range plan.Steps {
			if step.Content != nil {
				q.Sharing.MissingContents = append(q.Sharing.MissingContents, step.Node)
			}
		}
		if len(q.Sharing.MissingContents) == known {
			return plan
		}
	}
}

// sharedAmong returns those of the nodes that are live and below the folder.
func (s *testSpace) sharedAmong(nodes []NodeID, folder string) (shared []NodeID) {
	for _, n := range nodes {
		if path, _ := s.view().Path(n); s.view().isLiveNode(n) && strings.HasPrefix(path, folder+"/") {
			shared = append(shared, n)
		}
	}
	return shared
}

func TestRewind_FileWithMissingContentGainsNoReaders(t *testing.T) {
	move := func(s *testSpace, from, to string) { s.mustApply(ann, s.moveOp(from, to)) }
	for name, tt := range map[string]struct {
		change func(*testSpace)
		want   string // the path of the newer content; empty if it is in the trash
	}{
		"moved out":      {func(s *testSpace) { move(s, "/shared/dir/f", "/own/f"); s.put("/own/f", "new") }, "/own/f"},
		"renamed inside": {func(s *testSpace) { move(s, "/shared/dir/f", "/shared/g"); s.put("/shared/g", "new") }, "/shared/dir/f"},
		"deleted":        {func(s *testSpace) { s.put("/shared/dir/f", "new"); s.remove("/shared/dir/f") }, ""},
		"private":        {func(s *testSpace) { s.put("/own/p", "new"); s.remove("/own/p") }, "/own/p"},
		"folder moved":   {func(s *testSpace) { move(s, "/shared/dir", "/own/dir"); s.put("/own/dir/f", "new") }, "/own/f"},
		"folder deleted": {func(s *testSpace) { s.put("/shared/dir/f", "new"); s.remove("/shared/dir") }, "/f"},
		"shown and moved out": {func(s *testSpace) {
			move(s, "/shared/hidden", "/own/f")
			s.setProp("/own/f", visibility.Prop, "")
			s.put("/own/f", "new")
		}, "/own/f"},
		"created again": {func(s *testSpace) {
			s.put("/shared/dir/f", "private")
			s.remove("/shared/dir/f")
			s.put("/shared/dir/f", "new")
		}, "/shared/dir/f"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSpaceAtLevel(t, 5)
			for _, dir := range []string{"/shared", "/shared/dir", "/own"} {
				s.mkdir(dir)
			}
			for _, file := range []string{"/shared/dir/f", "/shared/dir/other", "/shared/hidden", "/own/p"} {
				s.put(file, "old")
			}
			s.setProp("/shared/hidden", visibility.Prop, "hidden")
			q := RewindRequest{Time: s.markLongBefore(), Sharing: s.sharing("/shared")}
			q.Sharing.Reopen = Withdrawals{Deleted: true, Moved: true}
			tt.change(s)

			s.applySteps(s.planWithoutEarlierContents(q).Steps)
			got := ""
			for path, content := range s.tree() {
				if content == "new" {
					got = path
				}
			}
			if got != tt.want {
				t.Errorf("the newer content is at %q, want %q", got, tt.want)
			}
			s.wantFile("/shared/dir/other", "old")
		})
	}
}

func TestRewind_FileWithMissingContentLeavesARestoredFolderOfAnAlbum(t *testing.T) {
	s := newSpaceAtLevel(t, 5)
	s.mkdir("/dir")
	s.put("/dir/f", "old")
	s.put("/dir/other", "old")
	q := RewindRequest{Time: s.markLongBefore(), Sharing: s.sharing("/")}
	q.Sharing.Reopen.Deleted = true
	s.put("/dir/f", "new")
	s.remove("/dir")

	s.applySteps(s.planWithoutEarlierContents(q).Steps)
	s.wantTree("/dir", "dir", "/dir/other", "old")
}

func TestRewind_NoStepSharesNewerContentAfterRandomChanges(t *testing.T) {
	missingCount := 0
	for seed := range uint64(40) {
		s, rnd := newSpaceAtLevel(t, 5), rand.New(rand.NewPCG(seed, 0))
		s.mkdir("/top")
		for range 30 {
			s.applyRandomChange(rnd)
		}
		q := RewindRequest{Time: s.markLongBefore(), Sharing: s.sharing("/top")}
		q.Sharing.Reopen = Withdrawals{Deleted: seed%2 == 0, Moved: seed%3 != 0}
		for range 40 {
			s.applyRandomChange(rnd)
		}
		plan := s.planWithoutEarlierContents(q)
		missing := q.Sharing.MissingContents
		missingCount += len(missing)
		sharedBefore := s.sharedAmong(missing, "/top")
		for _, step := range shuffleWithinPhases(rnd, plan.Steps) {
			s.mustApply(ann, step.Op())
			for _, n := range s.sharedAmong(missing, "/top") {
				if !slices.Contains(sharedBefore, n) {
					t.Fatalf("seed %d: the step %+v has shared %v", seed, *step, n)
				}
			}
		}
		checkInvariants(t, s.view())
	}
	if missingCount < 20 {
		t.Errorf("only %d files had a missing content", missingCount)
	}
}
