package thumbnail

import (
	"bytes"
	"context"
	"errors"

	"redhen/appliance/media/filetype"
	"redhen/provision/slots"
)

// GenerateFromBytes is like [Generator.Generate] for a file that is not stored anywhere, such as a
// photo of which only the thumbnail may be kept. The result is not cached.
func (g *Generator) GenerateFromBytes(ctx context.Context, name string, data []byte, size Size) (jpeg []byte, err error) {
	if !isSupported(filetype.Detect(name, data[:min(len(data), filetype.SniffLen)]), int64(len(data))) {
		return nil, ErrNoThumbnail
	}
	if err := slots.Acquire(ctx, g.decodeLock); err != nil {
		return nil, err
	}
	defer releaseSlot(g.decodeLock)
	jpeg, err = g.decode(ctx, &errorTrackingFile{file: bytes.NewReader(data), size: int64(len(data))}, size.roundedUp(), g.cfg.ChildTimeout)
	if jpeg == nil && err == nil || errors.Is(err, errChildCrashed) {
		return nil, ErrNoThumbnail
	}
	return jpeg, err
}
