// Package web serves the web UI of a box. The pages are plain HTML over plain HTTP, and work in any
// browser with or without JavaScript.
//
// The package only translates between users and the packages that do the work, which it knows
// through the interfaces in this file.
//
// The comments use these terms:
//
//   - A space is a replicated tree of files: those of a user, an album or a site.
//   - To claim a new box is to become its keeper.
//   - A ticket invites a box to join a circle. A gift is a box that a keeper has prepared for a
//     friend.
//   - The roster lists the boxes of a circle. A petition is a change of the roster that is waiting
//     for signatures.
//   - In a takeover, a keeper declares houses lost and the circle continues without them.
//   - A drill is a test in which one house pretends to be lost. A scrub rereads stored data to find
//     corruption.
//   - The format level says which stored formats all boxes of the circle can read.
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
	"redhen/provision/pair/ticket"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

//go:embed templates
var templates embed.FS

// CircleService is the set of operations with which users administer the circle. [circle.Circle]
// implements it.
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

// EnrollmentService brings a box that has no keeper yet into a circle, and invites other boxes to
// that circle.
type EnrollmentService interface {
	IsClaimed() bool
	HasRetired() bool
	Roster() *roster.State
	Create(ctx context.Context, name string, place circle.BoxLocation, keeper circle.UserDetails) error
	Join(ctx context.Context, ticket string, place circle.BoxLocation, keeper circle.UserDetails, progress func(pair.JoinProgress)) error
	// PreviewTicket reports which circle a ticket (an invitation for a box) leads to, without
	// asking to join it.
	PreviewTicket(ctx context.Context, ticket string) (pair.TicketPreview, error)
	InviteBox(ttl time.Duration) (ticket.Ticket, error)
	// IsUnclaimedGift reports whether the box was preconfigured for a friend who has not yet become
	// its keeper. [EnrollmentService.ClaimGift] makes that friend the keeper.
	IsUnclaimedGift() bool
	ClaimGift(ctx context.Context, keeper circle.UserDetails) error
}

// AccountService manages the accounts of the circle.
type AccountService interface {
	Accounts() ([]circlestate.Account, error)
	Account(login string) (circlestate.Account, error)
	SuggestLogin(person string) string
	SetPassword(ctx context.Context, login, old, password string) error
	// EndSessions logs a user out of every browser.
	EndSessions(ctx context.Context, login string) error
	RemovePasskey(ctx context.Context, id ident.AccountID, key []byte) error
	InviteUser(ctx context.Context, by ident.AccountID, login, fullName string) (circle.Invitation, error)
	// LookupInvitation returns the invitation with the given code. The boolean is false if the
	// invitation is not valid, and the invitation is zero if this box does not know it.
	LookupInvitation(code string) (circlestate.Invite, bool)
	// Partitioned reports whether this box is cut off from the rest of the circle, and so may not
	// know yet what other boxes know.
	Partitioned() bool
	RedeemInvitation(ctx context.Context, code string, p circle.UserDetails) (circlestate.Account, error)
	RemoveAccount(ctx context.Context, login string) error
}

// InvitationService manages the pending invitations to users, and the password resets that a keeper
// assists with.
type InvitationService interface {
	Invitations() ([]circlestate.Invite, error)
	RevokeInvitation(ctx context.Context, hash [32]byte, by ident.AccountID) error
	// ResetPasswordWithCode sets a new password with a reset code.
	ResetPasswordWithCode(ctx context.Context, code, password string) (circlestate.Account, error)
}

// SettingsService stores a keeper's settings for this box, and a user's settings for their files.
type SettingsService interface {
	BoxSettings() (circlestate.BoxSettings, error)
	UpdateBoxSettings(ctx context.Context, by ident.AccountID, change func(*circlestate.BoxSettings)) error
	// Rename changes the names of this box and its house. See [circle.Circle].
	Rename(ctx context.Context, by ident.AccountID, house, box string) error
	WantedCopies(login string) (int, error)
	SetWantedCopies(ctx context.Context, login string, n int) error
}

// BoxInviter manages the tickets that invite boxes to the circle, and the boxes that are waiting
// for approval to join. [pair.Inviter] implements it.
type BoxInviter interface {
	PendingJoins() []pair.PendingJoin
	Tickets() []pair.IssuedTicket
	Approve(ctx context.Context, box ident.BoxID) error
	Reject(box ident.BoxID) error
	Revoke(ticket string) error
}

// SessionService authenticates users and manages their sessions. [account.Authenticator] implements
// it.
type SessionService interface {
	Login(ctx context.Context, name, password string) (token string, s account.Session, err error)
	VerifySession(token string) (account.Session, error)
	RenewSession(token string) (string, account.Session, error)
	// Logout ends a session. If it returns false, the session ends at other boxes only once they
	// are reachable.
	Logout(ctx context.Context, token string) (everywhere bool)
	// BindSessionToHost returns a session for a browser that is valid at one host name only.
	BindSessionToHost(token, host string) (string, account.Session, error)
	// IssueSession creates a session for a user who has authenticated in some other way than by
	// password.
	IssueSession(id ident.AccountID) (token string, s account.Session, err error)
	LoginCodeService
	connectui.LoginFlowService
}

// StatusReporter reports whether the data of the circle is safe. [status.Monitor] implements it.
type StatusReporter interface {
	Report(ctx context.Context) (status.Report, error)
	EventLogFor(reader ident.AccountID, in *i18n.Translator, limit int) ([]status.EventLine, error)
	EarlyPurgeEvents(whose ident.AccountID, in *i18n.Translator, limit int) ([]status.EventLine, error)
	maintenanceui.NearbyBoxLister
}

// SpaceOpener finds the spaces that an account may access.
type SpaceOpener interface {
	// SpaceNames returns the names of the spaces that the account may access. An account's own
	// space is named after the account's login name.
	SpaceNames(ctx context.Context, account ident.AccountID) ([]string, error)
	// Space returns the account's view of a space. It returns [space.ErrNotFound] if the account
	// has no space of that name.
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// ClaimGuard decides who may claim a box that has no keeper yet. ClaimPolicy implements it.
type ClaimGuard interface {
	// NeedsCode reports whether a client at this address must supply the setup code.
	NeedsCode(from netip.Addr) bool
	// Check returns nil if the box may be claimed from this address with this code. Otherwise it
	// returns [page.ErrWrongClaimCode], [page.ErrClaimWindowClosed] or a *[account.ThrottledError].
	Check(from netip.Addr, code string) error
}

// MaintenanceConfig holds the dependencies of the maintenance pages for the circle and the box. See
// package maintenanceui.
type MaintenanceConfig struct {
	RecordBackupRestore func(context.Context) error // records that the box was restored from an old backup
	Drills              maintenanceui.DrillRunner
	Scrubber            maintenanceui.Scrubber
	Updates             maintenanceui.Updater          // nil if the box has no system partitions to install updates into
	Disks               maintenanceui.DataDiskSelector // nil if the box cannot move its data to another disk
	ExternalPeers       maintenanceui.ExternalPeerConfig
	FactoryReset        maintenanceui.FactoryResetter
	CardWriter          giftui.CardFlasher // nil if the box cannot write SD cards
}

// DiskAdopter finds disks that hold the data of a box that ran from another SD card, and lets this
// box continue as that box.
type DiskAdopter interface {
	AdoptableDisks() []datadisk.CandidateDisk
	// AdoptDisk makes this box continue as the box on the given disk, after a restart.
	AdoptDisk(device string) (datadisk.CandidateDisk, error)
}

// FirstBootSetup is the setup that the box's SD card requests, and its progress. [firstboot.Setup]
// implements it.
type FirstBootSetup interface {
	State() firstboot.State
	Changed() <-chan struct{}
	// ClearClaimCode forgets the printed code with which the recipient of a preconfigured box
	// becomes its keeper.
	ClearClaimCode()
	// KeeperLogin returns the login name of this box's keeper. [FirstBootSetup.ResetKeeperPassword]
	// sets a new password for that keeper.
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

// Config holds the dependencies of a Server. BoxID, Circle, Inviter, Sessions, Status, Spaces,
// ClaimGuard and Rejoins are required. So are [MaintenanceConfig.Drills],
// [MaintenanceConfig.Scrubber], [MaintenanceConfig.ExternalPeers] and
// [MaintenanceConfig.FactoryReset].
type Config struct {
	BoxID         ident.BoxID
	Circle        CircleService
	Inviter       BoxInviter
	Sessions      SessionService
	Status        StatusReporter
	Spaces        SpaceOpener
	TrashPurger   trash.Purger
	LanguagePrefs *langpref.Store // nil means preferences stored in Spaces
	ClaimGuard    ClaimGuard
	Rejoins       recoveryui.RejoinManager
	Maintenance   MaintenanceConfig

	// CircleSplits splits the circle in two. If it is nil, the pages for that are disabled.
	CircleSplits *circlesplit.Manager
	// SetupCodeGuard guards the actions that always need the box's setup code: becoming the keeper
	// of a box that was preconfigured for the user, and resetting the keeper's password. If it is
	// nil, nobody may perform them.
	SetupCodeGuard ClaimGuard
	// Handover transfers boxes to other keepers. If it is nil, the pages for that are disabled.
	Handover *handover.Manager
	// ReadOnlyReason returns the reason why the box only shows its files and does nothing else. It
	// is nil if the box is fully operational.
	ReadOnlyReason func() degraded.Reason
	// FirstBoot is the setup that the SD card requests. It is nil if the box has no SD card.
	FirstBoot FirstBootSetup

	// HostNames returns the host names of this box, such as "mill-lane.local", with the preferred
	// name first. In addition, every box answers to redhen.local, localhost and any IP address.
	HostNames func() []string
	// RequiredImageText returns the text, shown with an invitation, that says which redhen image
	// the new box needs. If it is nil or returns "", any image will do.
	RequiredImageText func(*i18n.Translator) string
	// EvictionNode records that a user has read the warning that a box will delete its copy of
	// their files. It also restarts a space of which no box has a copy as an empty one. If it is
	// nil, this server does neither.
	EvictionNode evictionui.RaftNode
	// DiskAdopter finds the disks with an earlier box's data that a box without a keeper may take
	// over. It is nil if there can be no such disks.
	DiskAdopter DiskAdopter
	// Wifi controls the Wi-Fi adapter of the box. It is nil if something else manages the Wi-Fi.
	Wifi wifiui.WifiController
	// CircleMerge merges two circles into one. If it is nil, the pages for that are disabled.
	CircleMerge mergeui.MergeCoordinator
	// DomainManager manages the public domain of the circle. If it is nil, no domain can be set up
	// here.
	DomainManager api.DomainManager
	// FreeDomainRegistrar registers a free domain. If it is nil, only a user who has a provider's token can
	// set up a domain.
	FreeDomainRegistrar domainui.FreeDomainRegistrar
	// Alerts notifies users of problems. If it is nil, the page for that is disabled.
	Alerts *alert.Notifier
	// Organizer holds the calendars and contacts, which apps read too. If it is nil, the Server
	// creates its own.
	Organizer *organizer.Organizer
	// Photos holds the timeline and the thumbnails of photos. If it is nil, the Server creates its
	// own in-memory library.
	Photos *photos.Library
	// Albums manages the albums that users share with each other. If it is nil, the pages for that
	// are disabled.
	Albums *album.Albums
	// Sites configures the pages for websites. They are disabled if [sitesui.Config.Sites] is nil.
	Sites sitesui.Config
	// Thumbnails and Uploads are shared by the whole box, so that their limits apply to the box. If
	// one is nil, the Server creates its own.
	Thumbnails *thumbnail.Generator
	Uploads    *upload.Manager
	// PhotoImport configures the pages for importing photos. They are disabled if
	// [importui.Config.Jobs] is nil.
	PhotoImport importui.Config
	// SiteAccess controls access to the hosted sites, and knows their addresses. If it is nil,
	// sites have no addresses.
	SiteAccess *access.Gate
	// ShareLinks configures share links.
	ShareLinks ShareLinkConfig
	// NearbyBoxes returns the other boxes of the circle that are on this house's network.
	NearbyBoxes func() []ident.BoxID
	// UnclaimedBoxes returns the addresses of the boxes on this house's network that have no keeper
	// yet. It takes at most one second. If it is nil, the Server does not look for such boxes.
	UnclaimedBoxes func(context.Context) []netip.Addr
	Logger         *slog.Logger     // nil disables logging
	Now            func() time.Time // nil means time.Now; its location is the time zone of the pages
	MonotonicNow   func() time.Time // monotonic clock for expiring in-memory state; nil means Now
}

// validate checks that the required fields are set, and fills in defaults for optional ones.
func (c *Config) validate() error {
	if c.BoxID == "" || c.Circle == nil || c.Inviter == nil || c.Sessions == nil || c.Status == nil || c.Spaces == nil || c.ClaimGuard == nil || c.Rejoins == nil || c.Maintenance.Drills == nil || c.Maintenance.Scrubber == nil || c.Maintenance.ExternalPeers == nil || c.Maintenance.FactoryReset == nil {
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

// Server serves the web UI. It is safe for concurrent use.
type Server struct {
	cfg           Config
	renderer      *page.Renderer
	mux           *http.ServeMux
	routePatterns []string // the patterns of all routes
	joinTracker   *joinTracker
	// qrDecodeSlot is a semaphore that lets one photo of a QR code be decoded at a time.
	qrDecodeSlot chan struct{}

	filePages     *filesui.Pages
	photoPages    *photosui.Pages
	albumPages    *albumsui.Pages // may be nil
	sitePages     *sitesui.Pages  // may be nil
	evictionPages *evictionui.Pages
	connectPages  *connectui.Pages
	splitPages    *splitui.Pages    // nil if circle splits are disabled
	handoverPages *handoverui.Pages // nil if handovers are disabled
	shortLinks    *shortLinkStore
	failedLogins  *failedLoginTracker

	pendingLogins *pendingLoginStore
	recentFiles   *recent.Cache[recent.Files]
	recentPhotos  *recent.Cache[photosui.PhotoSummary]
}

var _ http.Handler = (*Server)(nil)

// New returns a Server. An attempt to join a circle makes progress only while Run is running.
func New(cfg Config) (*Server, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, mux: http.NewServeMux(), joinTracker: newJoinTracker(), qrDecodeSlot: make(chan struct{}, 1), shortLinks: newShortLinkStore(cfg.MonotonicNow), failedLogins: newFailedLoginTracker(cfg.Now), pendingLogins: newPendingLoginStore(cfg.MonotonicNow)}
	s.filePages = filesui.New(filesui.Config{Spaces: cfg.Spaces, Accounts: cfg.Circle, Status: cfg.Status, Trash: cfg.TrashPurger, Albums: cfg.Albums, Sites: cfg.Sites.Sites, MonotonicNow: cfg.MonotonicNow, Thumbnails: cfg.Thumbnails, Uploads: cfg.Uploads})
	s.photoPages = &photosui.Pages{Library: cfg.Photos, Spaces: cfg.Spaces, Files: s.filePages}
	if cfg.Albums != nil {
		s.photoPages.Albums, s.photoPages.Reactions = cfg.Albums, album.NewReactionStore(*cfg.Albums, cfg.MonotonicNow)
		s.albumPages = albumsui.New(s.photoPages, cfg.MonotonicNow)
	}
	s.evictionPages = &evictionui.Pages{Node: cfg.EvictionNode, Status: cfg.Status, Files: s.filePages}
	s.connectPages = &connectui.Pages{
		AppPasswords: cfg.Circle, Accounts: cfg.Circle, LoginFlows: cfg.Sessions, Status: cfg.Status,
		PublicDomain: s.workingPublicDomain, LANBaseURL: func(q *page.Request) string { return (&request{s, q}).localBaseURL() },
	}
	s.recentFiles, s.recentPhotos = recent.NewFilesCache(cfg.MonotonicNow), recent.NewCache[photosui.PhotoSummary](cfg.MonotonicNow, 0, 4) // the photo cache has a maximum age of 0, because the photo library knows when it has to reload
	var err error
	s.renderer, err = page.New(page.Config{
		BoxID: cfg.BoxID, Circle: cfg.Circle, HostNames: cfg.HostNames, LookupSession: s.sessionFromCookie, PublicDomain: s.publicDomain, Logger: cfg.Logger, Now: cfg.Now, MonotonicNow: cfg.MonotonicNow, Languages: i18n.Languages(),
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

// Run runs the jobs that outlast a request, until ctx is done. It always returns nil.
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

	// These routes set up a box that has no keeper, take over a preconfigured box, and reset a
	// forgotten password.
	s.routePublic("GET /live/start", (*request).handleLiveSetup)
	s.routePublic("GET /receive", (*request).handleReceiveGiftPage)
	s.routePublic("POST /receive", (*request).handleReceiveGift)
	s.routePublic("GET /reset", (*request).handleKeeperPasswordResetPage)
	s.routePublic("POST /reset", (*request).handleKeeperPasswordReset)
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
	s.routeAuthenticated("POST /me/card", (*request).handleEmergencyCardOfferAnswer)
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
	s.mountAuthenticated((&recoveryui.Pages{LossManager: s.cfg.Circle, Rejoin: s.cfg.Rejoins, Status: s.cfg.Status}).Routes())
	s.mountHandover()
	s.mountAuthenticated((&giftui.Pages{Preparer: s.cfg.Circle, Tickets: s.cfg.Inviter, Flasher: s.cfg.Maintenance.CardWriter, DescribeRequiredImage: s.cfg.RequiredImageText}).Routes())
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
	if s.cfg.EvictionNode != nil {
		s.mountAuthenticated(s.evictionPages.Routes())
	}
	if s.cfg.DomainManager != nil {
		s.mountAuthenticated((&domainui.Pages{DomainManager: s.cfg.DomainManager, Registrar: s.cfg.FreeDomainRegistrar, KeeperKeys: s.cfg.Circle}).Routes())
	}
	s.mountAuthenticated((&quotaui.Pages{Circle: s.cfg.Circle, Status: s.cfg.Status}).Routes())
	c := &maintenanceui.Pages{
		Drills: s.cfg.Maintenance.Drills, Scrubber: s.cfg.Maintenance.Scrubber, Retirer: s.cfg.Circle, Updater: s.cfg.Maintenance.Updates, Disks: s.cfg.Maintenance.Disks,
		ExternalPeers: s.cfg.Maintenance.ExternalPeers, NearbyBoxes: s.cfg.Status, BoxSettings: s.cfg.Circle, Status: s.cfg.Status, ConsentsToDrills: s.participatesInDrills,
		Resetter: s.cfg.Maintenance.FactoryReset, RecordBackupRestore: s.cfg.Maintenance.RecordBackupRestore, ClaimGuard: s.cfg.ClaimGuard, Authenticator: s.cfg.Sessions,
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

// mountAuthenticated registers the routes of another package. They all require a login.
func (s *Server) mountAuthenticated(routes map[string]page.Handler) {
	for pattern, fn := range routes {
		s.routeAuthenticatedPage(pattern, fn)
	}
}

// participatesInDrills reports whether this box takes part in drills, in which one house simulates
// an outage.
func (s *Server) participatesInDrills() bool {
	settings, err := s.cfg.Circle.BoxSettings()
	return err == nil && !settings.NoDrills
}

// wifiHandler wraps a handler of the Wi-Fi pages. The result responds with 404 if the box does not
// manage a Wi-Fi adapter.
func wifiHandler(fn func(*wifiui.Pages, *page.Request) error) pageHandler {
	return func(q *request) error {
		if q.cfg.Wifi == nil {
			return q.renderNotFound()
		}
		return fn(&wifiui.Pages{Wifi: q.cfg.Wifi, ClaimGuard: q.cfg.ClaimGuard}, q.Request)
	}
}
