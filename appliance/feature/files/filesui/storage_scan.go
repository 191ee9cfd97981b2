package filesui

import (
	"context"
	"iter"

	"redhen/appliance/files/photolib"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/visibility"
)

// maxLargestFiles is the number of files in each list of the storage page.
const maxLargestFiles = 200

// storageScan says what fills a user's own files. Its size does not depend on the number of files. It
// leaves out hidden photos, calendars and contacts.
type storageScan struct {
	all, videos, screenshots fileGroup
	photoBytes               int64
	duplicateCount           int // photos that are stored at more than one path
}

func newStorageScan() storageScan {
	empty := fileGroup{ranking: ranking{limit: maxLargestFiles}}
	return storageScan{all: empty, videos: empty, screenshots: empty}
}

// fileGroup counts files of one kind, and ranks them by size.
type fileGroup struct {
	ranking
	bytes int64
	// The ranking has no room for the further files of rejectedIn that have up to rejectedSize bytes.
	rejectedIn   *tableFolder
	rejectedSize int64
}

// add must get the files of a folder in the order of their names.
func (g *fileGroup) add(dir *tableFolder, file *tableFile) {
	g.bytes += file.size
	if dir == g.rejectedIn && file.size <= g.rejectedSize {
		g.count++
	} else if !g.ranking.add(file.size, dir, file) {
		g.rejectedIn = dir
		g.rejectedSize = file.size
	}
}

// finish trims the ranking, and lets go of the file table.
func (g *fileGroup) finish() {
	g.trim()
	g.rejectedIn = nil
	g.rejectedSize = 0
}

// largestNodes returns the largest files, beginning with the largest.
func (g *fileGroup) largestNodes() (nodes []catalog.NodeID) {
	for _, file := range g.top {
		nodes = append(nodes, file.node)
	}
	return nodes
}

func (g *fileGroup) largestBytes() (sum int64) {
	for _, file := range g.top {
		sum += file.value
	}
	return sum
}

// pathSet holds the names of some files, by the paths of their folders.
type pathSet map[string][]string

func (s pathSet) addAll(paths iter.Seq[string]) {
	for path := range paths {
		dir, name := space.Split(path)
		s[dir] = append(s[dir], name)
	}
}

// photoFacts is what the photo library knows about the files of a space. The zero value knows nothing.
type photoFacts struct {
	timeline *photolib.Timeline
}

func (p *Pages) loadPhotoFacts(ctx context.Context, fs *space.FS) (photoFacts, error) {
	if p.cfg.PhotoLibrary == nil {
		return photoFacts{}, nil
	}
	timeline, err := p.cfg.PhotoLibrary.LoadTimeline(ctx, fs)
	return photoFacts{timeline: timeline}, err
}

// isHidden reports whether a file is a hidden photo, or belongs to one, as its copies and its video do.
func (f *photoFacts) isHidden(file space.Info) bool {
	if visibility.IsConcealed(file.Props) {
		return true
	}
	return f.timeline != nil && f.timeline.VisibilityOf(file.Path) == photometa.Hidden
}

// scanStorage goes through the names and sizes of all files of a user's own space.
func (p *Pages) scanStorage(ctx context.Context, fs *space.FS) (storageScan, error) {
	scan := newStorageScan()
	photos, err := p.loadPhotoFacts(ctx, fs)
	if err != nil {
		return scan, err
	}
	hidden, screenshots := pathSet{}, pathSet{}
	if photos.timeline != nil {
		hidden.addAll(photos.timeline.HiddenPaths())
		screenshots.addAll(photos.timeline.ScreenshotPaths())
		if outside := photos.timeline.Outside(); outside != nil {
			screenshots.addAll(outside.ScreenshotPaths())
		}
		scan.duplicateCount = photos.timeline.DuplicateCount(photometa.Visible)
	}
	err = p.fileTables.read(ctx, fs, func(root *tableFolder) {
		root.walk(func(dir *tableFolder) bool {
			if isInCalendarFolder(dir.path) {
				return false
			}
			scan.addFolder(dir, dir.mark(hidden[dir.path]), dir.mark(screenshots[dir.path]))
			return true
		})
	})
	scan.all.finish()
	scan.videos.finish()
	scan.screenshots.finish()
	return scan, err
}

// addFolder adds the files directly in a folder. The lists have an element for each file.
func (s *storageScan) addFolder(dir *tableFolder, isHidden, isScreenshot []bool) {
	for i, file := range dir.files {
		if file.isHidden || isHidden[i] {
			continue
		}
		s.all.add(dir, file)
		switch file.category {
		case filetype.Video:
			s.videos.add(dir, file)
		case filetype.Image:
			s.photoBytes += file.size
			if isScreenshot[i] {
				s.screenshots.add(dir, file)
			}
		}
	}
}
