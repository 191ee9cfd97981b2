package circle

import (
	"maps"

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
