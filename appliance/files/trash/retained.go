package trash

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// Mode says what a permanent deletion does to content that was current within the last 14 days
// ([catalog.ProtectionPeriod]). Older content is erased in either mode.
type Mode int

const (
	// KeepProtected keeps such content until its 14 days are over. Trash items leave the listing.
	KeepProtected Mode = iota
	// EraseNow erases it. The caller must have checked the user's password or passkey.
	EraseNow
)

func (m Mode) opKind() catalog.OpKind {
	if m == EraseNow {
		return catalog.Purge
	}
	return catalog.HideTrash
}

// ProtectsRecentContent reports whether the circle has the format level that [KeepProtected] needs
// to hide trash items, and that is needed to erase old versions.
func (p Purger) ProtectsRecentContent() bool {
	return circlestate.ReadFormatLevel(p.CircleState) >= catalog.RetentionMinFormatLevel
}

// Discard deletes one item from the trash of the named space for an app, or all items if node is
// [catalog.RootNodeID]. It works like [KeepProtected]. If the circle cannot hide items yet, those
// that are protected stay in the listing. The errors are those of [Purger.Preview].
func (p Purger) Discard(ctx context.Context, user ident.AccountID, name string, node catalog.NodeID) error {
	sp, err := p.findManagedSpace(user, name)
	if err != nil {
		return err
	}
	store, match := p.openForPurge(ctx, sp), func(n catalog.NodeID) bool { return node == catalog.RootNodeID || n == node }
	if p.ProtectsRecentContent() {
		rows, err := listTrash(ctx, store, match)
		if err != nil {
			return err
		}
		return purgeItems(ctx, store, user, rows, KeepProtected)
	}
	err = purgeRetained(ctx, store, user, catalog.RetainedQuery{Kind: catalog.RetainedListed, SkipProtected: true}, match)
	if errors.Is(err, space.ErrBoxOutdated) { // no box that stores the space can tell which items are protected
		return nil
	}
	return err
}

// SpaceUsage says how much the trash and the old versions of a space take.
type SpaceUsage struct {
	catalog.RetainedUsage
	Name, Title string
}

// Usage returns the usage of the named space. The errors are those of [Purger.Preview].
func (p Purger) Usage(ctx context.Context, user ident.AccountID, name string) (SpaceUsage, error) {
	sp, err := p.findManagedSpace(user, name)
	if err != nil {
		return SpaceUsage{}, err
	}
	page, err := p.OpenStore(sp).QueryRetained(ctx, catalog.RetainedQuery{Kind: catalog.RetainedTotals})
	return SpaceUsage{page.Usage, sp.Name, cmp.Or(sp.Title, sp.Name)}, err
}

// ListUsage returns the spaces that the user manages and that retain anything, largest first.
// isComplete is false if some space could not be read.
func (p Purger) ListUsage(ctx context.Context, user ident.AccountID) (list []SpaceUsage, isComplete bool) {
	var spaces []circlestate.Space
	var canSkip bool
	isComplete = p.CircleState.ViewCircleState(func(v circlestate.View) error {
		spaces = v.SpacesOf(user)
		canSkip = p.RetainsNothing != nil && v.FormatLevel() >= MinPurgeFormatLevel
		return nil
	}) == nil
	for _, sp := range spaces {
		if canSkip && p.RetainsNothing(sp.ID) { // true of most albums
			continue
		}
		switch u, err := p.Usage(ctx, user, sp.Name); {
		case err != nil:
			isComplete = isComplete && errors.Is(err, space.ErrNotFound)
		case u.TotalBytes() > 0 || u.HiddenCount > 0:
			list = append(list, u)
		}
	}
	slices.SortStableFunc(list, func(a, b SpaceUsage) int { return cmp.Compare(b.TotalBytes(), a.TotalBytes()) })
	return list, isComplete
}

// PurgeRetained permanently deletes the hidden trash items or the old versions of the named space.
// seenAt is the CatalogTime of the [SpaceUsage] that the user saw. Whatever was deleted or replaced
// later stays.
func (p Purger) PurgeRetained(ctx context.Context, user ident.AccountID, name string, kind catalog.RetainedKind, seenAt int64, mode Mode) error {
	sp, err := p.findManagedSpace(user, name)
	if err != nil {
		return err
	}
	q := catalog.RetainedQuery{Kind: kind, Until: max(seenAt, 1), SkipProtected: mode != EraseNow}
	return purgeRetained(ctx, p.OpenStore(sp), user, q, func(catalog.NodeID) bool { return true })
}

// purgeRetained purges the results of q whose nodes match, one page at a time.
func purgeRetained(ctx context.Context, s Store, user ident.AccountID, q catalog.RetainedQuery, match func(catalog.NodeID) bool) error {
	for {
		page, err := s.QueryRetained(ctx, q)
		refs := slices.DeleteFunc(page.Refs, func(r catalog.TrashRef) bool { return !match(r.Node) })
		if err == nil && len(refs) > 0 {
			err = write(ctx, s, user, catalog.Op{Kind: catalog.Purge, PurgeRefs: refs})
		}
		if q.Cursor = page.Next; err != nil || page.Next == nil {
			return err
		}
	}
}
