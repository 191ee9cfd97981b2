package space

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/chunk"
)

// MapStoreError wraps an error from a Store in the corresponding error of this package, which the
// frontends recognize.
func MapStoreError(err error) error {
	if err == nil {
		return nil
	}
	for _, m := range []struct{ from, to error }{
		{catalog.ErrNotFound, ErrNotFound},
		{catalog.ErrNotDirectory, ErrNotDirectory},
		{catalog.ErrBadName, ErrBadName},
		{chunk.ErrDiskFull, ErrFull},
		{chunk.ErrArchiveUnavailable, ErrContentInBackup},
		{chunk.ErrNoOtherCopy, ErrContentLost},
		{chunk.ErrMissing, ErrContentUnavailable},
		{chunk.ErrDamaged, ErrContentUnavailable},
	} {
		if errors.Is(err, m.from) {
			return fmt.Errorf("%w: %w", m.to, err)
		}
	}
	return err
}

// outcomeError converts the outcome of a file operation to the error that explains why it was not
// applied. It returns nil if the operation was applied, even if a concurrent change made the file
// end up under another name as a conflict copy.
func outcomeError(op catalog.Op, out catalog.Outcome) error {
	switch out.Status {
	case catalog.Done, catalog.ConflictCopy:
		return nil
	case catalog.PreconditionFailed:
		return ErrPrecondition
	case catalog.NotFound:
		if op.Kind == catalog.Put || op.Kind == catalog.Mkdir {
			return ErrNoParent
		}
		return ErrNotFound
	case catalog.NotDirectory:
		return ErrNotDirectory
	case catalog.IsDirectory:
		return ErrIsDirectory
	case catalog.Exists:
		return ErrExists
	case catalog.DirectoryCycle:
		return ErrDirectoryIntoItself
	case catalog.Locked:
		return ErrLocked
	case catalog.LimitExceeded:
		return limitErrorFor(op)
	}
	return fmt.Errorf("write ended as %v", out.Status)
}

// newWriteResult builds the WriteResult of a successful write.
func (f *FS) newWriteResult(ctx context.Context, s resolvedPath, op catalog.Op, out catalog.Outcome, copies int) WriteResult {
	// A box without a usable replica cannot tell where an uncommitted write will take effect.
	if out.Name == "" && (op.Kind == catalog.Put || op.Kind == catalog.Mkdir) {
		out.Dir = s.parent.Node
		out.Name = s.name
	}
	a := WriteResult{DurableCopyCount: copies, IsConflictCopy: out.Status == catalog.ConflictCopy, WasCreated: s.entry == nil}
	a.Info = Info{Path: f.resultPath(ctx, s, out), Name: out.Name, NodeID: out.Node, VersionID: out.VersionID, Author: f.cfg.Account,
		IsDir: op.Kind == catalog.Mkdir || s.entry != nil && s.entry.IsDir, ModTime: timeFromMillis(op.ModTime), Props: op.DeadProps}
	if op.Content != nil {
		a.Info.Size = op.Content.Size
	}
	return a
}

// resultPath returns the path at which a write took effect. Normally that is in the intended
// directory. If that directory was moved or deleted, resultPath searches for the file and returns
// "" if it is not found.
func (f *FS) resultPath(ctx context.Context, s resolvedPath, out catalog.Outcome) string {
	if s.path == "/" {
		return "/"
	}
	if out.Dir == s.parent.Node && s.path != "" {
		dir, _ := Split(s.path)
		return Join(dir, out.Name)
	}
	found, _, err := f.cfg.Store.Search(ctx, out.Name, maxResultPathCandidates)
	if err != nil {
		return "" // leave the path unknown: the write succeeded, and only this search failed
	}
	for _, x := range found {
		if x.Entry.Node == out.Node {
			return "/" + strings.TrimPrefix(x.Path, "/")
		}
	}
	return ""
}

// maxResultPathCandidates is the number of files with the same name among which resultPath searches
// for a file that ended up in another directory.
const maxResultPathCandidates = 1000
