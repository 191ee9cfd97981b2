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

// DateSource is where the date of a photo comes from, the best first.
type DateSource uint8

// The sources.
const (
	DateSetExplicitly DateSource = iota // by a person or an import
	DateFromMetadata                    // it is in the bytes
	DateFromFileName                    // it is in the name
	DateFromModTime                     // nothing tells: it is the time of the file
)

// Photo is one moment: a photo or a film, with all that belongs to it.
type Photo struct {
	// Path is clean, and begins with a slash.
	Path string
	// VersionTag names the version, in 16 hex digits: an address with it can be cached for ever.
	VersionTag string
	// Taken is the clock on the wall there, as UTC fields; Source says who tells so.
	Taken  time.Time
	Source DateSource
	// Width and Height are those of the upright picture; zero while they are not known.
	Width, Height int
	// Size is that of the file, in bytes.
	Size int64
	// IsVideo tells a film, which plays for Length; zero while that is not known.
	IsVideo  bool
	Duration time.Duration
	// Favourite is true when it, or a copy, has a heart.
	Favourite bool
	// LiveVideoPath is the path of its film, and Raw that of its raw file; empty for none.
	LiveVideoPath, RawPath string
	// Copies counts the files with these bytes: 1, or more.
	Copies int
	// HasThumbnail says that its print is made; None that no box can make one, but a browser may.
	HasThumbnail, ThumbnailUnavailable bool
}

// MonthRange counts the photos of one month.
type MonthRange struct {
	Year  int
	Month time.Month
	// FirstIndex is where they begin in the order.
	FirstIndex, Count int
}

// Timeline is moments, the newest first. It does not change, and is safe for concurrent use.
type Timeline struct {
	index    *photoIndex
	selected []int32 // of all, rising; nil: every one
	months   []MonthRange
}

func newTimeline(index *photoIndex, selected []int32) *Timeline {
	o := &Timeline{index: index, selected: selected}
	for first := 0; first < o.Len(); {
		year, month, _ := time.Unix(o.itemAt(first).takenUnix, 0).UTC().Date()
		next := max(first+1, o.IndexBefore(time.Date(year, month, 1, 0, 0, 0, 0, time.UTC)))
		o.months = append(o.months, MonthRange{year, month, first, next - first})
		first = next
	}
	return o
}

// Len returns the number of moments.
func (o *Timeline) Len() int {
	if o.selected != nil {
		return len(o.selected)
	}
	return len(o.index.items)
}

// unfilteredIndex returns the place of a moment in the order of all.
func (o *Timeline) unfilteredIndex(i int) int32 {
	if o.selected != nil {
		return o.selected[i]
	}
	return int32(i)
}

func (o *Timeline) itemAt(i int) *gridItem { return &o.index.items[o.unfilteredIndex(i)] }

// At returns a moment; 0 <= i < Len.
func (o *Timeline) At(i int) Photo {
	m := o.itemAt(i)
	f := m.primaryFile().resolve()
	path := func(file int32) string {
		if file < 0 {
			return ""
		}
		return m.dir.fileAt(file).Path
	}
	return Photo{
		Path: path(m.fileIndex), VersionTag: f.key.String(), Taken: time.Unix(m.takenUnix, 0).UTC(), Source: m.dateSource,
		Width: int(m.width), Height: int(m.height), Size: f.size,
		IsVideo: f.kind == photometa.Video, Duration: time.Duration(m.durationMillis) * time.Millisecond, Favourite: m.starred,
		LiveVideoPath: path(m.liveIndex), RawPath: path(m.rawIndex), Copies: int(m.copyCount), HasThumbnail: m.thumbState == thumbstore.StateGenerated, ThumbnailUnavailable: m.thumbState == thumbstore.StateUnavailable,
	}
}

// IndexOf returns the moment that shows a file: for a copy, the film of a live photo or a raw
// file, that of the photo which stands for it.
func (o *Timeline) IndexOf(path string) (int, bool) {
	r, ok := o.index.findFile(path)
	if !ok {
		return 0, false
	}
	at := o.index.itemOfFile[o.index.globalIndex(r)]
	if o.selected != nil {
		return slices.BinarySearch(o.selected, at)
	}
	return int(at), true
}

func (w *photoIndex) findFile(path string) (fileRef, bool) {
	path, err := space.Clean(path)
	if err != nil {
		return fileRef{}, false
	}
	dir, name := space.Split(path)
	in := w.tree.root
	for end := 2; end <= len(dir); end++ {
		if end == len(dir) || dir[end] == '/' {
			in = in.subfolder(dir[:end])
		}
	}
	if in == nil {
		return fileRef{}, false
	}
	i, ok := slices.BinarySearchFunc(in.files, name, func(f mediaFile, name string) int { return strings.Compare(f.name, name) })
	return fileRef{in, int32(i)}, ok
}

// IndexBefore returns where the moments begin that were taken before the clock that t shows; Len when none was.
func (o *Timeline) IndexBefore(t time.Time) int {
	seconds := photometa.WallClockAsUTC(t).Unix()
	return sort.Search(o.Len(), func(i int) bool { return o.itemAt(i).takenUnix < seconds })
}

// Months returns those that have photos, the newest first.
func (o *Timeline) Months() []MonthRange { return slices.Clone(o.months) }

// FilesWithoutMetadata goes through the files whose facts were not known, the newest first.
func (o *Timeline) FilesWithoutMetadata() iter.Seq[File] {
	return func(yield func(File) bool) {
		for _, r := range o.index.withoutMetadata {
			if !yield(r.dir.fileAt(r.fileIndex)) {
				return
			}
		}
	}
}

// CountWithoutMetadata counts them. They stand by their names, and copies among them are not found yet.
func (o *Timeline) CountWithoutMetadata() int { return len(o.index.withoutMetadata) }

// FilesWithoutThumbnail goes through the moments that had no print, the newest first, with the sizes of their files.
func (o *Timeline) FilesWithoutThumbnail() iter.Seq2[File, int64] {
	return func(yield func(File, int64) bool) {
		for i := range o.Len() {
			if m := o.itemAt(i); m.thumbState != thumbstore.StateGenerated && !yield(m.dir.fileAt(m.fileIndex), m.primaryFile().resolve().size) {
				return
			}
		}
	}
}
