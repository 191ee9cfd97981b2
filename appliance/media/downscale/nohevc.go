//go:build nohevc

package downscale

import (
	"errors"
	"io"

	"redhen/appliance/media/resample"
)

// SupportsHEVC says whether this program decodes HEIC and films in HEVC.
const SupportsHEVC = false

func thumbnailFromHEVC(*io.SectionReader, resample.Size) ([]byte, error) {
	return nil, errors.ErrUnsupported
}
