package space

import "context"

// laggingStore is a Store that may lag behind other houses.
type laggingStore interface {
	CatchUp(ctx context.Context, forRead bool) error
}

// CatchUp waits a few seconds at most until this box has what the other houses have acknowledged,
// and reports whether it has. If not, reads still work, but may be out of date.
func (f *FS) CatchUp(ctx context.Context, forRead bool) bool {
	s, lags := f.cfg.Store.(laggingStore)
	return !lags || s.CatchUp(ctx, forRead) == nil
}
