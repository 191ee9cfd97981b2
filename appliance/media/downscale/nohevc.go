//go:build nohevc

package downscale

import (
	"errors"
	"io"

	"redhen/appliance/media/resample"
)

// SupportsHEVC reports whether this build decodes HEIC images and HEVC videos.
const SupportsHEVC = false

func thumbnailFromHEVC(*io.SectionReader, resample.Size) ([]byte, error) {
	return nil, errors.ErrUnsupported
}
