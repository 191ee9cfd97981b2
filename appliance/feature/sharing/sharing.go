// Package sharing lets users share albums and folders, within the circle and through links, and tells
// them what others have done there.
package sharing

import (
	"path/filepath"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/core"
	"redhen/appliance/feature/albums"
	"redhen/appliance/feature/files"
	"redhen/appliance/feature/photos"
	"redhen/appliance/feature/sharing/activity"
	"redhen/appliance/feature/sharing/activity/dailymail"
	"redhen/appliance/feature/sharing/albumsui"
	"redhen/appliance/feature/sharing/guestui"
	"redhen/appliance/feature/sharing/linksui"
	"redhen/appliance/feature/sharing/peopleui"
	"redhen/appliance/feature/sharing/sharedui"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/frontend/page"
	"redhen/provision/statedir"
)

// Module is the feature.
type Module struct {
	core.Feature
	Activity *activity.Service
	Links    *sharelink.Manager // nil if HTTP is disabled or the box has lost its key

	overviewPages *sharedui.Pages // nil if HTTP is disabled
	guestPages    *guestui.Pages  // nil whenever Links is
	peoplePages   *peopleui.Pages // nil whenever Links is
	hasCalendars  bool
}

// New returns the feature. A box without its key offers no links and no email.
func New(c *core.Core, shares *albums.Module, browser *files.Module, gallery *photos.Module) *Module {
	m := &Module{Feature: core.Feature{Name: "sharing"}}
	m.Activity = activity.New(activity.Config{
		Albums:        shares.Albums,
		OpenSpace:     c.Spaces.As,
		LocalSpaces:   c.Spaces.SpaceLocator().LocalSpaces,
		CircleChanged: c.Node.CircleChanged,
		Now:           time.Now,
	})
	mailer := newDailyMail(c, m.Activity)
	m.Workers = []core.Worker{
		{Name: "activity", Run: m.Activity.Run, Modes: core.ModeKeyless},
		{Name: "daily email", Run: mailer.Run},
	}
	if !c.Config.ServesHTTP() {
		return m
	}
	albumPages := albumsui.New(gallery.PhotoPages, time.Now)
	overview := &sharedui.Pages{Activity: m.Activity, AlbumPages: albumPages, PhotoPages: gallery.PhotoPages}
	m.overviewPages = overview
	if !c.IsKeyless {
		m.Links = newLinkManager(c, shares)
		links := &linksui.Pages{
			LinkManager:         m.Links,
			Albums:              shares.Albums,
			OutdatedBoxes:       browser.FilePages.DescribeOutdatedBoxes,
			WorkingPublicDomain: c.WorkingDomain,
		}
		albumPages.ShareLinkPages = links
		overview.LinkPages = links
		overview.DailyMail = mailer
		m.guestPages = guestui.New(m.Links, gallery.Library, c.Gateway.VisitorBandwidthShaper)
		m.peoplePages = &peopleui.Pages{
			Circle:          c.Circle,
			Albums:          shares.Albums,
			LinkPages:       links,
			CatchUp:         c.CatchUp,
			OfflineBoxNames: c.OfflineBoxNames,
		}
		m.Pages = core.PagesOf(links, m.guestPages, m.peoplePages)
		m.Workers = append(m.Workers, core.Worker{Name: "share links", Run: m.Links.Run, Stop: core.StopAsRequest})
	} else {
		// The pages of albums and calendars use fragments of the link pages; see also [core.Core.PagesWithKey].
		m.Pages = []page.Routes{{Templates: linksui.Templates}, {Templates: guestui.Templates}}
	}
	m.Pages = append(m.Pages, core.PagesOf(albumPages, overview)...)
	return m
}

// newLinkManager creates the manager of the share links for people outside the circle.
func newLinkManager(c *core.Core, shares *albums.Module) *sharelink.Manager {
	return sharelink.New(sharelink.Config{
		CircleState:     c.Node,
		SpaceOpener:     c.Spaces,
		SecretStore:     c.Vault,
		PasswordHasher:  account.NewHasher(c.Config.PasswordHashCost),
		DeleteAlbum:     shares.Albums.SoftDelete,
		KnownPastTime:   c.Host.TimeLowerBound,
		RevocationsFile: filepath.Join(c.DataDir, statedir.RevokedLinksFile),
		Logger:          c.Log,
		UploadManager:   c.GuestUploads,
		Audience:        c.Spaces.Audience(),
	})
}

// newDailyMail creates the component that sends the daily summary of the activity feed.
func newDailyMail(c *core.Core, feed *activity.Service) *dailymail.Mailer {
	return dailymail.New(dailymail.Config{
		ActivityService: feed,
		CircleState:     c.Node,
		Vault:           c.Vault,
		AlertNotifier:   c.Alerts,
		UserLanguage:    c.Languages.PreferredTranslator,
		IsLeader:        c.IsLeader,
		PublicURL:       c.Gateway.PublicURL,
		Now:             c.Node.AgreedTime,
		SendMail:        c.Config.SendMail,
		Logger:          c.Log,
	})
}
