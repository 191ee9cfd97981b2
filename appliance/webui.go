package appliance

import (
	"time"

	"redhen/appliance/frontend/export"
	"redhen/appliance/frontend/sitehost/render"
	"redhen/appliance/frontend/web"
	"redhen/appliance/frontend/web/admin/alertui"
	"redhen/appliance/frontend/web/admin/domainui"
	"redhen/appliance/frontend/web/admin/encryptionui"
	"redhen/appliance/frontend/web/admin/evictionui"
	"redhen/appliance/frontend/web/admin/giftui"
	"redhen/appliance/frontend/web/admin/handoverui"
	"redhen/appliance/frontend/web/admin/maintenanceui"
	"redhen/appliance/frontend/web/admin/mergeui"
	"redhen/appliance/frontend/web/admin/quotaui"
	"redhen/appliance/frontend/web/admin/recoveryui"
	"redhen/appliance/frontend/web/admin/splitui"
	"redhen/appliance/frontend/web/user/albumsui"
	"redhen/appliance/frontend/web/user/bucketsui"
	"redhen/appliance/frontend/web/user/calendarui"
	"redhen/appliance/frontend/web/user/connectui"
	"redhen/appliance/frontend/web/user/filesui"
	"redhen/appliance/frontend/web/user/guestui"
	"redhen/appliance/frontend/web/user/importui"
	"redhen/appliance/frontend/web/user/linksui"
	"redhen/appliance/frontend/web/user/photosui"
	"redhen/appliance/frontend/web/user/servicesui"
	"redhen/appliance/frontend/web/user/sharedui"
	"redhen/appliance/frontend/web/user/siteloginui"
	"redhen/appliance/frontend/web/user/sitesui"
	"redhen/provision/ident"
	"redhen/provision/p2p/lan"
	"redhen/provision/p2p/localname"
)

// webConfig returns the dependencies of the pages that package web serves itself.
func (a *Appliance) webConfig() web.Config {
	cfg := web.Config{
		BoxID: a.boxIdentity.ID, Circle: a.circle, AccountService: a.circle, InvitationService: a.circle, SettingsService: a.circle, BoxInviter: a.circle.Inviter(),
		Operations: a.operations, SessionService: a.authenticator, StatusReporter: a.statusMonitor, SpaceOpener: a.spaceProvider, LanguagePrefs: a.languagePrefs, DomainManager: a.gateway, Diagnoser: a.p2pHost,
		ClaimGuard:     web.NewClaimPolicy("", a.codelessClaimWindow(), nil).WithAltCode(a.isValidClaimCode),
		SetupCodeGuard: web.NewClaimPolicy("", 0, nil).WithAltCode(func(code string) bool { return a.isValidClaimCode(code) || a.firstBoot.MatchesResetPassword(code) }),
		FirstBoot:      a.firstBoot, Inheritor: a.firstBoot, GiverLink: a.p2pHost, HostNames: a.allowedHostNames, RequiredImageText: a.releaseManager.RequiredReleaseHint,
		ListNearbyBoxes: func() []ident.BoxID { return lanPeers(a.p2pHost.LinkStatuses(), lan.CurrentInterfaces()) },
		Now:             a.localTime, MonotonicNow: time.Now, Logger: a.log,
		SystemLog: a.cfg.SystemLog, Power: a.cfg.Power, OnSetup: a.setupLanguage.save, OnPasswordLogin: siteloginui.RecordAuthTime(a.oidcProvider),
	}
	if a.boxIdentity.IsKeyless {
		cfg.ReadOnlyReason = a.DegradedReason
	} else {
		cfg.Shaper, cfg.QueryFreeBytesByBox = a.gateway.VisitorBandwidthShaper, a.raftNode.FreeBytesByBox
	}
	if a.dataDisks != nil {
		cfg.DiskAdopter, cfg.BootsFromSDCard = a.dataDisks, true
	}
	if a.wifiController != nil {
		cfg.WifiController = a.wifiController
	}
	if a.cfg.EnableMDNSAndPortMapping {
		cfg.FindUnclaimedBoxAddrs = (&unclaimedBoxFinder{queryMDNS: localname.Lookup, now: time.Now}).listAddresses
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
// box without its key offers no photo import, share links, buckets or site editing.
func (a *Appliance) addUserPages(f *web.Features) {
	shared, albums, sites := a.frontendServices, a.Albums(), a.Sites()
	workingDomain := func() string {
		n, _ := a.gateway.PublicName() // on error there is no working name
		return n.WorkingHost()
	}
	if !a.boxIdentity.IsKeyless {
		a.shareLinks = a.newShareLinks()
	}
	a.siteRenderer = render.New(a.Sites())
	a.siteGate = a.newSiteGate() // uses a.shareLinks and a.siteRenderer
	f.FilePages = filesui.New(filesui.Config{
		SpaceOpener: a.spaceProvider, AccountLister: a.circle, Status: a.statusMonitor, TrashPurger: a.spaceProvider.TrashPurger(a.localTime), Authenticator: a.authenticator, Albums: &albums, Sites: &sites,
		MonotonicNow: time.Now, ThumbnailGenerator: shared.thumbnailGenerator, UploadManager: shared.uploadManager, Organizer: shared.organizer, PhotoLibrary: shared.photoLibrary, Storage: a.spaceProvider,
		Rewind: a.rewindService, RemoveAppPassword: a.circle.RemoveAppPassword, Export: a.ExportSource(), Buckets: new(a.Buckets()),
	})
	f.PhotoPages = &photosui.Pages{Library: shared.photoLibrary, SpaceOpener: a.spaceProvider, FilePages: f.FilePages, Albums: &albums, Reactions: shared.reactions}
	f.AlbumPages = albumsui.New(f.PhotoPages, time.Now)
	calendarPages := &calendarui.Pages{SpaceOpener: a.spaceProvider, Organizer: shared.organizer, LinkManager: a.shareLinks, WorkingPublicDomain: workingDomain}
	f.SharedPages = &sharedui.Pages{Activity: a.activityService, AlbumPages: f.AlbumPages, CalendarPages: calendarPages}
	f.ConnectPages = &connectui.Pages{AppPasswords: a.circle, AccountFinder: a.circle, LoginFlows: a.authenticator, Status: a.statusMonitor, PublicDomain: workingDomain}
	f.OtherRoutes = append(f.OtherRoutes, calendarPages.Routes(), siteloginui.Routes(a.siteGate))
	if a.boxIdentity.IsKeyless {
		return
	}
	f.BucketPages = &bucketsui.Pages{Buckets: a.Buckets(), StatusReport: a.statusMonitor.Report, Login: a.authenticator.Login}
	f.SitePages = sitesui.New(
		sitesui.Config{Sites: &sites, HostnameManager: a.gateway.SiteHosts, Thumbnailer: shared.thumbnailGenerator, PhotoLibrary: shared.photoLibrary, SiteRenderer: a.siteRenderer, DraftPreparer: shared.draftPreparer},
		sitesui.FrontendDeps{SiteAccessGate: a.siteGate, FilePages: f.FilePages, SpaceOpener: a.spaceProvider, BoxSettings: a.circle, WorkingDomain: workingDomain},
	)
	linkPages := &linksui.Pages{LinkManager: a.shareLinks, Albums: albums, OutdatedBoxes: f.FilePages.DescribeOutdatedBoxes, WorkingPublicDomain: workingDomain, CalendarLinks: calendarPages.CalendarLinks}
	f.SharedPages.LinkPages, f.SharedPages.DailyMail = linkPages, a.dailyMail
	f.AlbumPages.ShareLinkPages = linkPages
	f.OtherRoutes = append(f.OtherRoutes,
		(&importui.Pages{Config: a.openImporter(), Spaces: a.spaceProvider, Users: a.circle, Status: a.statusMonitor}).Routes(),
		linkPages.Routes(),
		siteloginui.AuthorizeRoutes(a.oidcProvider),
		guestui.New(a.shareLinks, shared.photoLibrary, shared.organizer, a.gateway.VisitorBandwidthShaper).Routes(),
	)
}

// ExportSource returns the source from which exports read the data of the circle's users.
func (a *Appliance) ExportSource() export.Source {
	return export.Source{Spaces: &a.spaceProvider, Buckets: a.Buckets(), Organizer: a.frontendServices.organizer}
}

// addAdminPages adds the pages on which keepers administer the circle and this box. f.Files must be
// set.
func (a *Appliance) addAdminPages(f *web.Features, claimGuard web.ClaimGuard) {
	maintenance := a.newMaintenancePages(claimGuard)
	domain := &domainui.Pages{DomainManager: a.gateway, KeeperKeys: a.circle}
	if a.cfg.EnableMDNSAndPortMapping {
		domain.Registrar = a.gateway.DomainManager
	}
	f.RecoveryPages = &recoveryui.Pages{LossManager: a.circle, RejoinManager: a.rejoinManager, StatusReporter: a.statusMonitor, DismissLostBacklogs: a.raftNode.DismissLostBacklogs}
	f.EvictionPages = &evictionui.Pages{Node: a.raftNode, StatusReporter: a.statusMonitor, FilePages: f.FilePages}
	f.AlertPages = &alertui.Pages{Notifier: a.alertNotifier, AccountLister: a.circle}
	if a.handoverManager != nil {
		codes := web.NewClaimPolicy("", 0, nil).WithAltCode(a.handoverManager.CheckPresenceCode)
		f.HandoverPages = &handoverui.Pages{HandoverManager: a.handoverManager, CodeChecker: codes, IsPresenceCodeShownInTerminal: maintenance.Updater == nil}
	}
	if a.splitManager != nil {
		f.SplitPages = &splitui.Pages{SplitManager: a.splitManager, Authenticator: a.authenticator, FactoryReset: maintenance.FactoryReset}
	}
	if !a.boxIdentity.IsKeyless {
		f.EncryptionPages = &encryptionui.Pages{Manager: a.diskLock, Login: a.authenticator.Login}
		f.MergePages = &mergeui.Pages{Coordinator: a.mergeCoordinator}
		f.ServicePages = &servicesui.Pages{Services: a.serviceConsole(), FindAccount: a.circle.Account, MoveService: a.serviceHost.Move}
	}
	f.OtherRoutes = append(f.OtherRoutes, maintenance.Routes(), domain.Routes(),
		(&giftui.Pages{Preparer: a.circle, TicketExtender: a.circle.Inviter(), Flasher: a.sdCardWriter(), Login: a.authenticator.Login, DescribeRequiredImage: a.releaseManager.RequiredReleaseHint}).Routes(),
		(&quotaui.Pages{QuotaStore: a.circle, Traffic: a.trafficTracker, StatusReporter: a.statusMonitor}).Routes(),
	)
}

// newMaintenancePages returns the pages for the maintenance of the circle and this box.
func (a *Appliance) newMaintenancePages(claimGuard web.ClaimGuard) *maintenanceui.Pages {
	p := &maintenanceui.Pages{
		DrillRunner: a.drillRunner, Scrubber: a.raftNode, Retirer: a.circle, ExternalPeerConfig: a, NearbyBoxLister: a.statusMonitor, BoxSettingsStore: a.circle, StatusReporter: a.statusMonitor,
		CheckDirectories: a.p2pHost.CheckDirectories,
		SelfTester:       a.selfTester, AddressStore: a.circle, FactoryResetter: a, RecordBackupRestore: a.restoreDetector.MarkRestored, ClaimGuard: claimGuard, Authenticator: a.authenticator,
	}
	if a.releaseManager.Updater != nil {
		p.Updater = a.releaseManager.Updater
	}
	if a.dataDisks != nil {
		p.DataDiskSelector = a.dataDisks
	}
	return p
}
