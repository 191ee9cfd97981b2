package appliance

import (
	"context"
	"slices"
	"time"

	"redhen/appliance/feature/activity"
	"redhen/appliance/feature/activity/dailymail"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// openActivityFeed creates the activity feed and its daily email. a.alertNotifier and
// a.frontendServices must be set.
func (a *Appliance) openActivityFeed() {
	a.activityService = activity.New(activity.Config{
		Albums: a.Albums(), OpenSpace: a.spaceProvider.As, LocalSpaces: a.spaceProvider.SpaceLocator().LocalSpaces, CircleChanged: a.raftNode.CircleChanged, Now: time.Now,
		Organizer: a.frontendServices.organizer,
	})
	a.dailyMail = dailymail.New(dailymail.Config{
		ActivityService: a.activityService, CircleState: a.raftNode, Vault: a.gateway.Vault, AlertNotifier: a.alertNotifier, UserLanguage: a.languagePrefs.PreferredTranslator,
		IsLeader:  func(ctx context.Context) bool { return a.gateway.CircleLeader(ctx) == a.boxIdentity.ID },
		PublicURL: a.gateway.PublicURL, Now: a.raftNode.AgreedTime, SendMail: a.cfg.SendMail, Logger: a.log,
	})
}

// nextcloudActivityTimeout is how long an app's request for notifications waits for the user's albums.
const nextcloudActivityTimeout = 2 * time.Second

// nextcloudActivitySource presents a user's unread activity as notifications for the Nextcloud apps.
type nextcloudActivitySource struct{ service *activity.Service }

func (a nextcloudActivitySource) unreadEntries(ctx context.Context, user ident.AccountID) ([]activity.Entry, error) {
	ctx, cancel := context.WithTimeout(ctx, nextcloudActivityTimeout)
	defer cancel()
	feed, err := a.service.Feed(ctx, user)
	return feed.Unread(), err
}

// ListUnread implements [nextcloud.ActivitySource].
func (a nextcloudActivitySource) ListUnread(ctx context.Context, user ident.AccountID) (list []status.Notification, _ error) {
	entries, err := a.unreadEntries(ctx, user)
	for _, e := range entries {
		list = append(list, status.Notification{Key: e.VersionKey(), Title: e.Describe(i18n.FromContext(ctx)), Text: e.CommentExcerpt, Path: e.URL(), Since: e.Time})
	}
	return list, err
}

// MarkRead implements [nextcloud.ActivitySource].
func (a nextcloudActivitySource) MarkRead(ctx context.Context, user ident.AccountID, match func(key string) bool) error {
	entries, err := a.unreadEntries(ctx, user)
	if err != nil {
		return err
	}
	return a.service.MarkRead(ctx, user, slices.DeleteFunc(entries, func(e activity.Entry) bool { return !match(e.VersionKey()) }))
}
