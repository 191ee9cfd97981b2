package timeline

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"redhen/appliance/files/audience"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
)

// nameMatch is the way in which the name of a file refers to another file. Candidates are examined
// in the order of these values.
type nameMatch uint8

const (
	sidecarName nameMatch = iota // IMG_1.xmp or IMG_1.JPG.xmp
	sameStem                     // IMG_1.MOV or IMG_1.DNG
	similarStem                  // IMG_1-1.MOV, IMG_1_HEVC.MOV or IMG_1(1).MP4
	editedName                   // IMG_1-edited.JPG or IMG_E1234.JPG
)

// candidate says that a file may belong to a target file, judging by their names alone. Both are
// indexes in the files of one folder.
type candidate struct {
	file, target int32
	match        nameMatch
}

// maxFilesPerStem limits the candidates of a file in a folder with very many similar names.
const maxFilesPerStem = 16

// stemIndex finds the photos and videos of a folder by their [photometa.Stem].
type stemIndex map[string][]int32

func (s stemIndex) add(stem string, file int32) {
	if len(s[stem]) < maxFilesPerStem {
		s[stem] = append(s[stem], file)
	}
}

// findCandidates fills in f.candidates. The result depends only on the folder's listing, so
// successive timelines share it.
func (f *folderNode) findCandidates() {
	if f.hasOnlyUneditedPhotos() {
		return
	}
	stems, numbered := f.indexStems()
	for i, x := range f.files.all() {
		switch {
		case x.kind == filetype.Sidecar:
			f.addCandidates(i, sidecarName, f.sidecarTarget(x.name, stems))
			continue
		case x.kind == filetype.RawPhoto || x.mayBeLiveVideo():
			match := sameStem
			for _, stem := range photometa.CompanionStems(x.name) {
				f.addCandidates(i, match, stems[stem])
				match = similarStem
				f.addCandidates(i, match, numbered[stem])
			}
		}
		if x.isEdited {
			stem, _ := photometa.OriginalStem(x.name)
			f.addCandidates(i, editedName, stems[stem])
		}
	}
	slices.SortStableFunc(f.candidates, func(a, b candidate) int { return cmp.Compare(a.match, b.match) })
}

func (f *folderNode) hasOnlyUneditedPhotos() bool {
	for i := range f.files.len() {
		if x := f.files.at(i); x.kind != filetype.StillPhoto || x.isEdited {
			return false
		}
	}
	return true
}

// indexStems indexes the photos and videos by their stems. The second index holds those with a copy
// number, such as "IMG_1(1).HEIC", by their stems without that number.
func (f *folderNode) indexStems() (stems, numbered stemIndex) {
	stems, numbered = make(stemIndex, f.files.len()), stemIndex{}
	for i, x := range f.files.all() {
		if x.kind == filetype.Sidecar {
			continue
		}
		stem := photometa.Stem(x.name)
		stems.add(stem, i)
		if base, number := photometa.CutCopyNumber(stem); number != "" {
			numbered.add(base, i)
		}
	}
	return stems, numbered
}

// addCandidates adds a candidate for each of the targets that is of a suitable kind.
func (f *folderNode) addCandidates(file int32, match nameMatch, targets []int32) {
	for _, target := range targets {
		kind := f.files.at(target).kind
		suitable := match == sidecarName || kind == filetype.StillPhoto
		if match == editedName {
			suitable = (kind == filetype.VideoClip) == (f.files.at(file).kind == filetype.VideoClip)
		}
		if suitable && target != file && f.haveSameAdder(file, target) {
			f.candidates = append(f.candidates, candidate{file, target, match})
		}
	}
}

// haveSameAdder reports whether the owner added both files or neither. Somebody else's file must not
// cover or describe one of the owner's photos.
func (f *folderNode) haveSameAdder(a, b int32) bool {
	return f.files.at(a).isAddedByOther() == f.files.at(b).isAddedByOther()
}

func (f *mediaFile) isAddedByOther() bool { return f.origin == audience.AddedByOther }

// sidecarTarget returns the one file that an XMP sidecar describes, or none. darktable and digiKam
// append ".xmp" to the whole name. Lightroom replaces the extension, and does so mainly for raw
// files, which therefore come before photos and videos with the same stem.
func (f *folderNode) sidecarTarget(name string, stems stemIndex) []int32 {
	described := strings.TrimSuffix(name, path.Ext(name))
	for _, i := range stems[photometa.Stem(described)] {
		if strings.EqualFold(f.files.at(i).name, described) {
			return []int32{i}
		}
	}
	for _, kind := range []filetype.Kind{filetype.RawPhoto, filetype.StillPhoto, filetype.VideoClip} {
		for _, i := range stems[photometa.Stem(name)] {
			if f.files.at(i).kind == kind {
				return []int32{i}
			}
		}
	}
	return nil
}

// maxLiveVideoBytes is the size of the largest video that can be part of a live photo.
const maxLiveVideoBytes = 32 << 20

// mayBeLiveVideo reports whether a file is a small video in a container that phones use.
func (f mediaFile) mayBeLiveVideo() bool {
	if f.kind != filetype.VideoClip || f.size > maxLiveVideoBytes {
		return false
	}
	ext := path.Ext(f.name)
	return strings.EqualFold(ext, ".mov") || strings.EqualFold(ext, ".mp4") || isMotionVideoName(f.name)
}

// isMotionVideoName reports whether a name is one that Google Takeout gives only to the video of a
// motion photo: "PXL_1.MP", or "MVIMG_1" without an extension.
func isMotionVideoName(name string) bool {
	return photometa.HasMotionVideoExtension(name) || strings.HasPrefix(name, "MVIMG_") && path.Ext(name) == ""
}
