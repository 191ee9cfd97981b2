package activity

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/provision/ident"
)

func TestFeedBuilder_KeepsTheNewestUnreadAndReadEntries(t *testing.T) {
	now := time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)
	build := func(limit int) Feed {
		rng := rand.New(rand.NewPCG(1, 1))
		mark := &ReadMark{seenBeforeMillis: now.Add(-30 * time.Hour).UnixMilli()}
		b := feedBuilder{user: "ben", readMark: mark, now: now, limit: limit}
		for id := range ident.ShardID(300) {
			sharedAt := now.Add(-time.Duration(rng.IntN(100)) * time.Hour)
			b.addAlbum(album.Summary{ID: id + 1, OwnerID: "ada", CreatedAt: sharedAt}, &albumActivity{})
		}
		b.trim()
		return b.feed
	}
	all, newest := build(MaxFeedEntries), build(5)
	unread := len(all.Unread())
	if want := slices.Concat(all.Entries[:5], all.Entries[unread:unread+5]); !reflect.DeepEqual(newest.Entries, want) {
		t.Errorf("the newest entries are\n%+v, want\n%+v", newest.Entries, want)
	}
	if len(all.Entries) != 300 || newest.UnreadCount != unread {
		t.Errorf("%d of %d entries count as unread, want %d of 300", newest.UnreadCount, len(all.Entries), unread)
	}
}
