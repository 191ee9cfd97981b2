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

// Circle is what people decide; *circle.Circle does it.
type Circle interface {
	Founder
	People
	connectui.Devices
	recoveryui.Losses
	maintenanceui.Leaving
	giftui.Giver
	Invites
	Wishes
}

// Founder brings a fresh box into a circle, and others to it.
type Founder interface {
	Claimed() bool
	Left() bool
	Roster() *roster.State
	Found(ctx context.Context, name string, place circle.Place, keeper circle.Person) error
	Join(ctx context.Context, ticket string, place circle.Place, keeper circle.Person, progress func(pair.Progress)) error
	// Peek tells where an invite leads, and asks for nothing.
	Peek(ctx context.Context, ticket string) (pair.Seen, error)
	InviteBox(ttl time.Duration) (ticket.Ticket, error)
	// Unreceived reports whether the box is a gift that waits for its keeper; Receive is by the keeper.
	Unreceived() bool
	Receive(ctx context.Context, keeper circle.Person) error
}

// People are the accounts of the circle.
type People interface {
	Accounts() ([]circlestate.Account, error)
	Account(login string) (circlestate.Account, error)
	FreeLogin(person string) string
	SetPassword(ctx context.Context, login, old, password string) error
	// EndSessions logs a person out of every browser.
	EndSessions(ctx context.Context, login string) error
	RemovePasskey(ctx context.Context, id ident.AccountID, key []byte) error
	InviteAccount(ctx context.Context, by ident.AccountID, login, fullName string) (circle.Invitation, error)
	// Invited returns what an invitation says, false when it does not hold; zero: unknown here.
	Invited(code string) (circlestate.Invite, bool)
	// Apart reports whether this box may not have heard yet what others know.
	Apart() bool
	UseInvite(ctx context.Context, code string, p circle.Person) (circlestate.Account, error)
	RemoveAccount(ctx context.Context, login string) error
}

// Invites are invitations to people that hold, and the help that a keeper gives.
type Invites interface {
	Invitations() ([]circlestate.Invite, error)
	Uninvite(ctx context.Context, hash [32]byte, by ident.AccountID) error
	// HelpWithPassword sets a new password by a code.
	HelpWithPassword(ctx context.Context, code, password string) (circlestate.Account, error)
}

// Wishes are what a keeper decides about this box, and a person about their files.
type Wishes interface {
	BoxWishes() (circlestate.BoxSettings, error)
	Wish(ctx context.Context, by ident.AccountID, change func(*circlestate.BoxSettings)) error
	// Rename gives this box and its house other names; see circle.Circle.
	Rename(ctx context.Context, by ident.AccountID, house, box string) error
	Copies(login string) (int, error)
	SetCopies(ctx context.Context, login string, n int) error
}

// Desk is where boxes wait that want to join; *pair.Desk does it.
type Desk interface {
	Pending() []pair.Pending
	Tickets() []pair.Issued
	Approve(ctx context.Context, box ident.BoxID) error
	Reject(box ident.BoxID) error
	Revoke(ticket string) error
}

// Sessions know who somebody is; *account.Accounts does it.
type Sessions interface {
	Login(ctx context.Context, name, password string) (token string, s account.Session, err error)
	Verify(token string) (account.Session, error)
	Renew(token string) (string, account.Session, error)
	// Logout ends a session; false: at other boxes only when they are in reach.
	Logout(ctx context.Context, token string) (everywhere bool)
	// Bind gives a session for a browser, which shows it at one host name alone.
	Bind(token, host string) (string, account.Session, error)
	// Issue logs somebody in who proved otherwise who they are.
	Issue(id ident.AccountID) (token string, s account.Session, err error)
	Codes
	connectui.Knocks
}

// Reports answer whether everything is safe; *status.Watch does it.
type Reports interface {
	Report(ctx context.Context) (status.Report, error)
	DiaryFor(reader ident.AccountID, in *i18n.Words, limit int) ([]status.Line, error)
	RoomMade(whose ident.AccountID, in *i18n.Words, limit int) ([]status.Line, error)
	maintenanceui.Neighbours
}

// Spaces finds the spaces that an account may see.
type Spaces interface {
	// Names returns their names; that of the account's own space is the login name.
	Names(ctx context.Context, account ident.AccountID) ([]string, error)
	// Space returns the account's view of one, space.ErrNotFound when it has none of that name.
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// Claim guards a fresh box; *Rule does it.
type Claim interface {
	// NeedsCode reports whether somebody at this address must know the code.
	NeedsCode(from netip.Addr) bool
	// Check returns nil when the box may be claimed from this address with this code, else
	// ErrCode, ErrClosed or *account.SlowError.
	Check(from netip.Addr, code string) error
}

// Care is what people do for the circle and the box; see package care.
type Care struct {
	Restored  func(context.Context) error // records a restore from an old copy
	Drills    maintenanceui.Drills
	Scrubber  maintenanceui.Scrubber
	Updates   maintenanceui.Updates   // nil: the box has no slots
	Disks     maintenanceui.DataDisks // nil: the same
	Strangers maintenanceui.Strangers
	Anew      maintenanceui.Anew
	Bakery    giftui.Bakery // nil: the box writes no cards
}

// FoundDisks are disks with the data of a box that ran from another card.
type FoundDisks interface {
	Found() []datadisk.Target
	// GoOn has this box be that one, after a restart.
	GoOn(device string) (datadisk.Target, error)
}

// Start is what the card of the box asks for, and how far that is; *firstboot.Start does it.
type Start interface {
	State() firstboot.State
	Changed() <-chan struct{}
	// Received forgets the code of the gift card.
	Received()
	// Keeper and Reset are the login name of this box's keeper, and a new password for it.
	Keeper() (string, error)
	Reset(ctx context.Context, password string) error
}

var (
	_ Start    = (*firstboot.Start)(nil)
	_ Circle   = (*circle.Circle)(nil)
	_ Desk     = (*pair.Desk)(nil)
	_ Sessions = (*account.Accounts)(nil)
	_ Reports  = (*status.Watch)(nil)
)

// Config is what the pages stand on. All but the last group is needed.
type Config struct {
	Box      ident.BoxID
	Circle   Circle
	Desk     Desk
	Sessions Sessions
	Status   Reports
	Spaces   Spaces
	Trash    trash.Trash
	Tongues  *langpref.Tongues // nil: those of Spaces
	Claim    Claim
	Returns  recoveryui.Returns
	Care     Care

	// Partings is how the circle becomes two; nil: there are no pages for that.
	Partings *circlesplit.Partings
	// Proof guards what needs the code always: to receive a gift, and a new password; nil: nobody may.
	Proof Claim
	// Torch gives boxes other keepers; nil: there are no pages for that.
	Torch *handover.Torch
	// OnlyShows says why the box does nothing but show its files; nil: it does all.
	OnlyShows func() degraded.Reason
	// Start is what the card asks for; nil: there is no card.
	Start Start

	// Names are the host names of this box, such as "mill-lane.local", the best one
	// first; redhen.local, localhost and all IP addresses are names of every box.
	Names func() []string
	// Image says with an invite which redhen the new box is to have; nil, or empty: any.
	Image func(*i18n.Words) string
	// Copies notes that a notice was read, and has lost spaces begin anew; nil: neither happens here.
	Copies evictionui.Node
	// Found are the disks that a fresh box may go on with; nil: there can be none.
	Found FoundDisks
	// Wifi is the radio of the box; nil: somebody else looks after it.
	Wifi wifiui.Air
	// Marriage makes one circle of two; nil: there are no pages for that.
	Marriage mergeui.Registry
	// Naming is the public name of the circle; nil: it cannot have one here.
	Naming api.Naming
	// FreeName gets a free one; nil: only somebody with a token can.
	FreeName domainui.Free
	// Alarm tells people of trouble; nil: there is no page for that.
	Alarm *alert.Alarm
	// Organizer has the calendars and contacts, which apps read too; nil: one of the pages' own.
	Organizer *organizer.Organizer
	// Photos has the order and the prints of photos; nil: a Library of the pages' own, in memory.
	Photos *photos.Library
	// Albums are what people show each other; nil: there are no pages for that.
	Albums *album.Albums
	// Sites is for websites; without Sites in it there are no pages for them.
	Sites sitesui.Config
	// Previews and Uploads are those of the whole box, so that their bounds hold for it; nil: the pages' own.
	Previews *thumbnail.Maker
	Uploads  *upload.Uploads
	// Bring is for bringing photos in; without a Porter there are no pages for that.
	Bring importui.Config
	// Gate stands before the sites, and knows their addresses; nil: they have none.
	Gate *access.Gate
	// Outside is for links.
	Outside Outside
	// Near are the other boxes of the circle on the network of this house.
	Near func() []ident.BoxID
	// Fresh are the addresses of boxes on the network of this house that belong to nobody
	// yet; it takes a second at most. nil: none are looked for.
	Fresh  func(context.Context) []netip.Addr
	Logger *slog.Logger     // nil: none
	Now    func() time.Time // nil: time.Now; its location is that of the times on the pages
	Ran    func() time.Time // with a monotonic reading, by which things in memory end; nil: Now
}

func (c *Config) validate() error {
	if c.Box == "" || c.Circle == nil || c.Desk == nil || c.Sessions == nil || c.Status == nil || c.Spaces == nil || c.Claim == nil || c.Returns == nil || c.Care.Drills == nil || c.Care.Scrubber == nil || c.Care.Strangers == nil || c.Care.Anew == nil {
		return errors.New("web: incomplete config")
	}
	if c.Names == nil {
		c.Names = func() []string { return nil }
	}
	if c.Image == nil {
		c.Image = func(*i18n.Words) string { return "" }
	}
	if c.Near == nil {
		c.Near = func() []ident.BoxID { return nil }
	}
	if c.Fresh == nil {
		c.Fresh = func(context.Context) []netip.Addr { return nil }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Ran == nil {
		c.Ran = c.Now
	}
	if c.Organizer == nil {
		c.Organizer = organizer.New()
	}
	if c.Photos == nil {
		c.Photos = photos.New(photos.Config{Now: c.Now})
	}
	if c.Tongues == nil {
		c.Tongues = langpref.New(c.Spaces, c.Ran)
	}
	return nil
}

// Server serves the pages. It is safe for concurrent use.
type Server struct {
	cfg      Config
	site     *page.Site
	mux      *http.ServeMux
	patterns []string // of all routes
	join     *joining
	photo    chan struct{}

	files   *filesui.Pages
	gallery *photosui.Pages
	albums  *albumsui.Pages // may be nil
	sites   *sitesui.Pages  // may be nil
	going   *evictionui.Pages
	connect *connectui.Pages
	parting *splitui.Pages    // nil without Partings
	keepers *handoverui.Pages // nil without a Torch
	shorts  *shorts
	guesses *guesses

	arrivals  *arrivals
	newFiles  *recent.Reader[recent.Files]
	newPhotos *recent.Reader[photosui.Glance]
}

var _ http.Handler = (*Server)(nil)

// New returns a Server. Joining another circle goes on only while Run does.
func New(cfg Config) (*Server, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, mux: http.NewServeMux(), join: newJoining(), photo: make(chan struct{}, 1), shorts: newShorts(cfg.Ran), guesses: newGuesses(cfg.Now), arrivals: newArrivals(cfg.Ran)}
	s.files = filesui.New(filesui.Config{Spaces: cfg.Spaces, People: cfg.Circle, Status: cfg.Status, Trash: cfg.Trash, Albums: cfg.Albums, Sites: cfg.Sites.Sites, Ran: cfg.Ran, Previews: cfg.Previews, Uploads: cfg.Uploads})
	s.gallery = &photosui.Pages{Library: cfg.Photos, Spaces: cfg.Spaces, Files: s.files}
	if cfg.Albums != nil {
		s.gallery.Albums, s.gallery.Talk = cfg.Albums, album.NewTalk(*cfg.Albums, cfg.Ran)
		s.albums = albumsui.New(s.gallery, cfg.Ran)
	}
	s.going = &evictionui.Pages{Node: cfg.Copies, Status: cfg.Status, Files: s.files}
	s.connect = &connectui.Pages{
		Devices: cfg.Circle, People: cfg.Circle, Knocks: cfg.Sessions, Status: cfg.Status,
		World: s.worldName, Near: func(q *page.Request) string { return (&request{s, q}).near() },
	}
	s.newFiles, s.newPhotos = recent.NewFiles(cfg.Ran), recent.New[photosui.Glance](cfg.Ran, 0, 4) // the library knows when it has to read
	var err error
	s.site, err = page.New(page.Config{
		Box: cfg.Box, Circle: cfg.Circle, Names: cfg.Names, Session: s.session, Domain: s.domain, Logger: cfg.Logger, Now: cfg.Now, Ran: cfg.Ran, Languages: i18n.All(),
		OnlyShows: cfg.OnlyShows,
	}, allTemplates()...)
	if err != nil {
		return nil, err
	}
	s.routes()
	return s, nil
}

func allTemplates() []fs.FS {
	return []fs.FS{templates, filesui.Templates, photosui.Templates, albumsui.Templates, sitesui.Templates, calendarui.Templates, connectui.Templates, recoveryui.Templates, handoverui.Templates, evictionui.Templates, splitui.Templates, mergeui.Templates, maintenanceui.Templates, quotaui.Templates, giftui.Templates, linksui.Templates, guestui.Templates, siteloginui.Templates, importui.Templates, domainui.Templates, alertui.Templates, wifiui.Templates}
}

// Run works off what takes longer than a request, until ctx ends; it returns nil.
func (s *Server) Run(ctx context.Context) error {
	defer s.files.Close()
	var errands sync.WaitGroup
	defer errands.Wait()
	errands.Go(func() { s.site.Run(ctx) })
	for {
		select {
		case <-ctx.Done():
			return nil
		case a := <-s.join.start:
			s.runJoin(ctx, a)
		}
	}
}

func (s *Server) routes() {
	s.open("GET /wifi", air((*wifiui.Pages).Show))
	s.open("POST /wifi", air((*wifiui.Pages).Change))
	s.open("GET /manifest.webmanifest", func(q *request) error { return q.Manifest() })
	s.mux.Handle("GET /static/{hash}/{name}", http.HandlerFunc(s.site.Static))

	// A fresh box, a gift, and a forgotten password.
	s.open("GET /live/start", (*request).liveStart)
	s.open("GET /receive", (*request).receivePage)
	s.open("POST /receive", (*request).receive)
	s.open("GET /reset", (*request).presencePage)
	s.open("POST /reset", (*request).presence)
	s.open("GET /claim", (*request).claimPage)
	s.open("POST /claim", (*request).claim)
	s.open("GET /found", (*request).foundPage)
	s.open("POST /found", (*request).goOn)
	s.open("GET /p", (*request).joinPage)
	s.open("POST /p/photo", (*request).joinPhoto)
	s.open("POST /p/look", (*request).peek)
	s.open("POST /join", (*request).startJoin)
	s.open("POST /join/stop", (*request).stopJoin)
	s.open("GET /joining", (*request).joiningPage)
	s.open("GET /live/joining", (*request).liveJoining)

	s.open("GET /arrive/{code}", (*request).arrivePage)
	s.open("POST /arrive/{code}", (*request).arriveByCode)
	s.open("GET /login", (*request).loginPage)
	s.open("POST /login", (*request).login)
	s.open("POST /logout", (*request).logout)
	s.open("GET /welcome/{code}", (*request).welcomePage)
	s.open("POST /welcome/{code}", deciding((*request).welcome))
	s.open("GET /enter/{code}", (*request).enterPage)
	s.open("POST /enter/{code}", (*request).enterByCode)
	s.open("GET /c/{short}", (*request).shortly)
	s.open("GET /forgot", (*request).forgotPage)
	s.open("GET /reset/{code}", (*request).resetPage)
	s.open("POST /reset/{code}", deciding((*request).reset))

	s.open("GET /{$}", (*request).front)
	s.member("GET /live/home", (*request).liveHome)
	s.member("GET /live/home/things", (*request).liveThings)
	s.mount(s.files.Routes())
	s.mount(s.gallery.Routes())
	if s.albums != nil {
		s.mount(s.albums.Routes())
	}
	s.mount((&calendarui.Pages{Spaces: s.cfg.Spaces, Organizer: s.cfg.Organizer}).Routes())

	s.member("GET /circle", (*request).circlePage)
	s.member("GET /live/circle", (*request).liveCircle)
	s.member("GET /circle/help", (*request).helpPage)
	s.member("POST /circle/help", (*request).help)
	s.member("GET /circle/help/{id}", (*request).helpLinkPage)
	s.member("GET /circle/end", (*request).endPage)
	s.member("POST /circle/end", (*request).end)
	s.member("POST /circle/uninvite", deciding((*request).uninvite))
	s.member("GET /invite/box", (*request).inviteBoxPage)
	s.member("POST /invite/box", (*request).inviteBox)
	s.member("GET /invite/box/{id}", (*request).ticketPage)
	s.member("POST /invite/box/answer", deciding((*request).answerBox))
	s.member("POST /invite/box/revoke", (*request).revokeTicket)
	s.member("GET /live/waiting", (*request).liveWaiting)
	s.member("GET /invite/person", (*request).invitePersonPage)
	s.member("POST /invite/person", deciding((*request).invitePerson))
	s.member("GET /invite/person/{id}", (*request).invitationPage)

	s.member("GET /me", (*request).mePage)
	s.member("GET /me/card", (*request).cardPage)
	s.member("POST /me/card", (*request).answerOffer)
	s.member("POST /me/password", deciding((*request).changePassword))
	s.mount(s.connect.Routes())
	s.member("POST /me/elsewhere", deciding((*request).logOutElsewhere))
	s.member("POST /me/another", (*request).another)
	s.member("GET /me/another/{id}", (*request).anotherPage)
	s.open("POST /language", (*request).speakHere)
	s.member("POST /me/language", deciding((*request).speak))
	s.member("POST /me/copies", deciding((*request).setCopies))
	s.member("GET /box", (*request).boxPage)
	s.member("POST /box", deciding((*request).wishes))
	s.member("POST /box/names", deciding((*request).rename))
	s.mount((&recoveryui.Pages{Losses: s.cfg.Circle, Returns: s.cfg.Returns, Status: s.cfg.Status}).Routes())
	s.mountKeepers()
	s.mount((&giftui.Pages{Giver: s.cfg.Circle, Desk: s.cfg.Desk, Bakery: s.cfg.Care.Bakery, Image: s.cfg.Image}).Routes())
	s.mountLinks()
	s.mountSites()
	if s.cfg.Gate != nil {
		visit := func(q *request) error { return siteloginui.Visit(s.cfg.Gate, q.Request) }
		s.open("GET "+access.VisitPath, visit)
		s.open("POST "+access.VisitPath, visit)
	}
	if s.cfg.Bring.Porter != nil {
		s.mount((&importui.Pages{Config: s.cfg.Bring, Spaces: s.cfg.Spaces, People: s.cfg.Circle, Status: s.cfg.Status}).Routes())
	}
	if s.cfg.Alarm != nil {
		s.mount((&alertui.Pages{Alarm: s.cfg.Alarm, People: s.cfg.Circle}).Routes())
	}
	if s.cfg.Marriage != nil {
		s.mount((&mergeui.Pages{Registry: s.cfg.Marriage}).Routes())
	}
	if s.cfg.Copies != nil {
		s.mount(s.going.Routes())
	}
	if s.cfg.Naming != nil {
		s.mount((&domainui.Pages{Naming: s.cfg.Naming, Free: s.cfg.FreeName, Keepers: s.cfg.Circle}).Routes())
	}
	s.mount((&quotaui.Pages{Circle: s.cfg.Circle, Status: s.cfg.Status}).Routes())
	c := &maintenanceui.Pages{
		Drills: s.cfg.Care.Drills, Scrubber: s.cfg.Care.Scrubber, Leaving: s.cfg.Circle, Updates: s.cfg.Care.Updates, Disks: s.cfg.Care.Disks,
		Strangers: s.cfg.Care.Strangers, Near: s.cfg.Status, Wishes: s.cfg.Circle, Status: s.cfg.Status, Consents: s.consents,
		Anew: s.cfg.Care.Anew, Restored: s.cfg.Care.Restored, Claim: s.cfg.Claim, Sessions: s.cfg.Sessions,
	}
	s.mount(c.Routes())
	if s.cfg.Partings != nil {
		s.parting = &splitui.Pages{Partings: s.cfg.Partings, Passwords: s.cfg.Sessions, Anew: c.Erase}
		s.mount(s.parting.Routes())
	}
	for pattern, fn := range c.Open() {
		s.open(pattern, func(q *request) error { return fn(q.Request) })
	}
	s.open("/", (*request).nothingHere)
}

// mount serves the pages of another package to people who are logged in.
func (s *Server) mount(routes map[string]page.Handler) {
	for pattern, fn := range routes {
		s.members(pattern, fn)
	}
}

// consents reports whether this box takes part in fire drills.
func (s *Server) consents() bool {
	wishes, err := s.cfg.Circle.BoxWishes()
	return err == nil && !wishes.NoDrills
}

// air serves a page about the radio, where there is one to look after.
func air(fn func(*wifiui.Pages, *page.Request) error) handler {
	return func(q *request) error {
		if q.cfg.Wifi == nil {
			return q.nothingHere()
		}
		return fn(&wifiui.Pages{Air: q.cfg.Wifi, Claim: q.cfg.Claim}, q.Request)
	}
}
