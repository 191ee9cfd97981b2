package thumbnail

import (
	"bytes"
	"context"

	"redhen/appliance/media/filetype"
)

// OfBytes is Of for a file that is stored nowhere, such as a photo of which only the small picture
// may be kept. What it makes is not remembered.
func (m *Maker) OfBytes(ctx context.Context, name string, data []byte, size Size) (jpeg []byte, err error) {
	if !can(filetype.Of(name, data[:min(len(data), filetype.HeadSize)]), int64(len(data))) {
		return nil, ErrNone
	}
	if err := enter(ctx, m.turn); err != nil {
		return nil, err
	}
	defer leave(m.turn)
	jpeg, err = m.decode(ctx, &source{file: bytes.NewReader(data), size: int64(len(data))}, size.stepped())
	if jpeg == nil && err == nil {
		return nil, ErrNone
	}
	return jpeg, err
}
