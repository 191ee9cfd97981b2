//go:build !race || long

package catalog

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode/storage/kv"
)

// fork returns an independent copy of the space that continues from the same state.
func (s *testSpace) fork() *testSpace {
	f := *s
	f.state, f.seq = s.state.WithBase(kv.EmptyReader{}), maps.Clone(s.seq)
	return &f
}

func testMergeConfig() BranchMergeConfig {
	return BranchMergeConfig{Box: "box-home", Incarnation: 99, Now: testStartTime, HouseNameOf: func(box ident.BoxID) string {
		return map[ident.BoxID]string{"box-ann": "Oak Street"}[box] + map[ident.BoxID]string{"box-bob": "Mill Lane", "box-home": "Mill Lane"}[box]
	}}
}

// mergeBranch merges the changes of the diverged space from into s, repeating until
// [BranchMergeWrites] yields no more writes.
func (s *testSpace) mergeBranch(from *testSpace) {
	s.t.Helper()
	for round := 1; ; round++ {
		var ws []Write
		BranchMergeWrites(from.view(), s.view(), testMergeConfig(), func(w Write) bool { ws = append(ws, w); return true })
		if len(ws) == 0 {
			break
		}
		for _, w := range ws {
			if out := s.apply(w); out.Status == DependencyPending {
				s.t.Errorf("%v stands before what it builds on: %v", w.ID, w.DependsOn)
			}
		}
		if round > 8 {
			s.t.Fatalf("it does not end: %+v", ws[0])
		}
	}
	checkInvariants(s.t, s.view())
}

// branchMergeExceptions lists the conflict cases in which a branch merge gives a different result
// than a write that merely arrives late. The states do not show which of two location changes came
// first, so the merge keeps the file.
var branchMergeExceptions = map[string]struct{ tree, removed string }{
	"edit, edit under If-Match: refused, bytes among the removed":    {"/f=A /f (kept at Mill Lane, 12 Nov)=B", ""},
	"new, new under If-None-Match: refused, bytes among the removed": {"/f=A /f (kept at Mill Lane, 12 Nov)=B", ""},
	"removal, edit under If-Match: refused, bytes among the removed": {"/f=B", ""},
	"removal, move: stays removed":                                   {"/g=1 /h=0", ""},
	"move, removal: removed where it is":                             {"/d=dir /d/f=0", ""},
	"directory removed, move out of it: stays removed":               {"/f=0", "/d"},
	"directory removed, move into it: refused, stays":                {"/f=0", "/d"},
	"edit, replacing move over it: the edit is among the removed":    {"/f=A /f (kept at Mill Lane, 12 Nov)=1", ""},
	"move into a directory, its removal: goes with it":               {"/d=dir /d/f=0", ""},
	"new file in a directory, its removal: goes with it":             {"/d=dir /d/f=A", ""},
	"restore, restore: once":                                         {"/f=0", ""},
}

// The conflict table also holds for a branch merge. Ann's write is applied on one side and bob's on
// the other, and then bob's side is merged into ann's.
func TestBranchWrites_FollowConflictTable(t *testing.T) {
	for _, levels := range [][2]uint64{{1, 1}, {1, 2}, {2, 1}, {2, 2}, {4, 4}} {
		t.Run(fmt.Sprint(levels), func(t *testing.T) { runBranchConflicts(t, levels[0], levels[1]) })
	}
}

func runBranchConflicts(t *testing.T, annLevel, bobLevel uint64) {
	for _, tt := range conflictCases {
		t.Run(tt.rule, func(t *testing.T) {
			if strings.Contains(tt.rule, "lock") {
				t.Skip("locks are left behind")
			}
			s := newTestSpace(t)
			s.runScript(tt.setup)
			first, second := s.newWrite(ann, tt.ann(s)).ForLevel(annLevel), s.newWrite(bob, tt.bob(s)).ForLevel(bobLevel)
			other := s.fork()
			s.wantStatus(s.apply(first), Done)
			other.apply(second)
			s.mergeBranch(other)
			if got := s.view().FormatLevel(); got != annLevel {
				t.Errorf("the branch brought level %d", got)
			}
			if row, ok := branchMergeExceptions[tt.rule]; ok {
				tt.tree, tt.trash = row.tree, row.removed
			}
			want := map[string]string{}
			for pair := range strings.SplitSeq(tt.tree, " /") {
				if path, bytes, ok := strings.Cut(strings.TrimPrefix(pair, "/"), "="); ok {
					want["/"+path] = bytes
				}
			}
			if d := cmp.Diff(want, s.tree()); d != "" {
				t.Errorf("tree (-want +got):\n%s", d)
			}
			s.wantTrash(tt.trash)
		})
	}
}

// Changes that only one side made after the fork reach the other side unchanged, even if names were
// reused in between.
func TestBranchWrites_MergeOneSidedChanges(t *testing.T) {
	for _, tt := range []struct {
		name, setup string
		ops         []opBuilder
	}{
		{"a file of several versions", "", []opBuilder{buildPut("/f", "1"), buildPut("/f", "2"), buildPut("/f", "3")}},
		{"a file that was empty first", "", []opBuilder{buildPut("/f", ""), buildPut("/f", "2")}},
		{"an emptied file that is written again", "f=0 f=", []opBuilder{buildPut("/f", "1")}},
		{"directories in directories", "", []opBuilder{buildMkdir("/a"), buildMkdir("/a/b"), buildPut("/a/b/f", "1"), buildMkdir("/a/c")}},
		{"saved as editors do", "f=0", []opBuilder{buildPut("/f.tmp", "1"), buildOverwritingMove("/f.tmp", "/f")}},
		{"removed and made again", "f=0", []opBuilder{buildRemove("/f"), buildPut("/f", "1")}},
		{"a directory removed and made again", "d/ d/f=0", []opBuilder{buildRemove("/d"), buildMkdir("/d"), buildPut("/d/f", "1")}},
		{"moved and another in its place", "f=0", []opBuilder{buildMove("/f", "/g"), buildPut("/f", "1")}},
		{"a chain of moves", "a=0 b=1", []opBuilder{buildMove("/b", "/c"), buildMove("/a", "/b"), buildPut("/a", "2")}},
		{"edited and moved", "d/ f=0", []opBuilder{buildPut("/f", "1"), buildMove("/f", "/d/g"), buildPut("/d/g", "2")}},
		{"moved into a new directory", "f=0", []opBuilder{buildMkdir("/d"), buildMove("/f", "/d/f")}},
		{"a directory moved, and a file put into it", "d/ d/f=0", []opBuilder{buildMove("/d", "/e"), buildPut("/e/g", "1")}},
		{"restored", "f=0 g=1 -f", []opBuilder{buildRestore("/f")}},
		{"edited and removed", "f=0", []opBuilder{buildPut("/f", "1"), buildRemove("/f")}},
		{"edited in a directory that was removed", "d/ d/f=0 d/g=1", []opBuilder{buildPut("/d/f", "1"), buildPut("/d/g", "2"), buildRemove("/d")}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newTestSpace(t)
			s.level = LatestFormatLevel
			s.runScript(tt.setup)
			other := s.fork()
			for _, o := range tt.ops {
				other.mustApply(bob, o(other))
			}
			s.mergeBranch(other)
			if d := cmp.Diff(other.tree(), s.tree()); d != "" {
				t.Errorf("tree (-there +here):\n%s", d)
			}
			for path, bytes := range other.tree() {
				if bytes == "dir" {
					continue
				}
				// Empty content is never kept as an old version, on either side of the merge.
				if got, want := len(s.view().Versions(s.stat(path).Node)), len(other.view().Versions(other.stat(path).Node)); got != want {
					t.Errorf("%s has %d versions here, %d there", path, got, want)
				}
			}
		})
	}
}

// One of two diverged copies of a space swaps the names of two files. In the merge, each move finds
// its destination name taken. Both files are kept, one of them as a conflict copy.
func TestBranchWrites_KeepBothFilesOfNameSwap(t *testing.T) {
	s := newTestSpace(t)
	s.runScript("a=0 b=1")
	other := s.fork()
	for _, o := range []opBuilder{buildMove("/a", "/t"), buildMove("/b", "/a"), buildMove("/t", "/b")} {
		other.mustApply(bob, o(other))
	}
	s.mergeBranch(other)
	if got := slices.Sorted(maps.Values(s.tree())); !slices.Equal(got, []string{"0", "1"}) {
		t.Errorf("files %v", s.tree())
	}
}

// A file that was created and removed in a diverged copy of the space can be restored from the
// trash after that copy has been merged back.
func TestBranchWrites_MergeTrash(t *testing.T) {
	s := newTestSpace(t)
	other := s.fork()
	other.mustApply(bob, other.putOp("/f", "bytes"))
	other.mustApply(bob, other.removeOp("/f"))
	s.mergeBranch(other)
	s.wantTree()
	rows := s.view().ListTrash("", 10)
	if len(rows) != 1 || rows[0].Path != "/f" {
		t.Fatalf("removed: %+v", rows)
	}
	s.mustApply(ann, Op{Kind: Restore, Node: rows[0].Entry.Node})
	s.wantTree("/f", "bytes")
}

// On the branch, an edit restores a file that the other side has also removed. The location and the
// content then come from the same write, and merging the location must not make the content count
// as merged.
func TestBranchWrites_MergeContentOfRestoringEdit(t *testing.T) {
	s := newTestSpace(t)
	s.runScript("f=0")
	other := s.fork()
	edit := other.putOp("/f", "1")
	other.mustApply(bob, other.removeOp("/f"))
	other.mustApply(bob, edit)
	other.mustApply(bob, other.putOp("/f", "2"))
	s.mustApply(ann, s.removeOp("/f"))
	s.mustApply(ann, s.putOp("/f", "of ann"))
	want := contentSet(other.view())
	s.mergeBranch(other)
	for c := range want {
		if !contentSet(s.view())[c] {
			t.Errorf("%q is lost: %v", c, s.tree())
		}
	}
}

// A diverged copy of a space (a branch) can be merged back in parts, into a state that changes in
// between, and by two of its boxes. Nothing is duplicated.
func TestBranchWrites_AreIdempotent(t *testing.T) {
	s := newTestSpace(t)
	s.runScript("f=0 d/ d/x=0 d/y=0")
	other := s.fork()
	other.runScript("f=1 new=1 e/ e/f=2 -d/x")
	for part := 1; ; part++ {
		var ws []Write
		BranchMergeWrites(other.view(), s.view(), testMergeConfig(), func(w Write) bool {
			ws = append(ws, w)
			return len(ws) < 1
		})
		if len(ws) == 0 {
			break
		}
		s.apply(ws[0])
		s.mustApply(bob, s.putOp(fmt.Sprint("/meanwhile", part), "x"))
		if part > 20 {
			t.Fatal("it does not end")
		}
	}
	s.mergeBranch(other)
	tree := s.tree()
	maps.DeleteFunc(tree, func(path, _ string) bool { return strings.HasPrefix(path, "/meanwhile") })
	if d := cmp.Diff(map[string]string{"/f": "1", "/new": "1", "/d": "dir", "/d/y": "0", "/e": "dir", "/e/f": "2"}, tree); d != "" {
		t.Errorf("tree (-want +got):\n%s", d)
	}
}

// Two copies of a space diverge with random histories, and one is merged into the other. All
// content that was written to the merged copy survives as a file, as an old version or in the
// trash.
func TestBranchWrites_LoseNoContent(t *testing.T) {
	testtier.LongOnly(t)
	for seed := range uint64(20) {
		both := randomHistory(t, seed, 40, 1000)
		s := newTestSpace(t)
		rnd := rand.New(rand.NewPCG(seed, 5))
		for _, w := range both {
			s.apply(w)
		}
		other := s.fork()
		for i, side := range []*testSpace{s, other} {
			side.level = []uint64{1, 2, 4}[(seed>>i)%3]
			for range 40 {
				side.applyRandomOp(rnd, []ident.AccountID{ann, bob}[i])
			}
		}
		want := contentSet(other.view())
		s.mergeBranch(other)
		got := contentSet(s.view())
		for c := range want {
			if !got[c] {
				t.Fatalf("seed %d: %q is lost", seed, c)
			}
		}
	}
}

// applyRandomOp applies one random operation to a small set of names.
func (s *testSpace) applyRandomOp(rnd *rand.Rand, by ident.AccountID) {
	s.now += 1000
	tree := s.tree()
	paths := slices.Sorted(maps.Keys(tree))
	dirs := []string{""}
	for _, p := range paths {
		if tree[p] == "dir" {
			dirs = append(dirs, p)
		}
	}
	pick := func(list []string) string { return list[rnd.IntN(len(list))] }
	fresh := pick(dirs) + "/" + string(rune('a'+rnd.IntN(6)))
	kind := rnd.IntN(7)
	if len(paths) == 0 {
		kind = 0
	}
	switch kind {
	case 0, 1:
		s.applyOp(by, s.putOp(fresh, fmt.Sprint(by, s.now, rnd.Uint64())))
	case 2:
		s.applyOp(by, s.mkdirOp(fresh))
	case 3:
		s.applyOp(by, s.removeOp(pick(paths)))
	case 4:
		s.applyOp(by, s.moveOp(pick(paths), fresh))
	case 5:
		op := s.moveOp(pick(paths), fresh)
		op.Overwrite = true
		s.applyOp(by, op)
	case 6:
		if rows := s.view().ListTrash("", 10); len(rows) > 0 {
			s.applyOp(by, Op{Kind: Restore, Node: rows[rnd.IntN(len(rows))].Entry.Node})
		}
	}
}

// contentSet returns the set of all inline contents that a state holds anywhere.
func contentSet(v View) map[string]bool {
	all := map[string]bool{}
	for c := range v.RetainedContents() {
		all[string(c.Inline)] = true
	}
	return all
}

func TestBranchWrites_RestoreAckedWriteThatTargetRejected(t *testing.T) {
	target := newLevel2Space(t)
	target.runScript("f=0")
	source := target.fork()
	op := source.putOp("/f", "yes")
	op.Precondition.MatchVersion = &op.BaseVersion
	w := source.newWrite(bob, op)
	target.put("/f", "rival")
	target.wantStatus(target.apply(w), PreconditionFailed)
	source.wantStatus(source.apply(withEarlyAck(w)), Done)
	target.mergeBranch(source)
	if !slices.Contains(slices.Collect(maps.Values(target.tree())), "yes") {
		t.Errorf("out of sight: %v", target.tree())
	}
}

func TestBranchWrites_RestoreReplacedVersionThatTargetRejected(t *testing.T) {
	target := newLevel2Space(t)
	target.runScript("f=0")
	source := target.fork()
	target.put("/f", "rival")
	for _, content := range []string{"first", "second"} {
		op := source.putOp("/f", content)
		op.Precondition.MatchVersion = &op.BaseVersion
		w := source.newWrite(bob, op)
		source.wantStatus(source.apply(w), Done)
		target.wantStatus(target.apply(w), PreconditionFailed)
	}
	target.mergeBranch(source)
	if diff := cmp.Diff([]string{"first", "rival", "second"}, slices.Sorted(maps.Values(target.tree()))); diff != "" {
		t.Errorf("contents of the files (-want +got):\n%s", diff)
	}
}

func TestBranchWrites_EditKeepsTargetProperties(t *testing.T) {
	target := newLevel2Space(t)
	target.runScript("f=0")
	target.mustApply(ann, target.propsOp("/f", "x"))
	source := target.fork()
	source.mustApply(bob, source.putOp("/f", "1"))
	op := target.propsOp("/f", "x")
	op.DeadProps["heart"], op.ChangedProps = []byte("1"), []string{"heart"}
	target.mustApply(ann, op)
	target.mergeBranch(source)
	if p := target.stat("/f").DeadProps; p["heart"] == nil {
		t.Errorf("the heart is gone: %q", p)
	}
}

func TestBranchWrites_OldWriteDoesNotRewindDate(t *testing.T) {
	target := newLevel2Space(t)
	source := target.fork()
	source.mustApply(bob, source.putOp("/g", "1"))
	target.now += 3 * millisPerDay
	target.runScript("f=0")
	target.mustApply(ann, target.lockOp("/f", "t", false))
	target.mergeBranch(source)
	if now := target.view().LastWriteClock().EstimateCatalogTime(0, target.now); now != target.now {
		t.Errorf("all clocks are right; a replica that starts is %d h ahead and sees %d locks", (now-target.now)/millisPerHour, len(target.view().Locks(Clock{now, target.now})))
	}
}

// A box's journal can bring the target an edit of a file that only the branch has. The merge must
// still bring the version that the edit replaced.
func TestBranchWrites_KeepVersionWhoseSuccessorArrivedFirst(t *testing.T) {
	s := newTestSpace(t)
	branch := s.fork()
	branch.put("/f", "first")
	edit := branch.newWrite(bob, branch.putOp("/f", "second"))
	branch.wantStatus(branch.apply(edit), Done)
	s.apply(edit)

	s.mergeBranch(branch)
	if got := slices.Sorted(maps.Values(s.tree())); !slices.Equal(got, []string{"first", "second"}) {
		t.Errorf("the tree is %v, want both versions", s.tree())
	}
}
