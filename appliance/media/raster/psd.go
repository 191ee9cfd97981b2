package raster

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"

	"redhen/appliance/media/jfif"
	"redhen/appliance/media/srgb"
)

// psdHeader is the header of a PSD or PSB file (Adobe Photoshop File Formats Specification).
type psdHeader struct {
	_             [4]byte
	Version       uint16 // 1 for PSD; 2 for PSB, in which some lengths are twice as wide
	_             [6]byte
	Channels      uint16
	Height, Width int32
	Bits, Mode    uint16
}

// IDs of Photoshop's image resources.
const (
	resourceThumbnail   = 1036
	resourceICCProfile  = 1039
	resourceVersionInfo = 1057
)

const maxResources = 4096

// openPSD opens the flattened copy of a Photoshop document. If the document was saved without
// "Maximize Compatibility" or in a rare colour mode, it opens Photoshop's small thumbnail.
func openPSD(file *io.SectionReader) (*Image, error) {
	var h psdHeader
	if err := binary.Read(tail(file, 0), binary.BigEndian, &h); err != nil || h.Version < 1 || h.Version > 2 {
		return nil, fmt.Errorf("%w: Photoshop header", errCorrupt)
	}
	_, offset := psdSection(file, int64(binary.Size(h)), 4) // colour mode data
	section, offset := psdSection(file, offset, 4)
	_, offset = psdSection(file, offset, 4*int64(h.Version)) // layers
	resources := psdResources(section)

	var profile []byte
	if r := resources[resourceICCProfile]; r != nil {
		profile = readAt(r, 0, min(r.Size(), srgb.MaxProfileBytes))
	}
	img, err := h.openComposite(tail(file, offset), profile)
	info := resources[resourceVersionInfo]
	isPlaceholder := info != nil && hasPrefix(readAt(info, 4, 1), "\x00")
	if thumbnail := resources[resourceThumbnail]; thumbnail != nil && (err != nil || isPlaceholder) {
		const thumbnailHeaderBytes = 28
		return OpenJPEG(tail(thumbnail, thumbnailHeaderBytes))
	}
	return img, err
}

// psdSection returns the length-prefixed section at offset, and the offset of its end.
func psdSection(file *io.SectionReader, offset, lengthBytes int64) (_ *io.SectionReader, end int64) {
	var length int64
	for _, b := range readAt(file, offset, lengthBytes) {
		length = min(length<<8|int64(b), file.Size())
	}
	return io.NewSectionReader(file, offset+lengthBytes, length), offset + lengthBytes + length
}

func psdResources(section *io.SectionReader) map[uint16]*io.SectionReader {
	resources, offset := map[uint16]*io.SectionReader{}, int64(0)
	for range maxResources {
		head := readAt(section, offset, 7) // signature, ID and the length of the padded name
		if head == nil {
			break
		}
		resources[binary.BigEndian.Uint16(head[4:])], offset = psdSection(section, offset+8+int64(head[6]&^1), 4)
		offset += offset & 1
	}
	return resources
}

// openComposite opens the image data section, which stores one channel after the other.
func (h psdHeader) openComposite(data *io.SectionReader, profile []byte) (*Image, error) {
	const uncompressed, packBits = "\x00\x00", "\x00\x01"
	model, known := map[uint16]srgb.Model{1: srgb.Gray, 3: srgb.RGB, 4: srgb.InvertedCMYK, 9: srgb.Lab}[h.Mode]
	compression := readAt(data, 0, 2)
	if !known || h.Bits != 8 && h.Bits != 16 && h.Bits != 32 || !hasPrefix(compression, uncompressed, packBits) {
		return nil, fmt.Errorf("%w: Photoshop mode %d with %d bits and compression %x", errUnsupported, h.Mode, h.Bits, compression)
	}
	img := &Image{Width: int(h.Width), Height: int(h.Height), Colors: srgb.ColorSpace{Model: model, ICCProfile: profile}}
	f := sampleFormat{order: binary.BigEndian, bits: int(h.Bits), perPixel: 1, channels: 1, isFloat: h.Bits == 32}
	f.preserveShadows(&img.Colors)
	img.Decode = func(_ float64, _ int, rows jfif.RowSink) (err error) {
		buffered := bufio.NewReaderSize(tail(data, 2), readBufferBytes)
		var r io.Reader = buffered
		if string(compression) == packBits {
			rowLengthBytes := 2 * int64(h.Version) * int64(h.Channels) * int64(h.Height)
			buffered.Reset(tail(data, 2+rowLengthBytes))
			r = newPackBitsReader(buffered)
		}
		for c := 0; c < model.Channels() && err == nil; c++ {
			err = f.decode(r, img.Width, img.Height, c, rows)
		}
		return err
	}
	return img, img.checkSize()
}
