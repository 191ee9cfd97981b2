package rejoin

import (
	"context"
	"slices"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
)

// FollowRestored makes this box ask to rejoin through box, which has restored the circle from a backup
// and which this box therefore does not know. The box then gives up its own side, whatever has happened
// there, and merges its data into the restored circle. The caller must have connected to box, and must
// have the consent of this box's keeper. The request ends when this box restarts.
func (m *Manager) FollowRestored(ctx context.Context, box ident.BoxID) error {
	mine := m.roster()
	_, theirs, _, err := m.fetchDivergedRoster(ctx, box, mine)
	isNewRestoreKey := func(b roster.Box) bool {
		_, isKnown := mine.Box(b.ID)
		return b.IsRestoreKey() && !isKnown
	}
	if known, _ := mine.Box(box); err != nil || known.Status != 0 || !theirs.IsActive(box) || !slices.ContainsFunc(theirs.AllBoxes(), isNewRestoreKey) {
		return i18n.Conflict("not-restored", "rebuild.error.not-restored")
	}
	m.cfg.SetPendingRoster(theirs)
	m.restoredBox.Store(&box)
	return nil
}

func (m *Manager) follows(box ident.BoxID) bool {
	followed := m.restoredBox.Load()
	return followed != nil && *followed == box
}
