package album

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/manifest"
)

// RestrictedFS returns the view of an album that somebody has with a right. Every door gets its view
// here, so none has rules of its own. Each write asks the records anew: a view may be older than
// a change of the album's people. It does not read the Circle itself.
func (s Albums) RestrictedFS(sp circlestate.Space, user ident.AccountID, right circlestate.Permission) *space.FS {
	cfg := s.fullViewConfig(sp, user)
	g := accessControlStore{filteredStore: filteredStore{cfg.Store}, user: user, initialRight: right, currentRight: func() (circlestate.Permission, error) {
		current, err := s.LookupActiveSpace(user, sp.Name, circlestate.PermissionAdd)
		return min(right, current.PermissionOf(user)), err
	}}
	cfg.Store, cfg.ReadOnly, cfg.OwnFilesOnly = g, right < circlestate.PermissionAdd, right == circlestate.PermissionAdd
	if usage := cfg.Usage; usage != nil {
		cfg.Usage = func(ctx context.Context) (space.Usage, error) {
			u, err := usage(ctx)
			commentSize, errSize := g.commentBytes(ctx)
			u.Used = max(u.Used-commentSize, 0)
			return u, cmp.Or(err, errSize)
		}
	}
	return space.New(cfg)
}

// accessControlStore is the files of an album, for one person.
type accessControlStore struct {
	filteredStore
	user         ident.AccountID
	initialRight circlestate.Permission                 // when the view was made
	currentRight func() (circlestate.Permission, error) // now; an error for less than adding
}

// ListTrash has, for those who do not care for the album, only what they took out themselves.
func (g accessControlStore) ListTrash(ctx context.Context, from string, limit int) ([]catalog.TrashEntry, error) {
	return filterTrash(ctx, g.filteredStore, from, limit, func(r catalog.TrashEntry) bool {
		return g.initialRight == circlestate.PermissionManage || g.user != "" && r.RemovedBy == g.user
	})
}

// Upload implements space.Store.
func (g accessControlStore) Upload(ctx context.Context, r io.Reader) (manifest.Content, error) {
	if _, err := g.currentRight(); err != nil {
		return manifest.Content{}, err
	}
	return g.filteredStore.Upload(ctx, r)
}

// Write implements space.Store.
func (g accessControlStore) Write(ctx context.Context, _ ident.AccountID, op catalog.Op, insist int) (catalog.Outcome, int, error) {
	right, err := g.currentRight()
	switch {
	case err != nil:
	case op.Kind == catalog.Restore && op.RestoreVersion.IsZero():
		g.initialRight = right
		err = g.checkRestore(ctx, op.Node)
	case right < circlestate.PermissionManage:
		err = g.checkContributorOp(ctx, &op)
	}
	if err != nil {
		return catalog.Outcome{}, 0, err
	}
	return g.filteredStore.Write(ctx, g.user, op, insist)
}

// checkRestore refuses what the person does not see among the removed.
func (g accessControlStore) checkRestore(ctx context.Context, node catalog.NodeID) error {
	rows, err := filterTrash(ctx, g, "", 1, func(r catalog.TrashEntry) bool { return r.Entry.Node == node })
	if err != nil || len(rows) > 0 {
		return err
	}
	_, err = g.Locate(ctx, node[:]) // it is back already
	return err
}

// checkContributorOp refuses what is more than adding, or changing one's own.
func (g accessControlStore) checkContributorOp(ctx context.Context, op *catalog.Op) error {
	switch op.Kind {
	case catalog.Mkdir, catalog.Unlock: // the catalog ends no lock of another
		return nil
	case catalog.Put:
		return g.checkPut(ctx, op)
	case catalog.Restore, catalog.SetProps:
		_, err := g.checkOwner(ctx, op.Node)
		return err
	case catalog.SetLock:
		_, err := g.checkTreeOwner(ctx, op.Node)
		return err
	case catalog.Remove:
		e, err := g.checkTreeOwner(ctx, op.Node)
		op.If.Digest = cmp.Or(op.If.Digest, e.Digest) // so that nothing goes along that came since
		return err
	case catalog.Move:
		return g.checkMove(ctx, op)
	}
	return space.ErrReadOnly
}

func (g accessControlStore) checkPut(ctx context.Context, op *catalog.Op) error {
	op.LastWriterWins = false // it would replace what another made in the same moment
	if op.Node == catalog.Root {
		return nil
	}
	_, err := g.checkOwner(ctx, op.Node)
	if errors.Is(err, catalog.ErrNotFound) { // removed meanwhile: the bytes are a new file
		op.Node, op.BaseWrite, err = catalog.Root, catalog.WriteID{}, nil
	}
	return err
}

func (g accessControlStore) checkMove(ctx context.Context, op *catalog.Op) error {
	if _, err := g.checkTreeOwner(ctx, op.Node); err != nil || !op.Overwrite {
		return err
	}
	dir, err := g.Locate(ctx, op.ToDir[:])
	if err != nil {
		return err
	}
	existing, err := g.LookupName(ctx, dir.Path[1:], op.ToName)
	if err != nil || existing == nil {
		op.Overwrite = false
		return err
	}
	_, err = g.checkTreeOwner(ctx, existing.Node)
	return err
}

// checkOwner finds a file or folder that the person wrote. The top folder is nobody's.
func (g accessControlStore) checkOwner(ctx context.Context, node catalog.NodeID) (catalog.SearchResult, error) {
	found, err := g.Locate(ctx, node[:])
	if err == nil && (node == catalog.Root || found.Entry.Author != g.user) {
		err = space.ErrNotAuthor
	}
	return found, err
}

// checkTreeOwner is own, and for a folder of all that is in it, too.
func (g accessControlStore) checkTreeOwner(ctx context.Context, node catalog.NodeID) (catalog.Entry, error) {
	found, err := g.checkOwner(ctx, node)
	if err != nil || !found.Entry.IsDir {
		return found.Entry, err
	}
	dir, err := g.Stat(ctx, found.Path[1:]) // with its digest
	if err != nil {
		return dir, err
	}
	return dir, g.checkDescendantsOwner(ctx, found.Path[1:])
}

func (g accessControlStore) checkDescendantsOwner(ctx context.Context, dir string) error {
	for from := ""; ; {
		list, err := g.List(ctx, dir, from, pageSize)
		for _, e := range list {
			if from = e.Name; e.Author != g.user {
				return space.ErrNotAuthor
			}
			if e.IsDir && err == nil {
				err = g.checkDescendantsOwner(ctx, path.Join(dir, e.Name))
			}
		}
		if err != nil || len(list) < pageSize {
			return err
		}
	}
}
