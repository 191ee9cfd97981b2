// Package trash lets users permanently delete (purge) items in the trash of a space, which is a
// tree of files. Before a purge, it reports how much storage the purge frees and which albums and
// share links still expose the same content. Only a user who has just proved their identity can
// erase content that was current within the last 14 days; see [Mode].
package trash

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/manifest"
)

// MinPurgeFormatLevel is the lowest format level at which trash items can be permanently deleted.
// The format level is the version of the data formats that all boxes of the circle can read.
const MinPurgeFormatLevel = 2

// CircleState reads and changes the replicated state that all boxes of a circle share, such as its
// spaces and share links. [raftnode.Node] implements it.
type CircleState interface {
	ViewCircleState(func(circlestate.View) error) error
	ProposeCommand(context.Context, circlestate.Command) (circlestate.Outcome, error)
}

// Store is the storage of one space.
type Store interface {
	space.Store
	// EstimatePurge returns the fingerprints of the file contents that purging the given trash
	// nodes would delete. frees is the number of their bytes that nothing else in the space uses.
	EstimatePurge(ctx context.Context, nodes []catalog.NodeID) (contents []manifest.Fingerprint, frees int64, err error)
	// QueryRetained answers a query about the trash and the old versions.
	QueryRetained(context.Context, catalog.RetainedQuery) (catalog.RetainedPage, error)
}

// Purger purges items from the trash of any user. All fields but the first two are required.
type Purger struct {
	// BeforePurge is called before items leave the list of a space's trash.
	BeforePurge func(context.Context, circlestate.Space)
	// RetainsNothing reports whether a space is known to have an empty trash and no old versions.
	RetainsNothing func(ident.ShardID) bool

	CircleState CircleState
	OpenStore   func(circlestate.Space) Store
	// OpenAlbum returns a user's view of an album. The user can purge only what its trash lists.
	// The view is nil if the box has no albums.
	OpenAlbum func(circlestate.Space, ident.AccountID) *space.FS
	Now       func() time.Time
}

// OutdatedBox is a box whose software is too old to support permanent deletion. No trash item in
// the circle can be purged until the box is updated.
type OutdatedBox struct {
	Name, HouseName string
	KeeperID        ident.AccountID
}

// OutdatedBoxes returns the boxes whose software is too old to support permanent deletion. No trash
// item in the circle can be purged until they are updated.
func (p Purger) OutdatedBoxes() (list []OutdatedBox, err error) {
	err = p.CircleState.ViewCircleState(func(v circlestate.View) error {
		for _, b := range v.BoxesBelowLevel(MinPurgeFormatLevel) {
			house, _ := v.Roster().House(b.House)
			list = append(list, OutdatedBox{b.Name, house.Name, b.KeeperID})
		}
		return nil
	})
	return list, err
}

// PurgePreview describes the effects of a purge. The user confirms it before anything is deleted
// permanently.
type PurgePreview struct {
	Items          []catalog.TrashEntry // most recently deleted first; never empty
	MaxFreedBytes  int64                // an upper bound: another space may have the same content
	AffectedAlbums []AffectedAlbum
	AffectedLinks  []AffectedLink

	user  ident.AccountID
	space circlestate.Space
}

// findManagedSpace returns the named space if the user may purge from it.
func (p Purger) findManagedSpace(user ident.AccountID, name string) (sp circlestate.Space, err error) {
	err = p.CircleState.ViewCircleState(func(v circlestate.View) error {
		if sp, _ = v.SpaceByName(name); sp.PermissionOf(user) < circlestate.PermissionManage || sp.DeletedAt != 0 || sp.Bucket != nil {
			return space.ErrNotFound
		}
		if v.FormatLevel() < MinPurgeFormatLevel {
			return space.ErrBoxOutdated
		}
		return nil
	})
	return sp, err
}

// Preview describes the purge of some items in the trash of the named space, which the user must
// manage. If selected includes [catalog.RootNodeID], it describes the purge of all items.
//
// It returns [space.ErrNotFound] if there is no such item, and [space.ErrBoxOutdated] if the
// circle's format level is below [MinPurgeFormatLevel].
func (p Purger) Preview(ctx context.Context, user ident.AccountID, name string, selected []catalog.NodeID) (*PurgePreview, error) {
	sp, err := p.findManagedSpace(user, name)
	if err != nil {
		return nil, err
	}
	q, all := &PurgePreview{user: user, space: sp}, slices.Contains(selected, catalog.RootNodeID)
	store := p.OpenStore(q.space)
	if q.Items, err = listTrash(ctx, store, func(n catalog.NodeID) bool { return all || slices.Contains(selected, n) }); err != nil {
		return nil, err
	}
	if q.Items, err = p.keepVisibleItems(ctx, q); err != nil {
		return nil, err
	}
	if len(q.Items) == 0 {
		return nil, space.ErrNotFound
	}
	var nodes []catalog.NodeID
	for _, r := range q.Items {
		nodes = append(nodes, r.Entry.Node)
	}
	var contents []manifest.Fingerprint
	if contents, q.MaxFreedBytes, err = store.EstimatePurge(ctx, nodes); err != nil {
		return nil, err
	}
	return q, p.findAffectedAlbumsAndLinks(ctx, q, contents)
}

// keepVisibleItems returns the items of a preview without those that an album withholds from the user.
func (p Purger) keepVisibleItems(ctx context.Context, q *PurgePreview) ([]catalog.TrashEntry, error) {
	if q.space.Name != circlestate.AlbumSpaceName(q.space.ID) {
		return q.Items, nil
	}
	fs, isVisible := p.OpenAlbum(q.space, q.user), map[catalog.NodeID]bool{}
	if fs == nil {
		return nil, space.ErrNotFound
	}
	for cursor := ""; ; {
		page, next, err := fs.ListTrash(ctx, cursor, listPageSize)
		for _, item := range page {
			isVisible[item.NodeID] = true
		}
		if err != nil || next == "" {
			return slices.DeleteFunc(q.Items, func(r catalog.TrashEntry) bool { return !isVisible[r.Entry.Node] }), err
		}
		cursor = next
	}
}

// ConfirmationKey returns a value that identifies the set of items in the preview. It ensures that
// a confirmation applies only to the items that the user has seen.
func (p *PurgePreview) ConfirmationKey() string {
	sum := sha256.New()
	for _, r := range p.Items {
		fmt.Fprintln(sum, r.Ref())
	}
	return fmt.Sprintf("%.16x", sum.Sum(nil))
}

// Purge permanently deletes the trash items in the preview q. selectedKeys holds the SelectionKey
// of each affected album and share link that the user selected. Purge removes the copies of the
// items from those albums and revokes those links. Links to the items themselves are always
// revoked.
//
// The items are purged last, so that the same preview can be requested again after an error.
// [KeepProtected] fails with [space.ErrBoxOutdated] unless [Purger.ProtectsRecentContent] is true.
func (p Purger) Purge(ctx context.Context, q *PurgePreview, selectedKeys []string, mode Mode) error {
	if mode == KeepProtected && !p.ProtectsRecentContent() {
		return space.ErrBoxOutdated
	}
	for _, l := range q.AffectedLinks {
		if l.TargetsPurgedItem || slices.Contains(selectedKeys, l.SelectionKey) {
			if err := p.revokeLink(ctx, l); err != nil {
				return err
			}
		}
	}
	for _, a := range q.AffectedAlbums {
		if slices.Contains(selectedKeys, a.SelectionKey) {
			if err := p.purgeFromAlbum(ctx, q.user, a, mode); err != nil {
				return err
			}
		}
	}
	return purgeItems(ctx, p.openForPurge(ctx, q.space), q.user, q.Items, mode)
}

func (p Purger) openForPurge(ctx context.Context, sp circlestate.Space) Store {
	if p.BeforePurge != nil {
		p.BeforePurge(ctx, sp)
	}
	return p.OpenStore(sp)
}

// listPageSize is the number of trash items that are read per call to the store.
const listPageSize = 1000

// listTrash returns all items in the trash whose node is accepted by match.
func listTrash(ctx context.Context, s Store, match func(catalog.NodeID) bool) (all []catalog.TrashEntry, err error) {
	for from := ""; ; {
		rows, err := s.ListTrash(ctx, from, listPageSize)
		for _, r := range rows {
			if from = r.Cursor; match(r.Entry.Node) {
				all = append(all, r)
			}
		}
		if err != nil || len(rows) < listPageSize {
			return all, err
		}
	}
}

func purgeItems(ctx context.Context, s Store, user ident.AccountID, rows []catalog.TrashEntry, mode Mode) error {
	for batch := range slices.Chunk(rows, catalog.MaxPurgeRefs) {
		op := catalog.Op{Kind: mode.opKind()}
		for _, r := range batch {
			op.PurgeRefs = append(op.PurgeRefs, r.Ref())
		}
		if err := write(ctx, s, user, op); err != nil {
			return err
		}
	}
	return nil
}

func write(ctx context.Context, s Store, user ident.AccountID, op catalog.Op) error {
	out, _, err := s.Write(ctx, user, op, 0)
	if err == nil && out.Status != catalog.Done {
		err = fmt.Errorf("purge from trash: %v", out.Status)
	}
	return err
}
