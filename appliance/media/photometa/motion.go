package photometa

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
)

const (
	// maxTrailerItems is the number of items after an image that are searched for a video.
	maxTrailerItems = 64
	// smallPhotoBytes is the size up to which the end of any photo is searched for a video. The end of
	// a larger file may have to be fetched from another box, so its metadata must suggest a video.
	smallPhotoBytes = 1 << 20
	// maxVideoSearchBytes limits the search for a video whose position is not recorded.
	maxVideoSearchBytes = 8 << 20
)

// findEmbeddedVideo locates the video of a motion photo (Android's "Motion Photo format 1.0", its
// predecessor MicroVideo, and Samsung's trailer). The Exif and XMP data must have been read.
func (s *stillParser) findEmbeddedVideo(file fileSection) {
	microVideoSize, _ := strconv.ParseUint(s.xmp.values["GCamera:MicroVideoOffset"], 10, 32)
	isDeclared := microVideoSize > 0 || s.xmp.values["GCamera:MotionPhoto"] == "1"
	if !isDeclared && !strings.HasPrefix(strings.ToLower(s.Camera), "samsung") && file.size > smallPhotoBytes {
		return
	}
	if startsWithFileTypeBox(file) && s.acceptVideo(file.findBox("mpvd")) ||
		s.acceptVideo(findSamsungVideo(file)) || s.acceptVideo(file.sliceFrom(file.size-int64(microVideoSize))) {
		return
	}
	at := file.size
	for _, size := range slices.Backward(s.xmp.itemLengths) {
		if at -= size; s.acceptVideo(file.subsection(at, size)) {
			return
		}
	}
	if isDeclared || file.size <= smallPhotoBytes {
		s.acceptVideo(searchAppendedVideo(file))
	}
}

// searchAppendedVideo returns an MP4 file that follows a JPEG image, or an empty section. It finds
// the video if the metadata with its position is missing or wrong.
func searchAppendedVideo(file fileSection) fileSection {
	const startOfImage, endOfImage = "\xff\xd8", "\xff\xd9"
	if file.hasPrefix(startOfImage) && !file.sliceFrom(file.size-2).hasPrefix(endOfImage) {
		tail := file.sliceFrom(max(0, file.size-maxVideoSearchBytes))
		if at := bytes.Index(tail.readPrefix(tail.size), []byte("ftyp")); at >= 4 {
			if video := tail.sliceFrom(int64(at) - 4); video.findBox("moov").size > 0 {
				return video
			}
		}
	}
	return file.subsection(0, 0)
}

// acceptVideo records p as the embedded video if it starts like one, and reports whether it does.
// Editors often remove the video but keep the XMP data that describes it.
func (s *stillParser) acceptVideo(p fileSection) bool {
	if p.offset == 0 || !startsWithFileTypeBox(p) {
		return false
	}
	s.EmbeddedVideo = ByteRange{p.offset, p.size}
	return true
}

func startsWithFileTypeBox(p fileSection) bool { return p.sliceFrom(4).hasPrefix("ftyp") }

// findSamsungVideo returns the video in a Samsung trailer, or an empty section. The file ends with a
// directory, the directory's size and "SEFT". Each entry has a type, the distance back from the
// directory to a named block, and the block's size (ExifTool, Samsung.pm, ProcessSamsung).
func findSamsungVideo(file fileSection) fileSection {
	const typeMotionPhotoData = 0x0a30
	if !file.sliceFrom(file.size - 4).hasPrefix("SEFT") {
		return file.subsection(0, 0)
	}
	directory := file.size - 8 - file.littleEndianAt(file.size-8, 4)
	for i := range min(file.littleEndianAt(directory+8, 4), maxTrailerItems) {
		if entry := file.sliceFrom(directory + 12 + 12*i); entry.littleEndianAt(2, 2) == typeMotionPhotoData {
			block := file.subsection(directory-entry.littleEndianAt(4, 4), entry.littleEndianAt(8, 4))
			return block.sliceFrom(8 + block.littleEndianAt(4, 4))
		}
	}
	return file.subsection(0, 0)
}
