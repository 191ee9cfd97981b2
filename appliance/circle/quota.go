package circle

import (
	"context"
	"errors"
	"maps"
	"math"
	"strconv"
	"strings"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// gigabyte is what people count room in.
const gigabyte = 1_000_000_000

// ParseGigabytes reads gigabytes, with a point or a comma. What is above nothing is one byte at least.
func ParseGigabytes(s string) (bytes int64, ok bool) {
	n, err := strconv.ParseFloat(strings.Replace(s, ",", ".", 1), 64)
	if err != nil || math.IsNaN(n) || n < 0 || n > 1e9 {
		return 0, false
	}
	if n == 0 {
		return 0, true
	}
	return max(1, int64(math.Round(n*gigabyte))), true
}

// FormatGigabytes writes what ParseGigabytes reads.
func FormatGigabytes(bytes int64) string {
	return strconv.FormatFloat(float64(bytes)/gigabyte, 'f', -1, 64)
}

// withQuotaConfirmation has a change of the room that is given count as its keeper's confirmation, where the circle can
// note one. A figure that is only sent again confirms nothing.
func (c *Circle) withQuotaConfirmation(change func(*circlestate.BoxSettings)) func(*circlestate.BoxSettings) {
	level, _, _ := c.FormatLevels() // without a circle nothing is changed
	return func(s *circlestate.BoxSettings) {
		before := s.CircleQuota
		s.AccountQuotas = maps.Clone(s.AccountQuotas) // the view's own
		change(s)
		s.QuotaConfirmed = level >= 2 && s.CircleQuota > 0 && (s.QuotaConfirmed || s.CircleQuota != before)
	}
}

// ErrKeeperHasNoQuota says that a keeper's own files have no bound at their box.
var ErrKeeperHasNoQuota = errors.New("a keeper's own room has no bound")

// SetUserQuota sets the room of somebody at this box; below zero: no bound. by must be its keeper.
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
