package space

import (
	"context"
	"strings"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// Versions returns the kept versions of a file, the newest first. Each is opened
// with OpenVersion and made the newest again with Restore.
func (f *FS) Versions(ctx context.Context, p string) ([]Info, error) {
	p, err := Clean(p)
	if err != nil {
		return nil, err
	}
	versions, err := f.cfg.Store.Versions(ctx, p[1:])
	if err != nil {
		return nil, mapStoreError(err)
	}
	infos := make([]Info, len(versions))
	for i, v := range versions {
		infos[i] = infoFromVersion(p, v)
	}
	return infos, nil
}

func infoFromVersion(p string, v catalog.Version) Info {
	_, name := Split(p)
	return Info{Path: p, Name: name, Version: v.ID, Size: v.Content.Size, ModTime: timeFromMillis(v.ModTime), Created: timeFromMillis(v.Time), Author: v.Author}
}

// RestoreVersion makes a kept version of a file the newest again; what was the newest is kept.
func (f *FS) RestoreVersion(ctx context.Context, p string, version catalog.WriteID, opt WriteOptions) (WriteResult, error) {
	s, err := f.resolveExisting(ctx, p)
	if err != nil {
		return WriteResult{}, err
	}
	op := catalog.Op{Kind: catalog.Restore, Dir: s.parent.Node, Name: s.name, Node: s.entry.Node, BaseWrite: s.entry.Version, RestoreVersion: version}
	return f.write(ctx, s, op, opt.MinCopies)
}

// TrashItem is a file or directory that was removed and can come back.
type TrashItem struct {
	// Info is what it was; its Path is where.
	Info
	// DeletedAt is when it was removed, By who did it.
	DeletedAt time.Time
	DeletedBy ident.AccountID
	// IsRejectedWrite is true when it never was in the tree: bytes of a write that could
	// not be carried out, and were not thrown away.
	IsRejectedWrite bool
	// PurgedFiles is how many files of a directory have gone for good to make room.
	PurgedFiles int
}

// ListTrash returns up to limit of what was removed, and the cursor with which the
// next page begins; the first begins with "", and after the last comes "".
func (f *FS) ListTrash(ctx context.Context, cursor string, limit int) (page []TrashItem, next string, err error) {
	rows, err := f.cfg.Store.ListTrash(ctx, cursor, limit)
	if err != nil {
		return nil, "", mapStoreError(err)
	}
	for _, r := range rows {
		p := "/" + strings.TrimPrefix(r.Path, "/")
		info := infoFromEntry(p, r.Entry)
		info.Name = r.Entry.Name
		page = append(page, TrashItem{Info: info, DeletedAt: timeFromMillis(r.Time), DeletedBy: r.RemovedBy, IsRejectedWrite: r.RejectedStatus != 0, PurgedFiles: r.PurgedFiles})
	}
	if len(rows) == limit && limit > 0 {
		next = rows[limit-1].Cursor
	}
	return page, next, nil
}

// RestoreFromTrash brings something removed back, with everything that is in it: to where it
// was, or to the nearest directory that still exists. If its name was taken
// meanwhile it stands beside.
func (f *FS) RestoreFromTrash(ctx context.Context, node catalog.NodeID, opt WriteOptions) (WriteResult, error) {
	if f.cfg.ReadOnly {
		return WriteResult{}, ErrReadOnly
	}
	return f.write(ctx, resolvedPath{}, catalog.Op{Kind: catalog.Restore, Node: node}, opt.MinCopies)
}
