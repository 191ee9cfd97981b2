package sharedui

import (
	"context"
	"net/http"
	"slices"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/sharing/activity"
	"redhen/appliance/frontend/page"
)

// activityWaitTimeout is how long a page waits for the activity in the user's albums to load, and
// again how long it waits for the shown entries to be marked as read. Both operations continue in
// the background after the timeout.
const activityWaitTimeout = time.Second

// activityList is the template data of a list of activity entries.
type activityList struct {
	Rows []activityRow
	// OmittedUnreadCount is the number of unread entries that the list leaves out.
	OmittedUnreadCount int
	IsIncomplete       bool
}

// activityRow is one entry in the user's language.
type activityRow struct {
	Text, Excerpt, URL, ThumbnailURL string
	// TimeText is the time for people, and DateTime the same time in RFC 3339. Both may be empty.
	TimeText, DateTime string
	// Icon is shown where there is no thumbnail. Badge is "heart", "comment" or "".
	Icon, Badge string
	IsUnread    bool
}

// previewEntries returns the newest entries, whether or not they are read, so that a second visit
// shows them again. A few older unread entries follow, because an entry can arrive late.
func previewEntries(entries []activity.Entry) (shown []activity.Entry) {
	byTime := slices.SortedStableFunc(slices.Values(entries), func(a, b activity.Entry) int { return b.Time.Compare(a.Time) })
	for i, e := range byTime {
		if i < maxOverviewNewestEntries || e.IsUnread && len(shown) < maxOverviewActivityEntries {
			shown = append(shown, e)
		}
	}
	return shown
}

// allEntries selects the entire feed, in which the unread entries come first.
func allEntries(entries []activity.Entry) []activity.Entry { return entries }

// listActivityAndMarkRead returns the entries that selectEntries picks from the user's feed, and
// marks them as read.
func (p *Pages) listActivityAndMarkRead(q *page.Request, limit int, selectEntries func([]activity.Entry) []activity.Entry) (activityList, error) {
	ctx, cancel := context.WithTimeout(q.R.Context(), activityWaitTimeout)
	defer cancel()
	feed, err := p.Activity.NewestOfFeed(ctx, q.UserSession.Account, limit)
	if err != nil {
		return activityList{}, err
	}
	shown := selectEntries(feed.Entries)
	list := activityList{OmittedUnreadCount: feed.UnreadCount - len(activity.Feed{Entries: shown}.Unread()), IsIncomplete: feed.IsIncomplete}
	for _, e := range shown {
		list.Rows = append(list.Rows, newActivityRow(q, e))
	}
	if isPrefetch := q.R.Header.Get("Sec-Purpose") != ""; q.R.Method == http.MethodGet && !isPrefetch && q.DegradedReason == nil {
		ctx, cancel := context.WithTimeout(q.R.Context(), activityWaitTimeout)
		defer cancel()
		_ = p.Activity.MarkRead(ctx, q.UserSession.Account, shown) // on an error, the entries stay unread
	}
	return list, nil
}

func newActivityRow(q *page.Request, e activity.Entry) activityRow {
	row := activityRow{Text: e.Describe(q.Translator), Excerpt: e.CommentExcerpt, URL: e.URL(), ThumbnailURL: e.ThumbnailURL(), Icon: "picture", IsUnread: e.IsUnread}
	if !e.Time.IsZero() {
		row.TimeText, row.DateTime = q.FormatTime(e.Time), e.Time.UTC().Format(time.RFC3339)
	}
	switch {
	case e.IsCollection():
		row.Icon = e.Collection.Kind.Icon
	case e.Kind == album.EventHeart:
		row.Badge = "heart"
	case e.Kind == album.EventComment:
		row.Badge = "comment"
	case e.Kind == album.EventNewReader, e.Kind == album.EventNewLink: // keeps the icon of an album
	case e.Kind == album.EventEditorLink && !e.Album.IsSharedFile():
		row.Icon = "folder"
	case e.Album.IsSharedFile():
		row.Icon, row.ThumbnailURL = "text", ""
	case e.Kind == album.EventLoseAccess && !e.Album.IsSharedFolder: // keeps the icon of an album
	case e.Kind == album.EventLoseAccess, e.Kind == album.EventShare && e.Album.IsSharedFolder:
		row.Icon, row.ThumbnailURL = "folder", ""
	case e.Kind != album.EventShare && row.ThumbnailURL == "":
		row.Icon = "text"
	}
	return row
}

// activityBody is the template data of the page that lists all activity.
type activityBody struct {
	activityList
	OffersEmail, IsEmailOn bool
	IsFull                 bool // the feed has reached its limit, so older entries are missing
}

func (p *Pages) handleActivity(q *page.Request) error {
	list, err := p.listActivityAndMarkRead(q, activity.MaxFeedEntries, allEntries)
	if err != nil {
		return err
	}
	b := activityBody{activityList: list, OffersEmail: p.DailyMail != nil, IsFull: len(list.Rows) >= activity.MaxFeedEntries}
	if b.OffersEmail {
		status, _ := p.DailyMail.Status(q.UserSession.Account) // the email page reports the error
		b.IsEmailOn = status.EmailAddress != ""
	}
	return q.Render("shared-activity", page.Page{Title: q.Translate("activity.title"), ActiveTab: "shared", Body: b, ExtraStylesheet: "shared.css"})
}
