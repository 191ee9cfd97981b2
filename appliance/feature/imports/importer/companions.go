package importer

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
)

const (
	// maxTimeZoneDifference exceeds the difference between any two time zones.
	maxTimeZoneDifference = 27 * time.Hour
	// A longer or larger video is not the moving part of a live photo.
	maxLiveVideoDuration, maxLiveVideoBytes = 7 * time.Second, 32 << 20
)

// shot is a photo together with its companions: its live video, its raw file and its edited copies.
// The importer stores them in one folder under matching names. The timeline decides whether to show
// them as one item.
type shot struct {
	stem  string       // the [photometa.Stem] of the original
	files []*mediaItem // the first one is the main file
}

// folderStem identifies the files with one stem in one folder of the source.
type folderStem struct{ folder, stem string }

// groupShots assigns each item to a shot. The files of a shot may be in different parts of an
// export.
func (s *scanner) groupShots() {
	isExportFolder := map[string]bool{}
	for _, it := range s.items {
		if !it.metadata.TakenAt.IsZero() || it.metadata.IsSidecarMissing {
			isExportFolder[it.Folder()] = true
		}
	}
	shots := map[folderStem][]*shot{}
	for _, it := range slices.SortedStableFunc(slices.Values(s.items), compareMainFilePriority) {
		folder, stems := it.Folder(), it.candidateStems()
		if isExportFolder[folder] { // each part of an export may have a different parent folder
			folder = path.Base(folder)
		}
		for _, stem := range stems {
			candidates := shots[folderStem{folder, stem}]
			if at := slices.IndexFunc(candidates, func(sh *shot) bool { return sh.accepts(it, stem == stems[0]) }); at >= 0 {
				candidates[at].add(it)
				break
			}
		}
		if key := (folderStem{folder, stems[0]}); it.shot == nil {
			it.shot = &shot{key.stem, []*mediaItem{it}}
			shots[key] = append(shots[key], it.shot)
		}
	}
}

// compareMainFilePriority puts originals before edited copies, and photos before raw files and
// videos.
func compareMainFilePriority(a, b *mediaItem) int {
	switch {
	case a.isEdited == b.isEdited:
		return cmp.Or(cmp.Compare(a.kind, b.kind), len(a.destName)-len(b.destName))
	case a.isEdited:
		return 1
	}
	return -1
}

// candidateStems returns the stems of the shots to which the item may belong, most likely first.
func (it *mediaItem) candidateStems() []string {
	if it.kind != filetype.StillPhoto && !it.isEdited {
		return photometa.CompanionStems(it.destName)
	}
	stem, _ := photometa.OriginalStem(it.destName)
	return []string{stem}
}

// accepts reports whether an item with the same or a similar stem can be part of the shot.
func (sh *shot) accepts(it *mediaItem, isSameStem bool) bool {
	main := sh.files[0]
	switch {
	case slices.ContainsFunc(sh.files, func(f *mediaItem) bool { return strings.EqualFold(f.destName, it.destName) }):
		return false
	case it.contentID != "" && main.contentID != "" && !it.isEdited:
		return it.contentID == main.contentID
	case it.isVideo() && !main.isVideo() && !it.mayBeLiveVideo(), !isSameStem && main.isVideo():
		return false
	}
	return !it.hasReliableDate() || !main.hasReliableDate() || it.takenAt.Sub(main.takenAt).Abs() <= maxTimeZoneDifference
}

func (it *mediaItem) isVideo() bool { return it.kind == filetype.VideoClip }

func (it *mediaItem) mayBeLiveVideo() bool {
	mediaType := filetype.FormatOf(it.destName).MediaType
	return (mediaType == "video/mp4" || mediaType == "video/quicktime") && it.duration <= maxLiveVideoDuration && it.Size <= maxLiveVideoBytes
}

func (sh *shot) add(it *mediaItem) {
	main := sh.files[0]
	if it.alignDate(main); main.takenAt.IsZero() {
		main.alignDate(it)
	}
	it.metadata.IsSidecarMissing = it.metadata.IsSidecarMissing && main.metadata.IsSidecarMissing
	it.shot, sh.files = sh, append(sh.files, it)
}

// remainingFiles returns the files of the shot that have not been dropped from the import.
func (sh *shot) remainingFiles() []*mediaItem {
	return slices.DeleteFunc(slices.Clone(sh.files), func(it *mediaItem) bool { return it.state == stateDropped })
}

// date returns the date of the main file, or else its modification time as wall-clock time in zone.
func (sh *shot) date(zone *time.Location) time.Time {
	main := sh.files[0]
	if main.takenAt.IsZero() {
		return photometa.WallClockAsUTC(main.ModTime.In(zone))
	}
	return main.takenAt
}
