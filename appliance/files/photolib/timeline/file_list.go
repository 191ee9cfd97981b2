package timeline

import (
	"iter"
	"slices"
	"sort"
	"strings"
	"sync/atomic"

	"redhen/provision/sortedslice"
)

// noFile replaces the index of a file that does not exist.
const noFile = -1

// fileList is an immutable list of the files in a folder, sorted by name. A file keeps its address in
// the later lists of the folder until it changes, or until the folder is listed again.
type fileList struct {
	listed   []mediaFile  // the compact form of a folder that has not changed since it was listed
	followed []*mediaFile // the form of any other folder
	// isExtended is set once a later list uses the spare capacity of followed. It is nil if there is none.
	isExtended *atomic.Bool
}

func (l *fileList) len() int32 { return int32(len(l.listed) + len(l.followed)) }

func (l *fileList) at(i int32) *mediaFile {
	if l.listed != nil {
		return &l.listed[i]
	}
	return l.followed[i]
}

func (l *fileList) all() iter.Seq2[int32, *mediaFile] {
	return func(yield func(int32, *mediaFile) bool) {
		for i := range l.len() {
			if !yield(i, l.at(i)) {
				return
			}
		}
	}
}

// find returns the index of the file with the given name.
func (l *fileList) find(name string) (int32, bool) {
	i, ok := sort.Find(int(l.len()), func(i int) int { return strings.Compare(name, l.at(int32(i)).name) })
	return int32(i), ok
}

// replace returns a list without the files that have one of the names, and with the files added.
func (l *fileList) replace(names map[string]bool, added []mediaFile) fileList {
	var removed, copies []*mediaFile
	for name := range names {
		if i, ok := l.find(name); ok {
			removed = append(removed, l.at(i))
		}
	}
	for _, x := range added {
		x.name = strings.Clone(x.name) // without the rest of the path
		copies = append(copies, &x)
	}
	if len(removed)+len(copies) == 0 {
		return *l
	}
	files := l.followed
	if l.listed != nil {
		files = make([]*mediaFile, len(l.listed))
		for i := range files {
			files[i] = &l.listed[i]
		}
	}
	if len(removed) > 0 || !areAllAfter(copies, files) {
		return fileList{followed: sortedslice.Replace(files, removed, copies, compareNames)}
	}
	// A camera numbers its photos, so most uploads need no copy of the list.
	if l.isExtended == nil || !l.isExtended.CompareAndSwap(false, true) {
		files = slices.Clip(files)
	}
	slices.SortFunc(copies, compareNames)
	return fileList{followed: append(files, copies...), isExtended: new(atomic.Bool)}
}

func compareNames(a, b *mediaFile) int { return strings.Compare(a.name, b.name) }

// areAllAfter reports whether the names of all added files follow those of a sorted list.
func areAllAfter(added, list []*mediaFile) bool {
	return len(list) == 0 || slices.MinFunc(added, compareNames).name > list[len(list)-1].name
}

// sharedRun says that length files have the same addresses in two lists, from the given indexes on.
type sharedRun struct{ start, earlierStart, length int32 }

// sharedRuns iterates over the files that l shares with an earlier list. The last run is an empty one at
// the end of both lists, so that all other files lie before a run.
func (l *fileList) sharedRuns(earlier *fileList) iter.Seq[sharedRun] {
	return func(yield func(sharedRun) bool) {
		for i, j := int32(0), int32(0); i < l.len() && j < earlier.len(); {
			switch n := l.countShared(i, earlier, j); {
			case n > 0:
				if !yield(sharedRun{i, j, n}) {
					return
				}
				i += n
				j += n
			case l.at(i).name < earlier.at(j).name:
				i++
			default:
				j++
			}
		}
		yield(sharedRun{l.len(), earlier.len(), 0})
	}
}

// countShared returns for how many files the addresses from l.at(i) and from other.at(j) on are equal.
func (l *fileList) countShared(i int32, other *fileList, j int32) (n int32) {
	limit := min(l.len()-i, other.len()-j)
	if l.listed != nil && other.listed != nil && l.at(i) == other.at(j) { // the same listing
		return limit
	}
	if l.listed == nil && other.listed == nil { // the usual case of a large folder, made fast
		a, b := l.followed[i:], other.followed[j:]
		if &a[0] == &b[0] { // one list extends the other
			return limit
		}
		for n < limit && a[n] == b[n] {
			n++
		}
		return n
	}
	for n < limit && l.at(i+n) == other.at(j+n) {
		n++
	}
	return n
}
