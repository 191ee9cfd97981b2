//go:build nohevc

package shrink

import (
	"errors"
	"io"

	"redhen/appliance/preview/frame"
)

// HEVC says whether this program decodes HEIC and films in HEVC.
const HEVC = false

func ofHEVC(*io.SectionReader, frame.Size) ([]byte, error) { return nil, errors.ErrUnsupported }
