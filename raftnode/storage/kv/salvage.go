package kv

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"slices"
)

// Salvaged describes a file that Salvage wrote.
type Salvaged struct {
	Index, Term uint64 // of the last entry applied; zero when nothing tells
	// Exact says that it is the very state of that entry. Else records may be missing, or of an earlier day.
	Exact bool
}

// Salvage writes a whole file from what can be read of others: copies of one state, of any age, damaged
// or missing. The newest counts, a single wrong byte in a record is put right, and what it lacks is taken from
// the older ones, at last from pages to which nothing leads. Where that is not exact, an earlier state that is goes first, if it is
// enough for the caller.
func Salvage(to string, enough func(index, term uint64) bool, from ...string) (Salvaged, error) {
	var files []remains
	var trees []tree
	for _, path := range from {
		if file, err := os.Open(path); err == nil {
			defer file.Close()
			f := remainsOf(file)
			files, trees = append(files, f), append(trees, f.trees()...)
		}
	}
	slices.SortStableFunc(trees, newestFirst)
	for i, t := range trees {
		if at := t.position(); i > 0 && !enough(at.index, at.term) {
			continue
		}
		if got, err := salvageTo(to, slices.Concat(trees[i:], trees[:i]), files); err != nil || got.Exact {
			return got, err
		}
	}
	return salvageTo(to, trees, files)
}

// salvageTo writes the state of the first tree.
func salvageTo(to string, trees []tree, files []remains) (Salvaged, error) {
	w, err := newFileWriter(to)
	if err != nil {
		return Salvaged{}, fmt.Errorf("salvage state file: %w", err)
	}
	defer w.close()
	s := &salvage{to: w, gaps: []gap{{}}}
	got := s.gather(trees, files)
	if err := cmp.Or(s.err, w.finish(position{got.Index, got.Term})); err != nil {
		os.Remove(to)
		return Salvaged{}, fmt.Errorf("salvage state file: %w", err)
	}
	return got, nil
}

// Peek returns the last entry that a file says it has applied, without a look at its records; zeros when it does not say.
func Peek(path string) (index, term uint64) {
	file, err := os.Open(path)
	if err != nil {
		return 0, 0
	}
	defer file.Close()
	m, _ := newestMeta(file) // without one there is no tree
	t, _ := remainsOf(file).treeAt(m.root)
	return t.position().index, t.position().term
}

func remainsOf(file *os.File) remains {
	info, err := file.Stat()
	if err != nil {
		return remains{}
	}
	return remains{file, uint64(info.Size()+pageSize-1) / pageSize}
}

func newestFirst(a, b tree) int { return cmp.Compare(b.position().index, a.position().index) }

// trees returns those of the last two transactions, by the meta pages or else by a search.
func (f remains) trees() (list []tree) {
	m, _ := newestMeta(f.file) // without one there is no tree
	newest, named := f.treeAt(m.root)
	if named {
		newest.named = true
		list = append(list, newest)
	}
	for id := range f.pages {
		if t, ok := f.treeAt(id); ok && t.position().index > 0 && (!named || t.position().index < newest.position().index) {
			t.named = id == m.before
			list = append(list, t)
		}
	}
	slices.SortStableFunc(list, newestFirst)
	return list[:min(len(list), 2)]
}

// gap is where records may be missing: between two keys, nil for the ends.
type gap struct{ after, before []byte }

// salvage is a file that is being put together.
type salvage struct {
	to   *fileWriter
	gaps []gap // in order
	err  error
}

func (s *salvage) gather(trees []tree, files []remains) Salvaged {
	var newest tree
	if len(trees) > 0 {
		newest = trees[0]
	}
	at := newest.position()
	want, summed := newest.sum()
	exact := false
	for _, t := range trees {
		s.fill(t)
		exact = summed && s.to.sum == want || !summed && len(s.gaps) == 0 && t.named && t.position() == at && s.to.last != nil
		if len(s.gaps) == 0 && summed && !exact && t.position() == at {
			s.gaps = []gap{{}} // a wrong number led to a true page
		}
		if exact || len(s.gaps) == 0 {
			return Salvaged{at.index, at.term, exact}
		}
	}
	for _, f := range files {
		s.glean(f)
	}
	return Salvaged{at.index, at.term, summed && s.to.sum == want}
}

// offer takes a record that lies in a gap.
func (s *salvage) offer(r record) {
	i, _ := slices.BinarySearchFunc(s.gaps, r.key, func(g gap, key []byte) int { return bytes.Compare(g.after, key) })
	if i > 0 && s.err == nil && below(r.key, s.gaps[i-1].before) {
		s.err = s.to.put(r.key, r.value)
	}
}

func below(key, end []byte) bool { return end == nil || bytes.Compare(key, end) < 0 }

// fill takes what a tree has in the gaps, and leaves those that it has, too.
func (s *salvage) fill(t tree) {
	var its []gap
	var last []byte
	open, ordered := false, true
	t.walk(func(r record) {
		if r.key == nil {
			open = true
			return
		}
		if s.offer(r); open {
			its = append(its, gap{bytes.Clone(last), bytes.Clone(r.key)})
		}
		ordered = ordered && below(last, r.key)
		last, open = r.key, false
	})
	if open {
		its = append(its, gap{after: last})
	}
	if ordered {
		s.gaps = common(s.gaps, its)
	}
}

// common returns what lies in gaps of both lists.
func common(a, b []gap) (both []gap) {
	for len(a) > 0 && len(b) > 0 {
		if a[0].before == nil || !below(a[0].before, b[0].before) {
			a, b = b, a // a's ends first
		}
		g := a[0]
		if bytes.Compare(b[0].after, g.after) > 0 {
			g.after = b[0].after
		}
		if below(g.after, g.before) {
			both = append(both, g)
		}
		a = a[1:]
	}
	return both
}

// glean offers the records of every leaf. Nothing tells which of two is the newer; more often it is the later in the file.
func (s *salvage) glean(f remains) {
	for id := f.pages; id >= 2; id-- {
		b := f.page(id)
		if binary.LittleEndian.Uint64(b) != id || isBranch(b) || b[headSize] == bucketFlag {
			continue
		}
		for _, r := range records(b) {
			s.offer(r)
		}
	}
}

// Amend changes the state outside any entry, durably, and calls it that of an entry. It is for what was salvaged.
func (s *Store) Amend(index, term uint64, fn func(Writer) error) error {
	s.mu.Lock()
	s.applied, s.durable = position{}, position{}
	s.mu.Unlock()
	if err := s.Apply(index, term, fn); err != nil {
		return err
	}
	return s.Flush()
}
