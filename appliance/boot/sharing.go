package boot

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/calendars/calendarui"
	"redhen/appliance/feature/sharing/activity"
	"redhen/appliance/feature/sharing/activity/dailymail"
	"redhen/appliance/feature/sharing/albumsui"
	"redhen/appliance/feature/sharing/guestui"
	"redhen/appliance/feature/sharing/linksui"
	"redhen/appliance/feature/sharing/sharedui"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// sharingFeature lets users share albums and calendars, within the circle and through links, and
// tells them what others have done there. A box without its key offers no links and no email.
func (a *Appliance) sharingFeature() feature {
	f := feature{services: []service{
		{name: "activity", run: a.activityService.Run, restrictedModes: modeKeyless},
		{name: "album copies", run: a.newAlbumFollower().Run},
		{name: "shared folders", run: func(ctx context.Context) error { return a.spaceProvider.WatchShares(ctx, a.log) }},
		{name: "daily email", run: a.dailyMail.Run},
	}}
	if !a.servesHTTP() {
		return f
	}
	shared, albums := a.frontendServices, albumsui.New(a.pages.PhotoPages, time.Now)
	calendars := &calendarui.Pages{SpaceOpener: a.spaceProvider, Organizer: shared.organizer, WorkingPublicDomain: a.workingDomain}
	overview := &sharedui.Pages{Activity: a.activityService, AlbumPages: albums, CalendarPages: calendars, PhotoPages: a.pages.PhotoPages}
	if !a.boxIdentity.IsKeyless {
		a.shareLinks = a.newShareLinks()
		links := &linksui.Pages{LinkManager: a.shareLinks, Albums: a.Albums(), OutdatedBoxes: a.pages.FilePages.DescribeOutdatedBoxes, WorkingPublicDomain: a.workingDomain, CalendarLinks: calendars.CalendarLinks}
		calendars.LinkManager, albums.ShareLinkPages, overview.LinkPages, overview.DailyMail = a.shareLinks, links, links, a.dailyMail
		f.pages = pagesOf(links, guestui.New(a.shareLinks, shared.photoLibrary, shared.organizer, a.gateway.VisitorBandwidthShaper))
		f.jobs = append(f.jobs, a.shareLinks.Run)
	}
	f.pages = append(f.pages, pagesOf(albums, calendars, overview)...)
	return f
}

// newAlbumFollower returns the task that passes changes from users' photos to the copies in albums.
func (a *Appliance) newAlbumFollower() album.Follower {
	return album.Follower{
		Albums: a.Albums(), Box: a.boxIdentity.ID, Replica: func(id ident.ShardID) album.Replica { return a.raftNode.Space(id) },
		CircleChanged: a.raftNode.CircleChanged, Now: a.raftNode.AgreedTime, Logger: a.log,
	}
}

// newShareLinks creates the manager of the share links for people outside the circle.
func (a *Appliance) newShareLinks() *sharelink.Manager {
	return sharelink.New(sharelink.Config{
		CircleState: a.raftNode, SpaceOpener: a.spaceProvider, SecretStore: a.gateway.Vault, PasswordHasher: account.NewHasher(a.cfg.PasswordHashCost),
		KnownPastTime: a.p2pHost.TimeLowerBound, RevocationsFile: filepath.Join(a.dataPath, statedir.RevokedLinksFile), Logger: a.log,
		UploadManager: a.uploads.guests, Audience: a.Albums().Audience(),
	})
}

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
