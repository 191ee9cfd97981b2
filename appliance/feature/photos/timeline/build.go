package timeline

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/appliance/media/photometa"
)

// Facts knows what the bytes of some versions tell; a *prints.Shelf does.
type Facts interface {
	Get(key thumbstore.Key) (thumbstore.Entry, bool)
}

// moment is one picture of the grid.
type moment struct {
	in            *folder
	taken         int64
	file          int32 // in its folder, as are live and raw
	live, raw     int32 // -1: none
	length        uint32
	width, height uint16
	copies        uint16
	state         thumbstore.State
	source        Source
	starred       bool
}

// whole is the order of all photos of a space.
type whole struct {
	tree    *Tree
	moments []moment
	first   map[*folder]int32 // the number of a folder's first file: all files are numbered
	shownBy []int32           // for each file, its moment
	twins   [][]ref           // files with equal bytes
	unknown []ref             // files without facts, the newest first
}

// ref is a file.
type ref struct {
	in   *folder
	file int32
}

func (m *moment) ref() ref { return ref{m.in, m.file} }
func (r ref) get() *file   { return &r.in.files[r.file] }

// builder has a moment for each file, and then joins them.
type builder struct {
	whole
	all     []moment
	content []uint64 // of each file; zero: not known
	partOf  []int32  // for each file the one that stands for it, perhaps itself
}

// Build puts the photos of a tree in order. Times of files, and of films that do not know
// their zone, are read on the clock of the zone.
func Build(t *Tree, facts Facts, zone *time.Location) *Order {
	b := &builder{whole: whole{tree: t, first: map[*folder]int32{}}}
	n := 0
	for f := range t.folders() {
		b.first[f] = int32(n)
		n += len(f.files)
	}
	b.all, b.content, b.partOf = make([]moment, 0, n), make([]uint64, 0, n), make([]int32, 0, n)
	for f := range t.folders() {
		b.add(f, facts, zone)
		b.joinPartners(f)
	}
	slices.SortFunc(b.unknown, func(x, y ref) int { return newestFirst(&b.all[b.number(x)], &b.all[b.number(y)]) })
	b.joinTwins()
	b.sort()
	all := b.whole // the rest of the builder is let go
	return newOrder(&all, nil)
}

func (w *whole) number(r ref) int32 { return w.first[r.in] + r.file }

func (b *builder) add(f *folder, facts Facts, zone *time.Location) {
	for i, x := range f.files {
		e, known := facts.Get(x.key)
		if !known {
			b.unknown = append(b.unknown, ref{f, int32(i)})
		}
		m := moment{
			in: f, file: int32(i), live: -1, raw: -1, copies: 1, starred: x.starred,
			length: e.Length, width: e.Width, height: e.Height, state: e.State,
		}
		m.taken, m.source = dateOf(x, e, zone)
		b.partOf = append(b.partOf, int32(len(b.all)))
		b.all, b.content = append(b.all, m), append(b.content, e.Content)
	}
}

// dateOf goes by what was said, the bytes, the name, and the time of the file.
func dateOf(x file, e thumbstore.Entry, zone *time.Location) (int64, Source) {
	switch {
	case x.dated == Changed && e.When == 0:
		return wall(x.date, zone), Changed
	case x.dated == Said || e.When == 0:
		return x.date, x.dated
	case !e.Universal:
		return e.When, Camera
	}
	facts := photometa.Facts{When: time.Unix(e.When, 0), Universal: true, Length: time.Duration(e.Length) * time.Millisecond}
	if x.dated == Named && !facts.Or(time.Unix(x.date, 0)).Universal {
		return x.date, Camera
	}
	return wall(e.When, zone), Camera
}

const (
	maxLiveLength = 7000      // milliseconds
	maxApart      = 26 * 3600 // seconds between any two zones
)

// joinPartners makes films and raw files a part of their photos. Cameras use their numbers
// again: a long film, or one of another day, is a moment of its own.
func (b *builder) joinPartners(f *folder) {
	first := b.first[f]
	for i, x := range f.files {
		if x.partner < 0 {
			continue
		}
		part, photo := &b.all[first+int32(i)], &b.all[first+x.partner]
		slot := &photo.live
		if x.kind == photometa.Raw {
			slot = &photo.raw
		}
		otherDay := part.source == Camera && photo.source == Camera && max(part.taken-photo.taken, photo.taken-part.taken) > maxApart
		if *slot < 0 && !otherDay && part.length <= maxLiveLength {
			*slot, b.partOf[first+int32(i)] = int32(i), first+x.partner
			photo.starred = photo.starred || part.starred
		}
	}
}

// joinTwins lets one of the files with equal bytes stand for all.
func (b *builder) joinTwins() {
	var known []int32
	for i, content := range b.content {
		if content != 0 {
			known = append(known, int32(i))
		}
	}
	slices.SortFunc(known, func(x, y int32) int { return cmp.Compare(b.content[x], b.content[y]) })
	for len(known) > 0 {
		n := 1
		for n < len(known) && b.content[known[n]] == b.content[known[0]] {
			n++
		}
		if n > 1 {
			b.join(known[:n])
		}
		known = known[n:]
	}
}

func (b *builder) join(twins []int32) {
	slices.SortFunc(twins, b.better)
	best, group := &b.all[twins[0]], make([]ref, len(twins))
	for i, n := range twins {
		group[i] = b.all[n].ref()
		if i > 0 && b.partOf[n] == n {
			b.partOf[n] = twins[0]
			best.starred = best.starred || b.all[n].starred
		}
	}
	best.copies = uint16(min(len(twins), 1<<16-1))
	b.twins = append(b.twins, group)
}

// better puts first the copy that is a part of a photo, has the better date, has parts, is the older.
func (b *builder) better(i, j int32) int {
	x, y := &b.all[i], &b.all[j]
	alone := func(n int32) int { return count(b.partOf[n] == n) }
	parts := func(m *moment) int { return count(m.live >= 0) + count(m.raw >= 0) }
	return cmp.Or(alone(i)-alone(j), int(x.source)-int(y.source), parts(y)-parts(x), cmp.Compare(x.taken, y.taken),
		len(x.ref().get().name)-len(y.ref().get().name), cmp.Compare(i, j))
}

func count(is bool) int {
	if is {
		return 1
	}
	return 0
}

// sort keeps the moments that stand for themselves.
func (b *builder) sort() {
	var shown []int32
	for i, of := range b.partOf {
		if of == int32(i) {
			shown = append(shown, of)
		}
	}
	slices.SortFunc(shown, func(i, j int32) int { return newestFirst(&b.all[i], &b.all[j]) })
	b.moments, b.shownBy = make([]moment, len(shown)), make([]int32, len(b.all))
	for at, n := range shown {
		b.moments[at], b.shownBy[n] = b.all[n], int32(at)
	}
	for i, n := range b.partOf {
		for b.partOf[n] != n { // the film of a photo that is a copy
			n = b.partOf[n]
		}
		b.shownBy[i] = b.shownBy[n]
	}
}

// newestFirst takes, within a second, the later name for the later photo.
func newestFirst(x, y *moment) int {
	if x.taken != y.taken {
		return cmp.Compare(y.taken, x.taken)
	}
	return cmp.Or(strings.Compare(y.ref().get().name, x.ref().get().name), strings.Compare(y.in.path, x.in.path))
}
