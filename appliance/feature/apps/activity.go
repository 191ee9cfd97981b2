package apps

import (
	"context"
	"slices"
	"time"

	"redhen/appliance/feature/sharing/activity"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// activityTimeout is how long an app's request for notifications waits for the user's albums.
const activityTimeout = 2 * time.Second

// activitySource presents a user's unread activity as notifications for the Nextcloud apps.
type activitySource struct{ service *activity.Service }

func (a activitySource) unreadEntries(ctx context.Context, user ident.AccountID) ([]activity.Entry, error) {
	ctx, cancel := context.WithTimeout(ctx, activityTimeout)
	defer cancel()
	feed, err := a.service.Feed(ctx, user)
	return feed.Unread(), err
}

// ListUnread implements [nextcloud.ActivitySource].
func (a activitySource) ListUnread(ctx context.Context, user ident.AccountID) (list []status.Notification, _ error) {
	entries, err := a.unreadEntries(ctx, user)
	for _, e := range entries {
		list = append(list, status.Notification{Key: e.VersionKey(), Title: e.Describe(i18n.FromContext(ctx)), Text: e.CommentExcerpt, Path: e.URL(), Since: e.Time})
	}
	return list, err
}

// MarkRead implements [nextcloud.ActivitySource].
func (a activitySource) MarkRead(ctx context.Context, user ident.AccountID, match func(key string) bool) error {
	entries, err := a.unreadEntries(ctx, user)
	if err != nil {
		return err
	}
	return a.service.MarkRead(ctx, user, slices.DeleteFunc(entries, func(e activity.Entry) bool { return !match(e.VersionKey()) }))
}
