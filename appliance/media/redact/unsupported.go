package redact

import (
	"bytes"
	"slices"

	"redhen/appliance/media/filetype"
)

// ScanLen is the number of leading bytes of a file that [IsMedia] and [ClassifyText] need.
const ScanLen = 256 << 10

// IsMedia reports whether a file may be a photo or a video, judging by its name or by head, its
// first [ScanLen] bytes. If [Analyze] does not support such a file, the file must not be shared.
func IsMedia(name string, head []byte) bool {
	start := head[:min(len(head), filetype.SniffLen)]
	content, format := filetype.Detect("", start), filetype.FormatOf(name)
	switch {
	case filetype.KindOf(name).IsPhotoOrVideo() && (!format.Ambiguous || content.Category != filetype.Text),
		filetype.DetectKind(name, start).IsPhotoOrVideo(),
		filetype.DetectKind("any.ts", start).IsPhotoOrVideo(), // a transport stream has no signature
		filetype.IsImageOrVideo(start):
		return true
	case hasAnyPrefix(head, "%!PS", "\xc5\xd0\xd3\xc6"): // PostScript is a document unless it was saved from a photo
		return containsAny(head, "%BeginPhotoshop", "GPSLatitude")
	case content.Category == filetype.Text, content.Category == filetype.Audio:
		return false
	}
	return hasCameraSignature(head) || !filetype.IsKnownFormat(start) && hasCameraData(head)
}

// hasCameraSignature recognizes the formats that package filetype knows only by their extension.
func hasCameraSignature(head []byte) bool {
	const mxf, dv = "\x06\x0e\x2b\x34", "\x1f\x07\x00"
	return hasAnyPrefix(head, mxf, dv, "FUJIFILM", "FOVb", "\x00MRM", "IIII", "ARRI", "\x89LFP", "LELR", "rawzor") ||
		len(head) >= 8 && isInCommaList(string(head[4:8]), "ftyp,styp,moov,moof,mdat,wide,free,skip,pnot,RED1,RED2")
}

// hasCameraData reports whether the first bytes of a file in an unknown format look like the output
// of a camera. Nearly all raw formats are TIFF with a vendor-specific magic number, or contain a
// TIFF, Exif or JPEG header near their start.
func hasCameraData(head []byte) bool {
	if len(head) >= 8 && (string(head[:2]) == "II" && head[7] == 0 || string(head[:2]) == "MM" && head[4] == 0) {
		return true
	}
	return containsAny(head, "II*\x00\x08\x00", "MM\x00*\x00\x00", "Exif\x00\x00", "\xff\xd8\xff\xdb\x00", "\xff\xd8\xff\xe0\x00", "<x:xmpmeta", "HEAPCCDR", mdpmSignature)
}

// mdpmSignature starts the metadata that an AVCHD camcorder writes into its H.264 frames. It survives
// when the video is copied into an MP4 file.
const mdpmSignature = "\x17\xee\x8c\x60\xf8\x4d\x11\xd9\x8c\xd6\x08\x00\x20\x0c\x9a\x66MDPM"

// frameHasGPS reports whether the start of a video frame has camcorder metadata with a GPS tag. The
// metadata is a count, and entries of a tag and four bytes (https://exiftool.org/TagNames/H264.html).
func frameHasGPS(frame []byte) bool {
	const firstGPSTag, lastGPSTag, entrySize = 0xb0, 0xca, 5
	_, b, _ := bytes.Cut(frame, []byte(mdpmSignature))
	b = bytes.ReplaceAll(b, []byte{0, 0, 3}, []byte{0, 0}) // remove emulation prevention bytes
	for at := 1; at < len(b) && at < entrySize*int(b[0]); at += entrySize {
		if firstGPSTag <= b[at] && b[at] <= lastGPSTag {
			return true
		}
	}
	return false
}

func hasAnyPrefix(b []byte, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return bytes.HasPrefix(b, []byte(p)) })
}

func containsAny(b []byte, parts ...string) bool {
	return slices.ContainsFunc(parts, func(p string) bool { return bytes.Contains(b, []byte(p)) })
}
