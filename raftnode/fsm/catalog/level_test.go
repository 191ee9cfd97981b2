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

	"redhen/raftnode/storage/kv"
)

// risen returns an empty space of level 2.
func risen(t testing.TB) *space {
	s := newSpace(t)
	s.rise()
	return s
}

// rise switches the space, and lets it do all that is left.
func (s *space) rise() {
	s.level = 2
	s.tidy()
}

func (s *space) tidy() (steps int) {
	for ; steps == 0 || s.view().Untidy(); steps++ {
		s.done("leader", Op{Kind: Tidy})
	}
	checkInvariants(s.t, s.view())
	return steps
}

// newer has a write with each thing that level 2 brought.
func newer() (ws []Write) {
	id := WriteID{"box", 1, 2}
	for _, w := range []Write{
		{Op: Op{Kind: Tidy}},
		{Op: Op{Kind: Purge, Purge: []Mark{{Node: NodeID{1}, Placed: id}}}},
		{Op: Op{Kind: Remove, Name: "d", If: Condition{Digest: Digest{1}}}},
		{Op: Op{Kind: Put, Name: "r", Content: text("x"), Record: true}},
		{Op: Op{Kind: SetProps, Only: []string{"p"}}},
		{Op: Op{Kind: Move, Name: "a", ToName: "b", Over: &WriteID{}}},
		{Op: Op{Kind: SetProps}, Promised: true},
		{Op: Op{Kind: SetProps}, Accepted: start},
		{Op: Op{Kind: SetProps}, Now: start},
	} {
		w.ID = id
		ws = append(ws, w.For(2))
	}
	return ws
}

func TestNothingOfLevel2WithoutSayingSo(t *testing.T) {
	for i, w := range newer() {
		b, err := EncodeWrite(w)
		if got, err2 := DecodeWrite(b); err != nil || err2 != nil || !cmp.Equal(got, w) {
			t.Errorf("%d: got %+v, %v, %v", i, got, err, err2)
		}
		s := newSpace(t)
		if s.apply(w.For(1)); s.view().Level() != 1 || !s.view().Decided(w.ID) {
			t.Errorf("%d, for level 1: it switched the space, or is not decided", i)
		}
		for _, w.Level = range []uint64{0, 1, 3} {
			if _, err := DecodeWrite(encode(w)); !errors.Is(err, ErrInvalid) {
				t.Errorf("%d at level %d: got %v", i, w.Level, err)
			}
		}
	}
}

func TestOnlyAWriteThatIsDecidedSwitches(t *testing.T) {
	s := newSpace(t)
	done, waits := s.write(ann, s.mkdirOp("/d")), s.write(ann, s.mkdirOp("/e"))
	waits.After = []WriteID{{"nobody", 1, 1}}
	s.apply(done)
	before := kv.Hash(s.state)
	s.apply(done.For(2))
	s.apply(waits.For(2))
	if kv.Hash(s.state) != before {
		t.Error("a repeat or a write that waits changed the state")
	}
	s.wantStatus(s.apply(s.write(ann, Op{Kind: Remove, Name: "nothing"}).For(2)), NotFound)
	s.script("ılık=1 ilik=2") // writes of level 1, by the rules of level 2
}

func TestNamesAtTheSwitch(t *testing.T) {
	long := string(bytes.Repeat([]byte("x"), MaxName-6))
	for _, tt := range []struct{ before, after []string }{
		{[]string{"Maße.txt", "Masse.txt"}, []string{"Maße.txt", "Masse (2).txt"}},
		{[]string{"MASSE", "Maße"}, []string{"MASSE", "Maße (2)"}},
		{[]string{"ss", "ß", "ss (2)"}, []string{"ss", "ß (3)", "ss (2)"}},
		{[]string{"ß", "ss", "ß (2)"}, []string{"ß", "ss (3)", "ß (2)"}},
		{[]string{"ßi", "ssı"}, []string{"ßi", "ssı"}},
		{[]string{"ılık", "İzmir", "file", "ﬁle"}, []string{"ılık", "İzmir", "file", "ﬁle (2)"}},
		{[]string{"ss" + long + ".txt", "ß" + long + ".txt"}, []string{"ss" + long + ".txt", "ß" + long[4:] + " (2).txt"}},
	} {
		s := newSpace(t)
		var want []string
		for i, name := range tt.before {
			s.now++
			s.put("/"+name, name)
			want = append(want, "/"+tt.after[i], name)
		}
		s.rise()
		s.want(want...)
	}
}

// People go on while the names of a large space are converted: what they do is judged by
// the names that are there, and nothing is overwritten.
func TestWritesWhileNamesAreConverted(t *testing.T) {
	base := newSpace(t)
	for i := range convertAtOnce {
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
				op = []seen{move(from, to), over(from, to), remove(from)}[rnd.IntN(3)](s)
			} else {
				want[fmt.Sprint(i)] = true
			}
			if out := s.do(ann, op); op.Kind != Remove && s.stat(out.Name).Node != out.Node {
				t.Fatalf("seed %d: %+v is not where it is said to be", seed, out)
			}
		}
		if !s.view().Rules().Converting {
			t.Fatal("all was converted at once")
		}
		s.tidy()
		for k, b := range s.state.Scan([]byte{tableNames}, nil) {
			var e Entry
			if decode(k, b, &e); !converted(k, e) {
				t.Errorf("seed %d: %s was left out", seed, e.Name)
			}
		}
		if !maps.Equal(contents(s.view()), want) {
			t.Errorf("seed %d: bytes are lost", seed)
		}
	}
}

func TestOneStepOfTheConversionIsSmall(t *testing.T) {
	s := newSpace(t)
	const files = convertByTidy / 2
	for i := range files {
		s.put(fmt.Sprintf("/ışık %d", i), "")
	}
	s.level = 2
	s.put("/one more", "")
	if got := s.view().Rules().Converted; got != convertAtOnce/4 {
		t.Errorf("the switch converted %d names", got)
	}
	if steps := s.tidy(); steps < 2 || s.view().Rules() != (Rules{Level: 2, Converted: files}) || len(s.view().Search("ISIK 2047", 5)) != 1 {
		t.Errorf("%d steps, %+v", steps, s.view().Rules())
	}
}

// Random histories switch somewhere. No bytes are lost, nothing promised is refused, a digest never stands
// for two trees, also where some writes were left out, and a month later nothing is left over.
func TestHistoriesThatSwitch(t *testing.T) {
	for seed := range uint64(12) {
		log, trees := history(t, seed, 100, 1000), map[Digest]string{}
		for _, leftOut := range []int{-1, 60, 75} {
			s := newSpace(t)
			for i, w := range log {
				if s.now, w.After = max(s.now, w.Time), nil; i >= int(seed)*5 && i%7 != 0 {
					w.Promised = i%2 == 0
					w = w.For(2)
				}
				if i == leftOut {
					continue
				}
				if out := s.apply(w); out.Status.Refused() && w.Binding() {
					t.Fatalf("seed %d: %v was promised: %v", seed, w.ID, out.Status)
				}
				if c := w.Op.Content; c != nil && !contents(s.view())[string(c.Inline)] {
					t.Fatalf("seed %d: %q is nowhere", seed, c.Inline)
				}
				s.oneTreeADigest(s.stat("/"), trees)
			}
			s.rise()
			s.now += Keep + day
			s.tidy()
			s.wantNothingKept()
		}
	}
}

func (s *space) oneTreeADigest(dir Entry, trees map[Digest]string) (tree string) {
	for _, e := range s.view().List(dir.Node, "", 1000) {
		if tree += e.Name + e.Version.String() + string(e.Props["x"]); e.IsDir {
			tree += "(" + s.oneTreeADigest(e, trees) + ")"
		}
	}
	if other, ok := trees[dir.Digest]; ok && other != tree && s.view().Level() == 2 {
		s.t.Fatalf("one digest for %s and %s", other, tree)
	}
	trees[dir.Digest] = tree
	return tree
}

// wantNothingKept wants no row of what is not in the tree.
func (s *space) wantNothingKept() {
	s.t.Helper()
	for _, table := range []byte{tableNodes, tableContents, tableDigests} {
		for k := range s.state.Scan([]byte{table}, nil) {
			if _, ok := s.view().Node(NodeID(k[1:])); !ok {
				s.t.Fatalf("left over: %x", k)
			}
		}
	}
	if m := s.view().meta(); m.Stats.Kept != 0 || m.Doomed != 0 || len(s.view().Removed("", 1)) != 0 {
		s.t.Errorf("left over: %+v", m)
	}
}

func TestDigestsChangeUpToTheRootAndNowhereElse(t *testing.T) {
	dirs := []string{"/", "/a", "/a/b", "/c"}
	for i, tt := range []struct {
		op   seen
		want []string
	}{
		{put("/a/b/f", "1"), dirs[:3]}, {put("/a/new", ""), dirs[:2]}, {mkdir("/d"), dirs[:1]},
		{remove("/a/b/f"), dirs[:3]}, {restore("/a/g"), dirs[:2]}, {move("/a/b/f", "/c/f"), dirs},
		{props("/a/b/f", "x"), dirs[:3]}, {props("/a", "x"), dirs[:2]},
		{lock("/a/b/f", "t", false), nil}, {ifAbsent(put("/a/b/f", "refused")), nil},
	} {
		before := newSpace(t)
		before.script("a/ a/b/ c/ a/b/f=0 a/g=0 -a/g")
		before.rise()
		s := before.fork()
		s.do(bob, tt.op(s))
		got := slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool { return s.stat(dir).Digest == before.stat(dir).Digest })
		if !slices.Equal(got, tt.want) {
			t.Errorf("%d: %v changed, want %v", i, got, tt.want)
		}
	}
}

// A box shows its own move; then the log puts an edit of that file in front of it.
func TestTheSameWriteOnAnotherStateGivesAnotherDigest(t *testing.T) {
	for _, moved := range []string{"/a/b/f", "/a/b"} {
		s := risen(t)
		s.script("a/ a/b/ c/ a/b/f=0")
		w, shown := s.write(bob, s.moveOp(moved, "/c/x")), s.fork()
		shown.apply(w)
		s.put("/a/b/f", "1")
		if s.apply(w); s.stat("/c").Digest == shown.stat("/c").Digest {
			t.Errorf("%s: one digest for two contents", moved)
		}
	}
}
