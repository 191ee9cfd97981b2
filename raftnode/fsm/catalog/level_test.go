//go:build !race || long

package catalog

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/testtier"
	"redhen/raftnode/storage/kv"
)

// newLevel2Space returns an empty space of level 2.
func newLevel2Space(t testing.TB) *testSpace {
	s := newTestSpace(t)
	s.upgrade()
	return s
}

// upgrade upgrades the space to level 2 and runs all pending cleanup.
func (s *testSpace) upgrade() {
	s.level = 2
	s.runCleanup()
}

// runCleanup applies Cleanup writes until no work is left, and returns how many it applied.
func (s *testSpace) runCleanup() (steps int) {
	for ; steps == 0 || s.view().NeedsCleanup(); steps++ {
		s.mustApply("leader", Op{Kind: Cleanup})
	}
	checkInvariants(s.t, s.view())
	return steps
}

// level2Writes returns one write for each feature that level 2 introduced.
func level2Writes() (ws []Write) {
	id := WriteID{"box", 1, 2}
	for _, w := range []Write{
		{Op: Op{Kind: Cleanup}},
		{Op: Op{Kind: Purge, PurgeRefs: []TrashRef{{Node: NodeID{1}, LocationVersion: id}}}},
		{Op: Op{Kind: Remove, Name: "d", Precondition: Precondition{MatchDigest: Digest{1}}}},
		{Op: Op{Kind: Put, Name: "r", Content: inlineContent("x"), LastWriterWins: true}},
		{Op: Op{Kind: SetProps, ChangedProps: []string{"p"}}},
		{Op: Op{Kind: Move, Name: "a", ToName: "b", OverwriteVersion: &WriteID{}}},
		{Op: Op{Kind: SetProps}, EarlyAck: true},
		{Op: Op{Kind: SetProps}, AcceptedAt: testStartTime},
		{Op: Op{Kind: SetProps}, LeaderTime: testStartTime},
	} {
		w.ID = id
		ws = append(ws, w.ForLevel(2))
	}
	return ws
}

func TestWrite_Level2FieldsRequireLevel2(t *testing.T) {
	for i, w := range level2Writes() {
		b, err := EncodeWrite(w)
		if got, err2 := DecodeWrite(b); err != nil || err2 != nil || !cmp.Equal(got, w) {
			t.Errorf("%d: got %+v, %v, %v", i, got, err, err2)
		}
		s := newTestSpace(t)
		if s.apply(w.ForLevel(1)); s.view().FormatLevel() != 1 || !s.view().IsCommitted(w.ID) {
			t.Errorf("%d, for level 1: it switched the space, or is not decided", i)
		}
		for _, w.FormatLevel = range []uint64{0, 1, 3} {
			if _, err := DecodeWrite(encode(w)); !errors.Is(err, ErrInvalidWrite) {
				t.Errorf("%d at level %d: got %v", i, w.FormatLevel, err)
			}
		}
	}
}

func TestUpgrade_RequiresCommittedWrite(t *testing.T) {
	s := newTestSpace(t)
	done, waits := s.newWrite(ann, s.mkdirOp("/d")), s.newWrite(ann, s.mkdirOp("/e"))
	waits.DependsOn = []WriteID{{"nobody", 1, 1}}
	s.apply(done)
	before := kv.HashState(s.state)
	s.apply(done.ForLevel(2))
	s.apply(waits.ForLevel(2))
	if kv.HashState(s.state) != before {
		t.Error("a repeat or a write that waits changed the state")
	}
	s.wantStatus(s.apply(s.newWrite(ann, Op{Kind: Remove, Name: "nothing"}).ForLevel(2)), NotFound)
	s.runScript("ılık=1 ilik=2") // level 1 writes follow the rules of level 2
}

func TestUpgrade_RenumbersCollidingNames(t *testing.T) {
	long := string(bytes.Repeat([]byte("x"), MaxNameLen-6))
	for _, tt := range []struct{ before, after []string }{
		{[]string{"Maße.txt", "Masse.txt"}, []string{"Maße.txt", "Masse (2).txt"}},
		{[]string{"MASSE", "Maße"}, []string{"MASSE", "Maße (2)"}},
		{[]string{"ss", "ß", "ss (2)"}, []string{"ss", "ß (3)", "ss (2)"}},
		{[]string{"ß", "ss", "ß (2)"}, []string{"ß", "ss (3)", "ß (2)"}},
		{[]string{"ßi", "ssı"}, []string{"ßi", "ssı"}},
		{[]string{"ılık", "İzmir", "file", "ﬁle"}, []string{"ılık", "İzmir", "file", "ﬁle (2)"}},
		{[]string{"ss" + long + ".txt", "ß" + long + ".txt"}, []string{"ss" + long + ".txt", "ß" + long[4:] + " (2).txt"}},
	} {
		s := newTestSpace(t)
		var want []string
		for i, name := range tt.before {
			s.now++
			s.put("/"+name, name)
			want = append(want, "/"+tt.after[i], name)
		}
		s.upgrade()
		s.wantTree(want...)
	}
}

// Users keep writing while the names of a large space are converted. Their writes are checked
// against the names that exist, and nothing is overwritten.
func TestUpgrade_AllowsWritesDuringConversion(t *testing.T) {
	base := newTestSpace(t)
	for i := range upgradeNameBatchSize {
		base.put(fmt.Sprintf("/a%d", i), "")
	}
	names := []string{"/zß", "/Zß", "/zss", "/zı", "/zi", "/zİ", "/zßı", "/zssi", "/zßi"}
	for seed := range uint64(30) {
		s, rnd, want := base.fork(), rand.New(rand.NewPCG(seed, 3)), map[string]bool{}
		for i := range 40 {
			s.level = uint64(1 + min(i/10, 1))
			from, to := names[rnd.IntN(len(names))], names[rnd.IntN(len(names))]
			op := s.putOp(from, fmt.Sprint(i))
			if _, err := s.view().Stat(from); err == nil && rnd.IntN(3) > 0 {
				op = []opBuilder{buildMove(from, to), buildOverwritingMove(from, to), buildRemove(from)}[rnd.IntN(3)](s)
			} else {
				want[fmt.Sprint(i)] = true
			}
			if out := s.applyOp(ann, op); op.Kind != Remove && s.stat(out.Name).Node != out.Node {
				t.Fatalf("seed %d: %+v is not where it is said to be", seed, out)
			}
		}
		if !s.view().FormatState().IsConvertingNames {
			t.Fatal("all was converted at once")
		}
		s.runCleanup()
		for k, b := range s.state.Scan([]byte{tableNames}, nil) {
			var e Entry
			if decode(k, b, &e); !isLevel2NameKey(k, e) {
				t.Errorf("seed %d: %s was left out", seed, e.Name)
			}
		}
		if !maps.Equal(contentSet(s.view()), want) {
			t.Errorf("seed %d: bytes are lost", seed)
		}
	}
}

func TestUpgrade_ConvertsNamesInBatches(t *testing.T) {
	s := newTestSpace(t)
	const files = cleanupNameBatchSize / 2
	for i := range files {
		s.put(fmt.Sprintf("/ışık %d", i), "")
	}
	s.level = 2
	s.put("/one more", "")
	if got := s.view().FormatState().ConvertedNameCount; got != upgradeNameBatchSize/4 {
		t.Errorf("the switch converted %d names", got)
	}
	if steps := s.runCleanup(); steps < 2 || s.view().FormatState() != (FormatState{FormatLevel: 2, ConvertedNameCount: files}) || len(s.view().Search("ISIK 2047", 5)) != 1 {
		t.Errorf("%d steps, %+v", steps, s.view().FormatState())
	}
}

// Random histories are upgraded to level 2 at some point. No content is lost, and no write that
// must succeed is rejected. A digest never identifies two different trees, even if some writes are
// left out. A month later, no retained data remains.
func TestUpgrade_PreservesInvariantsInRandomHistories(t *testing.T) {
	testtier.LongOnly(t)
	for seed := range uint64(12) {
		log, trees := randomHistory(t, seed, 100, 1000), map[Digest]string{}
		for _, leftOut := range []int{-1, 60, 75} {
			s := newTestSpace(t)
			for i, w := range log {
				if s.now, w.DependsOn = max(s.now, w.Time), nil; i >= int(seed)*5 && i%7 != 0 {
					w.EarlyAck = i%2 == 0
					w = w.ForLevel(2)
				}
				if i == leftOut {
					continue
				}
				if out := s.apply(w); out.Status.IsRejected() && w.MustSucceed() {
					t.Fatalf("seed %d: %v was promised: %v", seed, w.ID, out.Status)
				}
				if c := w.Op.Content; c != nil && !contentSet(s.view())[string(c.Inline)] {
					t.Fatalf("seed %d: %q is nowhere", seed, c.Inline)
				}
				s.checkDigestsUnique(s.stat("/"), trees)
			}
			s.upgrade()
			s.now += RetentionPeriod + millisPerDay
			s.runCleanup()
			s.wantNothingRetained()
		}
	}
}

// checkDigestsUnique returns a description of the subtree of dir. It fails the test if trees maps
// the directory's digest to a different description.
func (s *testSpace) checkDigestsUnique(dir Entry, trees map[Digest]string) (tree string) {
	for _, e := range s.view().List(dir.Node, "", 1000) {
		if tree += e.Name + e.VersionID.String() + string(e.DeadProps["x"]); e.IsDir {
			tree += "(" + s.checkDigestsUnique(e, trees) + ")"
		}
	}
	if other, ok := trees[dir.SubtreeDigest]; ok && other != tree && s.view().FormatLevel() == 2 {
		s.t.Fatalf("one digest for %s and %s", other, tree)
	}
	trees[dir.SubtreeDigest] = tree
	return tree
}

// wantNothingRetained checks that no rows remain for nodes outside the live tree.
func (s *testSpace) wantNothingRetained() {
	s.t.Helper()
	for _, table := range []byte{tableLocations, tableContents, tableDigests} {
		for k := range s.state.Scan([]byte{table}, nil) {
			if _, ok := s.view().EntryByNodeID(NodeID(k[1:])); !ok {
				s.t.Fatalf("left over: %x", k)
			}
		}
	}
	if m := s.view().readMeta(); m.Stats.RetainedBytes != 0 || m.PurgeQueueLen != 0 || len(s.view().ListTrash("", 1)) != 0 {
		s.t.Errorf("left over: %+v", m)
	}
}

func TestDigest_ChangesOnlyForAncestors(t *testing.T) {
	dirs := []string{"/", "/a", "/a/b", "/c"}
	for i, tt := range []struct {
		op   opBuilder
		want []string
	}{
		{buildPut("/a/b/f", "1"), dirs[:3]}, {buildPut("/a/new", ""), dirs[:2]}, {buildMkdir("/d"), dirs[:1]},
		{buildRemove("/a/b/f"), dirs[:3]}, {buildRestore("/a/g"), dirs[:2]}, {buildMove("/a/b/f", "/c/f"), dirs},
		{buildSetProps("/a/b/f", "x"), dirs[:3]}, {buildSetProps("/a", "x"), dirs[:2]},
		{buildLock("/a/b/f", "t", false), nil}, {ifAbsent(buildPut("/a/b/f", "refused")), nil},
	} {
		before := newTestSpace(t)
		before.runScript("a/ a/b/ c/ a/b/f=0 a/g=0 -a/g")
		before.upgrade()
		s := before.fork()
		s.applyOp(bob, tt.op(s))
		got := slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool { return s.stat(dir).SubtreeDigest == before.stat(dir).SubtreeDigest })
		if !slices.Equal(got, tt.want) {
			t.Errorf("%d: %v changed, want %v", i, got, tt.want)
		}
	}
}

// A box shows its own uncommitted move, and then the log orders an edit of the moved file before
// the move. The two resulting states must have different digests.
func TestDigest_DependsOnPriorState(t *testing.T) {
	for _, moved := range []string{"/a/b/f", "/a/b"} {
		s := newLevel2Space(t)
		s.runScript("a/ a/b/ c/ a/b/f=0")
		w, shown := s.newWrite(bob, s.moveOp(moved, "/c/x")), s.fork()
		shown.apply(w)
		s.put("/a/b/f", "1")
		if s.apply(w); s.stat("/c").SubtreeDigest == shown.stat("/c").SubtreeDigest {
			t.Errorf("%s: one digest for two contents", moved)
		}
	}
}
