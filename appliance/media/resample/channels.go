package resample

import (
	"image/color"

	"redhen/appliance/media/srgb"
)

// NewChannelScaler is like [Scaler.NewPlaneScaler] for channel i of an image in any colour model.
// The colour space that is passed to [Scaler.EncodeJPEG] must have the same model. Converting the
// colours after scaling saves most of the work.
func (s *Scaler) NewChannelScaler(model srgb.Model, i int, stepX, stepY float64) *PlaneScaler {
	if model == srgb.YCbCr || model == srgb.Gray {
		return s.NewPlaneScaler(i, stepX, stepY)
	}
	s.channels[i] = make([]byte, len(s.output.Y))
	return s.scaleInto(s.channels[i], s.output.YStride, stepX, stepY)
}

// mergeChannels converts the scaled channels to the planes of the output.
func (s *Scaler) mergeChannels(toRGB srgb.PixelFunc) {
	out := s.output
	for block := range out.Cb {
		blue, red := 0, 0
		for i := range 4 {
			at := out.YOffset(min(block%out.CStride*2+i&1, out.Rect.Dx()-1), min(block/out.CStride*2+i>>1, out.Rect.Dy()-1))
			luma, cb, cr := color.RGBToYCbCr(toRGB(s.channelsAt(at)))
			out.Y[at], blue, red = luma, blue+int(cb), red+int(cr)
		}
		out.Cb[block], out.Cr[block] = uint8((blue+2)/4), uint8((red+2)/4)
	}
}

func (s *Scaler) channelsAt(offset int) (pixel [4]uint8) {
	for i, channel := range &s.channels {
		if channel != nil {
			pixel[i] = channel[offset]
		}
	}
	return pixel
}
