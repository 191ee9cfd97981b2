package activity

import (
	"cmp"
	"context"
	"slices"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// maxEventTimeInFuture is how far the time of an event may be ahead of this box's clock and still be shown.
const maxEventTimeInFuture = 24 * time.Hour

// Feed is the activity of one user.
type Feed struct {
	// Entries holds at most MaxFeedEntries entries: the unread ones, then the others, each newest first.
	Entries []Entry
	// UnreadCount is the number of unread entries in the whole feed.
	UnreadCount int
	// IsIncomplete is true if an album, or the [ReadMark] that records what the user has seen,
	// could not be read in time. If the ReadMark is missing, all entries are shown as read.
	IsIncomplete bool
}

// Unread returns the entries that the user has not seen.
func (f Feed) Unread() []Entry {
	return slices.DeleteFunc(slices.Clone(f.Entries), func(e Entry) bool { return !e.IsUnread })
}

// Feed returns the current activity of a user. It waits for the albums until ctx is done, and then
// uses what it knows. The only errors are those of reading the circle state.
func (s *Service) Feed(ctx context.Context, user ident.AccountID) (Feed, error) {
	return s.NewestOfFeed(ctx, user, MaxFeedEntries)
}

// NewestOfFeed is like [Service.Feed], but returns at most limit unread entries and limit others.
func (s *Service) NewestOfFeed(ctx context.Context, user ident.AccountID, limit int) (Feed, error) {
	src, err := s.sourcesOf(user)
	if err != nil {
		return Feed{}, err
	}
	waits := []func(context.Context){src.readMark.refresh(), src.collections.refresh()}
	ids := make([]ident.ShardID, len(src.albums))
	for i := range src.albums {
		ids[i] = src.albums[i].ID
	}
	for _, w := range s.outdatedWatchers(ids) {
		waits = append(waits, w.refresh())
	}
	for _, wait := range waits {
		wait(ctx)
	}
	waits = nil
	for _, id := range s.otherAlbums(src) { // they are known once the user's own space has been read
		waits = append(waits, s.albumWatcher(id).refresh())
	}
	for _, wait := range waits {
		wait(ctx)
	}
	users, err := s.cfg.Albums.Users()
	if err != nil {
		return Feed{}, err
	}
	b := feedBuilder{user: user, displayNames: users.DisplayNames, readMark: src.readMark.peek(), now: s.cfg.Now(), limit: limit}
	for _, a := range src.albums {
		b.addAlbum(a, s.albumWatcher(a.ID).peek())
	}
	for _, e := range append(src.shareEntries(), s.newReaderEntries(user, src)...) {
		e.ActorName = cmp.Or(e.ActorName, users.DisplayNames[e.actor])
		b.addEntry(e)
	}
	b.trim()
	return s.withAlbums(user, b.feed)
}

// withAlbums fills in the albums of the entries, and drops the entries of those that the user has just
// lost.
func (s *Service) withAlbums(user ident.AccountID, feed Feed) (Feed, error) {
	var wanted []album.Summary
	for i := range feed.Entries {
		if id := feed.Entries[i].albumID; id != 0 {
			wanted = append(wanted, album.Summary{ID: id})
		}
	}
	albums, err := s.cfg.Albums.Expand(user, wanted)
	if err != nil {
		return Feed{}, err
	}
	byID := make(map[ident.ShardID]*album.Album, len(albums))
	for i := range albums {
		byID[albums[i].ID] = &albums[i]
	}
	feed.Entries = slices.DeleteFunc(feed.Entries, func(e Entry) bool { return e.albumID != 0 && byID[e.albumID] == nil })
	for i := range feed.Entries {
		if e := &feed.Entries[i]; e.albumID != 0 {
			e.Album = *byID[e.albumID]
		}
	}
	return feed, nil
}

// HasUnread reports whether the user has an unread entry, as far as this box already knows. It
// neither waits for a space nor writes.
func (s *Service) HasUnread(user ident.AccountID) (found bool) {
	src, err := s.sourcesOf(user)
	if err != nil {
		return false
	}
	mark := src.readMark.peek()
	entries := append(src.shareEntries(), s.newReaderEntries(user, src)...)
	found = mark != nil && slices.ContainsFunc(entries, func(e Entry) bool { return !mark.Covers(e) })
	for _, a := range src.albums { // visit every album even after a match, because a remote album is polled only while its watcher is being used
		activity := s.albumWatcher(a.ID).peek()
		if !found && mark != nil {
			forEachGroup(user, a, activity, func(g Group) { found = found || !mark.covers(&g) })
		}
	}
	return found
}

// feedSources holds what the feed of one user is built from.
type feedSources struct {
	albums      []album.Summary
	libraries   []album.Library
	losses      []circlestate.LostAccess
	collections *watcher[[]Entry]
	readMark    *watcher[ReadMark]
}

func (s *Service) sourcesOf(user ident.AccountID) (feedSources, error) {
	albums, err := s.cfg.Albums.ListSummaries(user)
	if err != nil {
		return feedSources{}, err
	}
	albums = slices.DeleteFunc(albums, func(a album.Summary) bool { return a.IsSuspended })
	libraries, err := s.cfg.Albums.LibrariesFor(user)
	if err != nil {
		return feedSources{}, err
	}
	losses, err := s.cfg.Albums.LostAccess(user)
	if err != nil {
		return feedSources{}, err
	}
	ownSpace, err := s.ownSpaceOf(user)
	if err != nil {
		return feedSources{}, err
	}
	return feedSources{albums, libraries, losses, s.collectionWatcher(user, ownSpace), s.readMarkWatcher(user, ownSpace)}, nil
}

// shareEntries returns the entries for shared libraries and lost access, and for the calendars,
// address books and file requests that are loaded.
func (src feedSources) shareEntries() (list []Entry) {
	for _, l := range src.libraries {
		g := newGroup(l.Space, album.Event{Kind: album.EventShare, Actor: l.OwnerID, UnixMilli: l.SharedAt.UnixMilli()})
		g.EventCount = 1
		list = append(list, Entry{Group: g, IsLibrary: true})
	}
	for _, loss := range src.losses {
		list = append(list, newLostAccessEntry(loss))
	}
	if entries := src.collections.peek(); entries != nil {
		list = append(list, *entries...)
	}
	return list
}

// forEachGroup calls fn for the groups of an album that concern user, which excludes the user's own
// actions, and earlier deletions and moves. The argument activity is nil if the album has not been read.
func forEachGroup(user ident.AccountID, a album.Summary, activity *albumActivity, fn func(Group)) {
	if activity == nil {
		activity = &albumActivity{}
	}
	share, ok := activity.shareEventsByMember[user]
	if !ok { // no event records that the album was shared with the user, so they count as a member from its creation
		share = album.Event{Kind: album.EventShare, Actor: a.OwnerID, UnixMilli: a.CreatedAt.UnixMilli()}
	}
	if share.Actor != user {
		g := newGroup(a.ID, share)
		g.EventCount, g.FilePath = 1, activity.coverPhotoPath
		fn(g)
	}
	for _, g := range activity.eventGroups {
		if g.recipient != "" && g.recipient != user {
			continue
		}
		if a.IsSharedFile && g.recipient == "" && g.newestEventMillis <= a.CreatedAt.UnixMilli() { // the version that was shared
			continue
		}
		wasGoneBeforeJoining := g.Kind.IsRemovalOrMove() && user != a.OwnerID && g.newestEventMillis < share.UnixMilli
		if (g.actor != user || g.guestName != "") && !wasGoneBeforeJoining {
			fn(g)
		}
	}
}

// feedBuilder assembles the feed of one user.
type feedBuilder struct {
	user         ident.AccountID
	displayNames map[ident.AccountID]string
	readMark     *ReadMark // nil if unknown
	now          time.Time
	limit        int // of the unread entries, and of the others
	// oldestKept holds the last unread entry and the last other one, once trim has dropped some of them.
	oldestKept map[bool]*Entry
	feed       Feed
}

func (b *feedBuilder) addAlbum(a album.Summary, activity *albumActivity) {
	b.feed.IsIncomplete = b.feed.IsIncomplete || activity == nil || b.readMark == nil
	forEachGroup(b.user, a, activity, func(g Group) {
		e := Entry{Group: g, albumID: a.ID, ActorName: cmp.Or(g.guestName, b.displayNames[g.actor]), IsUploadViaReadersLink: g.guestName != "" && g.actor == b.user}
		b.addEntry(e)
	})
	if len(b.feed.Entries) > 2*min(2*b.limit, MaxFeedEntries) {
		b.trim() // trim the feed after each album, to limit memory use for a user with many albums
	}
}

// addEntry sets the time and the read state of an entry, and adds the entry to the feed.
func (b *feedBuilder) addEntry(e Entry) {
	if wasClockSet(e.newestEventMillis) && e.newestEventMillis <= b.now.Add(maxEventTimeInFuture).UnixMilli() {
		e.Time = time.UnixMilli(min(e.newestEventMillis, b.now.UnixMilli()))
	}
	e.IsUnread = b.readMark != nil && !b.readMark.covers(&e.Group)
	if e.IsUnread {
		b.feed.UnreadCount = min(b.feed.UnreadCount+1, MaxFeedEntries)
	}
	if last := b.oldestKept[e.IsUnread]; last != nil && compareEntries(&e, last) > 0 {
		return
	}
	b.feed.Entries = append(b.feed.Entries, e)
}

// trim sorts the entries and drops those beyond the limits.
func (b *feedBuilder) trim() {
	slices.SortFunc(b.feed.Entries, func(x, y Entry) int { return compareEntries(&x, &y) })
	counts, kept := map[bool]int{}, b.feed.Entries[:0]
	b.oldestKept = map[bool]*Entry{}
	for _, e := range b.feed.Entries {
		counts[e.IsUnread]++
		if counts[e.IsUnread] == b.limit {
			b.oldestKept[e.IsUnread] = &Entry{Group: e.Group, Time: e.Time, IsUnread: e.IsUnread}
		}
		if counts[e.IsUnread] <= b.limit && len(kept) < MaxFeedEntries {
			kept = append(kept, e)
		}
	}
	b.feed.Entries = kept
}

// compareEntries puts the unread entries first, and then the newest.
func compareEntries(x, y *Entry) int {
	switch {
	case x.IsUnread == y.IsUnread:
		return cmp.Or(y.Time.Compare(x.Time), cmp.Compare(y.newestEventMillis, x.newestEventMillis), cmp.Compare(y.Kind, x.Kind), cmp.Compare(x.key, y.key))
	case x.IsUnread:
		return -1
	}
	return 1
}
