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

// ParseRoom reads gigabytes, with a point or a comma. What is above nothing is one byte at least.
func ParseRoom(s string) (bytes int64, ok bool) {
	n, err := strconv.ParseFloat(strings.Replace(s, ",", ".", 1), 64)
	if err != nil || math.IsNaN(n) || n < 0 || n > 1e9 {
		return 0, false
	}
	if n == 0 {
		return 0, true
	}
	return max(1, int64(math.Round(n*gigabyte))), true
}

// Gigabytes writes what ParseRoom reads.
func Gigabytes(bytes int64) string { return strconv.FormatFloat(float64(bytes)/gigabyte, 'f', -1, 64) }

// confirming has a change of the room that is given count as its keeper's confirmation, where the circle can
// note one. A figure that is only sent again confirms nothing.
func (c *Circle) confirming(change func(*circlestate.BoxSettings)) func(*circlestate.BoxSettings) {
	level, _, _ := c.Formats() // without a circle nothing is changed
	return func(s *circlestate.BoxSettings) {
		before := s.Given
		s.Room = maps.Clone(s.Room) // the view's own
		change(s)
		s.GivenHolds = level >= 2 && s.Given > 0 && (s.GivenHolds || s.Given != before)
	}
}

// ErrOwnRoom says that a keeper's own files have no bound at their box.
var ErrOwnRoom = errors.New("a keeper's own room has no bound")

// GivePerson sets the room of somebody at this box; below zero: no bound. by must be its keeper.
func (c *Circle) GivePerson(ctx context.Context, by, who ident.AccountID, bytes int64) error {
	if by == who {
		return ErrOwnRoom
	}
	return c.Wish(ctx, by, func(s *circlestate.BoxSettings) {
		if delete(s.Room, who); bytes < 0 {
			return
		}
		if s.Room == nil {
			s.Room = map[ident.AccountID]int64{}
		}
		s.Room[who] = bytes
	})
}
