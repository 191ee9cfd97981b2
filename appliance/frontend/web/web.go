// Package web is the pages: plain HTML over plain http that work in any browser,
// with or without JavaScript. It only translates between people and the packages
// that do the work, which it knows by the interfaces below.
package web

import (
	"context"
	"embed"
	"errors"
	"io/fs"
	"log/slog"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/langpref"
	"redhen/appliance/circle"
	"redhen/appliance/circle/circlesplit"
	"redhen/appliance/circle/handover"
	"redhen/appliance/feature/album"
	"redhen/appliance/feature/organizer"
	"redhen/appliance/feature/photos"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/files/trash"
	"redhen/appliance/files/upload"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/sitehost/access"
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
	"redhen/appliance/frontend/web/admin/wifiui"
	"redhen/appliance/frontend/web/recent"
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
	"redhen/appliance/health/alert"
	"redhen/appliance/health/degraded"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/appliance/system/firstboot"
	"redhen/images/disk/datadisk"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/provision/ticket"
	"redhen/raftnode/fsm/circlestate"
)

//go:embed templates
var templates embed.FS

// CircleService is what people decide; *circle.Circle does it.
type CircleService interface {
	EnrollmentService
	AccountService
	connectui.AppPasswordStore
	recoveryui.LossManager
	maintenanceui.Retirer
	giftui.GiftPreparer
	InvitationService
	SettingsService
}

// EnrollmentService brings a fresh box into a circle, and others to it.
type EnrollmentService interface {
	IsClaimed() bool
	HasRetired() bool
	Roster() *roster.State
	Create(ctx context.Context, name string, place circle.BoxLocation, keeper circle.UserDetails) error
	Join(ctx context.Context, ticket string, place circle.BoxLocation, keeper circle.UserDetails, progress func(pair.JoinProgress)) error
	// PreviewTicket tells where an invite leads, and asks for nothing.
	PreviewTicket(ctx context.Context, ticket string) (pair.TicketPreview, error)
	InviteBox(ttl time.Duration) (ticket.Ticket, error)
	// IsUnclaimedGift reports whether the box is a gift that waits for its keeper; Receive is by the keeper.
	IsUnclaimedGift() bool
	ClaimGift(ctx context.Context, keeper circle.UserDetails) error
}

// AccountService are the accounts of the circle.
type AccountService interface {
	Accounts() ([]circlestate.Account, error)
	Account(login string) (circlestate.Account, error)
	SuggestLogin(person string) string
	SetPassword(ctx context.Context, login, old, password string) error
	// EndSessions logs a person out of every browser.
	EndSessions(ctx context.Context, login string) error
	RemovePasskey(ctx context.Context, id ident.AccountID, key []byte) error
	InviteAccount(ctx context.Context, by ident.AccountID, login, fullName string) (circle.Invitation, error)
	// LookupInvitation returns what an invitation says, false when it does not hold; zero: unknown here.
	LookupInvitation(code string) (circlestate.Invite, bool)
	// Partitioned reports whether this box may not have heard yet what others know.
	Partitioned() bool
	RedeemInvitation(ctx context.Context, code string, p circle.UserDetails) (circlestate.Account, error)
	RemoveAccount(ctx context.Context, login string) error
}

// InvitationService are invitations to people that hold, and the help that a keeper gives.
type InvitationService interface {
	Invitations() ([]circlestate.Invite, error)
	RevokeInvitation(ctx context.Context, hash [32]byte, by ident.AccountID) error
	// ResetPasswordWithCode sets a new password by a code.
	ResetPasswordWithCode(ctx context.Context, code, password string) (circlestate.Account, error)
}

// SettingsService are what a keeper decides about this box, and a person about their files.
type SettingsService interface {
	BoxSettings() (circlestate.BoxSettings, error)
	UpdateBoxSettings(ctx context.Context, by ident.AccountID, change func(*circlestate.BoxSettings)) error
	// Rename gives this box and its house other names; see circle.Circle.
	Rename(ctx context.Context, by ident.AccountID, house, box string) error
	WantedCopies(login string) (int, error)
	SetWantedCopies(ctx context.Context, login string, n int) error
}

// BoxInviter is where boxes wait that want to join; *pair.Inviter does it.
type BoxInviter interface {
	PendingJoins() []pair.PendingJoin
	Tickets() []pair.IssuedTicket
	Approve(ctx context.Context, box ident.BoxID) error
	Reject(box ident.BoxID) error
	Revoke(ticket string) error
}

// SessionService know who somebody is; *account.Authenticator does it.
type SessionService interface {
	Login(ctx context.Context, name, password string) (token string, s account.Session, err error)
	VerifySession(token string) (account.Session, error)
	RenewSession(token string) (string, account.Session, error)
	// Logout ends a session; false: at other boxes only when they are in reach.
	Logout(ctx context.Context, token string) (everywhere bool)
	// BindSessionToHost gives a session for a browser, which shows it at one host name alone.
	BindSessionToHost(token, host string) (string, account.Session, error)
	// IssueSession logs somebody in who proved otherwise who they are.
	IssueSession(id ident.AccountID) (token string, s account.Session, err error)
	LoginCodeService
	connectui.LoginFlowService
}

// StatusReporter answer whether everything is safe; *status.Monitor does it.
type StatusReporter interface {
	Report(ctx context.Context) (status.Report, error)
	EventLogFor(reader ident.AccountID, in *i18n.Translator, limit int) ([]status.EventLine, error)
	EarlyPurgeEvents(whose ident.AccountID, in *i18n.Translator, limit int) ([]status.EventLine, error)
	maintenanceui.NearbyBoxLister
}

// SpaceOpener finds the spaces that an account may see.
type SpaceOpener interface {
	// SpaceNames returns their names; that of the account's own space is the login name.
	SpaceNames(ctx context.Context, account ident.AccountID) ([]string, error)
	// Space returns the account's view of one, space.ErrNotFound when it has none of that name.
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// ClaimGuard guards a fresh box; *Rule does it.
type ClaimGuard interface {
	// NeedsCode reports whether somebody at this address must know the code.
	NeedsCode(from netip.Addr) bool
	// Check returns nil when the box may be claimed from this address with this code, else
	// ErrWrongClaimCode, ErrClosed or *account.ThrottledError.
	Check(from netip.Addr, code string) error
}

// MaintenanceConfig is what people do for the circle and the box; see package care.
type MaintenanceConfig struct {
	RecordRestore func(context.Context) error // records a restore from an old copy
	Drills        maintenanceui.DrillRunner
	Scrubber      maintenanceui.Scrubber
	Updates       maintenanceui.Updater          // nil: the box has no slots
	Disks         maintenanceui.DataDiskSelector // nil: the same
	PublicDHT     maintenanceui.ExternalPeerConfig
	FactoryReset  maintenanceui.FactoryResetter
	CardWriter    giftui.CardFlasher // nil: the box writes no cards
}

// DiskAdopter are disks with the data of a box that ran from another card.
type DiskAdopter interface {
	AdoptableDisks() []datadisk.Candidate
	// AdoptDisk has this box be that one, after a restart.
	AdoptDisk(device string) (datadisk.Candidate, error)
}

// FirstBootSetup is what the card of the box asks for, and how far that is; *firstboot.Setup does it.
type FirstBootSetup interface {
	State() firstboot.State
	Changed() <-chan struct{}
	// ClearClaimCode forgets the code of the gift card.
	ClearClaimCode()
	// KeeperLogin and Reset are the login name of this box's keeper, and a new password for it.
	KeeperLogin() (string, error)
	ResetKeeperPassword(ctx context.Context, password string) error
}

var (
	_ FirstBootSetup = (*firstboot.Setup)(nil)
	_ CircleService  = (*circle.Circle)(nil)
	_ BoxInviter     = (*pair.Inviter)(nil)
	_ SessionService = (*account.Authenticator)(nil)
	_ StatusReporter = (*status.Monitor)(nil)
)

// Config is what the pages stand on. All but the last group is needed.
type Config struct {
	Box           ident.BoxID
	Circle        CircleService
	Inviter       BoxInviter
	Sessions      SessionService
	Status        StatusReporter
	Spaces        SpaceOpener
	Trash         trash.Purger
	LanguagePrefs *langpref.Store // nil: those of Spaces
	ClaimGuard    ClaimGuard
	Rejoins       recoveryui.RejoinManager
	Maintenance   MaintenanceConfig

	// CircleSplits is how the circle becomes two; nil: there are no pages for that.
	CircleSplits *circlesplit.Manager
	// CodeGuard guards what needs the code always: to receive a gift, and a new password; nil: nobody may.
	CodeGuard ClaimGuard
	// Handover gives boxes other keepers; nil: there are no pages for that.
	Handover *handover.Manager
	// ReadOnlyReason says why the box does nothing but show its files; nil: it does all.
	ReadOnlyReason func() degraded.Reason
	// FirstBoot is what the card asks for; nil: there is no card.
	FirstBoot FirstBootSetup

	// HostNames are the host names of this box, such as "mill-lane.local", the best one
	// first; redhen.local, localhost and all IP addresses are names of every box.
	HostNames func() []string
	// RequiredImageText says with an invite which redhen the new box is to have; nil, or empty: any.
	RequiredImageText func(*i18n.Translator) string
	// Evictions notes that a notice was read, and has lost spaces begin anew; nil: neither happens here.
	Evictions evictionui.RaftNode
	// DiskAdopter are the disks that a fresh box may go on with; nil: there can be none.
	DiskAdopter DiskAdopter
	// Wifi is the radio of the box; nil: somebody else looks after it.
	Wifi wifiui.WifiController
	// CircleMerge makes one circle of two; nil: there are no pages for that.
	CircleMerge mergeui.MergeCoordinator
	// PublicDomain is the public name of the circle; nil: it cannot have one here.
	PublicDomain api.DomainManager
	// FreeDomain gets a free one; nil: only somebody with a token can.
	FreeDomain domainui.FreeDomainRegistrar
	// Alerts tells people of trouble; nil: there is no page for that.
	Alerts *alert.Notifier
	// Organizer has the calendars and contacts, which apps read too; nil: one of the pages' own.
	Organizer *organizer.Organizer
	// Photos has the order and the prints of photos; nil: a Library of the pages' own, in memory.
	Photos *photos.Library
	// Albums are what people show each other; nil: there are no pages for that.
	Albums *album.Albums
	// Sites is for websites; without Sites in it there are no pages for them.
	Sites sitesui.Config
	// Thumbnails and Uploads are those of the whole box, so that their bounds hold for it; nil: the pages' own.
	Thumbnails *thumbnail.Generator
	Uploads    *upload.Manager
	// PhotoImport is for bringing photos in; without a Porter there are no pages for that.
	PhotoImport importui.Config
	// SiteAccess stands before the sites, and knows their addresses; nil: they have none.
	SiteAccess *access.Gate
	// ShareLinks is for links.
	ShareLinks ShareLinkConfig
	// NearbyBoxes are the other boxes of the circle on the network of this house.
	NearbyBoxes func() []ident.BoxID
	// UnclaimedBoxes are the addresses of boxes on the network of this house that belong to nobody
	// yet; it takes a second at most. nil: none are looked for.
	UnclaimedBoxes func(context.Context) []netip.Addr
	Logger         *slog.Logger     // nil: none
	Now            func() time.Time // nil: time.Now; its location is that of the times on the pages
	MonotonicNow   func() time.Time // with a monotonic reading, by which things in memory end; nil: Now
}

func (c *Config) validate() error {
	if c.Box == "" || c.Circle == nil || c.Inviter == nil || c.Sessions == nil || c.Status == nil || c.Spaces == nil || c.ClaimGuard == nil || c.Rejoins == nil || c.Maintenance.Drills == nil || c.Maintenance.Scrubber == nil || c.Maintenance.PublicDHT == nil || c.Maintenance.FactoryReset == nil {
		return errors.New("web: incomplete config")
	}
	if c.HostNames == nil {
		c.HostNames = func() []string { return nil }
	}
	if c.RequiredImageText == nil {
		c.RequiredImageText = func(*i18n.Translator) string { return "" }
	}
	if c.NearbyBoxes == nil {
		c.NearbyBoxes = func() []ident.BoxID { return nil }
	}
	if c.UnclaimedBoxes == nil {
		c.UnclaimedBoxes = func(context.Context) []netip.Addr { return nil }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.MonotonicNow == nil {
		c.MonotonicNow = c.Now
	}
	if c.Organizer == nil {
		c.Organizer = organizer.New()
	}
	if c.Photos == nil {
		c.Photos = photos.New(photos.Config{Now: c.Now})
	}
	if c.LanguagePrefs == nil {
		c.LanguagePrefs = langpref.New(c.Spaces, c.MonotonicNow)
	}
	return nil
}

// Server serves the pages. It is safe for concurrent use.
type Server struct {
	cfg           Config
	renderer      *page.Renderer
	mux           *http.ServeMux
	routePatterns []string // of all routes
	joinTracker   *joinTracker
	qrDecodeSlot  chan struct{}

	filePages     *filesui.Pages
	photoPages    *photosui.Pages
	albumPages    *albumsui.Pages // may be nil
	sitePages     *sitesui.Pages  // may be nil
	evictionPages *evictionui.Pages
	connectPages  *connectui.Pages
	splitPages    *splitui.Pages    // nil without Partings
	handoverPages *handoverui.Pages // nil without a Torch
	shortLinks    *shortLinkStore
	failedLogins  *failedLoginTracker

	pendingLogins *pendingLoginStore
	recentFiles   *recent.Cache[recent.Files]
	recentPhotos  *recent.Cache[photosui.PhotoSummary]
}

var _ http.Handler = (*Server)(nil)

// New returns a Server. Joining another circle goes on only while Run does.
func New(cfg Config) (*Server, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, mux: http.NewServeMux(), joinTracker: newJoinTracker(), qrDecodeSlot: make(chan struct{}, 1), shortLinks: newShortLinkStore(cfg.MonotonicNow), failedLogins: newFailedLoginTracker(cfg.Now), pendingLogins: newPendingLoginStore(cfg.MonotonicNow)}
	s.filePages = filesui.New(filesui.Config{Spaces: cfg.Spaces, Accounts: cfg.Circle, Status: cfg.Status, Trash: cfg.Trash, Albums: cfg.Albums, Sites: cfg.Sites.Sites, MonotonicNow: cfg.MonotonicNow, Thumbnails: cfg.Thumbnails, Uploads: cfg.Uploads})
	s.photoPages = &photosui.Pages{Library: cfg.Photos, Spaces: cfg.Spaces, Files: s.filePages}
	if cfg.Albums != nil {
		s.photoPages.Albums, s.photoPages.Reactions = cfg.Albums, album.NewReactionStore(*cfg.Albums, cfg.MonotonicNow)
		s.albumPages = albumsui.New(s.photoPages, cfg.MonotonicNow)
	}
	s.evictionPages = &evictionui.Pages{Node: cfg.Evictions, Status: cfg.Status, Files: s.filePages}
	s.connectPages = &connectui.Pages{
		AppPasswords: cfg.Circle, Accounts: cfg.Circle, LoginFlows: cfg.Sessions, Status: cfg.Status,
		PublicDomain: s.workingPublicDomain, LANBaseURL: func(q *page.Request) string { return (&request{s, q}).localBaseURL() },
	}
	s.recentFiles, s.recentPhotos = recent.NewFilesCache(cfg.MonotonicNow), recent.NewCache[photosui.PhotoSummary](cfg.MonotonicNow, 0, 4) // the library knows when it has to read
	var err error
	s.renderer, err = page.New(page.Config{
		BoxID: cfg.Box, Circle: cfg.Circle, HostNames: cfg.HostNames, LookupSession: s.sessionFromCookie, PublicDomain: s.publicDomain, Logger: cfg.Logger, Now: cfg.Now, MonotonicNow: cfg.MonotonicNow, Languages: i18n.Languages(),
		DegradedReason: cfg.ReadOnlyReason,
	}, allTemplates()...)
	if err != nil {
		return nil, err
	}
	s.registerRoutes()
	return s, nil
}

func allTemplates() []fs.FS {
	return []fs.FS{templates, filesui.Templates, photosui.Templates, albumsui.Templates, sitesui.Templates, calendarui.Templates, connectui.Templates, recoveryui.Templates, handoverui.Templates, evictionui.Templates, splitui.Templates, mergeui.Templates, maintenanceui.Templates, quotaui.Templates, giftui.Templates, linksui.Templates, guestui.Templates, siteloginui.Templates, importui.Templates, domainui.Templates, alertui.Templates, wifiui.Templates}
}

// Run works off what takes longer than a request, until ctx ends; it returns nil.
func (s *Server) Run(ctx context.Context) error {
	defer s.filePages.Close()
	var background sync.WaitGroup
	defer background.Wait()
	background.Go(func() { s.renderer.RunJobs(ctx) })
	for {
		select {
		case <-ctx.Done():
			return nil
		case a := <-s.joinTracker.startRequests:
			s.runJoin(ctx, a)
		}
	}
}

func (s *Server) registerRoutes() {
	s.routePublic("GET /wifi", wifiHandler((*wifiui.Pages).HandlePage))
	s.routePublic("POST /wifi", wifiHandler((*wifiui.Pages).HandleChange))
	s.routePublic("GET /manifest.webmanifest", func(q *request) error { return q.ServeWebAppManifest() })
	s.mux.Handle("GET /static/{hash}/{name}", http.HandlerFunc(s.renderer.ServeStatic))

	// A fresh box, a gift, and a forgotten password.
	s.routePublic("GET /live/start", (*request).handleLiveSetup)
	s.routePublic("GET /receive", (*request).handleReceiveGiftPage)
	s.routePublic("POST /receive", (*request).handleReceiveGift)
	s.routePublic("GET /reset", (*request).handleKeeperResetPage)
	s.routePublic("POST /reset", (*request).handleKeeperReset)
	s.routePublic("GET /claim", (*request).handleClaimPage)
	s.routePublic("POST /claim", (*request).handleClaim)
	s.routePublic("GET /found", (*request).handleAdoptDiskPage)
	s.routePublic("POST /found", (*request).handleAdoptDisk)
	s.routePublic("GET /p", (*request).handleJoinPage)
	s.routePublic("POST /p/photo", (*request).handleTicketPhoto)
	s.routePublic("POST /p/look", (*request).handleInvitePreview)
	s.routePublic("POST /join", (*request).handleStartJoin)
	s.routePublic("POST /join/stop", (*request).handleCancelJoin)
	s.routePublic("GET /joining", (*request).handleJoinProgressPage)
	s.routePublic("GET /live/joining", (*request).handleLiveJoinProgress)

	s.routePublic("GET /arrive/{code}", (*request).handleAutoLoginPage)
	s.routePublic("POST /arrive/{code}", (*request).handleAutoLogin)
	s.routePublic("GET /login", (*request).handleLoginPage)
	s.routePublic("POST /login", (*request).handleLogin)
	s.routePublic("POST /logout", (*request).handleLogout)
	s.routePublic("GET /welcome/{code}", (*request).handleAcceptInvitationPage)
	s.routePublic("POST /welcome/{code}", withCommitTimeout((*request).handleAcceptInvitation))
	s.routePublic("GET /enter/{code}", (*request).handleCodeLoginPage)
	s.routePublic("POST /enter/{code}", (*request).handleCodeLogin)
	s.routePublic("GET /c/{short}", (*request).handleShortLink)
	s.routePublic("GET /forgot", (*request).handleForgotPasswordPage)
	s.routePublic("GET /reset/{code}", (*request).handleResetPasswordPage)
	s.routePublic("POST /reset/{code}", withCommitTimeout((*request).handleResetPassword))

	s.routePublic("GET /{$}", (*request).handleRoot)
	s.routeAuthenticated("GET /live/home", (*request).handleLiveHomeStatus)
	s.routeAuthenticated("GET /live/home/things", (*request).handleLiveHomeContent)
	s.mountAuthenticated(s.filePages.Routes())
	s.mountAuthenticated(s.photoPages.Routes())
	if s.albumPages != nil {
		s.mountAuthenticated(s.albumPages.Routes())
	}
	s.mountAuthenticated((&calendarui.Pages{Spaces: s.cfg.Spaces, Organizer: s.cfg.Organizer}).Routes())

	s.routeAuthenticated("GET /circle", (*request).handleCirclePage)
	s.routeAuthenticated("GET /live/circle", (*request).handleLiveCircle)
	s.routeAuthenticated("GET /circle/help", (*request).handleIssueResetLinkPage)
	s.routeAuthenticated("POST /circle/help", (*request).handleIssueResetLink)
	s.routeAuthenticated("GET /circle/help/{id}", (*request).handleResetLinkPage)
	s.routeAuthenticated("GET /circle/end", (*request).handleRemoveAccountPage)
	s.routeAuthenticated("POST /circle/end", (*request).handleRemoveAccount)
	s.routeAuthenticated("POST /circle/uninvite", withCommitTimeout((*request).handleRevokeInvitation))
	s.routeAuthenticated("GET /invite/box", (*request).handleInviteBoxPage)
	s.routeAuthenticated("POST /invite/box", (*request).handleInviteBox)
	s.routeAuthenticated("GET /invite/box/{id}", (*request).handleTicketPage)
	s.routeAuthenticated("POST /invite/box/answer", withCommitTimeout((*request).handleJoinDecision))
	s.routeAuthenticated("POST /invite/box/revoke", (*request).handleRevokeTicket)
	s.routeAuthenticated("GET /live/waiting", (*request).handleLiveJoinRequests)
	s.routeAuthenticated("GET /invite/person", (*request).handleInviteUserPage)
	s.routeAuthenticated("POST /invite/person", withCommitTimeout((*request).handleInviteUser))
	s.routeAuthenticated("GET /invite/person/{id}", (*request).handleInvitationPage)

	s.routeAuthenticated("GET /me", (*request).handleAccountPage)
	s.routeAuthenticated("GET /me/card", (*request).handleEmergencyCardPage)
	s.routeAuthenticated("POST /me/card", (*request).handleCardOfferAnswer)
	s.routeAuthenticated("POST /me/password", withCommitTimeout((*request).handleChangePassword))
	s.mountAuthenticated(s.connectPages.Routes())
	s.routeAuthenticated("POST /me/elsewhere", withCommitTimeout((*request).handleLogoutElsewhere))
	s.routeAuthenticated("POST /me/another", (*request).handleIssueDeviceCode)
	s.routeAuthenticated("GET /me/another/{id}", (*request).handleDeviceCodePage)
	s.routePublic("POST /language", (*request).handleSetBrowserLanguage)
	s.routeAuthenticated("POST /me/language", withCommitTimeout((*request).handleSetUserLanguage))
	s.routeAuthenticated("POST /me/copies", withCommitTimeout((*request).handleSetCopies))
	s.routeAuthenticated("GET /box", (*request).handleBoxSettingsPage)
	s.routeAuthenticated("POST /box", withCommitTimeout((*request).handleSaveBoxSettings))
	s.routeAuthenticated("POST /box/names", withCommitTimeout((*request).handleRename))
	s.mountAuthenticated((&recoveryui.Pages{Losses: s.cfg.Circle, Rejoin: s.cfg.Rejoins, Status: s.cfg.Status}).Routes())
	s.mountHandover()
	s.mountAuthenticated((&giftui.Pages{Preparer: s.cfg.Circle, Tickets: s.cfg.Inviter, Flasher: s.cfg.Maintenance.CardWriter, DescribeImage: s.cfg.RequiredImageText}).Routes())
	s.mountShareLinks()
	s.mountSites()
	if s.cfg.SiteAccess != nil {
		visit := func(q *request) error { return siteloginui.HandleSiteLogin(s.cfg.SiteAccess, q.Request) }
		s.routePublic("GET "+access.SiteLoginPath, visit)
		s.routePublic("POST "+access.SiteLoginPath, visit)
	}
	if s.cfg.PhotoImport.Jobs != nil {
		s.mountAuthenticated((&importui.Pages{Config: s.cfg.PhotoImport, Spaces: s.cfg.Spaces, Users: s.cfg.Circle, Status: s.cfg.Status}).Routes())
	}
	if s.cfg.Alerts != nil {
		s.mountAuthenticated((&alertui.Pages{Alerts: s.cfg.Alerts, Accounts: s.cfg.Circle}).Routes())
	}
	if s.cfg.CircleMerge != nil {
		s.mountAuthenticated((&mergeui.Pages{Coordinator: s.cfg.CircleMerge}).Routes())
	}
	if s.cfg.Evictions != nil {
		s.mountAuthenticated(s.evictionPages.Routes())
	}
	if s.cfg.PublicDomain != nil {
		s.mountAuthenticated((&domainui.Pages{DomainManager: s.cfg.PublicDomain, Registrar: s.cfg.FreeDomain, KeeperKeys: s.cfg.Circle}).Routes())
	}
	s.mountAuthenticated((&quotaui.Pages{Circle: s.cfg.Circle, Status: s.cfg.Status}).Routes())
	c := &maintenanceui.Pages{
		Drills: s.cfg.Maintenance.Drills, Scrubber: s.cfg.Maintenance.Scrubber, Retirer: s.cfg.Circle, Updater: s.cfg.Maintenance.Updates, Disks: s.cfg.Maintenance.Disks,
		ExternalPeers: s.cfg.Maintenance.PublicDHT, NearbyBoxes: s.cfg.Status, BoxSettings: s.cfg.Circle, Status: s.cfg.Status, ConsentsToDrills: s.participatesInDrills,
		Resetter: s.cfg.Maintenance.FactoryReset, RecordRestore: s.cfg.Maintenance.RecordRestore, ClaimGuard: s.cfg.ClaimGuard, Authenticator: s.cfg.Sessions,
	}
	s.mountAuthenticated(c.Routes())
	if s.cfg.CircleSplits != nil {
		s.splitPages = &splitui.Pages{Splits: s.cfg.CircleSplits, Authenticator: s.cfg.Sessions, FactoryReset: c.FactoryReset}
		s.mountAuthenticated(s.splitPages.Routes())
	}
	for pattern, fn := range c.PublicRoutes() {
		s.routePublic(pattern, func(q *request) error { return fn(q.Request) })
	}
	s.routePublic("/", (*request).renderNotFound)
}

// mountAuthenticated serves the pages of another package to people who are logged in.
func (s *Server) mountAuthenticated(routes map[string]page.Handler) {
	for pattern, fn := range routes {
		s.routeAuthenticatedPage(pattern, fn)
	}
}

// participatesInDrills reports whether this box takes part in fire drills.
func (s *Server) participatesInDrills() bool {
	settings, err := s.cfg.Circle.BoxSettings()
	return err == nil && !settings.NoDrills
}

// wifiHandler serves a page about the radio, where there is one to look after.
func wifiHandler(fn func(*wifiui.Pages, *page.Request) error) pageHandler {
	return func(q *request) error {
		if q.cfg.Wifi == nil {
			return q.renderNotFound()
		}
		return fn(&wifiui.Pages{Wifi: q.cfg.Wifi, ClaimGuard: q.cfg.ClaimGuard}, q.Request)
	}
}
