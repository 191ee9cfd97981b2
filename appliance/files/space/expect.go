package space

import (
	"context"
	"io"
)

// Fits returns ErrFull when an upload of so many bytes need not begin.
func (f *FS) Fits(ctx context.Context, size int64) error {
	if f.cfg.Fits == nil {
		return nil
	}
	return f.cfg.Fits(ctx, size)
}

// Expect returns r with word of about how many bytes it will give. On a full disk
// nothing is removed for good for more than can fit.
func Expect(r io.Reader, size int64) io.Reader { return expecting{r, size} }

// Expected returns that number, zero when r came without one.
func Expected(r io.Reader) int64 {
	e, _ := r.(expecting)
	return max(e.size, 0)
}

type expecting struct {
	io.Reader
	size int64
}
