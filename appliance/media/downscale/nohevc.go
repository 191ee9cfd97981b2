//go:build nohevc

package downscale

import (
	"errors"
	"io"

	"redhen/appliance/media/resample"
)

// HEVC says whether this program decodes HEIC and films in HEVC.
const HEVC = false

func ofHEVC(*io.SectionReader, resample.Size) ([]byte, error) { return nil, errors.ErrUnsupported }
