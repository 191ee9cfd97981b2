package thumbnail

import (
	"bytes"
	"context"

	"redhen/appliance/media/filetype"
)

// GenerateFromBytes is Of for a file that is stored nowhere, such as a photo of which only the small picture
// may be kept. What it makes is not remembered.
func (m *Generator) GenerateFromBytes(ctx context.Context, name string, data []byte, size Size) (jpeg []byte, err error) {
	if !isSupported(filetype.Detect(name, data[:min(len(data), filetype.SniffLen)]), int64(len(data))) {
		return nil, ErrNoThumbnail
	}
	if err := acquireSlot(ctx, m.decodeLock); err != nil {
		return nil, err
	}
	defer releaseSlot(m.decodeLock)
	jpeg, err = m.decode(ctx, &trackedFile{file: bytes.NewReader(data), size: int64(len(data))}, size.roundedUp())
	if jpeg == nil && err == nil {
		return nil, ErrNoThumbnail
	}
	return jpeg, err
}
