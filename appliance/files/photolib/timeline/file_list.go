package timeline

import (
	"iter"
	"sort"
	"strings"

	"redhen/provision/sortedslice"
)

// noFile replaces the index of a file that does not exist.
const noFile = -1

// fileList is an immutable list of the files in a folder, sorted by name. A file keeps its address in
// the later lists of the folder until it changes, or until the folder is listed again.
type fileList struct {
	listed   []mediaFile  // the compact form of a folder that has not changed since it was listed
	followed []*mediaFile // the form of any other folder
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
	byName := func(a, b *mediaFile) int { return strings.Compare(a.name, b.name) }
	return fileList{followed: sortedslice.Replace(files, removed, copies, byName)}
}

// fileMatcher finds the files of an earlier list that have the same names as those of a later list.
type fileMatcher struct {
	earlier *fileList
	next    int32
}

// match returns the index of the earlier file with the name of x, or noFile. The caller must ask for
// the files in the order of their names.
func (m *fileMatcher) match(x *mediaFile) int32 {
	for count := m.earlier.len(); m.next < count; {
		old := m.earlier.at(m.next)
		if old != x && old.name > x.name {
			break
		}
		m.next++
		if old == x || old.name == x.name {
			return m.next - 1
		}
	}
	return noFile
}
