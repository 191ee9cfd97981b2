package circle

import (
	"context"
	"errors"
	"maps"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// withQuotaConfirmation wraps change so that changing the amount of storage that the box offers
// also sets IsQuotaConfirmed, which records that the keeper has confirmed that amount. Submitting
// the same amount again confirms nothing. The flag is set only if the circle's format level (the
// data format version that all its boxes can read) is 2 or higher.
func (c *Circle) withQuotaConfirmation(change func(*circlestate.BoxSettings)) func(*circlestate.BoxSettings) {
	level, _, _ := c.FormatLevels() // fails without a circle, but then no settings can be changed anyway
	return func(s *circlestate.BoxSettings) {
		before := s.CircleQuota
		s.AccountQuotas = maps.Clone(s.AccountQuotas) // copy the map, which is shared with the replicated state
		change(s)
		s.IsQuotaConfirmed = level >= 2 && s.CircleQuota > 0 && (s.IsQuotaConfirmed || s.CircleQuota != before)
	}
}

// ErrKeeperHasNoQuota means that a keeper tried to limit their own files, which have no quota on
// their own box.
var ErrKeeperHasNoQuota = errors.New("a keeper has no quota on their own box")

// SetUserQuota sets a user's quota on this box, in bytes. A negative value removes the quota. The
// account by must be the keeper of this box.
func (c *Circle) SetUserQuota(ctx context.Context, by, user ident.AccountID, bytes int64) error {
	if by == user {
		return ErrKeeperHasNoQuota
	}
	return c.UpdateBoxSettings(ctx, by, func(s *circlestate.BoxSettings) {
		if delete(s.AccountQuotas, user); bytes < 0 {
			return
		}
		if s.AccountQuotas == nil {
			s.AccountQuotas = map[ident.AccountID]int64{}
		}
		s.AccountQuotas[user] = bytes
	})
}
