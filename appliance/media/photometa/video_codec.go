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
