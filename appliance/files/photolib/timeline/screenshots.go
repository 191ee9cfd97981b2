package timeline

import (
	"iter"

	"redhen/appliance/media/photometa"
)

// ScreenshotPaths iterates over the files of the items that a search for screenshots finds in any
// section. Unlike a search, it repeats no work after an update.
func (o *Timeline) ScreenshotPaths() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, r := range o.index.screenshotFiles() {
			if !yield(r.path()) {
				return
			}
		}
	}
}

func (pi *photoIndex) screenshotFiles() (files []fileRef) {
	if known := pi.screenshots.Load(); known != nil {
		return *known
	}
	isMatch := pi.matchText(parseText(photometa.ScreenshotKeyword, ""), SearchLabels{}, true, false)
	for at := range pi.allItems() {
		if !isMatch[at] {
			continue
		}
		for r := range pi.filesOfItemAt(at) {
			files = append(files, r)
		}
	}
	pi.screenshots.Store(&files)
	return files
}

// HiddenPaths iterates over the files for which [Timeline.VisibilityOf] returns Hidden.
func (o *Timeline) HiddenPaths() iter.Seq[string] {
	return func(yield func(string) bool) {
		hidden := o.Section(photometa.Hidden)
		for i := range hidden.Len() {
			for r := range o.index.filesOfItemAt(hidden.unfilteredIndex(i)) {
				if !yield(r.path()) {
					return
				}
			}
		}
	}
}
