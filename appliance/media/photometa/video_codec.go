package photometa

// VideoCodec is the compression format of a video, as far as it matters for playback in a browser.
type VideoCodec uint8

// The video codecs. Their values may be stored, so they must not change.
const (
	CodecUnknown VideoCodec = iota // also for files that are not videos
	CodecH264
	CodecHEVC
	CodecVP8
	CodecVP9
	CodecAV1
	// CodecUnplayable stands for a codec that browsers do not decode, such as Motion JPEG, and for
	// any codec in a container that they do not open, such as AVI.
	CodecUnplayable
)

// IsUnplayable reports whether browsers are known not to play the video. Other videos can still
// fail in some browsers: HEVC, for example, needs a hardware decoder.
func (c VideoCodec) IsUnplayable() bool { return c == CodecUnplayable }

// codecForID returns the codec for the type of an MP4 sample entry or for a Matroska codec ID.
func codecForID(id string) VideoCodec {
	switch id {
	case "":
		return CodecUnknown
	case "avc1", "avc3", "dva1", "dvav", "V_MPEG4/ISO/AVC":
		return CodecH264
	case "hvc1", "hev1", "dvh1", "dvhe", "V_MPEGH/ISO/HEVC":
		return CodecHEVC
	case "vp08", "V_VP8":
		return CodecVP8
	case "vp09", "V_VP9":
		return CodecVP9
	case "av01", "V_AV1":
		return CodecAV1
	}
	return CodecUnplayable
}
