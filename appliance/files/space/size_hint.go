package space

import (
	"context"
	"io"
)

// CheckFreeSpace returns [ErrFull] if an upload of size bytes cannot succeed and therefore should
// not be started.
func (f *FS) CheckFreeSpace(ctx context.Context, size int64) error {
	if f.cfg.CheckFreeSpace == nil {
		return nil
	}
	return f.cfg.CheckFreeSpace(ctx, size)
}

// WithSizeHint annotates r with the approximate number of bytes that it will yield. On a full disk,
// the hint prevents the trash from being purged for an upload that would not fit anyway.
func WithSizeHint(r io.Reader, size int64) io.Reader { return sizeHintReader{r, size} }

// SizeHint returns the size that [WithSizeHint] attached to r, or zero if r has no hint.
func SizeHint(r io.Reader) int64 {
	e, _ := r.(sizeHintReader)
	return max(e.size, 0)
}

type sizeHintReader struct {
	io.Reader
	size int64
}
