package space

import "context"

// HasFinalListOrder reports whether [FS.List] sorts names by their catalog.ListKey. Until it does, the
// order can change without a change to the digest of a directory.
func (f *FS) HasFinalListOrder(ctx context.Context) bool {
	format, err := f.cfg.Store.FormatState(ctx)
	return err == nil && format.IsFullyUpgraded()
}
