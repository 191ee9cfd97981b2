package raster

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"redhen/appliance/media/jfif"
	"redhen/appliance/media/photometa"
	"redhen/appliance/media/tiff"
)

const (
	largePreviewSide = 1000      // a preview with this many pixels on its long side ends the search
	maxSearchBytes   = 128 << 20 // how much of a file is searched for JPEG signatures
	maxSignatures    = 1024      // how many JPEG signatures are examined
	maxPreviews      = 8
	maxHeaderBytes   = 1 << 20 // the most bytes before a preview's first scan
)

// IsCR3 reports whether a file starts like a Canon CR3 file, which is otherwise much like an MP4.
func IsCR3(head []byte) bool { return len(head) >= 12 && string(head[4:12]) == "ftypcrx " }

// isRawContainer reports whether a file starts like a raw format that is not based on TIFF: CR3,
// RAF, X3F, MRW or CRW.
func isRawContainer(head []byte) bool {
	return IsCR3(head) || hasPrefix(head, "FUJIFILM", "FOVb", "\x00MRM", "II\x1a\x00\x00\x00HEAPCCDR")
}

// isRawTIFF reports whether a TIFF structure is a raw file. Olympus and Panasonic use their own
// magic numbers, and Canon and Phase One put a signature after the header.
func isRawTIFF(file *io.SectionReader, dirs []directory) bool {
	if hasPrefix(readAt(file, 0, 4), "IIR", "MMOR", "IIU") || hasPrefix(readAt(file, tiff.HeaderSize, 8), "CR\x02\x00", "IIIICwaR") {
		return true
	}
	return slices.ContainsFunc(dirs, func(d directory) bool {
		p := d.value(tagPhotometric, 0)
		return p == photometricCFA || p == photometricLinearRaw || d.has(tiff.TagDNGVersion)
	})
}

// previewFinder collects the previews of a raw file.
type previewFinder struct {
	file       *io.SectionReader
	previews   []*Image // largest first
	tried      []int64  // the offsets at which a JPEG was expected
	signatures int      // how many JPEG signatures the search has seen
}

func openRawContainer(file *io.SectionReader) ([]*Image, error) {
	const rafPreviewOffset = 84
	f := previewFinder{file: file}
	if head := readAt(file, 0, rafPreviewOffset+4); hasPrefix(head, "FUJIFILM") {
		f.addJPEG(int64(binary.BigEndian.Uint32(head[rafPreviewOffset:])))
	}
	f.search()
	return f.result(photometa.ReadMetadata("", file, file.Size()).Orientation)
}

func openRawTIFF(file *io.SectionReader, dirs []directory) ([]*Image, error) {
	f := previewFinder{file: file}
	previewDirs := slices.DeleteFunc(slices.Clone(dirs), func(d directory) bool {
		return d.value(tagPhotometric, 0) > photometricYCbCr || d.value(tiff.TagSubfileType, 0)&0xfffc != 0 // sensor data, masks and depth maps
	})
	for _, d := range previewDirs {
		f.addJPEG(int64(d.value(tiff.TagThumbnailOffset, 0)))
		if strips := d.values(tiff.TagStripOffsets, 2); len(strips) == 1 && !d.has(tagJPEGTables) {
			f.addJPEG(strips[0])
		}
	}
	if !dirs[0].has(tiff.TagDNGVersion) { // a DNG lists all its previews, and its other JPEGs are tiles and masks
		f.search()
	}
	for _, d := range previewDirs {
		if d.value(tagBitsPerSample, 0) != 8 || !d.hasPixels() {
			continue
		}
		if img, err := d.openImage(); err == nil && img.longSide() > f.largestSide() {
			f.add(img)
		}
	}
	return f.result(dirs[0].orientation())
}

func (f *previewFinder) add(img *Image) {
	f.previews = append(f.previews, img)
	slices.SortStableFunc(f.previews, func(a, b *Image) int { return b.longSide() - a.longSide() })
	f.previews = f.previews[:min(len(f.previews), maxPreviews)]
}

func (f *previewFinder) largestSide() int {
	if len(f.previews) == 0 {
		return 0
	}
	return f.previews[0].longSide()
}

// addJPEG adds the JPEG at offset, if there is one. The decoder rejects the lossless JPEG in which
// cameras store sensor data. The first byte is ignored, because Minolta and Epson overwrite it.
func (f *previewFinder) addJPEG(offset int64) {
	if offset <= 0 || slices.Contains(f.tried, offset) {
		return
	}
	f.tried = append(f.tried, offset)
	rest := &io.LimitedReader{R: tail(f.file, offset+1), N: maxHeaderBytes}
	if d, err := jfif.Open(io.MultiReader(bytes.NewReader([]byte{0xff}), rest)); err == nil {
		rest.N = f.file.Size()
		f.add(newJPEGImage(d))
	}
}

// search looks for JPEG signatures until a large preview is known. That finds the previews to which
// only a maker's private structures refer. Most of them are near the start of the file.
func (f *previewFinder) search() {
	const signatureBytes = 4
	buffer := make([]byte, min(readBufferBytes, f.file.Size())+signatureBytes)
	for start := int64(0); start < min(f.file.Size(), maxSearchBytes) && f.largestSide() < largePreviewSide; start += readBufferBytes {
		n, _ := f.file.ReadAt(buffer, start) // unreadable parts contain no signature
		for rest := buffer[:n]; len(rest) > 0; {
			if _, rest, _ = bytes.Cut(rest, []byte("\xd8\xff")); hasPrefix(rest, "\xdb", "\xc4", "\xc0", "\xdd", "\xe0", "\xe1", "\xe2", "\xee", "\xfe") {
				f.addIfSegmentFollows(start + int64(n-len(rest)) - 3)
			}
		}
	}
}

// addIfSegmentFollows calls addJPEG if the first segment after offset is followed by another
// marker. That rules out nearly all accidental signatures in sensor data.
func (f *previewFinder) addIfSegmentFollows(offset int64) {
	if f.signatures++; f.signatures > maxSignatures {
		return
	}
	if length := readAt(f.file, offset+4, 2); length != nil && hasPrefix(readAt(f.file, offset+4+int64(binary.BigEndian.Uint16(length)), 1), "\xff") {
		f.addJPEG(offset)
	}
}

// result returns the previews. Cameras store them unrotated, so the orientation of the raw file
// applies if it has one.
func (f *previewFinder) result(orientation int) ([]*Image, error) {
	if len(f.previews) == 0 {
		return nil, fmt.Errorf("%w: raw file without a preview", errUnsupported)
	}
	for _, img := range f.previews {
		img.Orientation = cmp.Or(orientation, img.Orientation, f.previews[0].Orientation)
	}
	return f.previews, nil
}
