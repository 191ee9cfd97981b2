package space

import (
	"context"
	"io"
	"strings"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// Versions returns the retained versions of a file, newest first. [FS.OpenVersion] opens one of
// them, and [FS.RestoreVersion] makes it the current version again.
func (f *FS) Versions(ctx context.Context, p string) ([]Info, error) {
	p, err := Clean(p)
	if err != nil {
		return nil, err
	}
	versions, err := f.cfg.Store.Versions(ctx, p[1:])
	if err != nil {
		return nil, MapStoreError(err)
	}
	infos := make([]Info, len(versions))
	for i, v := range versions {
		infos[i] = infoFromVersion(p, v)
	}
	return infos, nil
}

func infoFromVersion(p string, v catalog.FileVersion) Info {
	_, name := Split(p)
	return Info{Path: p, Name: name, VersionID: v.ID, Size: v.Content.Size, ModTime: timeFromMillis(v.ModTime), CreatedAt: timeFromMillis(v.AcceptedAt), Author: v.Author}
}

// RestoreVersion makes a retained version of a file the current version again. The version that was
// current is retained. It fails if the content of the version is missing and cannot be fetched.
func (f *FS) RestoreVersion(ctx context.Context, p string, version catalog.WriteID, opt WriteOptions) (WriteResult, error) {
	s, err := f.resolveExisting(ctx, p)
	if err != nil {
		return WriteResult{}, err
	}
	if err := f.CheckVersionReadable(ctx, s.path, version); err != nil {
		return WriteResult{}, err
	}
	op := catalog.Op{Kind: catalog.Restore, Dir: s.parent.Node, Name: s.name, Node: s.entry.Node, BaseVersion: s.entry.VersionID, RestoreVersion: version}
	return f.write(ctx, s, op, opt.MinCopies)
}

// CheckVersionReadable reads a version whose content is missing, which fetches it from a backup or fails.
// A lost version would otherwise replace an intact one, which then expires.
func (f *FS) CheckVersionReadable(ctx context.Context, p string, version catalog.WriteID) error {
	if f.HasAllContents(ctx) {
		return nil
	}
	file, err := f.OpenVersion(ctx, p, version)
	if err != nil {
		return err
	}
	defer file.Close()
	if !file.IsAvailable() {
		_, err = file.CopyTo(io.Discard, file.Info().Size)
	}
	return err
}

// CheckReadable is like [FS.CheckVersionReadable] for the current version of a file.
func (f *FS) CheckReadable(ctx context.Context, p string) error {
	info, err := f.Stat(ctx, p)
	if err != nil || info.Size == 0 || info.IsDir {
		return err
	}
	return f.CheckVersionReadable(ctx, p, info.VersionID)
}

// TrashItem is a deleted file or directory that can be restored.
type TrashItem struct {
	// Info describes the item as it was. Its Path is the item's former location.
	Info
	// DeletedAt is when the item was deleted, and DeletedBy is the user who deleted it.
	DeletedAt time.Time
	DeletedBy ident.AccountID
	// IsRejectedWrite reports that the item was never part of the tree. It holds the content of a
	// write that could not be applied, which was retained instead of being discarded.
	IsRejectedWrite bool
	// PurgedFileCount is the number of files in a directory that have been deleted permanently to free
	// up space.
	PurgedFileCount int
	// StaysLeftOut is [catalog.TrashEntry.StaysLeftOut].
	StaysLeftOut bool
}

// ExpiresAt returns when the item is due to be deleted permanently. A full disk can cause that to
// happen sooner, but not within [catalog.ProtectionPeriod].
func (t TrashItem) ExpiresAt() time.Time {
	return t.DeletedAt.Add(time.Duration(catalog.RetentionPeriod) * time.Millisecond)
}

// OpenTrashed opens a file in the trash. The item must come from [FS.ListTrash] of this view, which
// decides what the account may see. The error is [ErrContentUnavailable] if this box has no replica
// of the space.
func (f *FS) OpenTrashed(ctx context.Context, item TrashItem) (*File, error) {
	if item.IsDir {
		return nil, ErrIsDirectory
	}
	if f.cfg.TrashedContent != nil {
		if c, ok := f.cfg.TrashedContent(item.NodeID); ok {
			return f.newFile(ctx, c, item.Info), nil
		}
	}
	return nil, ErrContentUnavailable
}

// ListTrash returns up to limit items from the trash and the cursor of the next page. The cursor of
// the first page is "", and next is "" after the last page.
func (f *FS) ListTrash(ctx context.Context, cursor string, limit int) (page []TrashItem, next string, err error) {
	rows, err := f.cfg.Store.ListTrash(ctx, cursor, limit)
	if err != nil {
		return nil, "", MapStoreError(err)
	}
	for _, r := range rows {
		p := "/" + strings.TrimPrefix(r.Path, "/")
		info := infoFromEntry(p, r.Entry)
		info.Name = r.Entry.Name
		page = append(page, TrashItem{
			Info:            info,
			DeletedAt:       timeFromMillis(r.RemovedAt),
			DeletedBy:       r.RemovedBy,
			IsRejectedWrite: r.RejectedStatus != 0,
			PurgedFileCount: r.PurgedFileCount,
			StaysLeftOut:    r.StaysLeftOut,
		})
	}
	if len(rows) == limit && limit > 0 {
		next = rows[limit-1].Cursor
	}
	return page, next, nil
}

// RestoreFromTrash restores a deleted item with everything in it, either to its former location or
// to the nearest directory that still exists. If its name has been taken in the meantime, the item
// is restored as a conflict copy.
func (f *FS) RestoreFromTrash(ctx context.Context, node catalog.NodeID, opt WriteOptions) (WriteResult, error) {
	if f.cfg.ReadOnly {
		return WriteResult{}, ErrReadOnly
	}
	return f.write(ctx, resolvedPath{}, catalog.Op{Kind: catalog.Restore, Node: node}, opt.MinCopies)
}
