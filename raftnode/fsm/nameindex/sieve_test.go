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

	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

const day = 24 * 60 * 60 * 1000

// space is a catalog with the path of its file.
type space struct {
	t     testing.TB
	tx    kv.Writer
	path  string
	rnd   *rand.Rand
	level uint64
	seq   uint64
	now   int64
	dirs  []catalog.NodeID // all that were ever made
	nodes []catalog.NodeID
}

func newSpace(t testing.TB, seed, level uint64) *space {
	return &space{
		t: t, tx: kv.NewLayer(kv.Empty{}), path: filepath.Join(t.TempDir(), "names"), rnd: rand.New(rand.NewPCG(seed, 1)),
		level: level, now: 20_000 * day, dirs: []catalog.NodeID{catalog.Root},
	}
}

func (s *space) view() catalog.View { return catalog.View{Reader: s.tx} }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *space) do(op catalog.Op) catalog.NodeID {
	s.seq++
	w := catalog.Write{ID: catalog.WriteID{Box: "box", Inc: 1, Seq: s.seq}, Floor: s.seq, Time: s.now, Now: s.now, Op: op}
	out, err := catalog.Apply(s.tx, s.seq, w.For(s.level), nil)
	must(s.t, err)
	return out.Node
}

func (s *space) put(dir catalog.NodeID, name string) {
	s.nodes = append(s.nodes, s.do(catalog.Op{Kind: catalog.Put, Dir: dir, Name: name, Content: &manifest.Content{}}))
}

func (s *space) mkdir(dir catalog.NodeID, name string) catalog.NodeID {
	n := s.do(catalog.Op{Kind: catalog.Mkdir, Dir: dir, Name: name})
	s.dirs = append(s.dirs, n)
	return n
}

func (s *space) write() {
	_, err := Write(s.t.Context(), s.path, s.view())
	must(s.t, err)
}

func pick[T any](rnd *rand.Rand, list []T) T { return list[rnd.IntN(len(list))] }

// name makes one of words with all kinds of letters; some are long, so that few fill a page.
func (s *space) name() string {
	words := strings.Fields("Oma See IMG_ Müller Mueller Straße STRASSE ılık İLİK Łódź Ｐｈｏｔｏ カメラ かめら Ёлка Οδός Oma’s Århus ℀ ﬁn 5* .jpg")
	name := fmt.Sprint(pick(s.rnd, words), pick(s.rnd, []string{" ", ""}), pick(s.rnd, words), s.rnd.IntN(1000))
	return name + strings.Repeat("_", s.rnd.IntN(2)*180)
}

// text makes what somebody types: one or two words, or parts of names.
func (s *space) text() (text string) {
	for range 1 + s.rnd.IntN(2) {
		name := []rune(s.name())
		from := s.rnd.IntN(min(len(name), 12))
		part := string(name[from:min(len(name), from+1+s.rnd.IntN(6))])
		text += " " + pick(s.rnd, []string{part, part, collation.Fold(part), pick(s.rnd, strings.Fields(`mueller muller aarhus arhus a/c * *.jpg "see" nothing`))})
	}
	return text
}

// act does one thing of all that change names.
func (s *space) act() {
	dir, node := pick(s.rnd, s.dirs), pick(s.rnd, pick(s.rnd, [][]catalog.NodeID{s.dirs[1:], s.nodes}))
	e, lives := s.view().Node(node)
	removed := s.view().Removed("", 10)
	switch k := s.rnd.IntN(20); {
	case k < 3 && lives && node != catalog.Root:
		s.do(catalog.Op{Kind: catalog.Remove, Dir: e.Dir, Name: e.Name, Node: node})
	case k < 8 && lives && node != catalog.Root:
		s.do(catalog.Op{Kind: catalog.Move, Dir: e.Dir, Name: e.Name, Node: node, ToDir: pick(s.rnd, []catalog.NodeID{dir, e.Dir}), ToName: pick(s.rnd, []string{e.Name, s.name()})})
	case k < 11 && len(removed) > 0:
		s.do(catalog.Op{Kind: catalog.Restore, Node: pick(s.rnd, removed).Entry.Node})
	case k == 11 && len(removed) > 0:
		s.do(catalog.Op{Kind: catalog.Purge, Purge: []catalog.Mark{pick(s.rnd, removed).Mark()}})
	case k == 12:
		s.now += 20 * day
		s.do(catalog.Op{Kind: catalog.Tidy})
	case k < 15:
		s.mkdir(dir, s.name())
	default:
		s.put(dir, s.name()) // also into a directory that was removed
	}
}

func (s *space) fill(dirs, files int) {
	for range dirs {
		s.mkdir(pick(s.rnd, s.dirs), s.name())
	}
	for range files {
		s.put(pick(s.rnd, s.dirs), s.name())
	}
}

// agrees holds a search against the plain walk, and the paths against the nodes. It returns how many were found.
func (s *space) agrees(text string, limit int) int {
	s.t.Helper()
	got, _ := Search(s.path, s.view(), text, limit)
	if want := s.view().Search(text, limit); !reflect.DeepEqual(got, want) {
		s.t.Fatalf("write %d, %q, limit %d: got %d, want %d\n%v\n%v", s.seq, text, limit, len(got), len(want), got, want)
	}
	for _, f := range got[:min(len(got), 3)] {
		path, _ := s.view().Path(f.Entry.Node)
		if _, lives := s.view().Node(f.Entry.Node); !lives || path != f.Path {
			s.t.Fatalf("%q is at %q, lives: %v", f.Path, path, lives)
		}
	}
	return len(got)
}

var seeds = flag.Uint64("seeds", 3, "the stories of TestTheSieveFindsWhatTheWalkFinds")

// Rule: whatever the file was made of, be it an earlier state, a later one or another branch, the results are those of the walk.
func TestTheSieveFindsWhatTheWalkFinds(t *testing.T) {
	for seed := range *seeds {
		s, hits := newSpace(t, seed, 1+seed%2), 0
		s.fill(25, 400)
		s.agrees("oma", 10)
		s.level = 2 // in every other story most directories have no row for their digest
		s.do(catalog.Op{Kind: catalog.Tidy})
		s.write()
		var earlier []*kv.Layer
		for range 120 {
			switch state := s.tx.(*kv.Layer); s.rnd.IntN(20) {
			case 0:
				s.write()
			case 1:
				earlier = append(earlier, state.Over(kv.Empty{}))
			case 2: // as with a snapshot, a new era, an old card, or an overlay that is taken back
				s.tx = pick(s.rnd, append(earlier, state)).Over(kv.Empty{})
			default:
				s.act()
			}
			hits += s.agrees(s.text(), pick(s.rnd, []int{1, 7, 1000}))
		}
		if hits < 50 {
			t.Errorf("seed %d: %d hits prove little", seed, hits)
		}
	}
}

// counting counts the rows that are scanned.
type counting struct {
	kv.Reader
	rows *int
}

func (c counting) Scan(prefix, from []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(k, v []byte) bool) {
		for k, v := range c.Reader.Scan(prefix, from) {
			if *c.rows++; !yield(k, v) {
				return
			}
		}
	}
}

// Rule: of the state a search reads the directories that have changed, and no others.
func TestOnlyWhatHasChangedIsRead(t *testing.T) {
	s := newSpace(t, 1, 2)
	for i := range 10 {
		dir := s.mkdir(catalog.Root, fmt.Sprint(i))
		for j := range 50 {
			s.put(dir, fmt.Sprint(i, "-", j))
		}
	}
	want := func(when string, rows int, read int64) {
		t.Helper()
		var gotRows int
		found, gotRead := Search(s.path, catalog.View{Reader: counting{s.tx, &gotRows}}, "7-49", 10)
		if len(found) != 1 || gotRows != rows || gotRead != read {
			t.Errorf("%s: found %d by %d rows, which count as %d; want 1, %d, %d", when, len(found), gotRows, gotRead, rows, read)
		}
	}
	want("without a file", 510, 510)
	s.write()
	want("with one", 0, 0)
	s.put(s.dirs[3], "new")
	want("after a write", 61, 61+2*dirCost)
}

// Rule: a damaged file changes no result, and asks for a new one.
func TestDamageOnlySlowsDown(t *testing.T) {
	s := newSpace(t, 1, 2)
	s.fill(3, 150)
	s.write()
	whole, err := os.ReadFile(s.path)
	must(t, err)
	for at := len(whole) - 1; at >= 0; at -= 1 + (len(whole)-at)/3 {
		flipped := slices.Clone(whole)
		flipped[at] ^= 1
		for _, b := range [][]byte{flipped, whole[:at]} {
			must(t, os.WriteFile(s.path, b, 0o600))
			s.agrees("7", 1000)
			if _, read := Search(s.path, s.view(), "7", 1000); read == 0 {
				t.Fatalf("harm at %d of %d is not noticed", at, len(whole))
			}
		}
	}
}

// Rule: a Write that is ended leaves the file as it was, and nothing beside it.
func TestAWriteThatIsEndedLeavesNothing(t *testing.T) {
	s := newSpace(t, 1, 2)
	s.fill(3, 10)
	ctx, end := context.WithCancel(t.Context())
	end()
	_, err := Write(ctx, s.path, s.view())
	if left, _ := os.ReadDir(filepath.Dir(s.path)); !errors.Is(err, context.Canceled) || len(left) > 0 {
		t.Errorf("got %v and %v", err, left)
	}
}

// Rule: a filter passes every word of its page, and few others.
func TestAFilterKeepsMostWordsOut(t *testing.T) {
	var f filter
	rnd, text, passed := rand.New(rand.NewPCG(1, 1)), make([]byte, pageSize/4), 0
	letters := func(b []byte) string {
		for i := range b {
			b[i] = 'a' + byte(rnd.IntN(26))
		}
		return string(b)
	}
	all := letters(text)
	f.add(text)
	for i := range 1000 {
		if !f.mayHave(all[i:][:i%9]) {
			t.Fatalf("%q is kept out", all[i:][:i%9])
		}
		if f.mayHave(letters(make([]byte, 6))) {
			passed++
		}
	}
	if passed > 100 {
		t.Errorf("%d of 1000 other words pass", passed)
	}
}

// FuzzPage: nothing that has a right checksum brings a search down.
func FuzzPage(f *testing.F) {
	dir := strings.Repeat("d", idSize)
	for _, page := range []string{"", dir, dir + "\x00\x00\x00\x04a\tb\n", dir + "\x00\x00\x00\x01a", dir + "\xff\xff\xff\xff"} {
		f.Add([]byte(page), "a")
	}
	f.Fuzz(func(t *testing.T, page []byte, text string) {
		new(file).sift(page, collation.Look(text), func(catalog.Key) bool { return true })
	})
}

var (
	benchFiles = flag.Int("files", 100_000, "the files of BenchmarkSearch")
	benchInDir = flag.Int("in-dir", 1000, "how many of them are in one directory")
)

// large returns a state on disk with names as people have them: half from cameras, half of words.
func large(b *testing.B) (*space, *kv.Store) {
	s := newSpace(b, 1, 2)
	store, err := kv.Open(s.path + ".db")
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
				if i%*benchInDir == 0 {
					dir = s.mkdir(s.dirs[(len(s.dirs)-1)/30], fmt.Sprint(pick(s.rnd, words), i))
				}
				word := pick(s.rnd, pick(s.rnd, [][]string{words[:20], words}))
				s.put(dir, pick(s.rnd, []string{fmt.Sprintf("IMG_%07d.jpg", i), fmt.Sprint(word, " ", pick(s.rnd, words), " ", i, ".pdf")}))
				if i++; i%50_000 == 0 || i == *benchFiles {
					return nil
				}
			}
		}))
		must(b, store.Flush())
	}
	return s, store
}

// BenchmarkSearch searches with the limit of the Files page: by the walk, and by a file that is one write behind.
func BenchmarkSearch(b *testing.B) {
	s, store := large(b)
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
		written, err := Write(b.Context(), s.path, v)
		must(b, err)
		b.ReportMetric(float64(written), "bytes")
	})
	must(b, store.Apply(uint64(*benchFiles+1), 1, func(tx kv.Writer) error {
		s.tx = tx
		s.put(s.dirs[len(s.dirs)-1], "one more")
		return nil
	}))
	for _, text := range []string{"nowhere", "qq", "0054321", "54321", "müller 77", "jpg"} {
		run("walk/"+text, func(_ *testing.B, v catalog.View) { v.Search(text, 5000) })
		run("sieve/"+text, func(b *testing.B, v catalog.View) {
			found, _ := Search(s.path, v, text, 5000)
			b.ReportMetric(float64(len(found)), "hits")
		})
	}
}
