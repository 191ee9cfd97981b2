//go:build e2e && night

package upgrade

import (
	"fmt"
	"testing"

	"redhen/appliance/feature/merges"
	"redhen/images/layout"
)

// Two circles merge only if no box in either of them has the first release. The error message names
// the box that is too old.
func TestCircleMerge_BlockedByOldBox(t *testing.T) {
	t.Parallel()
	current := buildCurrent(t, "")
	mixed, upToDate := createCircle(t, buildFirstRelease(t, "redhen"), 1), createCircle(t, current, 1)
	must(t, mixed.joinBox(mixed.startNewBox(current), mixed.createInvite(0).Text))
	upToDate.waitForLevel(layout.FormatLevel, upToDate.boxes...)
	previewMerge := func(c *testCircle, at int, ticket string) string {
		preview, err := merges.PreviewMerge.Call(t.Context(), c.boxes[at].Client, merges.MergeRequest{TicketText: ticket})
		return fmt.Sprint(preview, err)
	}
	upToDate.checkContains(previewMerge(upToDate, 0, mixed.createInvite(0).Text), "A box in the other circle needs an update. Nothing was changed.")
	upToDate.checkContains(previewMerge(upToDate, 0, mixed.createInvite(1).Text), "A box in the other circle needs an update: box0")
	mixed.checkContains(previewMerge(mixed, 1, upToDate.createInvite(0).Text), "A box in this circle needs an update: box0")

	mixed.restartBox(0, current)
	mixed.waitForLevel(layout.FormatLevel, mixed.boxes...)
	mixed.checkContains(previewMerge(mixed, 1, upToDate.createInvite(0).Text), "Merge Hens into Hens", "will log in as keeper02")
}
