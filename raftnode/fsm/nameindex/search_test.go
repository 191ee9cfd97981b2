package nameindex

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

const dayMillis = 24 * 60 * 60 * 1000

// testSpace is an in-memory catalog together with the path of its index file.
type testSpace struct {
	t         testing.TB
	tx        kv.Writer
	indexPath string
	log       *catalog.ChangeLog // may be nil
	rnd       *rand.Rand
	level     uint64
	seq       uint64
	now       int64
	dirs      []catalog.NodeID // every directory ever created
	fileNodes []catalog.NodeID
}

func newTestSpace(t testing.TB, seed, level uint64) *testSpace {
	return &testSpace{
		t: t, tx: kv.NewLayer(kv.EmptyReader{}), indexPath: filepath.Join(t.TempDir(), "names"), rnd: rand.New(rand.NewPCG(seed, 1)),
		level: level, now: 20_000 * dayMillis, dirs: []catalog.NodeID{catalog.RootNodeID},
	}
}

func (s *testSpace) view() catalog.View { return catalog.View{Reader: s.tx} }

var must = testkit.Must

func (s *testSpace) applyOp(op catalog.Op) catalog.NodeID {
	s.seq++
	w := catalog.Write{ID: catalog.WriteID{Box: "box", Incarnation: 1, Seq: s.seq}, DedupFloor: s.seq, Time: s.now, LeaderTime: s.now, Op: op}
	out, err := s.log.Apply(s.tx, s.seq, w.ForLevel(s.level), nil)
	must(s.t, err)
	return out.Node
}

func (s *testSpace) putFile(dir catalog.NodeID, name string) {
	s.fileNodes = append(s.fileNodes, s.applyOp(catalog.Op{Kind: catalog.Put, Dir: dir, Name: name, Content: &manifest.Content{}}))
}

func (s *testSpace) mkdir(dir catalog.NodeID, name string) catalog.NodeID {
	n := s.applyOp(catalog.Op{Kind: catalog.Mkdir, Dir: dir, Name: name})
	s.dirs = append(s.dirs, n)
	return n
}

func (s *testSpace) rebuildIndex() {
	_, err := Rebuild(s.t.Context(), s.indexPath, s.view())
	must(s.t, err)
}

func pickRandom[T any](rnd *rand.Rand, list []T) T { return list[rnd.IntN(len(list))] }

// randomName returns a random name made of words in many scripts. Some names are long, so that a
// few of them fill a page.
func (s *testSpace) randomName() string {
	words := strings.Fields("Oma See IMG_ Müller Mueller Straße STRASSE ılık İLİK Łódź Ｐｈｏｔｏ カメラ かめら Ёлка Οδός Oma’s Århus ℀ ﬁn 5* .jpg")
	name := fmt.Sprint(pickRandom(s.rnd, words), pickRandom(s.rnd, []string{" ", ""}), pickRandom(s.rnd, words), s.rnd.IntN(1000))
	return name + strings.Repeat("_", s.rnd.IntN(2)*180)
}

// randomQuery returns a random search query of one or two words or parts of names.
func (s *testSpace) randomQuery() (text string) {
	for range 1 + s.rnd.IntN(2) {
		name := []rune(s.randomName())
		from := s.rnd.IntN(min(len(name), 12))
		part := string(name[from:min(len(name), from+1+s.rnd.IntN(6))])
		text += " " + pickRandom(s.rnd, []string{part, part, collation.FoldForSearch(part), pickRandom(s.rnd, strings.Fields(`mueller muller aarhus arhus a/c * *.jpg "see" nothing`))})
	}
	return text
}

// applyRandomOp applies one random operation from all those that change names.
func (s *testSpace) applyRandomOp() {
	dir, node := pickRandom(s.rnd, s.dirs), pickRandom(s.rnd, pickRandom(s.rnd, [][]catalog.NodeID{s.dirs[1:], s.fileNodes}))
	e, exists := s.view().EntryByNodeID(node)
	removed := s.view().ListTrash("", 10)
	switch k := s.rnd.IntN(20); {
	case k < 3 && exists && node != catalog.RootNodeID:
		s.applyOp(catalog.Op{Kind: catalog.Remove, Dir: e.Dir, Name: e.Name, Node: node})
	case k < 8 && exists && node != catalog.RootNodeID:
		s.applyOp(catalog.Op{Kind: catalog.Move, Dir: e.Dir, Name: e.Name, Node: node, ToDir: pickRandom(s.rnd, []catalog.NodeID{dir, e.Dir}), ToName: pickRandom(s.rnd, []string{e.Name, s.randomName()})})
	case k < 11 && len(removed) > 0:
		s.applyOp(catalog.Op{Kind: catalog.Restore, Node: pickRandom(s.rnd, removed).Entry.Node})
	case k == 11 && len(removed) > 0:
		s.applyOp(catalog.Op{Kind: catalog.Purge, PurgeRefs: []catalog.TrashRef{pickRandom(s.rnd, removed).Ref()}})
	case k == 12:
		s.now += 20 * dayMillis
		s.applyOp(catalog.Op{Kind: catalog.Cleanup})
	case k < 15:
		s.mkdir(dir, s.randomName())
	default:
		s.putFile(dir, s.randomName()) // the directory may have been removed
	}
}

func (s *testSpace) populate(dirs, files int) {
	for range dirs {
		s.mkdir(pickRandom(s.rnd, s.dirs), s.randomName())
	}
	for range files {
		s.putFile(pickRandom(s.rnd, s.dirs), s.randomName())
	}
}

// checkSearch compares an indexed search with a full scan, and checks the returned paths against
// their nodes. It returns the number of results.
func (s *testSpace) checkSearch(text string, limit int) int {
	s.t.Helper()
	got, _ := Search(s.indexPath, s.log, s.view(), text, limit)
	if want := s.view().Search(text, limit); !reflect.DeepEqual(got, want) {
		s.t.Fatalf("write %d, %q, limit %d: got %d, want %d\n%v\n%v", s.seq, text, limit, len(got), len(want), got, want)
	}
	for _, f := range got[:min(len(got), 3)] {
		path, _ := s.view().Path(f.Entry.Node)
		if _, exists := s.view().EntryByNodeID(f.Entry.Node); !exists || path != f.Path {
			s.t.Fatalf("%q is at %q, lives: %v", f.Path, path, exists)
		}
	}
	return len(got)
}

var seedCount = flag.Uint64("seeds", 3, "the stories of TestSearch_MatchesFullScan")

// TestSearch_MatchesFullScan checks that an indexed search returns the same results as a full scan,
// whether the index was built from an earlier state of the space, a later state or a state whose
// history has diverged.
func TestSearch_MatchesFullScan(t *testing.T) {
	testtier.LongOnly(t)
	for seed := range *seedCount {
		s, hits := newTestSpace(t, seed, 1+seed%2), 0
		if seed%3 != 0 {
			s.log = new(catalog.ChangeLog)
		}
		s.populate(25, 400)
		s.checkSearch("oma", 10)
		s.level = 2 // upgrades the format; a space created at level 1 (even seeds) lacks digests for most directories
		s.applyOp(catalog.Op{Kind: catalog.Cleanup})
		s.rebuildIndex()
		var earlier []*kv.Layer
		for range 120 {
			switch state := s.tx.(*kv.Layer); s.rnd.IntN(20) {
			case 0:
				s.rebuildIndex()
			case 1:
				earlier = append(earlier, state.WithBase(kv.EmptyReader{}))
			case 2: // replaces the state with an earlier one, as a snapshot, a Raft restart or a stale disk can
				s.tx = pickRandom(s.rnd, append(earlier, state)).WithBase(kv.EmptyReader{})
			default:
				s.applyRandomOp()
			}
			hits += s.checkSearch(s.randomQuery(), pickRandom(s.rnd, []int{1, 7, 1000}))
		}
		if hits < 50 {
			t.Errorf("seed %d: %d hits prove little", seed, hits)
		}
	}
}

func TestSearch_ReadsOnlyLoggedNamesOfAChangedDirectory(t *testing.T) {
	s := newTestSpace(t, 1, 2)
	s.log = new(catalog.ChangeLog)
	camera := s.mkdir(catalog.RootNodeID, "Camera")
	for n := range 500 {
		s.putFile(camera, fmt.Sprint("IMG ", n))
	}
	s.rebuildIndex()
	s.putFile(camera, "IMG 499 edited")
	s.applyOp(catalog.Op{Kind: catalog.Move, Dir: camera, Name: "IMG 499", Node: s.fileNodes[499], ToDir: camera, ToName: "img 499"})
	s.applyOp(catalog.Op{Kind: catalog.Remove, Dir: camera, Name: "IMG 49", Node: s.fileNodes[49]})
	s.checkSearch("49", 100)
	if found, cost := Search(s.indexPath, s.log, s.view(), "499", 10); len(found) != 2 || cost > 3*dirScanCostInNames {
		t.Errorf("got %d results at a cost of %d names", len(found), cost)
	}
}

// countingReader is a [kv.Reader] that counts the rows it scans.
type countingReader struct {
	kv.Reader
	rows *int
}

func (c countingReader) Scan(prefix, from []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(k, v []byte) bool) {
		for k, v := range c.Reader.Scan(prefix, from) {
			if *c.rows++; !yield(k, v) {
				return
			}
		}
	}
}

// TestSearch_ReadsOnlyChangedDirs checks that a search reads only the changed directories from the
// state.
func TestSearch_ReadsOnlyChangedDirs(t *testing.T) {
	s := newTestSpace(t, 1, 2)
	for i := range 10 {
		dir := s.mkdir(catalog.RootNodeID, fmt.Sprint(i))
		for j := range 50 {
			s.putFile(dir, fmt.Sprint(i, "-", j))
		}
	}
	want := func(when string, rows int, read int64) {
		t.Helper()
		var gotRows int
		found, gotRead := Search(s.indexPath, s.log, catalog.View{Reader: countingReader{s.tx, &gotRows}}, "7-49", 10)
		if len(found) != 1 || gotRows != rows || gotRead != read {
			t.Errorf("%s: found %d by %d rows, which count as %d; want 1, %d, %d", when, len(found), gotRows, gotRead, rows, read)
		}
	}
	want("without a file", 510, 510)
	s.rebuildIndex()
	want("with one", 0, 0)
	s.putFile(s.dirs[3], "new")
	want("after a write", 61, 61+2*dirScanCostInNames)
}

// TestSearch_FallsBackOnCorruptIndex checks that a corrupt index changes no result and reports a
// scan cost, which prompts a rebuild.
func TestSearch_FallsBackOnCorruptIndex(t *testing.T) {
	s := newTestSpace(t, 1, 2)
	s.populate(3, 150)
	s.rebuildIndex()
	intact, err := os.ReadFile(s.indexPath)
	must(t, err)
	for at := len(intact) - 1; at >= 0; at -= 1 + (len(intact)-at)/3 {
		flipped := slices.Clone(intact)
		flipped[at] ^= 1
		for _, b := range [][]byte{flipped, intact[:at]} {
			must(t, os.WriteFile(s.indexPath, b, 0o600))
			s.checkSearch("7", 1000)
			if _, read := Search(s.indexPath, s.log, s.view(), "7", 1000); read == 0 {
				t.Fatalf("harm at %d of %d is not noticed", at, len(intact))
			}
		}
	}
}

// TestRebuild_CancelLeavesNoFiles checks that a canceled rebuild leaves the index as it was and
// leaves no temporary file.
func TestRebuild_CancelLeavesNoFiles(t *testing.T) {
	s := newTestSpace(t, 1, 2)
	s.populate(3, 10)
	ctx, end := context.WithCancel(t.Context())
	end()
	_, err := Rebuild(ctx, s.indexPath, s.view())
	if left, _ := os.ReadDir(filepath.Dir(s.indexPath)); !errors.Is(err, context.Canceled) || len(left) > 0 {
		t.Errorf("got %v and %v", err, left)
	}
}

// TestTrigramFilter_RejectsMostOtherWords checks that a filter accepts every word in its page and
// few other words.
func TestTrigramFilter_RejectsMostOtherWords(t *testing.T) {
	var f trigramFilter
	rnd, text, passed := rand.New(rand.NewPCG(1, 1)), make([]byte, targetPageSize/4), 0
	letters := func(b []byte) string {
		for i := range b {
			b[i] = 'a' + byte(rnd.IntN(26))
		}
		return string(b)
	}
	all := letters(text)
	f.add(text)
	for i := range 1000 {
		if !f.mayContain(all[i:][:i%9]) {
			t.Fatalf("%q is kept out", all[i:][:i%9])
		}
		if f.mayContain(letters(make([]byte, 6))) {
			passed++
		}
	}
	if passed > 100 {
		t.Errorf("%d of 1000 other words pass", passed)
	}
}

// FuzzPage checks that no page with a valid checksum can crash a search.
func FuzzPage(f *testing.F) {
	dir := strings.Repeat("d", dirIDSize)
	for _, page := range []string{"", dir, dir + "\x00\x00\x00\x04a\tb\n", dir + "\x00\x00\x00\x01a", dir + "\xff\xff\xff\xff"} {
		f.Add([]byte(page), "a")
	}
	f.Fuzz(func(t *testing.T, page []byte, text string) {
		new(indexReader).scanPage(page, collation.ParseQuery(text), func(catalog.SearchKey) bool { return true })
	})
}

var (
	benchFiles       = flag.Int("files", 100_000, "the files of BenchmarkSearch")
	benchFilesPerDir = flag.Int("in-dir", 1000, "how many of them are in one directory")
)

// newLargeSpace returns an on-disk state with realistic names. Half are camera file names and half
// are made of words.
func newLargeSpace(b *testing.B) (*testSpace, *kv.Store) {
	s := newTestSpace(b, 1, 2)
	store, err := kv.Open(s.indexPath + ".db")
	must(b, err)
	b.Cleanup(func() { store.Close() })
	words := []string{"Müller", "Straße"}
	for range 5000 {
		word := make([]byte, 3+s.rnd.IntN(7))
		for i := range word {
			word[i] = "eeeennniiissrraattdhulcgmobwfkzp"[s.rnd.IntN(32)]
		}
		words = append(words, string(word))
	}
	var dir catalog.NodeID
	for i := 0; i < *benchFiles; {
		must(b, store.Apply(uint64(i+1), 1, func(tx kv.Writer) error {
			for s.tx = tx; ; {
				if i%*benchFilesPerDir == 0 {
					dir = s.mkdir(s.dirs[(len(s.dirs)-1)/30], fmt.Sprint(pickRandom(s.rnd, words), i))
				}
				word := pickRandom(s.rnd, pickRandom(s.rnd, [][]string{words[:20], words}))
				s.putFile(dir, pickRandom(s.rnd, []string{fmt.Sprintf("IMG_%07d.jpg", i), fmt.Sprint(word, " ", pickRandom(s.rnd, words), " ", i, ".pdf")}))
				if i++; i%50_000 == 0 || i == *benchFiles {
					return nil
				}
			}
		}))
		must(b, store.Flush())
	}
	return s, store
}

// BenchmarkSearch compares a full scan with an index that is one write out of date. It uses the
// result limit of the Files page.
func BenchmarkSearch(b *testing.B) {
	s, store := newLargeSpace(b)
	run := func(name string, fn func(*testing.B, catalog.View)) {
		b.Run(name, func(b *testing.B) {
			must(b, store.View(func(r kv.Reader) error {
				for b.Loop() {
					fn(b, catalog.View{Reader: r})
				}
				return nil
			}))
		})
	}
	run("write", func(b *testing.B, v catalog.View) {
		written, err := Rebuild(b.Context(), s.indexPath, v)
		must(b, err)
		b.ReportMetric(float64(written), "bytes")
	})
	must(b, store.Apply(uint64(*benchFiles+1), 1, func(tx kv.Writer) error {
		s.tx = tx
		s.putFile(s.dirs[len(s.dirs)-1], "one more")
		return nil
	}))
	for _, text := range []string{"nowhere", "qq", "0054321", "54321", "müller 77", "jpg"} {
		run("walk/"+text, func(_ *testing.B, v catalog.View) { v.Search(text, 5000) })
		run("sieve/"+text, func(b *testing.B, v catalog.View) {
			found, _ := Search(s.indexPath, s.log, v, text, 5000)
			b.ReportMetric(float64(len(found)), "hits")
		})
	}
}
