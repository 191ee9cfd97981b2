// Package jfif decodes a JPEG image row by row at 1/8, 1/4, 1/2 or full size, and encodes
// thumbnails. It follows ITU-T T.81, and the section numbers in the comments refer to that standard.
//
// A baseline image needs memory for only a few rows, however large it is. A progressive image needs
// memory for all of its coefficients at the decoded size.
package jfif

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"image/jpeg"
	"io"

	"redhen/appliance/media/srgb"
)

// Errors for images that the decoder rejects.
var (
	ErrCorrupt  = errors.New("jpeg: corrupt data")
	ErrTooLarge = errors.New("jpeg: too large")
	// ErrUnsupported is returned for JPEG variants that browsers do not display either: 12-bit
	// samples, lossless coding and arithmetic coding.
	ErrUnsupported = errors.New("jpeg: not supported")
)

// JPEG markers (JPEG standard T.81, table B.1).
const (
	markerBaselineFrame    = 0xc0
	markerProgressiveFrame = 0xc2
	markerHuffmanTables    = 0xc4
	markerLastFrameType    = 0xcf
	markerRestart          = 0xd0 // first of the range 0xd0 to 0xd7
	markerEndOfImage       = 0xd9
	markerStartOfScan      = 0xda
	markerQuantTables      = 0xdb
	markerRestartInterval  = 0xdd
	markerJFIF             = 0xe0
	markerExif             = 0xe1
	markerICCProfile       = 0xe2
	markerAdobe            = 0xee
)

const (
	maxPixels = 400_000_000
	maxScans  = 100 // limits CPU time, because even a very short scan visits every block
)

// Decoder decodes one JPEG image. [Open] has already read all headers before the first scan.
type Decoder struct {
	Width, Height int
	// Exif is the TIFF structure that holds the Exif metadata. ICCProfile is the colour profile.
	// Each is nil if the image has none.
	Exif, ICCProfile []byte

	bitReader                     bitReader
	nextScanHeader                []byte // the header of the next scan; nil after the last scan
	components                    []component
	progressive                   bool
	hasJFIFMarker, hasAdobeMarker bool
	adobeTransform                byte // 0 for RGB or CMYK, 1 for YCbCr, 2 for YCCK
	profileSegments               byte // the number of segments in ICCProfile
	maxHSampling, maxVSampling    int
	mcuColumns                    int // an MCU (minimum coded unit) is a group of blocks
	mcuRows                       int
	restartInterval               int
	quantTables                   [4][64]uint16      // in zigzag order
	huffmanTables                 [2][4]huffmanTable // DC tables, then AC tables
	decodedBlockSize              int                // side length of a decoded block: 1, 2, 4 or 8
	coeffIndex                    [64]int8           // maps a zigzag index to a position in a block, or to -1 if downscaling drops it
	endOfBandRun                  int                // the number of further blocks with no new coefficients in this scan (EOBRUN in T.81)
}

// Open reads the headers of a JPEG image and returns a decoder for it.
func Open(r io.Reader) (*Decoder, error) {
	p := &Decoder{bitReader: bitReader{r: bufio.NewReaderSize(r, 64<<10)}}
	if head, _ := p.bitReader.r.Peek(2); string(head) != "\xff\xd8" {
		return nil, fmt.Errorf("%w: missing start-of-image marker", ErrCorrupt)
	}
	if err := p.readToNextScan(); err != nil {
		return nil, err
	}
	if p.nextScanHeader == nil || p.components == nil {
		return nil, fmt.Errorf("%w: missing frame or scan header", ErrCorrupt)
	}
	if !p.progressive && p.huffmanTables[0][0].symbols == nil && p.huffmanTables[0][1].symbols == nil {
		p.useStandardHuffmanTables()
	}
	return p, nil
}

// useStandardHuffmanTables installs the tables of annex K.3, which webcams and frames of Motion
// JPEG use without including them. The encoder of the standard library writes the same tables.
func (d *Decoder) useStandardHuffmanTables() {
	_, standard := standardHeaders(1, 1, jpeg.DefaultQuality)
	d.huffmanTables = standard.huffmanTables
}

// Model returns the colour model of the planes (Adobe Technical Note 5116, section 18).
func (d *Decoder) Model() srgb.Model {
	switch n := len(d.components); {
	case n == 1:
		return srgb.Gray
	case n == 4 && d.adobeTransform != 0:
		return srgb.YCCK
	case n == 4:
		return srgb.InvertedCMYK
	case !d.hasJFIFMarker && d.adobeTransform == 0 && (d.hasAdobeMarker || d.components[0].id == 'R'):
		return srgb.RGB
	}
	return srgb.YCbCr
}

// readToNextScan reads segments up to and including the header of the next scan, or up to the end
// of the image.
func (d *Decoder) readToNextScan() error {
	for d.nextScanHeader = nil; d.nextScanHeader == nil; {
		marker := d.bitReader.nextMarker()
		if marker == markerEndOfImage {
			return nil
		}
		if marker == 1 || markerRestart <= marker && marker < markerEndOfImage { // these markers have no body
			continue
		}
		body, err := d.bitReader.readSegment()
		if err != nil {
			return err
		}
		if err := d.parseSegment(marker, body); err != nil {
			return err
		}
	}
	return nil
}

func (d *Decoder) parseSegment(marker byte, b []byte) error {
	switch {
	case marker == markerStartOfScan:
		d.nextScanHeader = b
	case marker == markerHuffmanTables:
		return d.parseHuffmanTables(b)
	case marker == markerQuantTables:
		return d.parseQuantTables(b)
	case markerBaselineFrame <= marker && marker <= markerLastFrameType:
		return d.parseFrame(marker, b)
	case marker == markerRestartInterval && len(b) == 2:
		d.restartInterval = int(binary.BigEndian.Uint16(b))
	case marker == markerExif && d.Exif == nil && bytes.HasPrefix(b, []byte("Exif\x00\x00")):
		d.Exif = b[6:]
	case marker == markerICCProfile && len(b) > 14 && bytes.HasPrefix(b, []byte("ICC_PROFILE\x00")):
		if b[12] == d.profileSegments+1 && len(d.ICCProfile) < srgb.MaxProfileBytes {
			d.ICCProfile, d.profileSegments = append(d.ICCProfile, b[14:]...), b[12]
		}
	case marker == markerJFIF && bytes.HasPrefix(b, []byte("JFIF\x00")):
		d.hasJFIFMarker = true
	case marker == markerAdobe && len(b) >= 12 && bytes.HasPrefix(b, []byte("Adobe")):
		d.hasAdobeMarker, d.adobeTransform = true, b[11]
	}
	return nil
}

// parseFrame parses the frame header (JPEG standard T.81, B.2.2).
func (d *Decoder) parseFrame(marker byte, b []byte) error {
	if d.components != nil || len(b) < 9 || len(b) != 6+3*int(b[5]) {
		return fmt.Errorf("%w: header of the frame", ErrCorrupt)
	}
	if marker > markerProgressiveFrame || b[0] != 8 || b[5] == 2 || b[5] > 4 {
		return fmt.Errorf("%w: kind %x with %d components of %d bits", ErrUnsupported, marker, b[5], b[0])
	}
	d.Height, d.Width, d.progressive = int(binary.BigEndian.Uint16(b[1:])), int(binary.BigEndian.Uint16(b[3:])), marker == markerProgressiveFrame
	if d.Width == 0 || d.Height == 0 || d.Width > maxPixels/d.Height {
		return fmt.Errorf("%w: %d by %d pixels", ErrTooLarge, d.Width, d.Height)
	}
	for rest := b[6:]; len(rest) > 0; rest = rest[3:] {
		c := component{id: rest[0], hSampling: int(rest[1] >> 4), vSampling: int(rest[1] & 15), quantTableID: rest[2]}
		if c.hSampling < 1 || c.hSampling > 4 || c.vSampling < 1 || c.vSampling > 4 || c.quantTableID > 3 {
			return fmt.Errorf("%w: a component", ErrCorrupt)
		}
		if b[5] == 1 { // a single component is never interleaved (JPEG standard T.81, A.2.2)
			c.hSampling, c.vSampling = 1, 1
		}
		d.components, d.maxHSampling, d.maxVSampling = append(d.components, c), max(d.maxHSampling, c.hSampling), max(d.maxVSampling, c.vSampling)
	}
	d.mcuColumns, d.mcuRows = ceilDiv(d.Width, 8*d.maxHSampling), ceilDiv(d.Height, 8*d.maxVSampling)
	return nil
}

// parseQuantTables parses a segment of quantization tables (JPEG standard T.81, B.2.4.1).
func (d *Decoder) parseQuantTables(b []byte) error {
	for len(b) > 0 {
		wide, id := int(b[0]>>4), b[0]&15
		if b = b[1:]; wide > 1 || id > 3 || len(b) < 64<<wide {
			return fmt.Errorf("%w: quantization table", ErrCorrupt)
		}
		for i := range 64 {
			d.quantTables[id][i] = uint16(b[i<<wide])<<(8*wide) | uint16(b[i<<wide+wide])
		}
		b = b[64<<wide:]
	}
	return nil
}

// parseHuffmanTables parses a segment of Huffman tables (JPEG standard T.81, B.2.4.2).
func (d *Decoder) parseHuffmanTables(b []byte) error {
	for len(b) > 0 {
		n := 0
		if class, id := b[0]>>4, b[0]&15; class < 2 && id < 4 {
			n = d.huffmanTables[class][id].parse(b[1:])
		}
		if n == 0 {
			return fmt.Errorf("%w: Huffman table", ErrCorrupt)
		}
		b = b[1+n:]
	}
	return nil
}

func ceilDiv(a, b int) int { return (a + b - 1) / b }
