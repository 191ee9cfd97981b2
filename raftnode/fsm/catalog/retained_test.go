//go:build !race || long

package catalog

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"testing"
)

func newLevel4Space(t testing.TB) *testSpace {
	s := newTestSpace(t)
	s.level = 4
	return s
}

// retainedRefs returns all pages of a query.
func (s *testSpace) retainedRefs(q RetainedQuery) (refs []TrashRef) {
	for {
		page := s.view().QueryRetained(q, s.now)
		if refs, q.Cursor = append(refs, page.Refs...), page.Next; page.Next == nil {
			return refs
		}
	}
}

func (s *testSpace) hideAllTrash() {
	s.mustApply(ann, Op{Kind: HideTrash, PurgeRefs: s.retainedRefs(RetainedQuery{Kind: RetainedListed})})
}

func (s *testSpace) wantRetained(listed, hidden, versions int64) {
	s.t.Helper()
	if u := s.view().RetainedUsage(); u.ListedBytes != listed || u.HiddenBytes != hidden || u.VersionBytes != versions {
		s.t.Errorf("retained: %+v, want %d listed, %d hidden and %d in versions", u, listed, hidden, versions)
	}
}

func TestHideTrash_KeepsEntriesForProtectionPeriod(t *testing.T) {
	s := newLevel4Space(t)
	s.runScript("old=1 -old")
	s.now += ProtectionPeriod
	s.runScript("d/ d/f=22 d/f=333 g=4444")
	dir := s.stat("/d").Node
	s.runScript("-d -g")
	s.wantRetained(8, 0, 2)
	s.hideAllTrash()
	s.wantTrash("")
	s.wantRetained(0, 7, 2)

	Repair(s.state, WriteID{"repair", 1, 1}, s.now)
	s.now += ProtectionPeriod - 1
	s.mustApply(ann, Op{Kind: Cleanup})
	s.wantRetained(0, 7, 2)
	restored := s.fork()
	restored.mustApply(ann, Op{Kind: Restore, Node: dir})
	restored.runScript("-d")

	s.now++
	s.mustApply(ann, Op{Kind: Cleanup})
	if st := s.view().Stats(); st != (Stats{}) {
		t.Errorf("after 14 days: %+v", st)
	}
	restored.now += ProtectionPeriod
	restored.mustApply(ann, Op{Kind: Cleanup})
	restored.wantRetained(3, 0, 2) // a new removal is listed and kept for 30 days
}

func TestHideTrash_ListsRejectedContentWhileItIsProtected(t *testing.T) {
	s := newLevel4Space(t)
	op := s.putOp("/f", "22")
	op.Precondition.MatchVersion = &WriteID{"other", 1, 1}
	s.applyOp(ann, op)
	s.hideAllTrash()
	s.wantRetained(2, 0, 0)
	s.now += ProtectionPeriod
	s.hideAllTrash()
	s.wantRetained(0, 0, 0)
}

func TestHideTrash_SkipsEntryThatWasRemovedAgain(t *testing.T) {
	s := newLevel4Space(t)
	s.runScript("f=1 -f")
	seen := s.retainedRefs(RetainedQuery{Kind: RetainedListed})
	s.mustApply(bob, Op{Kind: Restore, Node: seen[0].Node})
	s.runScript("-f")
	s.mustApply(ann, Op{Kind: HideTrash, PurgeRefs: seen})
	s.wantRetained(1, 0, 0)
	if s.view().EndedBy(seen[0], math.MaxInt64) {
		t.Error("the reference to the first removal still matches")
	}
}

func TestPurge_DeletesOldVersionsInPages(t *testing.T) {
	const count = MaxPurgeRefs + 10
	s := newLevel4Space(t)
	for i := range count + 1 {
		s.mustApply(ann, s.putOp("/f", strconv.Itoa(100+i)))
	}
	seenAt := s.now
	s.now += ProtectionPeriod
	s.runScript("f=new")
	for _, q := range []RetainedQuery{{Kind: RetainedVersions, SkipProtected: true}, {Kind: RetainedVersions, Until: seenAt}} {
		if refs := s.retainedRefs(q); len(refs) != count {
			t.Errorf("%+v: %d versions, want %d", q, len(refs), count)
		}
	}
	all := s.retainedRefs(RetainedQuery{Kind: RetainedVersions})
	if !s.view().EndedBy(all[0], seenAt) || s.view().EndedBy(all[count], seenAt) {
		t.Error("EndedBy does not go by the time of replacement")
	}
	all[count].LocationVersion.Seq++ // no longer the version that the author saw
	for refs := range slices.Chunk(all, MaxPurgeRefs) {
		s.mustApply(ann, Op{Kind: Purge, PurgeRefs: refs})
	}
	s.wantRetained(0, 0, 3)
	s.wantTree("/f", "new")
	checkInvariants(t, s.view())
}

func TestPurgeCandidates_ListEachContentOnce(t *testing.T) {
	s := newLevel4Space(t)
	s.runScript("live=1 live=2 early=3 early=4 -early late=5 late=6")
	until := s.now
	s.now++
	s.runScript("-late live=7")
	var got []string
	for _, f := range append(s.view().TrashFiles(until, 9), s.view().OldVersionsUntil(until, 9)...) {
		for c := range s.view().ContentsOf(f.Ref) {
			got = append(got, string(c.Inline))
		}
	}
	if slices.Sort(got); !slices.Equal(got, []string{"1", "3", "4", "5"}) {
		t.Errorf("purging would delete %q", got)
	}
}

func TestWrite_RetentionRequiresLevel4(t *testing.T) {
	s := newLevel2Space(t)
	s.runScript("f=1 f=2 g=3 -g")
	if list := s.view().OldVersionsUntil(math.MaxInt64, 9); len(list) > 0 {
		t.Errorf("level 2 offers to purge %+v", list)
	}
	for _, op := range []Op{
		{Kind: HideTrash, PurgeRefs: s.retainedRefs(RetainedQuery{Kind: RetainedListed})},
		{Kind: Purge, PurgeRefs: s.retainedRefs(RetainedQuery{Kind: RetainedVersions})},
	} {
		w := s.newWrite(ann, op)
		if w.Op = op; w.ForLevel(4).Op.Kind != op.Kind {
			t.Errorf("level 4 drops kind %d", op.Kind)
		}
		if _, err := DecodeWrite(encode(w)); !errors.Is(err, ErrInvalidWrite) {
			t.Errorf("kind %d at level 2: %v", op.Kind, err)
		}
		if s.apply(w.ForLevel(3)); s.view().FormatLevel() != 2 || !s.view().IsCommitted(w.ID) {
			t.Errorf("kind %d for level 3 upgraded the space or is not committed", op.Kind)
		}
		s.wantRetained(1, 0, 1)
	}
}
