// Package timeline sorts the photos and videos of a space (a tree of files) by capture time. A
// photo, its Live Photo video, its raw file, its edited copies, their XMP sidecars and their
// duplicates form a single item.
//
// The package uses only file names and the metadata that it is given. It never reads file content.
package timeline

import (
	"iter"
	"slices"
	"sort"
	"time"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
)

// Photo is one item of a timeline: a photo or video with its companion files (Live Photo video and
// raw file) and its duplicates.
type Photo struct {
	// Path is a clean path that begins with a slash.
	Path string
	// VersionTag identifies the file version and its rotation in letters and digits. A URL that
	// contains it can be cached forever.
	VersionTag string
	// ContentHash is equal for photos with identical content. It is zero while it is unknown.
	ContentHash uint64
	// TakenAt is the local wall-clock time at the place of capture, stored as if it were UTC.
	// DateSource is the origin of that time.
	TakenAt    time.Time
	DateSource photometa.DateSource
	// Width and Height are the dimensions of the upright image after Rotation. They are zero while
	// unknown.
	Width, Height int
	// Rotation is the rotation that users have given the photo.
	Rotation photometa.Rotation
	// Location and Camera are zero if they are unknown. Pages for guests must not reveal Location.
	Location photometa.Location
	Camera   thumbstore.CameraID
	// HasLocationInFile reports that Location comes from a file or its sidecar, and not from
	// [photometa.LocationProp]. Users cannot change such a location.
	HasLocationInFile bool
	// Size is the file size in bytes.
	Size int64
	// IsVideo reports whether the item is a video. Duration is its playing time, or zero while that
	// is unknown.
	IsVideo  bool
	Duration time.Duration
	// Favourite reports whether the file or one of its duplicates is marked as a favourite.
	Favourite bool
	// LiveVideoPath is the path of the Live Photo video, and RawPath is the path of the raw file.
	// Each is empty if there is no such file.
	LiveVideoPath, RawPath string
	// OriginalPath is the path of the unedited original if Path is an edited copy, and otherwise
	// empty.
	OriginalPath string
	// HasEmbeddedVideo reports whether the photo or its original is a motion photo with a video
	// inside.
	HasEmbeddedVideo bool
	// IsUnplayable reports that no browser plays the video.
	IsUnplayable bool
	// Visibility is the section that contains the item.
	Visibility photometa.Visibility
	// IdenticalFileCount is the number of files with this content. It is at least 1.
	IdenticalFileCount int
	// HasThumbnail reports whether the thumbnail has been generated. ThumbnailUnavailable reports
	// that no box can generate one, although a browser may be able to.
	HasThumbnail, ThumbnailUnavailable bool
	// SharedBy is the [Source.Title] if the photo is someone else's, and otherwise empty.
	SharedBy string
}

// IsLive reports whether a short video belongs to the photo, in a file of its own or embedded.
func (ph Photo) IsLive() bool { return ph.LiveVideoPath != "" || ph.HasEmbeddedVideo }

// MonthRange describes the range of a timeline that falls in one calendar month.
type MonthRange struct {
	Year  int
	Month time.Month
	// FirstIndex is the timeline index of the month's first item, and Count is the number of items
	// in the month.
	FirstIndex, Count int
}

// Timeline is a list of photos and videos, newest first, that all have the same visibility. It is
// immutable and safe for concurrent use.
type Timeline struct {
	index           *photoIndex
	selectedIndexes []int32 // indexes into index.items; nil selects all
	months          []MonthRange
	sources         []*Shared // if there are any, selectedIndexes also refers to their items; see itemIndexBits
	order           Order     // of selectedIndexes
}

func newTimeline(index *photoIndex, selected []int32) *Timeline {
	return (&Timeline{index: index, selectedIndexes: selected}).withMonths()
}

// withMonths completes a new timeline.
func (o *Timeline) withMonths() *Timeline {
	for first := 0; first < o.Len(); {
		year, month, _ := time.Unix(o.itemAt(first).takenUnix, 0).UTC().Date()
		next := max(first+1, o.IndexBefore(time.Date(year, month, 1, 0, 0, 0, 0, time.UTC)))
		o.months = append(o.months, MonthRange{year, month, first, next - first})
		first = next
	}
	return o
}

// Len returns the number of items.
func (o *Timeline) Len() int {
	if o.selectedIndexes != nil {
		return len(o.selectedIndexes)
	}
	return len(o.index.items)
}

// unfilteredIndex converts an index in this timeline to an index in the unfiltered timeline.
func (o *Timeline) unfilteredIndex(i int) int32 {
	if o.selectedIndexes != nil {
		return o.selectedIndexes[i]
	}
	return int32(i)
}

func (o *Timeline) itemAt(i int) *gridItem { return o.item(o.unfilteredIndex(i)) }

func (o *Timeline) item(selected int32) *gridItem {
	_, pi, at := o.locate(selected)
	return &pi.items[at]
}

// isShared reports whether the item at index i is someone else's.
func (o *Timeline) isShared(i int) bool { return o.unfilteredIndex(i)>>itemIndexBits > 0 }

// indexOfSource returns the index that holds the items of a source, or the own items for nil.
func (o *Timeline) indexOfSource(source *Shared) *photoIndex {
	if source != nil {
		return source.index
	}
	return o.index
}

// selectItems returns a timeline of the items for which keep returns true. keep receives the
// source of an item, which is nil for an own item, and its index there.
func (o *Timeline) selectItems(keep func(source *Shared, at int32) bool) *Timeline {
	selected := []int32{}
	for i := range o.Len() {
		if source, _, at := o.locate(o.unfilteredIndex(i)); keep(source, at) {
			selected = append(selected, o.unfilteredIndex(i))
		}
	}
	return (&Timeline{index: o.index, selectedIndexes: selected, sources: o.sources}).withMonths()
}

// At returns the item at index i, which must satisfy 0 <= i < Len().
func (o *Timeline) At(i int) Photo { return o.photo(o.unfilteredIndex(i)) }

func (o *Timeline) photo(selected int32) Photo {
	source, pi, at := o.locate(selected)
	if source != nil {
		return source.present(&pi.items[at], pi.items[at].photo())
	}
	return pi.items[at].photo()
}

func (g *gridItem) photo() Photo {
	f := g.primaryFile().resolve()
	path := func(file int32) string {
		if file < 0 {
			return ""
		}
		return g.dir.fileAt(file).Path
	}
	file, width, height := g.dir.fileAt(g.fileIndex), g.width, g.height
	if f.rotation.QuarterTurns()%2 == 1 {
		width, height = height, width
	}
	return Photo{
		Path: file.Path, VersionTag: file.VersionTag(), ContentHash: g.contentHash, TakenAt: time.Unix(g.takenUnix, 0).UTC(), DateSource: g.dateSource,
		Width: int(width), Height: int(height), Size: f.size, Rotation: f.rotation, Location: g.details.Location(), HasLocationInFile: g.hasPositionInFile, Camera: g.details.Camera,
		IsVideo: f.kind == filetype.VideoClip, Duration: time.Duration(g.durationMillis) * time.Millisecond, Favourite: g.starred,
		OriginalPath: path(g.originalIndex), HasEmbeddedVideo: g.hasEmbeddedVideo, IsUnplayable: g.isUnplayable, Visibility: g.visibility,
		LiveVideoPath: path(g.liveVideoIndex), RawPath: path(g.rawFileIndex), IdenticalFileCount: int(g.identicalFileCount), HasThumbnail: g.thumbState == thumbstore.StateGenerated, ThumbnailUnavailable: g.thumbState == thumbstore.StateUnavailable,
	}
}

// IndexOf returns the index of the item that shows the file at path. For a duplicate, a Live Photo
// video or a raw file, that is the item of the photo that represents the file.
func (o *Timeline) IndexOf(path string) (int, bool) {
	if len(o.sources) > 0 {
		return o.mergedIndexOf(path)
	}
	at, ok := o.index.findItem(path)
	if !ok {
		return 0, false
	}
	if o.order != NewestFirst {
		i := slices.Index(o.selectedIndexes, at)
		return max(i, 0), i >= 0
	}
	if o.selectedIndexes != nil {
		return slices.BinarySearchFunc(o.selectedIndexes, at, func(a, b int32) int {
			return compareNewestFirst(&o.index.items[a], &o.index.items[b])
		})
	}
	return int(at), true
}

// findItem returns the index in pi.items of the item to which the file at path belongs.
func (pi *photoIndex) findItem(path string) (int32, bool) {
	r, ok := pi.findFile(path)
	if !ok {
		return noItem, false
	}
	at := pi.itemIndexOfFile[pi.indexAt(pi.positions.globalFileIndex(r))]
	return at, at != noItem
}

// findFile returns the file at path in the tree.
func (pi *photoIndex) findFile(path string) (fileRef, bool) {
	path, err := space.Clean(path)
	if err != nil {
		return fileRef{}, false
	}
	dir, name := space.Split(path)
	in := pi.tree.root
	for end := 2; end <= len(dir); end++ {
		if end == len(dir) || dir[end] == '/' {
			in = in.subfolder(dir[:end])
		}
	}
	if in == nil {
		return fileRef{}, false
	}
	i, ok := in.files.find(name)
	return fileRef{in, i}, ok
}

// IndexBefore returns the index of the first item taken before the wall-clock time of t. It returns
// Len() if there is no such item.
func (o *Timeline) IndexBefore(t time.Time) int {
	seconds := photometa.WallClockAsUTC(t).Unix()
	return sort.Search(o.Len(), func(i int) bool { return o.itemAt(i).takenUnix < seconds })
}

// Months returns the months that have photos, newest first.
func (o *Timeline) Months() []MonthRange { return slices.Clone(o.months) }

// FilesWithoutMetadata iterates over the files whose metadata was unknown when the timeline was
// built. Those that have changed last come first, and then the newest.
func (o *Timeline) FilesWithoutMetadata() iter.Seq[File] {
	return filesOf(o.index.filesWithoutMetadata)
}

// CountWithoutMetadata returns the number of files whose metadata has not been read yet. The
// timeline dates those files by their names, and duplicates among them have not been detected yet.
func (o *Timeline) CountWithoutMetadata() int { return len(o.index.filesWithoutMetadata) }

// FilesWithoutThumbnail iterates over the items that had no thumbnail when the timeline was built,
// section by section and newest first. It yields each item's file and the size of that file. The photos
// outside the library follow, because folders and their members show thumbnails too.
func (o *Timeline) FilesWithoutThumbnail() iter.Seq2[File, int64] {
	return func(yield func(File, int64) bool) {
		for _, m := range o.index.allItems() {
			if m.thumbState != thumbstore.StateGenerated && !yield(m.dir.fileAt(m.fileIndex), m.primaryFile().resolve().size) {
				return
			}
		}
		for _, r := range slices.Backward(o.index.outsideWithoutThumbnail) {
			if !yield(r.dir.fileAt(r.fileIndex), r.resolve().size) {
				return
			}
		}
	}
}
