package activity

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

var noon = time.Date(2030, 6, 1, 12, 0, 0, 0, time.UTC)

// fakeSource lists events. The text of a comment is its ID.
type fakeSource []album.Event

func (s fakeSource) ForEach(_ context.Context, fn func(album.Event)) error {
	for _, e := range s {
		fn(e)
	}
	return nil
}

func (fakeSource) CommentText(_ context.Context, id string) (string, error) { return id, nil }

func event(kind album.EventKind, actor ident.AccountID, path string, sinceNoon time.Duration) album.Event {
	return album.Event{Kind: kind, Actor: actor, FilePath: path, UnixMilli: noon.Add(sinceNoon).UnixMilli()}
}

func comment(text string, sinceNoon time.Duration) album.Event {
	e := event(album.EventComment, "ben", "/a #1.jpg", sinceNoon)
	e.CommentID = text
	return e
}

// feedOf returns Ada's feed at 18:00 for an album that she owns.
func feedOf(t *testing.T, mark ReadMark, events ...album.Event) Feed {
	t.Helper()
	a, err := readAlbumActivity(t.Context(), 7, fakeSource(events), MaxFeedEntries, nil)
	if err != nil {
		t.Fatal(err)
	}
	b := feedBuilder{user: "ada", displayNames: map[ident.AccountID]string{"ada": "Ada", "ben": "Ben"}, readMark: &mark, now: noon.Add(6 * time.Hour)}
	b.limit = MaxFeedEntries
	summer := album.Album{ID: 7, SpaceName: "s", Title: "Summer", OwnerID: "ada"}
	b.addAlbum(summer.Summary(), a)
	b.trim()
	for i := range b.feed.Entries {
		b.feed.Entries[i].Album = summer
	}
	return b.feed
}

func TestFeed_GroupsAndLinksEvents(t *testing.T) {
	guest := event(album.EventAddFile, "ada", "/Mia/m.jpg", 4*time.Minute)
	guest.FileProps = map[string][]byte{sharelink.GuestNameProp: []byte("Mia")}
	var got []string
	for _, e := range feedOf(t, ReadMark{},
		event(album.EventAddFile, "ben", "/IMG_1.DNG", time.Second), event(album.EventAddFile, "ben", "/IMG_1.JPG", 0), event(album.EventAddFile, "ben", "/IMG_1.MOV", 0),
		event(album.EventAddFile, "ben", "/IMG_2.JPG", 0),
		event(album.EventAddFile, "ben", "/list.txt", -24*time.Hour),
		event(album.EventUpdateFile, "ben", "/plan.txt", time.Minute),
		event(album.EventHeart, "ben", "/b.jpg", 2*time.Minute), event(album.EventHeart, "ben", "/c.jpg", 0),
		comment("Nice\nhen", 3*time.Minute), guest,
		event(album.EventAddFile, "ada", "/own.jpg", time.Hour), event(album.EventHeart, "ada", "/b.jpg", time.Hour),
	).Entries {
		got = append(got, strings.Join([]string{e.Describe(i18n.English()), e.CommentExcerpt, e.URL(), e.ThumbnailURL()}, "|"))
	}
	want := []string{
		"Mia uploaded a photo to “Summer” using your link||/photo/s/Mia/m.jpg|/print/s/Mia/m.jpg",
		"Ben commented on a photo in “Summer”|Nice hen|/photo/s/a%20%231.jpg?talk=|/print/s/a%20%231.jpg",
		"Ben liked 2 photos in “Summer”||/photo/s/b.jpg|/print/s/b.jpg",
		"Ben updated a file in “Summer”||/files/s/plan.txt|",
		"Ben added 2 photos to “Summer”||/albums/s|/print/s/IMG_1.JPG",
		"Ben added a file to “Summer”||/files/s/list.txt|",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestReadMark_IgnoresClocks(t *testing.T) {
	a, b := event(album.EventAddFile, "ben", "/a.jpg", 0), event(album.EventAddFile, "ben", "/b.jpg", time.Minute)
	ahead := comment("from a clock that is a year ahead", 365*24*time.Hour)
	mark := ParseReadMark(ReadMark{}.WithEntriesSeen(feedOf(t, ReadMark{}, a, b, ahead).Entries, noon).Encode())
	for name, c := range map[string]struct {
		events     []album.Event
		wantUnread int
	}{
		"nothing new":             {[]album.Event{a, b, ahead}, 0},
		"a photo was deleted":     {[]album.Event{a, ahead}, 0},
		"a photo was swapped":     {[]album.Event{a, event(album.EventAddFile, "ben", "/c.jpg", time.Hour)}, 1},
		"a photo arrives late":    {[]album.Event{a, b, event(album.EventAddFile, "ben", "/c.jpg", -time.Hour)}, 1},
		"a comment arrives late":  {[]album.Event{a, b, comment("late", -90*24*time.Hour)}, 1},
		"a comment is dated 1970": {[]album.Event{a, b, comment("no clock", -time.Duration(noon.UnixNano()))}, 1},
	} {
		if got := feedOf(t, mark, c.events...).Unread(); len(got) != c.wantUnread {
			t.Errorf("%s: %d unread entries, want %d", name, len(got), c.wantUnread)
		}
	}
	if e := feedOf(t, mark, ahead, a).Entries[1]; e.Kind != album.EventComment || !e.Time.IsZero() {
		t.Errorf("the last entry is %+v, want the comment from the future, without a time", e)
	}
}

func TestReadMark_StaysSmallWhenFull(t *testing.T) {
	var events []album.Event
	var mark ReadMark
	for range 3 {
		for range MaxFeedEntries {
			events = append(events, comment(fmt.Sprint(len(events)), time.Duration(len(events))*time.Second))
		}
		mark = ParseReadMark(mark.WithEntriesSeen(feedOf(t, mark, events...).Entries, noon.Add(time.Hour)).Encode())
	}
	if size := len(mark.Encode()); size > 7<<10 {
		t.Errorf("a full mark has %d bytes", size)
	}
	if unread := feedOf(t, mark, events[:MaxFeedEntries]...).Unread(); len(unread) != 0 {
		t.Errorf("%d entries that the mark has dropped are unread again", len(unread))
	}
	events = append(events, comment("no clock", -time.Duration(noon.UnixNano())))
	if feed := feedOf(t, mark, events...); len(feed.Unread()) != 1 || feed.Entries[0].CommentExcerpt != "no clock" {
		t.Errorf("%d entries are unread, want only the one from a box without a clock", len(feed.Unread()))
	}
}

func FuzzParseReadMark(f *testing.F) {
	f.Add([]byte(nil))
	f.Add([]byte{readMarkFormatVersion, 0x80})
	f.Add(ReadMark{seenGroups: map[uint32]seenGroup{1: {2, noon.UnixMilli()}, 1 << 31: {1, 0}}, seenBeforeMillis: 5}.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		m := ParseReadMark(b)
		if again := ParseReadMark(m.Encode()); len(m.seenGroups) > MaxFeedEntries || string(again.Encode()) != string(m.Encode()) {
			t.Errorf("%v becomes %v", m, again)
		}
	})
}
