package space

import (
	"context"
	"io"
)

// CheckFreeSpace returns ErrFull when an upload of so many bytes need not begin.
func (f *FS) CheckFreeSpace(ctx context.Context, size int64) error {
	if f.cfg.CheckFreeSpace == nil {
		return nil
	}
	return f.cfg.CheckFreeSpace(ctx, size)
}

// WithSizeHint returns r with word of about how many bytes it will give. On a full disk
// nothing is removed for good for more than can fit.
func WithSizeHint(r io.Reader, size int64) io.Reader { return sizeHintReader{r, size} }

// SizeHint returns that number, zero when r came without one.
func SizeHint(r io.Reader) int64 {
	e, _ := r.(sizeHintReader)
	return max(e.size, 0)
}

type sizeHintReader struct {
	io.Reader
	size int64
}
