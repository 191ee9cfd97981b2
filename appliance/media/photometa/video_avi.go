package photometa

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// maxAVIDepth is the deepest nesting of lists that is read. Cameras use two levels.
const maxAVIDepth = 3

// parseAVI reads a list of chunks of an AVI file (Microsoft, AVI RIFF File Reference).
func (v *videoParser) parseAVI(list fileSection, depth int) {
	for {
		head := list.readBytes(0, 8)
		if head == nil {
			return
		}
		size := int64(littleEndian.Uint32(head[4:]))
		switch body := list.subsection(8, size); {
		case string(head[:4]) != "LIST":
			v.parseAVIChunk(string(head[:4]), body)
		case body.hasPrefix("movi"):
			if v.isDV {
				v.parseDVFrame(body)
			}
		case depth < maxAVIDepth:
			v.parseAVI(body.sliceFrom(4), depth+1)
		}
		list = list.sliceFrom(8 + size + size%2)
	}
}

func (v *videoParser) parseAVIChunk(name string, body fileSection) {
	field := func(at int64) float64 { return float64(body.littleEndianAt(at, 4)) }
	switch name {
	case "avih":
		v.setDuration(field(0) * field(16) / 1e6) // microseconds per frame and number of frames
		v.setSize(field(32), field(36))
	case "strh": // unlike avih, it also counts the frames beyond the first gigabyte
		if kind := string(body.readBytes(0, 4)); kind == "vids" || kind == "iavs" {
			v.setDuration(field(32) * field(20) / field(24)) // length, scale and rate
			v.isDV = bytes.Contains(bytes.ToLower(body.readBytes(4, 4)), []byte("dv"))
		}
	case "IDIT":
		v.addTime(timeFromCamera, strings.ReplaceAll(body.readText(), "/ ", " ")) // Casio writes "2005/11/28/ 09:19"
	case "ICRD":
		v.addTime(timeFromTag, body.readText())
	case "strd", "nctg", "hymn", "mknt": // the data of Fujifilm, Nikon and Pentax
		v.findExifTime(body)
	case "JUNK": // Olympus and Pentax put their data into a padding chunk
		if maker := string(body.readBytes(0, 4)); maker == "OLYM" || maker == "PENT" {
			v.findExifTime(body)
		}
	case "_PMX":
		v.parseEmbeddedXMP(body)
	}
}

const dvFrameStart = "\x1f\x07\x00"

// parseDVFrame reads the recording time of a MiniDV tape from the first frame (IEC 61834-4). A frame
// consists of blocks of 80 bytes. The three VAUX blocks that follow the header block and two
// subcode blocks hold packs of five bytes.
func (v *videoParser) parseDVFrame(frames fileSection) {
	const blockSize, datePack, timePack = 80, 0x62, 0x63
	data := frames.readPrefix(maxReadSize)
	start := bytes.Index(data, []byte(dvFrameStart))
	if start < 0 || len(data)-start < 6*blockSize {
		return
	}
	var day, clock string
	for block := range slices.Chunk(data[start+3*blockSize:start+6*blockSize], blockSize) {
		for p := range slices.Chunk(block[3:78], 5) {
			switch p[0] { // the numbers are binary-coded decimals
			case datePack:
				century := 20
				if p[4] >= 0x70 {
					century = 19
				}
				day = fmt.Sprintf("%d%02x-%02x-%02x", century, p[4], p[3]&0x1f, p[2]&0x3f)
			case timePack:
				clock = fmt.Sprintf(" %02x:%02x:%02x", p[4]&0x3f, p[3]&0x7f, p[2]&0x7f)
			}
		}
	}
	v.addTime(timeFromCamera, day+clock)
}
