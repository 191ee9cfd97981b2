package appliance

import (
	"time"

	"redhen/appliance/feature/album"
	"redhen/appliance/frontend/web"
	"redhen/appliance/frontend/web/admin/alertui"
	"redhen/appliance/frontend/web/admin/domainui"
	"redhen/appliance/frontend/web/admin/evictionui"
	"redhen/appliance/frontend/web/admin/giftui"
	"redhen/appliance/frontend/web/admin/handoverui"
	"redhen/appliance/frontend/web/admin/maintenanceui"
	"redhen/appliance/frontend/web/admin/mergeui"
	"redhen/appliance/frontend/web/admin/quotaui"
	"redhen/appliance/frontend/web/admin/recoveryui"
	"redhen/appliance/frontend/web/admin/splitui"
	"redhen/appliance/frontend/web/user/albumsui"
	"redhen/appliance/frontend/web/user/calendarui"
	"redhen/appliance/frontend/web/user/connectui"
	"redhen/appliance/frontend/web/user/filesui"
	"redhen/appliance/frontend/web/user/guestui"
	"redhen/appliance/frontend/web/user/importui"
	"redhen/appliance/frontend/web/user/linksui"
	"redhen/appliance/frontend/web/user/photosui"
	"redhen/appliance/frontend/web/user/siteloginui"
	"redhen/appliance/frontend/web/user/sitesui"
	"redhen/provision/ident"
	"redhen/provision/p2p/lan"
	"redhen/provision/p2p/localname"
)

// webConfig returns the dependencies of the pages that package web serves itself.
func (a *Appliance) webConfig() web.Config {
	cfg := web.Config{
		BoxID: a.self.ID, Circle: a.circle, Accounts: a.circle, Invitations: a.circle, Settings: a.circle, Inviter: a.circle.Inviter(),
		Sessions: a.accounts, Status: a.statusMonitor, Spaces: a.spaces, LanguagePrefs: a.languagePrefs, DomainManager: a.gateway,
		ClaimGuard:     web.NewClaimPolicy("", a.codelessClaimWindow(), nil).WithAltCode(a.isValidClaimCode),
		SetupCodeGuard: web.NewClaimPolicy("", 0, nil).WithAltCode(a.isValidClaimCode),
		FirstBoot:      a.firstBoot, HostNames: a.allowedHostNames, RequiredImageText: a.releases.RequiredReleaseHint,
		NearbyBoxes: func() []ident.BoxID { return lanPeers(a.host.Links(), lan.CurrentInterfaces()) },
		Now:         a.localTime, MonotonicNow: time.Now, Logger: a.log,
	}
	if a.self.IsKeyless {
		cfg.ReadOnlyReason = a.DegradedReason
	} else {
		cfg.Shaper = a.gateway.Shaper
	}
	if a.dataDisks != nil {
		cfg.DiskAdopter, cfg.BootsFromSDCard = a.dataDisks, true
	}
	if a.wifi != nil {
		cfg.Wifi = a.wifi
	}
	if a.cfg.EnableLAN {
		cfg.UnclaimedBoxes = (&unclaimedBoxFinder{queryMDNS: localname.Lookup, now: time.Now}).list
	}
	return cfg
}

// openWebFeatures creates the pages of the web UI that package web does not serve itself, and the
// services that only those pages use.
func (a *Appliance) openWebFeatures(claimGuard web.ClaimGuard) web.Features {
	var f web.Features
	a.addUserPages(&f)
	a.addAdminPages(&f, claimGuard)
	return f
}

// addUserPages adds the pages for a user's files, photos, calendars, apps, sites and share links. A
// box without its key offers no photo import, share links or site editing.
func (a *Appliance) addUserPages(f *web.Features) {
	shared, albums, sites := a.frontendServices, a.Albums(), a.Sites()
	workingDomain := func() string { return domainui.WorkingStatus(a.gateway).Domain }
	if !a.self.IsKeyless {
		a.shareLinks = a.newShareLinks()
	}
	a.siteGate = a.newSiteGate() // uses a.shareLinks
	f.Files = filesui.New(filesui.Config{
		Spaces: a.spaces, Accounts: a.circle, Status: a.statusMonitor, Trash: a.spaces.Trash(a.localTime), Albums: &albums, Sites: &sites,
		MonotonicNow: time.Now, Thumbnails: shared.thumbnails, Uploads: shared.uploads,
	})
	f.Photos = &photosui.Pages{Library: shared.photos, Spaces: a.spaces, Files: f.Files, Albums: &albums, Reactions: album.NewReactionStore(albums, time.Now)}
	f.Albums = albumsui.New(f.Photos, time.Now)
	f.Connect = &connectui.Pages{AppPasswords: a.circle, Accounts: a.circle, LoginFlows: a.accounts, Status: a.statusMonitor, PublicDomain: workingDomain}
	f.Others = append(f.Others, (&calendarui.Pages{Spaces: a.spaces, Organizer: shared.organizer}).Routes(), siteloginui.Routes(a.siteGate))
	if a.self.IsKeyless {
		return
	}
	f.Sites = sitesui.New(
		sitesui.Config{Sites: &sites, Hostnames: a.gateway.SiteHosts, Thumbnailer: shared.thumbnails},
		sitesui.FrontendDeps{SiteAccessGate: a.siteGate, Files: f.Files, Spaces: a.spaces, BoxSettings: a.circle, WorkingDomain: workingDomain},
	)
	f.Others = append(f.Others,
		(&importui.Pages{Config: a.openImporter(), Spaces: a.spaces, Users: a.circle, Status: a.statusMonitor}).Routes(),
		(&linksui.Pages{Links: a.shareLinks, Albums: albums, OutdatedBoxes: f.Files.DescribeOutdatedBoxes, WorkingDomain: workingDomain}).Routes(),
		guestui.New(a.shareLinks, shared.photos, a.gateway.Shaper).Routes(),
	)
}

// addAdminPages adds the pages on which keepers administer the circle and this box. f.Files must be
// set.
func (a *Appliance) addAdminPages(f *web.Features, claimGuard web.ClaimGuard) {
	maintenance := a.newMaintenancePages(claimGuard)
	domain := &domainui.Pages{DomainManager: a.gateway, KeeperKeys: a.circle}
	if a.cfg.EnableLAN {
		domain.Registrar = a.gateway.Domain
	}
	f.Recovery = &recoveryui.Pages{LossManager: a.circle, Rejoin: a.rejoiner, Status: a.statusMonitor}
	f.Eviction = &evictionui.Pages{Node: a.node, Status: a.statusMonitor, Files: f.Files}
	f.Alerts = &alertui.Pages{Alerts: a.alerter, Accounts: a.circle}
	if a.handover != nil {
		codes := web.NewClaimPolicy("", 0, nil).WithAltCode(a.handover.CheckPresenceCode)
		f.Handover = &handoverui.Pages{Handover: a.handover, CodeChecker: codes, CodeInTerminal: maintenance.Updater == nil}
	}
	if a.splitManager != nil {
		f.Split = &splitui.Pages{Splits: a.splitManager, Authenticator: a.accounts, FactoryReset: maintenance.FactoryReset}
	}
	if !a.self.IsKeyless {
		f.Merge = &mergeui.Pages{Coordinator: a.mergeCoordinator}
	}
	f.Others = append(f.Others, maintenance.Routes(), domain.Routes(),
		(&giftui.Pages{Preparer: a.circle, Tickets: a.circle.Inviter(), Flasher: a.sdCardWriter(), DescribeRequiredImage: a.releases.RequiredReleaseHint}).Routes(),
		(&quotaui.Pages{Circle: a.circle, Status: a.statusMonitor}).Routes(),
	)
}

// newMaintenancePages returns the pages for the maintenance of the circle and this box.
func (a *Appliance) newMaintenancePages(claimGuard web.ClaimGuard) *maintenanceui.Pages {
	p := &maintenanceui.Pages{
		Drills: a.drills, Scrubber: a.node, Retirer: a.circle, ExternalPeers: a, NearbyBoxes: a.statusMonitor, BoxSettings: a.circle, Status: a.statusMonitor,
		Resetter: a, RecordBackupRestore: a.restoreDetector.MarkRestored, ClaimGuard: claimGuard, Authenticator: a.accounts,
	}
	if a.releases.Updater != nil {
		p.Updater = a.releases.Updater
	}
	if a.dataDisks != nil {
		p.Disks = a.dataDisks
	}
	return p
}
