package eviction

import (
	"cmp"
	"context"
	"embed"
	"net/http"
	"slices"
	"time"

	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Templates holds the HTML templates of this package.
//
//go:embed templates
var Templates embed.FS

// RaftNode proposes changes to the circle's replicated state, and restarts a space of which no box
// has a copy as an empty one.
type RaftNode interface {
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	ResetLostSpace(ctx context.Context, space ident.ShardID) error
}

var _ RaftNode = (*raftnode.Node)(nil)

// Pages serves the download of the spaces whose copy a box is about to delete, and the page for a
// space of which no box has a copy.
type Pages struct {
	Node           RaftNode
	StatusReporter status.Reporter
	FilePages      *filesui.Pages
}

// downloadAllPath is the URL path that downloads all of a user's spaces whose copy a box is about
// to delete.
const downloadAllPath = "/going/zip"

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	return page.Routes{Templates: Templates, Cards: page.Cards{page.CardsCircle: actionCards}, OnHomePage: p.markEvictionNoticesRead, HostingNotice: describeUserEvictions, Authenticated: map[string]page.Handler{
		"GET " + downloadAllPath: p.handleDownloadAll,
		"GET /lost/{space}":      p.handleLostSpacePage,
		"POST /lost/{space}":     page.WithCommitTimeout(p.handleResetSpace),
	}}
}

// spacesPendingEviction returns the user's spaces whose copy a box is about to delete, with the
// user's personal space first.
func spacesPendingEviction(r status.Report, login string) []status.Space {
	list := slices.DeleteFunc(slices.Clone(r.Spaces), func(s status.Space) bool { return len(s.PendingEvictions) == 0 || !s.HasMember(login) })
	if i := slices.IndexFunc(list, func(s status.Space) bool { return s.Name == login }); i > 0 {
		list[0], list[i] = list[i], list[0]
	}
	return list
}

// markNoticeReadTimeout is how long the home page waits for the circle to record that the user has
// read the warning that a box will delete its copy of their files.
const markNoticeReadTimeout = 2 * time.Second

// markEvictionNoticesRead records that the current user has read the warnings that boxes will delete their
// copies of the user's spaces, because the home page is about to show those warnings. That starts
// the notice period after which each copy is deleted. A warning stays unread if the page is only
// prefetched, or if the circle cannot commit the change.
func (p *Pages) markEvictionNoticesRead(q *page.Request, r status.Report) {
	if q.R.Method != http.MethodGet || q.R.Header.Get("Sec-Purpose") != "" {
		return
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), markNoticeReadTimeout)
	defer cancel()
	marked := map[ident.BoxID]bool{}
	for _, s := range spacesPendingEviction(r, q.UserSession.LoginName) {
		for _, g := range s.PendingEvictions {
			if s.OwnerID != q.UserSession.Account || g.NoticeRead || g.EarliestDeadline.IsZero() || marked[g.Box] {
				continue
			}
			marked[g.Box] = true
			if _, err := p.Node.ProposeCommand(ctx, circlestate.Command{MarkEvictionNoticeRead: &circlestate.MarkEvictionNoticeRead{Box: g.Box, Account: s.OwnerID}}); err != nil {
				q.Logger.Info("cannot start eviction notice period", "box", g.Box.Short(), "err", err)
				return
			}
		}
	}
}

// handleDownloadAll sends, as one ZIP archive, all of the user's spaces whose copy a box is about
// to delete.
func (p *Pages) handleDownloadAll(q *page.Request) error {
	r, err := p.StatusReporter.Report(q.R.Context())
	if err != nil {
		return err
	}
	var parts []filesui.ZipSpace
	for _, s := range spacesPendingEviction(r, q.UserSession.LoginName) {
		if !s.IsBucket { // the card of a bucket says how to copy it
			parts = append(parts, filesui.ZipSpace{Space: s.Name, Folder: cmp.Or(s.PrivateTitleFor(q.UserSession.LoginName), s.Name)})
		}
	}
	if len(parts) == 0 { // no deletion is pending any more since the page was shown; send the user's personal space
		parts = []filesui.ZipSpace{{Space: q.UserSession.LoginName, Folder: q.UserSession.LoginName}}
	}
	return p.FilePages.SendSpacesAsZip(q, q.UserSession.LoginName, parts)
}
