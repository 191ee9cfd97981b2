package raftnode

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// Folder reads one folder of a space as a member of a share sees it; see [catalog.FolderView]. Its
// methods are like those of [Space]. The replica that answers a read applies the scope, and a box
// that does not know scopes rejects the request.
type Folder struct {
	space *Space
	scope catalog.Scope
}

// Folder returns the reader of a scope. Its reads fail with [catalog.ErrNotFound] while the folder
// is in the trash.
func (s *Space) Folder(scope catalog.Scope) Folder { return Folder{s, scope} }

func (f Folder) read(ctx context.Context, q readRequest) (readReply, error) {
	// mutant: read a shared folder without its scope
	q.Scope = &f.scope
	return f.space.readWithRetry(ctx, q)
}

// Stat returns the entry at a path. The path of the folder is "".
func (f Folder) Stat(ctx context.Context, path string) (catalog.Entry, error) {
	r, err := f.read(ctx, readRequest{Kind: readKindStat, Path: path})
	if err != nil || len(r.Entries) != 1 {
		return catalog.Entry{}, errOrNotFound(err)
	}
	return r.Entries[0], nil
}

// List is like [Space.List].
func (f Folder) List(ctx context.Context, path, after string, limit int) ([]catalog.Entry, error) {
	return listPages(ctx, f.read, readKindList, path, after, limit)
}

// LookupName is like [Space.LookupName].
func (f Folder) LookupName(ctx context.Context, dir, name string) (*catalog.Entry, error) {
	r, err := f.read(ctx, readRequest{Kind: readKindLookupName, Path: dir, Cursor: name})
	if err != nil || len(r.Entries) == 0 {
		return nil, err
	}
	return &r.Entries[0], nil
}

// Versions is like [Space.Versions].
func (f Folder) Versions(ctx context.Context, path string) ([]catalog.FileVersion, error) {
	r, err := f.read(ctx, readRequest{Kind: readKindVersions, Path: path})
	return r.FileVersions, err
}

// ListTrash is like [Space.ListTrash].
func (f Folder) ListTrash(ctx context.Context, from string, limit int) ([]catalog.TrashEntry, error) {
	r, err := f.read(ctx, readRequest{Kind: readKindTrash, Cursor: from, Limit: limit})
	return r.Trash, err
}

// Locks is like [Space.Locks].
func (f Folder) Locks(ctx context.Context) ([]catalog.Lock, error) {
	r, err := f.read(ctx, readRequest{Kind: readKindLocks})
	return r.Locks, err
}

// Search is like [Space.Search].
func (f Folder) Search(ctx context.Context, text string, limit int) (found []catalog.SearchResult, more bool, err error) {
	r, err := f.read(ctx, readRequest{Kind: readKindSearch, Path: text, Limit: limit})
	return r.SearchResults, f.space.hasMoreSearchResults(r, limit), err
}

// Find is like [Space.Find].
func (f Folder) Find(ctx context.Context, path string, q catalog.FileQuery, limit int) (found []catalog.SearchResult, more bool, err error) {
	r, err := f.read(ctx, readRequest{Kind: readKindFind, Path: path, Query: q, Limit: limit})
	return r.SearchResults, r.Truncated || len(r.SearchResults) == clampRowLimit(limit), err
}

// Locate is like [Space.Locate].
func (f Folder) Locate(ctx context.Context, prefix []byte) (catalog.SearchResult, error) {
	r, err := f.read(ctx, readRequest{Kind: readKindLocate, NodeIDPrefix: prefix})
	if err != nil || len(r.SearchResults) != 1 {
		return catalog.SearchResult{}, errOrNotFound(err)
	}
	return r.SearchResults[0], nil
}

// Size is like [Space.Size]. Hidden files do not count.
func (f Folder) Size(ctx context.Context, path string) (int64, error) {
	return sizeAt(ctx, f, &f.space.sharedDirSizeCache, path)
}

// TrashedContent is like [Space.TrashedContent].
func (f Folder) TrashedContent(node catalog.NodeID) (c manifest.Content, ok bool) {
	rep := f.space.localReplica()
	if rep == nil {
		return c, false
	}
	err := rep.StateStore.View(func(r kv.Reader) error {
		folder, err := catalog.View{Reader: r}.InFolder(f.scope)
		if err == nil {
			c, ok = folder.TrashedContent(node)
		}
		return err
	})
	return c, ok && err == nil
}

// queryFolder answers a read request that has a scope.
func queryFolder(v catalog.View, q readRequest, now catalog.Clock) (r readReply, _ error) {
	f, err := v.InScope(*q.Scope)
	if err != nil {
		return r, err
	}
	switch limit := clampRowLimit(q.Limit); q.Kind {
	case readKindStat:
		var e catalog.Entry
		if e, err = f.Stat(q.Path); err == nil {
			r.Entries = []catalog.Entry{e}
		}
	case readKindList:
		r.Entries, err = f.List(q.Path, q.Cursor, limit)
	case readKindLookupName:
		r.Entries, err = f.LookupFolded(q.Path, q.Cursor)
	case readKindVersions:
		r.FileVersions, err = f.Versions(q.Path)
	case readKindTrash:
		r.Trash = f.ListTrash(q.Cursor, limit)
	case readKindLocks:
		r.Locks = f.Locks(catalog.Clock{CatalogTime: now.CatalogTime, WallTime: cmp.Or(q.RequesterWallTime, now.WallTime)})
	case readKindSearch:
		r.SearchResults = f.Search(q.Path, q.Limit)
	case readKindFind:
		r.SearchResults, err = f.FindFiles(q.Path, q.Query, limit)
	case readKindLocate:
		r.SearchResults = f.FindByIDPrefix(q.NodeIDPrefix)
	default:
		err = errors.New("read: kind is not available for a folder")
	}
	return r, err
}

// pathForAuthor is like pathOf for a notice to the author of w. Another user's personal space is
// private, so the path then starts at the shared folder, or is only the name that the author chose.
func (s *Space) pathForAuthor(w catalog.Write, dir catalog.NodeID, name string) string {
	var shares []circlestate.Space
	isPrivate := true
	circlestate.Inspect(s.core.circleReader, func(v circlestate.View) { // on error, the path stays private
		sp, _ := v.Space(s.id)
		isPrivate, shares = v.IsPersonalSpace(sp) && sp.OwnerID != w.Author, v.FolderShares(w.Author)
	})
	path := s.pathOf(dir, name)
	// mutant: tell a member where the shared folder lies
	if !isPrivate {
		return path
	}
	for _, sp := range shares {
		if sp.FolderShare.Space != s.id {
			continue
		}
		if top := s.pathOf(sp.FolderShare.Folder, ""); top != "" && strings.HasPrefix(path, top) {
			return sp.Title + "/" + path[len(top):]
		}
	}
	return cmp.Or(w.Op.Name, w.Op.ToName)
}

// HasNodeLocally reports whether the local replica has a file or directory, which may be in the
// trash. The error is [ErrSpaceNotFound] without a replica.
func (s *Space) HasNodeLocally(node catalog.NodeID) (exists bool, err error) {
	rep := s.localReplica()
	if rep == nil {
		return false, ErrSpaceNotFound
	}
	err = s.withView(rep, func(v catalog.View) error {
		exists, _ = v.NodeState(node)
		return nil
	})
	return exists, err
}

// CurrentFileLocally returns the [catalog.View.CurrentFile] of a shared file from the local replica.
// The error is [ErrSpaceNotFound] without a replica.
func (s *Space) CurrentFileLocally(share circlestate.Share) (node catalog.NodeID, err error) {
	rep := s.localReplica()
	if rep == nil {
		return node, ErrSpaceNotFound
	}
	err = rep.StateStore.View(func(r kv.Reader) error {
		node = catalog.View{Reader: r}.CurrentFile(share.Node(), share.Folder)
		return nil
	})
	return node, err
}
