//go:build e2e

package upgrade

import (
	"fmt"
	"testing"

	"redhen/images/layout"
)

// Two circles become one only when no box of either is of the first release, and people are told which is.
func TestAnOldBoxHoldsAMarriageUp(t *testing.T) {
	t.Parallel()
	now := build(t, "")
	mixed, fresh := found(t, buildFirst(t, "redhen"), 1), found(t, now, 1)
	must(t, mixed.join(mixed.fresh(now), mixed.invite(0).Text))
	fresh.agree(layout.Level, fresh.boxes...)
	look := func(c *circle, at int, ticket string) string {
		brief, err := c.boxes[at].LookAtMarriage(t.Context(), ticket)
		return fmt.Sprint(brief, err)
	}
	fresh.has(look(fresh, 0, mixed.invite(0).Text), "The box that made the invite", "is too old for that")
	fresh.has(look(fresh, 0, mixed.invite(1).Text), "A box of the other circle is too old for that: box0")
	mixed.has(look(mixed, 1, fresh.invite(0).Text), "A box of this circle is too old for that: box0")

	mixed.runs(0, now)
	mixed.agree(layout.Level, mixed.boxes...)
	mixed.has(look(mixed, 1, fresh.invite(0).Text), "Hens joins Hens", "will log in as keeper02")
}
