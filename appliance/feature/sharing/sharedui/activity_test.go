package sharedui

import (
	"slices"
	"testing"
	"time"

	"redhen/appliance/feature/sharing/activity"
)

func TestPreviewEntries_KeepsNewestAfterTheyAreRead(t *testing.T) {
	var feed []activity.Entry
	for _, second := range []int64{3, 2, 1, 7, 6, 5, 4} { // a feed lists its unread entries first
		feed = append(feed, activity.Entry{Time: time.Unix(second, 0), IsUnread: second <= 3})
	}
	var got []int64
	for _, e := range previewEntries(feed) {
		got = append(got, e.Time.Unix())
	}
	if want := []int64{7, 6, 5, 4, 3}; !slices.Equal(got, want) {
		t.Errorf("the preview has the entries %v, want %v", got, want)
	}
}
