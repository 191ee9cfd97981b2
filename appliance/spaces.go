package appliance

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/appliance/files/trash"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/quota"
	"redhen/raftnode/network/chunksync"
	"redhen/raftnode/replica/journal"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// spaceProvider gives the frontends access to spaces. An account sees its own space and the albums
// to which it has access.
type spaceProvider struct {
	raftNode *raftnode.Node
	box      ident.BoxID
	chunks   *chunk.Store
}

func (a *Appliance) spaceProvider() spaceProvider { return spaceProvider{a.node, a.id, a.chunks} }

// Albums returns the albums and shared folders of the circle.
func (a *Appliance) Albums() album.Albums { return a.spaceProvider().albums() }

func (s spaceProvider) albums() album.Albums { return album.New(s.raftNode, s.fullAccessConfig) }

// Sites returns the websites of the circle.
func (a *Appliance) Sites() site.Sites { return a.spaceProvider().sites() }

func (s spaceProvider) sites() site.Sites {
	return site.New(site.Config{Circle: s.raftNode, Box: s.box, UnrestrictedView: s.fullAccessConfig})
}

func (a *Appliance) trash() trash.Purger {
	open := func(sp circlestate.Space) trash.Store {
		underlying := raftSpaceStore{Space: a.node.Space(sp.ID), node: a.node}
		if sp.Name == circlestate.AlbumName(sp.ID) {
			return sharedSpaceTrashStore{album.HideReactions(underlying), underlying}
		}
		if sp.Site != nil {
			return sharedSpaceTrashStore{site.HideStagingFiles(underlying), underlying}
		}
		return underlying
	}
	return trash.Purger{Circle: a.node, OpenStore: open, Now: a.localTime}
}

// sharedSpaceTrashStore presents the files of an album or a site to the trash. It estimates the
// reclaimable space from the whole underlying space.
type sharedSpaceTrashStore struct {
	space.Store
	underlying raftSpaceStore
}

// EstimatePurge returns the contents that purging the nodes would delete, and the number of bytes
// that this would free.
func (w sharedSpaceTrashStore) EstimatePurge(ctx context.Context, nodes []catalog.NodeID) ([]manifest.Fingerprint, int64, error) {
	return w.underlying.EstimatePurge(ctx, nodes)
}

// SpaceNames returns the name of the space that holds an account's own files. Album spaces have
// random names, and are listed by [Appliance.Albums] instead.
func (s spaceProvider) SpaceNames(_ context.Context, account ident.AccountID) (names []string, err error) {
	err = s.raftNode.ViewCircleState(func(v circlestate.View) error {
		acc, _ := v.Account(account)
		if sp, ok := v.Space(acc.PersonalSpace); ok {
			names = append(names, sp.Name)
		}
		return nil
	})
	return names, err
}

// Space returns an account's view of the named space. It returns [space.ErrNotFound] if the account
// has no access to a space of that name.
func (s spaceProvider) Space(_ context.Context, account ident.AccountID, name string) (*space.FS, error) {
	return s.openView(spaceByNameForUser(account, name), func(sp circlestate.Space) (ident.AccountID, circlestate.Permission) {
		return account, sp.PermissionOf(account)
	})
}

// As is like Space, but finds the space by its ID. It is for callers that act on behalf of an
// account, as the guests of a share link do.
func (s spaceProvider) As(account ident.AccountID, id ident.ShardID) (*space.FS, error) {
	return s.openView(spaceByID(id), func(sp circlestate.Space) (ident.AccountID, circlestate.Permission) {
		return account, sp.PermissionOf(account)
	})
}

// ReadOnlySpace returns a read-only view of a space that belongs to no account.
func (s spaceProvider) ReadOnlySpace(id ident.ShardID) (*space.FS, error) {
	return s.openView(spaceByID(id), func(circlestate.Space) (ident.AccountID, circlestate.Permission) {
		return "", circlestate.PermissionView
	})
}

// spaceLookup finds a space in the circle state.
type spaceLookup func(circlestate.View) (circlestate.Space, bool)

func spaceByName(name string) spaceLookup {
	return func(v circlestate.View) (circlestate.Space, bool) { return v.SpaceByName(name) }
}

func spaceByID(id ident.ShardID) spaceLookup {
	return func(v circlestate.View) (circlestate.Space, bool) { return v.Space(id) }
}

// openView returns a view of the space that find selects, for the account and with the right that
// accessFor returns. It returns [space.ErrNotFound] if the space does not exist or was deleted, or
// if the account has no right in it.
func (s spaceProvider) openView(find spaceLookup, accessFor func(circlestate.Space) (ident.AccountID, circlestate.Permission)) (fs *space.FS, err error) {
	err = s.raftNode.ViewCircleState(func(v circlestate.View) error {
		sp, ok := find(v)
		who, right := accessFor(sp)
		switch {
		case !ok || right == circlestate.PermissionNone || sp.DeletedAt != 0:
			return space.ErrNotFound
		case v.IsAlbum(sp):
			fs = s.albums().RestrictedFS(sp, who, right)
		case sp.Site != nil && right < circlestate.PermissionManage: // visitors reach a site through the site gate
			return space.ErrNotFound
		case sp.Site != nil:
			fs = s.sites().GuardedView(sp, who)
		default:
			cfg := s.fullAccessConfig(sp, who)
			cfg.ReadOnly = right < circlestate.PermissionManage
			fs = space.New(cfg)
		}
		return nil
	})
	return fs, err
}

// fullAccessConfig returns the configuration of a view of everything in a space, with full rights.
func (s spaceProvider) fullAccessConfig(sp circlestate.Space, who ident.AccountID) space.Config {
	files := s.raftNode.Space(sp.ID)
	st := localContentStore{raftSpaceStore{files, s.raftNode, who}, s}
	return space.Config{Store: st, CheckFreeSpace: st.checkFreeSpace, Account: who, RootFolderTime: time.UnixMilli(sp.CreatedAt), Usage: s.usageFunc(files)}
}

// usageFunc returns a function that reports the used and available bytes of a space.
func (s spaceProvider) usageFunc(files *raftnode.Space) func(context.Context) (space.Usage, error) {
	return func(ctx context.Context) (space.Usage, error) {
		stats, err := files.Stats(ctx)
		if err != nil {
			return space.Usage{}, translateNodeError(err)
		}
		return space.Usage{Used: stats.Bytes, Available: files.FreeBytes(ctx), IsMeasured: true}, nil
	}
}

// AllSpaces returns all spaces of the circle, sorted by name.
func (s spaceProvider) AllSpaces() (list []circlestate.Space, err error) {
	err = s.raftNode.ViewCircleState(func(v circlestate.View) error {
		list = v.Spaces()
		return nil
	})
	slices.SortFunc(list, func(a, b circlestate.Space) int { return strings.Compare(a.Name, b.Name) })
	return list, err
}

// OwnerView returns the owner's view of the named space.
func (s spaceProvider) OwnerView(name string) (*space.FS, error) {
	return s.openView(spaceByName(name), func(sp circlestate.Space) (ident.AccountID, circlestate.Permission) {
		return sp.Owner, circlestate.PermissionManage
	})
}

// localContentStore is a [raftSpaceStore] that also knows which file contents are stored on this
// box.
type localContentStore struct {
	raftSpaceStore
	provider spaceProvider
}

var _ space.LocalContentChecker = localContentStore{}

// HasContentLocally reports whether this box has a replica of the space and every chunk of c.
// Without a replica, the chunks on this box may be garbage that is about to be collected.
func (s localContentStore) HasContentLocally(ctx context.Context, c manifest.Content) bool {
	if !slices.Contains(spaceLocator{Node: s.provider.raftNode}.Holders(s.Shard()), s.provider.box) {
		return false
	}
	getLocal := func(_ context.Context, h chunk.Hash) ([]byte, error) { return s.provider.chunks.Get(h) }
	for h, err := range manifest.Walk(ctx, c, getLocal) {
		if err != nil || !s.provider.chunks.Has(h) {
			return false
		}
	}
	return true
}

// raftSpaceStore adapts a space of the Raft node to [space.Store]. It translates the node's errors into
// those that the frontends know.
type raftSpaceStore struct {
	*raftnode.Space
	node   *raftnode.Node
	author ident.AccountID // the account whose trash may be purged to make room for an upload
}

var _ space.Store = raftSpaceStore{}

// Upload stores the bytes from r and returns their content descriptor.
func (s raftSpaceStore) Upload(ctx context.Context, r io.Reader) (manifest.Content, error) {
	c, err := s.UploadFor(ctx, s.author, r, space.SizeHint(r))
	return c, translateUploadError(err)
}

func (s raftSpaceStore) checkFreeSpace(ctx context.Context, size int64) error {
	return translateUploadError(s.CheckFits(ctx, s.author, size))
}

// translateUploadError is like translateNodeError, but also distinguishes the reasons why there is
// no space for an upload.
func translateUploadError(err error) error {
	switch {
	case errors.Is(err, raftnode.ErrReclaimedTooLittle):
		return fmt.Errorf("%w: %w", space.ErrFullAfterPurge, err)
	case errors.Is(err, quota.ErrQuotaExceeded):
		return fmt.Errorf("%w: %w", space.ErrKeeperDiskLimit, err)
	case errors.Is(err, quota.ErrReservedForKeeper):
		return fmt.Errorf("%w: %w", space.ErrFullExceptKeeperReserve, err)
	case errors.Is(err, raftnode.ErrOutdatedBox):
		return fmt.Errorf("%w: %w", space.ErrFullUntilBoxUpdated, err)
	case errors.Is(err, raftnode.ErrCannotReclaimNow):
		return fmt.Errorf("%w: %w", space.ErrFullTemporarily, err)
	}
	return translateNodeError(err)
}

// EstimatePurge returns the contents that purging the nodes would delete, and the number of bytes
// that this would free.
func (s raftSpaceStore) EstimatePurge(ctx context.Context, nodes []catalog.NodeID) ([]manifest.Fingerprint, int64, error) {
	contents, frees, err := s.Space.EstimatePurge(ctx, nodes)
	return contents, frees, s.translateError(err)
}

// Write applies an operation to the space.
func (s raftSpaceStore) Write(ctx context.Context, author ident.AccountID, op catalog.Op, minCopies int) (catalog.Outcome, int, error) {
	out, copies, err := s.Space.Write(ctx, author, op, minCopies)
	return out, copies, s.translateError(err)
}

// Stat returns the entry at a path.
func (s raftSpaceStore) Stat(ctx context.Context, path string) (catalog.Entry, error) {
	e, err := s.Space.Stat(ctx, path)
	return e, s.translateError(err)
}

// List returns up to limit entries of a directory.
func (s raftSpaceStore) List(ctx context.Context, path, from string, limit int) ([]catalog.Entry, error) {
	list, err := s.Space.List(ctx, path, from, limit)
	return list, s.translateError(err)
}

// LookupName returns the entry in dir that conflicts with name, if there is one.
func (s raftSpaceStore) LookupName(ctx context.Context, dir, name string) (*catalog.Entry, error) {
	e, err := s.Space.LookupName(ctx, dir, name)
	return e, s.translateError(err)
}

// FormatState returns the catalog rules that apply to the space.
func (s raftSpaceStore) FormatState(ctx context.Context) (catalog.FormatState, error) {
	rules, err := s.Space.FormatState(ctx)
	return rules, s.translateError(err)
}

// Versions returns the retained versions of a file.
func (s raftSpaceStore) Versions(ctx context.Context, path string) ([]catalog.Version, error) {
	list, err := s.Space.Versions(ctx, path)
	return list, s.translateError(err)
}

// ListTrash returns up to limit entries of the trash.
func (s raftSpaceStore) ListTrash(ctx context.Context, from string, limit int) ([]catalog.TrashEntry, error) {
	list, err := s.Space.ListTrash(ctx, from, limit)
	return list, s.translateError(err)
}

// Locks returns the active locks.
func (s raftSpaceStore) Locks(ctx context.Context) ([]catalog.Lock, error) {
	list, err := s.Space.Locks(ctx)
	return list, s.translateError(err)
}

// Search returns the entries whose names contain all words of text.
func (s raftSpaceStore) Search(ctx context.Context, text string, limit int) ([]catalog.SearchResult, bool, error) {
	list, more, err := s.Space.Search(ctx, text, limit)
	return list, more, s.translateError(err)
}

// Find returns the entries that match a query by file type and time.
func (s raftSpaceStore) Find(ctx context.Context, path string, q catalog.FileQuery, limit int) ([]catalog.SearchResult, bool, error) {
	list, more, err := s.Space.Find(ctx, path, q, limit)
	return list, more, s.translateError(err)
}

// Locate returns the entry whose node ID starts with prefix.
func (s raftSpaceStore) Locate(ctx context.Context, prefix []byte) (catalog.SearchResult, error) {
	found, err := s.Space.Locate(ctx, prefix)
	return found, s.translateError(err)
}

// Size returns the total size in bytes of the files below a path.
func (s raftSpaceStore) Size(ctx context.Context, path string) (int64, error) {
	size, err := s.Space.Size(ctx, path)
	return size, s.translateError(err)
}

// translateError is like translateNodeError, but distinguishes a space that stayed with the other
// side of a circle split from a space that is lost.
func (s raftSpaceStore) translateError(err error) error {
	if errors.Is(err, raftnode.ErrSpaceLost) && isOnOtherSideOfSplit(s.node, s.Shard()) {
		return fmt.Errorf("%w: %w", space.ErrSpaceOnOtherSideOfSplit, err)
	}
	return translateNodeError(err)
}

func isOnOtherSideOfSplit(node *raftnode.Node, id ident.ShardID) (is bool) {
	_ = node.ViewCircleState(func(v circlestate.View) error { // a box without a circle has had no split
		is = len(v.SpaceHoldersOnOtherSide(id)) > 0
		return nil
	})
	return is
}

// translateNodeError wraps an error of the Raft node with the corresponding error of package space,
// which the frontends know.
func translateNodeError(err error) error {
	if err == nil {
		return nil
	}
	if quotaErr, is := errors.AsType[*raftnode.QuotaExceededError](err); is && quotaErr.AuthorIsOwner {
		return &space.OwnerQuotaError{UsedBytes: quotaErr.UsedBytes, QuotaBytes: quotaErr.LimitBytes, Keepers: quotaErr.LimitingKeepers}
	} else if is {
		return fmt.Errorf("%w: %w", space.ErrQuotaExceeded, err)
	}
	for nodeErr, spaceErr := range map[error]error{
		chunk.ErrDiskFull:           space.ErrFull,
		journal.ErrDiskFull:         space.ErrFull,
		chunksync.ErrPeerDiskFull:   space.ErrFull,
		raftnode.ErrNotEnoughHouses: space.ErrTooFewHouses,
		raftnode.ErrOutdatedBox:     space.ErrBoxOutdated,
		raftnode.ErrStateCorrupt:    space.ErrCatalogCorrupt,
		raftnode.ErrPartitioned:     space.ErrUnreachable,
		raftnode.ErrSpaceNotFound:   space.ErrUnreachable,
		raftnode.ErrSpaceLost:       space.ErrSpaceLost,
		raftnode.ErrCommitTimeout:   context.DeadlineExceeded,
		chunk.ErrMissing:            space.ErrContentUnavailable,
	} {
		if errors.Is(err, nodeErr) {
			return fmt.Errorf("%w: %w", spaceErr, err)
		}
	}
	return err
}
