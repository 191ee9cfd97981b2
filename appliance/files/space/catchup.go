package space

import "context"

// laggingStore is implemented by a Store that may lag behind other houses.
type laggingStore interface {
	CatchUp(ctx context.Context, forRead bool) error
}

// CatchUp waits for at most a few seconds until this box has all writes that the other houses have
// acknowledged, and reports whether it has them. If it does not, reads still work but may be stale.
// With forRead, the box also asks the other houses while its log has entries that are not known to
// be committed.
func (f *FS) CatchUp(ctx context.Context, forRead bool) bool {
	s, lags := f.cfg.Store.(laggingStore)
	return !lags || s.CatchUp(ctx, forRead) == nil
}
