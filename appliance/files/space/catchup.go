package space

import "context"

// laggingStore is implemented by a Store that may lag behind other houses.
type laggingStore interface {
	CatchUp(ctx context.Context, forRead bool) error
}

// CatchUp waits for at most a few seconds until this box has all writes that the other houses have
// acknowledged, and reports whether it has them. If it does not, reads still work but may be stale.
// The box contacts the other houses only if it has a reason to think that it is behind. If forRead
// is true, entries in its Raft log that are not known to be committed count as such a reason.
func (f *FS) CatchUp(ctx context.Context, forRead bool) bool {
	s, lags := f.cfg.Store.(laggingStore)
	return !lags || s.CatchUp(ctx, forRead) == nil
}
