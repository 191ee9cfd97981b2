package kv

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"slices"
)

// SalvageResult describes a file that Salvage wrote.
type SalvageResult struct {
	Index, Term uint64 // of the last entry applied; zero when nothing tells
	// Exact says that it is the very state of that entry. Else records may be missing, or of an earlier day.
	Exact bool
}

// Salvage writes a whole file from what can be read of others: copies of one state, of any age, damaged
// or missing. The newest counts, a single wrong byte in a record is put right, and what it lacks is taken from
// the older ones, at last from pages to which nothing leads. Where that is not exact, an earlier state that is goes first, if it is
// enough for the caller.
func Salvage(to string, acceptable func(index, term uint64) bool, from ...string) (SalvageResult, error) {
	var files []damagedFile
	var trees []salvageTree
	for _, path := range from {
		if file, err := os.Open(path); err == nil {
			defer file.Close()
			f := newDamagedFile(file)
			files, trees = append(files, f), append(trees, f.findTrees()...)
		}
	}
	slices.SortStableFunc(trees, compareNewestFirst)
	for i, t := range trees {
		if at := t.appliedPosition(); i > 0 && !acceptable(at.index, at.term) {
			continue
		}
		if got, err := writeSalvagedFile(to, slices.Concat(trees[i:], trees[:i]), files); err != nil || got.Exact {
			return got, err
		}
	}
	return writeSalvagedFile(to, trees, files)
}

// writeSalvagedFile writes the state of the first tree.
func writeSalvagedFile(to string, trees []salvageTree, files []damagedFile) (SalvageResult, error) {
	w, err := newFileWriter(to)
	if err != nil {
		return SalvageResult{}, fmt.Errorf("salvage state file: %w", err)
	}
	defer w.close()
	s := &salvager{writer: w, gaps: []keyGap{{}}}
	got := s.collectRecords(trees, files)
	if err := cmp.Or(s.err, w.finish(raftPosition{got.Index, got.Term})); err != nil {
		os.Remove(to)
		return SalvageResult{}, fmt.Errorf("salvage state file: %w", err)
	}
	return got, nil
}

// PeekApplied returns the last entry that a file says it has applied, without a look at its records; zeros when it does not say.
func PeekApplied(path string) (index, term uint64) {
	file, err := os.Open(path)
	if err != nil {
		return 0, 0
	}
	defer file.Close()
	m, _ := readNewestMetaPage(file) // without one there is no tree
	t, _ := newDamagedFile(file).readTreeAt(m.rootID)
	return t.appliedPosition().index, t.appliedPosition().term
}

func newDamagedFile(file *os.File) damagedFile {
	info, err := file.Stat()
	if err != nil {
		return damagedFile{}
	}
	return damagedFile{file, uint64(info.Size()+pageSize-1) / pageSize}
}

func compareNewestFirst(a, b salvageTree) int {
	return cmp.Compare(b.appliedPosition().index, a.appliedPosition().index)
}

// findTrees returns those of the last two transactions, by the meta pages or else by a search.
func (f damagedFile) findTrees() (list []salvageTree) {
	m, _ := readNewestMetaPage(f.file) // without one there is no tree
	newest, referenced := f.readTreeAt(m.rootID)
	if referenced {
		newest.referencedByMeta = true
		list = append(list, newest)
	}
	for id := range f.pageCount {
		if t, ok := f.readTreeAt(id); ok && t.appliedPosition().index > 0 && (!referenced || t.appliedPosition().index < newest.appliedPosition().index) {
			t.referencedByMeta = id == m.previousRootID
			list = append(list, t)
		}
	}
	slices.SortStableFunc(list, compareNewestFirst)
	return list[:min(len(list), 2)]
}

// keyGap is where records may be missing: between two keys, nil for the ends.
type keyGap struct{ after, before []byte }

// salvager is a file that is being put together.
type salvager struct {
	writer *fileWriter
	gaps   []keyGap // in order
	err    error
}

func (s *salvager) collectRecords(trees []salvageTree, files []damagedFile) SalvageResult {
	var newest salvageTree
	if len(trees) > 0 {
		newest = trees[0]
	}
	at := newest.appliedPosition()
	want, hasSum := newest.storedSum()
	exact := false
	for _, t := range trees {
		s.fillGapsFromTree(t)
		exact = hasSum && s.writer.checksumSum == want || !hasSum && len(s.gaps) == 0 && t.referencedByMeta && t.appliedPosition() == at && s.writer.maxKey != nil
		if len(s.gaps) == 0 && hasSum && !exact && t.appliedPosition() == at {
			s.gaps = []keyGap{{}} // a wrong number led to a true page
		}
		if exact || len(s.gaps) == 0 {
			return SalvageResult{at.index, at.term, exact}
		}
	}
	for _, f := range files {
		s.fillGapsFromAllLeaves(f)
	}
	return SalvageResult{at.index, at.term, hasSum && s.writer.checksumSum == want}
}

// addIfInGap takes a record that lies in a gap.
func (s *salvager) addIfInGap(r salvagedRecord) {
	i, _ := slices.BinarySearchFunc(s.gaps, r.key, func(g keyGap, key []byte) int { return bytes.Compare(g.after, key) })
	if i > 0 && s.err == nil && isBelowBound(r.key, s.gaps[i-1].before) {
		s.err = s.writer.put(r.key, r.value)
	}
}

func isBelowBound(key, end []byte) bool { return end == nil || bytes.Compare(key, end) < 0 }

// fillGapsFromTree takes what a tree has in the gaps, and leaves those that it has, too.
func (s *salvager) fillGapsFromTree(t salvageTree) {
	var treeGaps []keyGap
	var last []byte
	inGap, ordered := false, true
	t.walk(func(r salvagedRecord) {
		if r.key == nil {
			inGap = true
			return
		}
		if s.addIfInGap(r); inGap {
			treeGaps = append(treeGaps, keyGap{bytes.Clone(last), bytes.Clone(r.key)})
		}
		ordered = ordered && isBelowBound(last, r.key)
		last, inGap = r.key, false
	})
	if inGap {
		treeGaps = append(treeGaps, keyGap{after: last})
	}
	if ordered {
		s.gaps = intersectGaps(s.gaps, treeGaps)
	}
}

// intersectGaps returns what lies in gaps of both lists.
func intersectGaps(a, b []keyGap) (both []keyGap) {
	for len(a) > 0 && len(b) > 0 {
		if a[0].before == nil || !isBelowBound(a[0].before, b[0].before) {
			a, b = b, a // a's ends first
		}
		g := a[0]
		if bytes.Compare(b[0].after, g.after) > 0 {
			g.after = b[0].after
		}
		if isBelowBound(g.after, g.before) {
			both = append(both, g)
		}
		a = a[1:]
	}
	return both
}

// fillGapsFromAllLeaves offers the records of every leaf. Nothing tells which of two is the newer; more often it is the later in the file.
func (s *salvager) fillGapsFromAllLeaves(f damagedFile) {
	for id := f.pageCount; id >= 2; id-- {
		b := f.readPage(id)
		if binary.LittleEndian.Uint64(b) != id || looksLikeBranch(b) || b[pageHeaderSize] == bucketFlag {
			continue
		}
		for _, r := range salvageLeaf(b) {
			s.addIfInGap(r)
		}
	}
}

// ApplyRepair changes the state outside any entry, durably, and calls it that of an entry. It is for what was salvaged.
func (s *Store) ApplyRepair(index, term uint64, fn func(Writer) error) error {
	s.mu.Lock()
	s.applied, s.durable = raftPosition{}, raftPosition{}
	s.mu.Unlock()
	if err := s.Apply(index, term, fn); err != nil {
		return err
	}
	return s.Flush()
}
