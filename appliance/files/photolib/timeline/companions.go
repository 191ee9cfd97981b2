package timeline

import (
	"cmp"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
)

const (
	maxLiveVideoMillis = 7000 // length of the longest video that is paired without a content identifier

	// The largest differences between the capture times of the files of one shot, in seconds. A
	// phone may take a while to save a video, so that tolerance is wider if the names are equal.
	tightToleranceSeconds = 5
	wideToleranceSeconds  = 60
)

// groupFolder merges the sidecars, live videos, raw files and edited copies of a folder into the
// items of their photos. Cameras reuse file numbers, so a matching name alone is not enough.
func (b *timelineBuilder) groupFolder(f *folderNode) {
	b.forEachCandidate(f, func(file, target int32, match nameMatch) {
		switch {
		case match == sidecarName:
			b.files[file].parent, b.roleOfFile[file] = target, RoleSidecar
		case match != editedName && b.isShown(file) && b.isCompanion(file, target, match):
			b.attachCompanion(file, target)
		}
	})
	b.pairRenamedVideos(f)
	b.forEachCandidate(f, func(file, target int32, match nameMatch) {
		if match == editedName && b.isEditOf(file, target) {
			b.stackEdit(file, target)
		}
	})
}

// forEachCandidate calls fn for the candidates of a folder, with indexes among all files. It skips
// targets that are no photo or video, and files that are not included.
func (b *timelineBuilder) forEachCandidate(f *folderNode, fn func(file, target int32, match nameMatch)) {
	first := b.firstFileIndex[f]
	for _, c := range f.candidates {
		if b.files[first+c.target].parent != noItem && b.included[first+c.file] {
			fn(first+c.file, first+c.target, c.match)
		}
	}
}

// isCompanion reports whether there is evidence that a video or raw file and a photo are one shot.
func (b *timelineBuilder) isCompanion(file, photo int32, match nameMatch) bool {
	x, y, item := b.files[file], b.files[photo], &b.fileItems[file]
	switch listed := item.primaryFile().resolve(); {
	case !b.hasMetadata(file, photo):
		return false
	case listed.kind == filetype.RawPhoto:
		return x.clock.agrees(y.clock, tightToleranceSeconds) && !knownToDiffer(item.details.Camera, b.fileItems[photo].details.Camera)
	case x.shot != 0 && y.shot != 0:
		return x.shot == y.shot
	case item.durationMillis == 0 || item.durationMillis > maxLiveVideoMillis || item.isUnplayable:
		return false
	case match == similarStem:
		return x.clock.agrees(y.clock, tightToleranceSeconds)
	case isMotionVideoName(listed.name):
		return !x.clock.contradicts(y.clock)
	}
	return x.clock.agrees(y.clock, wideToleranceSeconds)
}

// knownToDiffer reports whether two hashes are both known and are not equal.
func knownToDiffer[Hash ~uint32](a, b Hash) bool { return a != 0 && b != 0 && a != b }

// attachCompanion makes a file the live video or the raw file of a photo. If the photo has one
// already, the file is attached only if it has the photo's content identifier.
func (b *timelineBuilder) attachCompanion(file, photo int32) {
	part, item := &b.fileItems[file], &b.fileItems[photo]
	slot, role := &item.liveVideoIndex, RoleLiveVideo
	if part.primaryFile().resolve().kind == filetype.RawPhoto {
		slot, role = &item.rawFileIndex, RoleRaw
	}
	if shot := b.files[file].shot; *slot < 0 {
		*slot = part.fileIndex
	} else if shot == 0 || shot != b.files[photo].shot {
		return
	}
	b.roleOfFile[file] = role
	if role == RoleRaw {
		item.inheritDetails(part)
	}
	b.merge(file, photo)
}

// pairRenamedVideos pairs the remaining videos of a folder by their content identifiers. The times
// must agree too, because only a short hash of the identifier is stored.
func (b *timelineBuilder) pairRenamedVideos(f *folderNode) {
	first, videos := b.firstFileIndex[f], map[thumbstore.ShotID]int32{}
	for i := range f.files.len() {
		if shot := b.files[first+i].shot; shot != 0 && b.isShown(first+i) && f.files.at(i).mayBeLiveVideo() {
			videos[shot] = first + i
		}
	}
	for i := range f.files.len() {
		photo := first + i
		video, found := videos[b.files[photo].shot]
		if found && f.haveSameAdder(video-first, i) && f.files.at(i).kind == filetype.StillPhoto && b.isShown(photo) && b.isShown(video) &&
			b.files[video].clock.agrees(b.files[photo].clock, wideToleranceSeconds) {
			b.attachCompanion(video, photo)
		}
	}
}

// isEditOf reports whether a file with the name of an edited copy can be stacked on original. A
// suffix such as "-edited" names its original, and such a copy often has no capture time. Apple's
// names contain only a counter, which starts again after 9999, so they need more evidence.
func (b *timelineBuilder) isEditOf(edit, original int32) bool {
	x, y := b.files[edit], b.files[original]
	switch {
	case !b.hasMetadata(edit, original) || !b.isShown(edit) || b.fileItems[edit].originalIndex >= 0:
		return false
	case b.roleOfFile[original].isCompanion() || b.root(original) == edit:
		return false
	case b.fileItems[edit].contentHash != 0 && b.fileItems[edit].contentHash == b.fileItems[original].contentHash:
		return false // an unchanged copy is a duplicate
	case x.shot != 0 && x.shot == y.shot:
		return true
	case photometa.IsAppleEditName(b.fileItems[edit].primaryFile().resolve().name):
		return x.clock.agrees(y.clock, wideToleranceSeconds)
	}
	return !x.clock.contradicts(y.clock)
}

// stackEdit shows an edited copy in place of its original, or of an earlier edit of that original.
func (b *timelineBuilder) stackEdit(edit, original int32) {
	covered := b.root(original)
	top, below := &b.fileItems[edit], &b.fileItems[covered]
	if top.originalIndex = below.originalIndex; top.originalIndex < 0 {
		top.originalIndex, b.roleOfFile[covered] = below.fileIndex, RoleOriginal
	}
	if top.liveVideoIndex < 0 {
		top.liveVideoIndex = below.liveVideoIndex
	}
	if top.rawFileIndex < 0 {
		top.rawFileIndex = below.rawFileIndex
	}
	top.hasEmbeddedVideo = top.hasEmbeddedVideo || below.hasEmbeddedVideo
	top.inheritDetails(below)
	b.merge(covered, edit)
}

// inheritDetails takes the date of another file of the same shot if that date is more reliable. It
// also takes the location and the camera if g has none.
func (g *gridItem) inheritDetails(other *gridItem) {
	if other.dateSource > g.dateSource {
		g.takenUnix, g.dateSource = other.takenUnix, other.dateSource
	}
	if g.details.Position == (thumbstore.Position{}) {
		g.details.Position, g.hasPositionInFile = other.details.Position, other.hasPositionInFile
	}
	g.details.Camera = cmp.Or(g.details.Camera, other.details.Camera)
}
