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

// RestrictedFS returns a file system for the album sp that allows user only what the permission
// right permits. Every frontend gets its file system from this method, so no frontend has access
// rules of its own.
//
// Each write looks up the user's permission in the circle state again, because the album's members
// may have changed in the meantime. RestrictedFS itself does not read the circle state.
func (albums Albums) RestrictedFS(sp circlestate.Space, user ident.AccountID, right circlestate.Permission) *space.FS {
	cfg := albums.fullViewConfig(sp, user)
	cfg.DescribeOriginal = albums.describeOriginal
	initial := circlestate.SpaceMember{Account: user, Permission: right, CanEdit: sp.Member(user).CanEdit}
	g := accessControlStore{
		files:    reactionHidingStore{cfg.Store},
		allFiles: cfg.Store,
		trash:    memberTrash{albums, sp, cfg.Store},
		albums:   albums,
		user:     user,
		right:    initial,
		lookupCurrentPermission: func() (circlestate.SpaceMember, error) {
			current, err := albums.LookupActiveSpace(user, sp.Name, circlestate.PermissionAdd)
			return initial.Intersect(current.Member(user)), err
		},
	}
	// The store of a folder share omits hidden files itself. So do share links, whose view has no
	// user, and which must tell a hidden file from one that a ZIP download reports as missing.
	if sp.FolderShare == nil && user != "" {
		// mutant: show members the copies of deleted and hidden photos
		g.files.Store = withholdingStore{cfg.Store, user}
	}
	cfg.Store, cfg.ReadOnly, cfg.OwnFilesOnly = g, right < circlestate.PermissionAdd, right == circlestate.PermissionAdd && !initial.CanEdit
	if usage := cfg.MeasureUsage; usage != nil {
		cfg.MeasureUsage = func(ctx context.Context) (space.Usage, error) {
			u, err := usage(ctx)
			commentSize, errSize := g.files.commentBytes(ctx)
			u.UsedBytes = max(u.UsedBytes-commentSize, 0)
			return u, cmp.Or(err, errSize)
		}
	}
	return space.New(cfg)
}

// accessControlStore is an album's store that enforces the rights of one user.
type accessControlStore struct {
	files                   reactionHidingStore // what the user may read
	allFiles                space.Store         // includes the files that are withheld from the user
	trash                   memberTrash
	albums                  Albums
	user                    ident.AccountID
	right                   circlestate.SpaceMember                 // the user's right when the view was created, or when a write began
	lookupCurrentPermission func() (circlestate.SpaceMember, error) // looks up the user's permission again; fails if they may not even add files
}

// ListTrash lists what the user may restore; see [catalog.TrashReader].
func (s accessControlStore) ListTrash(ctx context.Context, from string, limit int) ([]catalog.TrashEntry, error) {
	return s.trash.list(ctx, s.right, from, limit)
}

// Upload implements space.Store.
func (s accessControlStore) Upload(ctx context.Context, r io.Reader) (manifest.Content, error) {
	if _, err := s.lookupCurrentPermission(); err != nil {
		return manifest.Content{}, err
	}
	return s.files.Upload(ctx, r)
}

// Write implements space.Store.
func (s accessControlStore) Write(ctx context.Context, _ ident.AccountID, op catalog.Op, insist int) (catalog.Outcome, int, error) {
	var err error
	s.right, err = s.lookupCurrentPermission()
	switch {
	case err != nil:
	case op.Kind == catalog.Restore && op.RestoreVersion.IsZero():
		err = s.checkRestore(ctx, op.Node)
	case s.right.Permission < circlestate.PermissionManage:
		err = s.checkContributorOp(ctx, &op)
	default:
		err = s.checkMatchVersion(ctx, op)
	}
	if err != nil {
		return catalog.Outcome{}, 0, err
	}
	edit, err := s.albums.editOriginal(ctx, s.user, s.allFiles, &op)
	if err != nil {
		return catalog.Outcome{}, 0, err
	}
	out, copies, err := s.files.Write(ctx, s.user, op, insist)
	if err != nil || out.Status.IsRejected() {
		err = errors.Join(err, edit.undo(ctx))
	}
	return out, copies, err
}

// checkRestore returns an error if the node is not among the trash entries that the user can see.
func (s accessControlStore) checkRestore(ctx context.Context, node catalog.NodeID) error {
	isListed, err := s.trash.contains(ctx, s.right, node)
	if err != nil || isListed {
		return err
	}
	_, err = s.Locate(ctx, node[:]) // succeeds if the node has already been restored
	return err
}

// checkContributorOp checks an operation by a user who may add to the album but not manage it. It
// rejects op unless op adds an item or changes one that the user owns. It may modify op, for
// example by adding a precondition, so that op cannot affect other users' items. An editor counts
// as the owner of every item.
func (s accessControlStore) checkContributorOp(ctx context.Context, op *catalog.Op) error {
	if op.IsRewind {
		return space.ErrReadOnly
	}
	if err := s.checkMatchVersion(ctx, *op); err != nil {
		return err
	}
	switch op.Kind {
	case catalog.Mkdir, catalog.Unlock: // Unlock is safe: the store never releases another user's lock
		return nil
	case catalog.Put:
		return s.checkPut(ctx, op)
	case catalog.Restore, catalog.SetProps:
		_, err := s.checkOwner(ctx, op.Node)
		return err
	case catalog.SetLock:
		_, err := s.checkTreeOwner(ctx, op.Node)
		return err
	case catalog.Remove:
		e, err := s.checkTreeOwner(ctx, op.Node)
		if !s.right.CanEdit { // the removal fails if somebody adds to the folder after the ownership check
			op.Precondition.MatchDigest = cmp.Or(op.Precondition.MatchDigest, e.SubtreeDigest)
		}
		return err
	case catalog.Move:
		return s.checkMove(ctx, op)
	}
	return space.ErrReadOnly
}

// checkMatchVersion returns [space.ErrPrecondition] if op asks for a version that its file does not
// have. The client chooses that version, and the write would follow it to the file that has it.
func (s accessControlStore) checkMatchVersion(ctx context.Context, op catalog.Op) error {
	want := op.Precondition.MatchVersion
	if want == nil {
		return nil
	}
	space.New(space.Config{Store: s.allFiles}).CatchUp(ctx, false) // the client may have seen a newer version at another box
	target, err := s.Locate(ctx, op.Node[:])
	if err != nil || target.Entry.VersionID != *want {
		return cmp.Or(ignoreMissing(err), space.ErrPrecondition)
	}
	return nil
}

// checkPut allows a write that creates a file or replaces one that the user owns.
func (s accessControlStore) checkPut(ctx context.Context, op *catalog.Op) error {
	op.LastWriterWins = false // this flag would let the write replace another user's concurrent write
	if op.Node == catalog.RootNodeID {
		return nil
	}
	_, err := s.checkOwner(ctx, op.Node)
	if errors.Is(err, catalog.ErrNotFound) { // deleted meanwhile, so write a new file
		op.Node, op.BaseVersion, err = catalog.RootNodeID, catalog.WriteID{}, nil
	}
	return err
}

// checkMove allows a move if the user owns both the source and any item that the move overwrites.
func (s accessControlStore) checkMove(ctx context.Context, op *catalog.Op) error {
	if _, err := s.checkTreeOwner(ctx, op.Node); err != nil || !op.Overwrite {
		return err
	}
	dir, err := s.Locate(ctx, op.ToDir[:])
	if err != nil {
		return err
	}
	existing, err := s.LookupName(ctx, dir.Path[1:], op.ToName)
	if err != nil || existing == nil {
		op.Overwrite = false
		return err
	}
	_, err = s.checkTreeOwner(ctx, existing.Node)
	return err
}

// checkOwner looks up a file or folder and returns [space.ErrNotAuthor] unless the user is its
// author. Nobody owns the root folder.
func (s accessControlStore) checkOwner(ctx context.Context, node catalog.NodeID) (catalog.SearchResult, error) {
	found, err := s.Locate(ctx, node[:])
	if err == nil && (node == catalog.RootNodeID || found.Entry.Author != s.user && !s.right.CanEdit) {
		err = space.ErrNotAuthor
	}
	return found, err
}

// checkTreeOwner is like checkOwner, but for a folder it also checks everything inside.
func (s accessControlStore) checkTreeOwner(ctx context.Context, node catalog.NodeID) (catalog.Entry, error) {
	found, err := s.checkOwner(ctx, node)
	if err != nil || !found.Entry.IsDir || s.right.CanEdit {
		return found.Entry, err
	}
	dir, err := s.Stat(ctx, found.Path[1:]) // Stat also returns the folder's digest, with which the caller detects later changes to its contents
	if err != nil {
		return dir, err
	}
	return dir, s.checkDescendantsOwner(ctx, found.Path[1:])
}

// checkDescendantsOwner returns [space.ErrNotAuthor] unless the user is the author of everything
// below dir.
func (s accessControlStore) checkDescendantsOwner(ctx context.Context, dir string) error {
	for from := ""; ; {
		list, err := s.allFiles.List(ctx, dir, from, pageSize)
		for _, e := range list {
			if from = e.Name; e.Author != s.user {
				return space.ErrNotAuthor
			}
			if e.IsDir && err == nil {
				err = s.checkDescendantsOwner(ctx, path.Join(dir, e.Name))
			}
		}
		if err != nil || len(list) < pageSize {
			return err
		}
	}
}
