package photometa

import (
	"bytes"
	"slices"
)

// Constants of MPEG transport and program streams (ISO/IEC 13818-1).
const (
	mpegStartCode      = "\x00\x00\x01"
	mpegPackHeader     = mpegStartCode + "\xba"
	mpegSequenceHeader = mpegStartCode + "\xb3"
	mpegTicksPerSecond = 90_000
	tsPacketSize       = 188
	tsSyncByte         = 0x47
)

// maxMPEGBlocks is the number of blocks of maxReadSize bytes that are searched at each end of a
// stream. One frame can be larger than a block.
const maxMPEGBlocks = 4

// mpegBlock is the video in a block of a stream.
type mpegBlock struct {
	data       []byte
	timestamps []int64 // the presentation times of the frames
}

// parseMPEG reads a stream whose blocks demux can unpack. Such a stream has no header. The size and
// the date are in the first frames, and the duration follows from the timestamps at both ends.
func (v *videoParser) parseMPEG(file fileSection, demux func([]byte) mpegBlock) {
	var first, last []int64
	for i := int64(0); i < maxMPEGBlocks && v.Width == 0; i++ {
		block := demux(file.sliceFrom(i * maxReadSize).readPrefix(maxReadSize))
		first = append(first, block.timestamps...)
		if _, b, _ := bytes.Cut(block.data, []byte(mpegSequenceHeader)); len(b) >= 3 {
			size := bigEndianUint(b[:3])
			v.setSize(float64(size>>12), float64(size&0xfff))
		} else {
			v.parseH264(block.data)
		}
	}
	for i := int64(1); i <= maxMPEGBlocks && len(last) == 0; i++ {
		last = demux(file.sliceFrom(max(0, file.size-i*maxReadSize)).readPrefix(maxReadSize)).timestamps
	}
	if len(first) > 0 && len(last) > 0 { // the duration stays unknown if the timestamps run backwards
		v.setDuration(float64(slices.Max(last)-slices.Min(first)+frameTicks(last)) / mpegTicksPerSecond)
	}
}

// frameTicks estimates the duration of a frame. Not every frame has a timestamp, so the result is
// limited to a fifth of a second.
func frameTicks(timestamps []int64) int64 {
	sorted, gap := slices.Sorted(slices.Values(timestamps)), int64(mpegTicksPerSecond/5)
	for i := 1; i < len(sorted); i++ {
		gap = min(gap, sorted[i]-sorted[i-1])
	}
	return gap
}

// findTSPackets returns the offset of the first packet of a transport stream in data, and the
// distance between packets. AVCHD puts four more bytes before each packet. The distance is zero if
// data is not part of a transport stream.
func findTSPackets(data []byte) (start, stride int) {
	const minPackets, enoughPackets = 4, 64
	for _, stride := range [...]int{tsPacketSize, tsPacketSize + 4} {
		// The search runs backwards because the leading bytes of AVCHD can equal the sync byte.
		for start := stride - 1; start >= 0; start-- {
			n := 0
			for at := start; at < len(data) && data[at] == tsSyncByte; at += stride {
				n++
			}
			if n >= minPackets && (n >= enoughPackets || start+n*stride >= len(data)) {
				return start, stride
			}
		}
	}
	return 0, 0
}

// newTSDemuxer returns a function that extracts the first video of a transport stream (MTS, M2TS,
// TOD) from blocks of that stream.
func newTSDemuxer() func([]byte) mpegBlock {
	const startsUnit, hasAdaptationField = 0x40, 0x20
	videoID := -1
	return func(data []byte) (block mpegBlock) {
		for at, stride := findTSPackets(data); stride > 0 && at+tsPacketSize <= len(data) && data[at] == tsSyncByte; at += stride {
			id, payload := int(bigEndian.Uint16(data[at+1:])&0x1fff), data[at+4:at+tsPacketSize]
			if data[at+3]&hasAdaptationField != 0 {
				payload = payload[min(len(payload), 1+int(payload[0])):]
			}
			if data[at+1]&startsUnit != 0 && isVideoPES(payload) && (videoID < 0 || id == videoID) {
				videoID = id
				block.addTimestamp(payload)
			}
			if id == videoID {
				block.data = append(block.data, payload...)
			}
		}
		return block
	}
}

// demuxProgramStream finds the timestamps in a block of a program stream (MPG, MOD, VOB). It leaves
// the packet headers in the data, because only the sequence header is read from there.
func demuxProgramStream(data []byte) mpegBlock {
	block := mpegBlock{data: data}
	for {
		at := bytes.Index(data, []byte(mpegStartCode))
		if at < 0 || len(data)-at < 6 {
			return block
		}
		if data = data[at:]; isVideoPES(data) {
			block.addTimestamp(data)
		}
		size := len(mpegStartCode)
		if data[3] > mpegPackHeader[3] { // skip the whole packet, since audio can resemble a start code
			size = 6 + int(bigEndian.Uint16(data[4:]))
		}
		data = data[min(size, len(data)):]
	}
}

// isVideoPES reports whether b starts with a packetized elementary stream (PES) packet of video.
func isVideoPES(b []byte) bool {
	return len(b) >= 14 && string(b[:3]) == mpegStartCode && b[3]&0xf0 == 0xe0
}

// addTimestamp adds the presentation time in the header of a PES packet, if there is one.
func (m *mpegBlock) addTimestamp(packet []byte) {
	b := packet[6:]
	if isMPEG2 := b[0]>>6 == 2; isMPEG2 && b[1]&0x80 != 0 {
		b = b[3:]
	}
	for len(b) > 0 && b[0] == 0xff { // MPEG-1 may have stuffing bytes and a buffer size first
		b = b[1:]
	}
	if len(b) > 2 && b[0]>>6 == 1 {
		b = b[2:]
	}
	if len(b) >= 5 && b[0]>>5 == 1 && b[0]&b[2]&b[4]&1 == 1 {
		m.timestamps = append(m.timestamps, int64(b[0]>>1&7)<<30|int64(bigEndian.Uint16(b[1:])>>1)<<15|int64(bigEndian.Uint16(b[3:])>>1))
	}
}
