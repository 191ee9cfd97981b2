// Package web serves the web UI of a box. The pages are plain HTML over plain HTTP, and work in any
// browser with or without JavaScript.
//
// The package only translates between users and the packages that do the work, which it knows
// through the interfaces in services.go. It serves setup, login, the home page, and the pages of
// the circle and the account. All other pages come from features, which the caller
// passes in as [page.Routes]. The package imports no feature, and works with any subset of them.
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
	"crypto/rand"
	"embed"
	"io/fs"
	"net/http"
	"sync"

	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/recent"
	"redhen/appliance/frontend/web/wifiui"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

//go:embed templates
var templates embed.FS

// Server serves the web UI. It is safe for concurrent use.
type Server struct {
	cfg           Config
	featureRoutes featureRoutes
	renderer      *page.Renderer
	mux           *http.ServeMux
	routeAccess   map[string]string // by pattern
	joinTracker   *joinTracker
	reachToken    string // identifies this process to its own login pages

	shortLinks   *shortLinkStore
	failedLogins *failedLoginTracker
	freeSpace    freeSpaceCache

	pendingLogins *pendingLoginStore
	recentFiles   *recent.Cache[recent.Files]
	rootFolders   *recent.Cache[recent.Files] // without the newest files
	recentPhotos  *recent.Cache[page.HomePhotos]
}

var _ http.Handler = (*Server)(nil)

// New returns a Server. An attempt to join a circle makes progress only while Run is running.
func New(cfg Config, features ...page.Routes) (*Server, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, featureRoutes: features, mux: http.NewServeMux(), joinTracker: newJoinTracker(), shortLinks: newShortLinkStore(cfg.MonotonicNow), failedLogins: newFailedLoginTracker(cfg.Now), pendingLogins: newPendingLoginStore(cfg.MonotonicNow)}
	s.rootFolders = recent.NewFilesCache(cfg.MonotonicNow)
	s.recentFiles, s.recentPhotos = recent.NewFilesCache(cfg.MonotonicNow), recent.NewCache[page.HomePhotos](cfg.MonotonicNow, 0, 4) // the photo cache has a maximum age of 0, because the photo library knows when it has to reload
	s.routeAccess, s.reachToken = map[string]string{}, rand.Text()
	folders := []fs.FS{templates, wifiui.Templates}
	for _, r := range s.featureRoutes {
		s.registerRouteGroup(r)
		if r.Templates != nil {
			folders = append(folders, r.Templates)
		}
	}
	var err error
	s.renderer, err = page.New(page.Config{
		BoxID: cfg.BoxID, Circle: cfg.Circle, HostNames: cfg.HostNames, LookupSession: s.sessionFromCookie, PublicDomain: s.workingHost, Logger: cfg.Logger, Now: cfg.Now, MonotonicNow: cfg.MonotonicNow, Languages: i18n.Languages(),
		HasPasskey: s.hasPasskey, UseConfirmation: cfg.SessionService.UseConfirmation,
		Operations: cfg.Operations, Login: cfg.SessionService.Login, DegradedReason: cfg.ReadOnlyReason, HasUnreadActivity: s.featureRoutes.hasUnread, UserNames: s.userDisplayNames,
		TakeoverSigners: cfg.CircleRecords.TakeoverSigners,
		Sidebar:         s.sidebar, CollectParts: s.featureRoutes.parts,
		MayOpen:             s.mayOpen,
		DescribeOtherHouses: s.describeOtherHouses,
		IsPartitioned:       cfg.CircleRecords.Partitioned, IsCatchingUp: cfg.IsCatchingUp, IsPagePath: s.hasPage,
		IsRestorePaused: func(ctx context.Context) bool {
			r, err := cfg.StatusReporter.BriefReport(ctx)
			return err == nil && r.Restore != nil && r.Restore.IsPaused
		},
		FindLostNodes: func(ctx context.Context) map[[16]byte]bool {
			r, _ := cfg.StatusReporter.BriefReport(ctx) // without a report, no file is known to be lost
			return r.LostNodes()
		},
	}, folders...)
	if err != nil {
		return nil, err
	}
	if gallery := s.featureRoutes.gallery(); gallery != nil {
		render := func(r *page.Request, photos page.HomePhotos) error { return (&request{s, r}).renderHome(&photos) }
		gallery.AttachHome(render, s.recentPhotos.InvalidateUser)
	}
	s.registerRoutes()
	return s, nil
}

// Run runs the jobs that outlast a request, until ctx is done. It always returns nil.
func (s *Server) Run(ctx context.Context) error {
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

// ExplainErrorTo is [page.Renderer.ExplainErrorTo].
func (s *Server) ExplainErrorTo(user ident.AccountID, tr *i18n.Translator, err error) (text string, ok bool) {
	return s.renderer.ExplainErrorTo(user, tr, err)
}
