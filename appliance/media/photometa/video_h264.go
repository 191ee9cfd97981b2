package photometa

import (
	"bytes"
	"fmt"
	"slices"
)

// mdpmSignature starts the Modified Digital Video Pack Metadata (MDPM) of an AVCHD camcorder.
const mdpmSignature = "\x17\xee\x8c\x60\xf8\x4d\x11\xd9\x8c\xd6\x08\x00\x20\x0c\x9a\x66MDPM"

// parseH264 reads the size and the camcorder's metadata from a byte stream (ITU-T H.264, annex B).
func (v *videoParser) parseH264(stream []byte) {
	const typeMask, seiType, spsType = 0x9f, 6, 7
	unescape := func(unit []byte) []byte { return bytes.ReplaceAll(unit[1:], []byte{0, 0, 3}, []byte{0, 0}) }
	_, stream, _ = bytes.Cut(stream, []byte(mpegStartCode))
	for unit := range bytes.SplitSeq(stream, []byte(mpegStartCode)) {
		switch {
		case len(unit) < 2:
		case unit[0]&typeMask == spsType:
			v.parseSPS(&bitReader{data: unescape(unit)})
		case unit[0]&typeMask == seiType:
			if _, mdpm, _ := bytes.Cut(unescape(unit), []byte(mdpmSignature)); len(mdpm) > 0 {
				v.parseMDPM(mdpm)
			}
		}
	}
}

var mdpmMakers = map[uint64]string{0x0103: "Panasonic", 0x0108: "Sony", 0x1011: "Canon", 0x1104: "JVC"}

// parseMDPM reads a count and that many entries of a tag and four bytes. The tags are listed at
// https://exiftool.org/TagNames/H264.html.
func (v *videoParser) parseMDPM(b []byte) {
	const dateTag, timeTag, makerTag, sonyModelTag = 0x18, 0x19, 0xe0, 0xe4
	var values [256][4]byte
	for entry := range slices.Chunk(b[1:min(len(b), 1+5*int(b[0]))], 5) {
		copy(values[entry[0]][:], entry[1:])
	}
	d, t := values[dateTag], values[timeTag] // binary-coded decimals in local time, after a zone byte
	v.addTime(timeFromCamera, fmt.Sprintf("%x-%02x-%02x %02x:%02x:%02x", d[1:3], d[3], t[0], t[1], t[2], t[3]))
	if v.addTag("make", mdpmMakers[bigEndianUint(values[makerTag][:2])]); v.maker == "Sony" {
		v.addTag("model", cleanText(slices.Concat(values[sonyModelTag][:], values[sonyModelTag+1][:], values[sonyModelTag+2][:])))
	}
}

// parseSPS reads the frame size from a sequence parameter set (ITU-T H.264, 7.3.2.1.1).
func (v *videoParser) parseSPS(r *bitReader) {
	profile, chromaFormat := r.readBits(24)>>16, int64(1)
	r.readGolomb() // seq_parameter_set_id
	if profile >= 100 {
		chromaFormat = r.readHighProfileFields()
	}
	r.readGolomb() // log2_max_frame_num_minus4
	r.skipPictureOrder()
	r.readGolomb() // max_num_ref_frames
	r.readBits(1)  // gaps_in_frame_num_value_allowed_flag
	width, height := 16*(r.readGolomb()+1), 16*(r.readGolomb()+1)
	fields := 2 - r.readBits(1)
	r.readBits(fields)      // mb_adaptive_frame_field_flag if interlaced, and direct_8x8_inference_flag
	if r.readBits(1) == 1 { // the frame is cropped, in units of chroma samples
		width -= [...]int64{1, 2, 2, 1}[chromaFormat&3] * (r.readGolomb() + r.readGolomb())
		height -= [...]int64{1, 2, 1, 1}[chromaFormat&3] * (r.readGolomb() + r.readGolomb())
	}
	if r.position <= 8*len(r.data) {
		v.setSize(float64(width), float64(height*fields))
	}
}

// bitReader reads the fields of a sequence parameter set. Bits past the end are ones, which ends
// every variable-length code.
type bitReader struct {
	data     []byte
	position int // in bits
}

func (r *bitReader) readBits(n int64) (value int64) {
	for range n {
		bit := byte(1)
		if r.position < 8*len(r.data) {
			bit = r.data[r.position/8] >> (7 - r.position%8) & 1
		}
		value, r.position = value<<1|int64(bit), r.position+1
	}
	return value
}

// readGolomb reads an unsigned Exp-Golomb code.
func (r *bitReader) readGolomb() int64 {
	var zeros int64
	for zeros < 32 && r.readBits(1) == 0 {
		zeros++
	}
	return 1<<zeros - 1 + r.readBits(zeros)
}

// readHighProfileFields returns chroma_format_idc and skips the bit depths and the scaling lists.
func (r *bitReader) readHighProfileFields() (chromaFormat int64) {
	listSizes := []int{16, 16, 16, 16, 16, 16, 64, 64}
	if chromaFormat = r.readGolomb(); chromaFormat == 3 {
		r.readBits(1)
		listSizes = append(listSizes, 64, 64, 64, 64)
	}
	r.readGolomb()
	r.readGolomb()
	if hasLists := r.readBits(2)&1 == 1; hasLists {
		for _, size := range listSizes {
			if r.readBits(1) == 1 {
				r.skipScalingList(size)
			}
		}
	}
	return chromaFormat
}

func (r *bitReader) skipScalingList(size int) {
	for scale := uint8(8); size > 0 && scale != 0; size-- {
		if code := r.readGolomb(); code%2 == 1 {
			scale += uint8((code + 1) / 2)
		} else {
			scale -= uint8(code / 2)
		}
	}
}

func (r *bitReader) skipPictureOrder() {
	switch r.readGolomb() {
	case 0:
		r.readGolomb()
	case 1:
		r.readBits(1)
		r.readGolomb()
		r.readGolomb()
		for range min(r.readGolomb(), 255) {
			r.readGolomb()
		}
	}
}
