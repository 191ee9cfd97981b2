package kv

import (
	"bytes"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
)

// largeStore returns an open store of three levels, with free pages that hold records of earlier days, and what its
// keys with the prefix k hold. Others make it large.
func largeStore(t testing.TB) (*Store, []string) {
	s := newStore(t)
	for i := range 4 {
		apply(t, s, uint64(1+i), fmt.Sprintf("z%d=%s", i, strings.Repeat("z", MaxValue)))
	}
	for day := range 3 {
		pairs := []string{"l=behind the last"}
		for i := range 120 {
			pairs = append(pairs, fmt.Sprintf("k%03d%s=%036d", i, strings.Repeat("k", 200), day))
		}
		for i := range 40 {
			pairs = append(pairs, fmt.Sprintf("l%03d%s=", i, strings.Repeat("l", 200)))
		}
		apply(t, s, uint64(5+day), pairs...)
		flush(t, s)
	}
	var want []string
	must(t, s.View(func(r Reader) error { want = list(r, "k", ""); return nil }))
	return s, want
}

func resume(t testing.TB, path string) *Store {
	t.Helper()
	s, err := Resume(path)
	must(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

// bytesRead is what the process has asked of files, but for mapped ones.
func bytesRead(t *testing.T) int {
	b, err := os.ReadFile("/proc/self/io")
	if err != nil {
		t.Skip(err)
	}
	n, err := strconv.Atoi(strings.Fields(string(b))[1])
	must(t, err)
	return n
}

// crashed returns a copy of the files of a store as they are now.
func crashed(t *testing.T, s *Store) string {
	path := t.TempDir() + "/state.db"
	for _, ending := range []string{"", ".second"} {
		if b, err := os.ReadFile(s.path + ending); err == nil {
			must(t, os.WriteFile(path+ending, b, 0o600))
		}
	}
	return path
}

func overwrite(t *testing.T, path string, at uint64, b ...byte) {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	must(t, err)
	_, err = f.WriteAt(b, int64(at))
	must(t, errors.Join(err, f.Close()))
}

// Rule: a start reads a few pages of a large file and its second copy, also after a power cut, and writes neither anew.
func TestResumeReadsLittle(t *testing.T) {
	s, _ := largeStore(t)
	must(t, s.KeepSecond(roomy, nil))
	apply(t, s, 8, "a=1")
	flush(t, s)
	path, before := crashed(t, s), bytesRead(t)
	s = resume(t, path)
	must(t, s.KeepSecond(noRoom, func(second *Store, upTo uint64) error { apply(t, second, upTo, "a=1"); return nil }))
	if read := bytesRead(t) - before; read > 40*pageSize || s.Checked() || s.Second() != 8 {
		t.Errorf("%d bytes were read; checked: %v; the second copy is at %d", read, s.Checked(), s.Second())
	}
	if m, _ := newestMeta(s.file); m.list == noList {
		t.Error("bbolt had to look for the free pages")
	}
	must(t, errors.Join(s.Check(t.Context()), s.CheckSecond(t.Context())))
	if !s.Checked() {
		t.Error("not checked after Check")
	}
}

// Rule: entries that lead to another state do not reach the second copy.
func TestAWrongReplayIsNotWritten(t *testing.T) {
	s := withSecond(t)
	index, _ := s.Applied()
	apply(t, s, index+1, "a=right")
	flush(t, s)
	s = resume(t, crashed(t, s))
	if err := s.follow(func(second *Store, upTo uint64) error { apply(t, second, upTo, "a=wrong"); return nil }); !errors.Is(err, errUnlike) {
		t.Fatal(err)
	}
	if got, _ := Peek(s.path + ".second"); got != index {
		t.Errorf("the second copy is at entry %d, want %d", got, index)
	}
}

// Rule: a file that an earlier release has written is read whole, once.
func TestResumeAfterAnEarlierRelease(t *testing.T) {
	s, _ := largeStore(t)
	must(t, s.Close())
	db, err := bolt.Open(s.path, 0o600, fileOptions()) // as those do
	must(t, err)
	must(t, errors.Join(db.Update(func(*bolt.Tx) error { return nil }), db.Close()))
	for _, whole := range []bool{true, false} {
		if s = resume(t, s.path); s.Checked() != whole {
			t.Errorf("read whole: %v, want %v", s.Checked(), whole)
		}
		must(t, s.Trim(t.Context()))
		must(t, s.Close())
	}
}

// Rule: what no reader could find wrong is found at the start: a root of an earlier day, a page in use that is called free.
func TestResumeFindsRotAtTheTop(t *testing.T) {
	s, _ := largeStore(t)
	m, _ := newestMeta(s.file)
	tx, _, err := s.pin()
	must(t, err)
	f := readerOf(tx)
	below, free := f.child(f.root, 0).id(), slices.Clone(f.free)
	must(t, tx.Rollback())
	i := 0
	for free.has(free.at(i) + 1) { // the end of the first run
		i++
	}
	for name, rot := range map[string][2]uint64{
		"root": {m.root*pageSize + headSize + 2*elemSize + uint64(len(dataBucket)), below},
		"list": {m.list*pageSize + headSize + 8*uint64(i), free.at(i) + 1},
	} {
		path := crashed(t, s)
		overwrite(t, path, rot[0], binary.LittleEndian.AppendUint64(nil, rot[1])...)
		if _, err := Resume(path); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: got %v, want ErrDamaged", name, err)
		}
	}
}

// readsTruly reports whether every way to read gives what is wanted; else all that do not must say ErrDamaged.
func readsTruly(t *testing.T, s *Store, want []string, what string) bool {
	all := true
	for name, read := range map[string]func(Reader) []string{
		"scan": func(r Reader) []string { return list(r, "k", "") },
		"back": func(r Reader) (got []string) {
			for k, v := range r.Back([]byte("k"), nil) {
				got = append(got, string(k)+"="+string(v))
			}
			slices.Reverse(got)
			return got
		},
		"get": func(r Reader) (got []string) {
			for _, pair := range want {
				k, _, _ := strings.Cut(pair, "=")
				if got = append(got, k+"="+string(r.Get([]byte(k)))); got[len(got)-1] != pair {
					break // before a later one finds the damage
				}
			}
			return got
		},
	} {
		var got []string
		err := s.View(func(r Reader) error { got = read(r); return nil })
		if all = all && err == nil; !errors.Is(err, ErrDamaged) && (err != nil || !slices.Equal(got, want)) {
			t.Fatalf("%s, %s: %d of %d records, or wrong ones: %v", what, name, len(got), len(want), err)
		}
	}
	return all
}

// Rule: a wrong byte in a page is never read as the truth, and hides nothing; what a reader finds, Open finds, too.
func TestPagesAreCheckedWhenTheyAreRead(t *testing.T) {
	s, want := largeStore(t)
	tx, m, err := s.pin()
	must(t, err)
	defer tx.Rollback()
	w := way{f: readerOf(tx)}
	if w.down([]byte("k050"), false); w.f.leaves < 2 {
		t.Fatal("too few levels")
	}
	try := func(p page, at int, b ...byte) {
		where, was := p.id()*pageSize+uint64(at), bytes.Clone(p.b[at:at+len(b)])
		what := fmt.Sprintf("%x at byte %d of page %d", b, at, p.id())
		overwrite(t, s.path, where, b...)
		if !readsTruly(t, s, want, what) {
			if _, err := verify(s.file); !errors.Is(err, ErrDamaged) {
				t.Fatalf("%s: a reader finds damage, verify %v", what, err)
			}
		}
		overwrite(t, s.path, where, was...)
	}
	rnd := rand.New(rand.NewPCG(5, 6))
	for level, at := range w.places[:w.f.leaves+1] {
		head := headSize + at.i*elemSize
		for i := range headSize + elemSize {
			if i >= headSize {
				i += head - headSize
			}
			try(at.page, i, at.b[i]^1<<rnd.IntN(8))
		}
		from, _, to := at.span(at.i)
		try(at.page, 10, byte(at.count-1))
		try(at.page, int(from)+2, '0')
		try(at.page, int(from)+2, '9')
		if level == w.f.leaves { // the place of the next record
			try(at.page, head+4, binary.LittleEndian.AppendUint32(nil, uint32(int(to)-head))...)
			continue
		}
		for id := range m.end { // all other pages, also those of earlier days
			if p, ok := pageOf(w.f.mapped[id*pageSize:]); ok && p.id() == id && p.key(0)[0] == 'k' {
				try(at.page, head+8, binary.LittleEndian.AppendUint64(nil, id)...)
			}
		}
	}
}

// FuzzReader reads pages with any bytes in them. It may find damage, which verify then finds, too; it never panics.
func FuzzReader(f *testing.F) {
	s, _ := largeStore(f)
	tx, _, err := s.pin()
	must(f, err)
	defer tx.Rollback()
	w := way{f: readerOf(tx)}
	w.down([]byte("k050"), false)
	f.Add(uint8(0), uint16(8), []byte{leafPage})
	f.Add(uint8(1), uint16(headSize+8), w.f.root.b[:8])
	f.Add(uint8(w.f.leaves), uint16(10), bytes.Repeat([]byte{0xff}, 2*elemSize))
	f.Fuzz(func(t *testing.T, level uint8, at uint16, change []byte) {
		p, from := w.places[int(level)%(w.f.leaves+1)], int(at)%pageSize
		where, was := p.id()*pageSize+uint64(from), bytes.Clone(p.b[from:pageSize])
		overwrite(t, s.path, where, change[:min(len(change), len(was))]...)
		defer overwrite(t, s.path, where, was...)
		err := guardFaults(func() error {
			r := readerOf(tx)
			list(r, "k", "")
			for range r.Back([]byte("k"), nil) {
			}
			r.beforeWrite([]byte("k050"), true, map[uint64]bool{})
			return nil
		})
		if err == nil {
			return
		}
		if _, whole := verify(s.file); !errors.Is(whole, ErrDamaged) {
			t.Errorf("a reader finds %v, verify %v", err, whole)
		}
	})
}

// Rule: a flush does not make a rotten page look right, nor one that is merged with another.
func TestRotIsNotWrittenAnew(t *testing.T) {
	s, want := largeStore(t)
	tx, _, err := s.pin()
	must(t, err)
	w := way{f: readerOf(tx)}
	w.down([]byte("k020"), false)
	leaf := w.places[w.f.leaves]
	w.step(w.f.leaves-1, -1)
	before := w.below(w.f.leaves - 1)
	count, less := before.id()*pageSize+10, byte(before.count-1)
	var keys [][]byte
	for i := range leaf.count - 1 {
		keys = append(keys, bytes.Clone(leaf.key(i+1)))
	}
	must(t, tx.Rollback())
	must(t, s.Apply(8, 7, func(w Writer) error {
		for _, k := range keys {
			w.Delete(k)
		}
		return nil
	}))
	overwrite(t, s.path, count, less)
	if err := s.Flush(); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v, want ErrDamaged; there were %d records", err, len(want))
	}
}

// Rule: no tree that bbolt makes is taken for damage, and each is read as bbolt reads it.
func TestEveryTreeIsRead(t *testing.T) {
	s, rnd, has := newStore(t), rand.New(rand.NewPCG(7, 8)), map[string]string{}
	s.db.NoSync = true
	for turn := range uint64(*treeTurns) {
		must(t, s.Apply(turn+1, 1, func(w Writer) error {
			from, goes := rnd.IntN(400), rnd.IntN(2) == 0
			for i := range rnd.IntN(1 << rnd.IntN(11)) {
				n := (from + i*(1+int(turn%3)/2)) % 400
				k := fmt.Sprintf("%03d%s", n, strings.Repeat("k", n%7*n%5*n%900))
				if delete(has, k); goes {
					w.Delete([]byte(k))
				} else {
					has[k] = strings.Repeat("v", rnd.IntN(1<<rnd.IntN(14)))
					w.Put([]byte(k), []byte(has[k]))
				}
			}
			return nil
		}))
		flush(t, s)
		must(t, s.Check(t.Context()))
		must(t, s.View(func(r Reader) error {
			got := map[string]string{}
			for k := range r.Scan(nil, nil) {
				got[string(k)] = string(r.Get(k))
			}
			if !maps.Equal(got, has) {
				t.Fatalf("turn %d: %d records, want %d, or others", turn, len(got), len(has))
			}
			return nil
		}))
	}
}

var treeTurns = flag.Int("turns", 60, "the flushes of TestEveryTreeIsRead")

// Rule: nothing that reads much keeps a store from closing, and a second copy that was not finished replaces none.
func TestEndWalks(t *testing.T) {
	s := withSecond(t)
	index, _ := s.Applied()
	for i := range uint64(4 * shortScan) {
		apply(t, s, index+1+i, fmt.Sprintf("long%03d=%s", i, strings.Repeat("v", pageSize)))
	}
	flush(t, s)
	s.EndWalks()
	_, copied := s.Copy(t.TempDir() + "/copy")
	for name, err := range map[string]error{
		"scan":   s.View(func(r Reader) error { Hash(r); return nil }),
		"check":  s.Check(t.Context()),
		"copy":   copied,
		"second": s.renewSecond(roomy),
	} {
		if !errors.Is(err, ErrClosed) {
			t.Errorf("%s: got %v, want ErrClosed", name, err)
		}
	}
	if got, _ := Peek(s.path + ".second"); got != index {
		t.Errorf("the second copy is at entry %d, want %d", got, index)
	}
	must(t, s.View(func(r Reader) error { list(r, "long00", ""); return nil }))
}
