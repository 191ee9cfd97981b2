package downscale

import (
	"io"

	"redhen/appliance/media/heif"
	"redhen/appliance/media/raster"
	"redhen/appliance/media/srgb"
)

// IsOutdated reports whether the thumbnail that an earlier release made of a file has the wrong
// colours or rotation. Those releases applied only the primaries of an ICC profile, ignored the
// profile of RGB and CMYK JPEGs, and ignored a PNG's metadata. IsOutdated decodes no pixels.
func IsOutdated(file *io.SectionReader) bool {
	switch detectFormat(file) {
	case formatJPEG:
		img, err := raster.OpenJPEG(file)
		if err != nil || img.Colors.ICCProfile == nil {
			return false
		}
		return img.Colors.HasCustomCurves() || img.Colors.Model != srgb.YCbCr && img.Colors.Model != srgb.Gray
	case formatPNG:
		return !pngColorSpace(file).IsSRGB() || pngOrientation(file) > 1
	case formatWebP:
		return webPColorSpace(readRange(file, 0, srgb.MaxProfileBytes)).HasCustomCurves() // the profile precedes the pixels
	case formatISOBMFF:
		p, err := heif.Open(file)
		return err == nil && (p.ColourSpace.HasCustomCurves() || srgb.ColorSpace{Model: srgb.Gray, ICCProfile: p.ColourSpace.ICCProfile}.HasCustomCurves())
	}
	return false
}
