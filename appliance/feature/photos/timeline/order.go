// Package timeline puts the photos and films of a space into the order in which they were taken,
// one picture for each moment. It goes by names, and by the facts that it is given: it reads no file.
package timeline

import (
	"iter"
	"slices"
	"sort"
	"strings"
	"time"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
)

// Source is where the date of a photo comes from, the best first.
type Source uint8

// The sources.
const (
	Said    Source = iota // by a person or an import
	Camera                // it is in the bytes
	Named                 // it is in the name
	Changed               // nothing tells: it is the time of the file
)

// Photo is one moment: a photo or a film, with all that belongs to it.
type Photo struct {
	// Path is clean, and begins with a slash.
	Path string
	// Tag names the version, in 16 hex digits: an address with it can be cached for ever.
	Tag string
	// Taken is the clock on the wall there, as UTC fields; Source says who tells so.
	Taken  time.Time
	Source Source
	// Width and Height are those of the upright picture; zero while they are not known.
	Width, Height int
	// Size is that of the file, in bytes.
	Size int64
	// Film tells a film, which plays for Length; zero while that is not known.
	Film   bool
	Length time.Duration
	// Favourite is true when it, or a copy, has a heart.
	Favourite bool
	// Live is the path of its film, and Raw that of its raw file; empty for none.
	Live, Raw string
	// Copies counts the files with these bytes: 1, or more.
	Copies int
	// Printed says that its print is made; None that no box can make one, but a browser may.
	Printed, None bool
}

// Month counts the photos of one month.
type Month struct {
	Year  int
	Month time.Month
	// First is where they begin in the order.
	First, Count int
}

// Order is moments, the newest first. It does not change, and is safe for concurrent use.
type Order struct {
	all    *whole
	picked []int32 // of all, rising; nil: every one
	months []Month
}

func newOrder(all *whole, picked []int32) *Order {
	o := &Order{all: all, picked: picked}
	for first := 0; first < o.Len(); {
		year, month, _ := time.Unix(o.moment(first).taken, 0).UTC().Date()
		next := max(first+1, o.Before(time.Date(year, month, 1, 0, 0, 0, 0, time.UTC)))
		o.months = append(o.months, Month{year, month, first, next - first})
		first = next
	}
	return o
}

// Len returns the number of moments.
func (o *Order) Len() int {
	if o.picked != nil {
		return len(o.picked)
	}
	return len(o.all.moments)
}

// inAll returns the place of a moment in the order of all.
func (o *Order) inAll(i int) int32 {
	if o.picked != nil {
		return o.picked[i]
	}
	return int32(i)
}

func (o *Order) moment(i int) *moment { return &o.all.moments[o.inAll(i)] }

// At returns a moment; 0 <= i < Len.
func (o *Order) At(i int) Photo {
	m := o.moment(i)
	f := m.ref().get()
	path := func(file int32) string {
		if file < 0 {
			return ""
		}
		return m.in.file(file).Path
	}
	return Photo{
		Path: path(m.file), Tag: f.key.String(), Taken: time.Unix(m.taken, 0).UTC(), Source: m.source,
		Width: int(m.width), Height: int(m.height), Size: f.size,
		Film: f.kind == photometa.Film, Length: time.Duration(m.length) * time.Millisecond, Favourite: m.starred,
		Live: path(m.live), Raw: path(m.raw), Copies: int(m.copies), Printed: m.state == thumbstore.Printed, None: m.state == thumbstore.None,
	}
}

// Index returns the moment that shows a file: for a copy, the film of a live photo or a raw
// file, that of the photo which stands for it.
func (o *Order) Index(path string) (int, bool) {
	r, ok := o.all.find(path)
	if !ok {
		return 0, false
	}
	at := o.all.shownBy[o.all.number(r)]
	if o.picked != nil {
		return slices.BinarySearch(o.picked, at)
	}
	return int(at), true
}

func (w *whole) find(path string) (ref, bool) {
	path, err := space.Clean(path)
	if err != nil {
		return ref{}, false
	}
	dir, name := space.Split(path)
	in := w.tree.top
	for end := 2; end <= len(dir); end++ {
		if end == len(dir) || dir[end] == '/' {
			in = in.sub(dir[:end])
		}
	}
	if in == nil {
		return ref{}, false
	}
	i, ok := slices.BinarySearchFunc(in.files, name, func(f file, name string) int { return strings.Compare(f.name, name) })
	return ref{in, int32(i)}, ok
}

// Before returns where the moments begin that were taken before the clock that t shows; Len when none was.
func (o *Order) Before(t time.Time) int {
	seconds := photometa.Wall(t).Unix()
	return sort.Search(o.Len(), func(i int) bool { return o.moment(i).taken < seconds })
}

// Months returns those that have photos, the newest first.
func (o *Order) Months() []Month { return slices.Clone(o.months) }

// Unknown goes through the files whose facts were not known, the newest first.
func (o *Order) Unknown() iter.Seq[File] {
	return func(yield func(File) bool) {
		for _, r := range o.all.unknown {
			if !yield(r.in.file(r.file)) {
				return
			}
		}
	}
}

// Unread counts them. They stand by their names, and copies among them are not found yet.
func (o *Order) Unread() int { return len(o.all.unknown) }

// Unprinted goes through the moments that had no print, the newest first, with the sizes of their files.
func (o *Order) Unprinted() iter.Seq2[File, int64] {
	return func(yield func(File, int64) bool) {
		for i := range o.Len() {
			if m := o.moment(i); m.state != thumbstore.Printed && !yield(m.in.file(m.file), m.ref().get().size) {
				return
			}
		}
	}
}
