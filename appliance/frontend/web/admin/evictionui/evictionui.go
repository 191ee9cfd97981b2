// Package evictionui informs users about pending evictions and lost spaces. A space is a tree of
// files, such as a user's own files or an album. An eviction removes a box's copy of a space after
// a notice period, because the box's keeper no longer wants to store it. A space is lost if no box
// has a copy.
//
// The package provides the cards on the home page, a download of all affected spaces, and the page
// on which an owner resets a lost space.
package evictionui

import (
	"cmp"
	"context"
	"embed"
	"net/http"
	"slices"
	"time"

	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/filesui"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Templates holds the HTML templates of this package.
//
//go:embed templates
var Templates embed.FS

// RaftNode proposes changes to the circle state and resets lost spaces.
type RaftNode interface {
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	ResetLostSpace(ctx context.Context, space ident.ShardID) error
}

// StatusReporter reports where the copies of each space are. [status.Monitor] implements it.
type StatusReporter interface {
	Report(ctx context.Context) (status.Report, error)
}

var _ RaftNode = (*raftnode.Node)(nil)

// Pages serves the download of spaces with pending evictions, and the page of a lost space.
type Pages struct {
	Node   RaftNode
	Status StatusReporter
	Files  *filesui.Pages
}

// downloadAllPath is the URL path that downloads all of a user's spaces with a pending eviction.
const downloadAllPath = "/going/zip"

// Routes returns the handlers that require a logged-in user, keyed by route pattern.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET " + downloadAllPath: p.handleDownloadAll,
		"GET /lost/{space}":      p.handleLostSpacePage,
		"POST /lost/{space}":     page.WithCommitTimeout(p.handleResetSpace),
	}
}

// spacesPendingEviction returns the user's spaces that have a pending eviction, with the user's
// personal space first.
func spacesPendingEviction(r status.Report, login string) []status.Space {
	list := slices.DeleteFunc(slices.Clone(r.Spaces), func(s status.Space) bool { return len(s.Evictions) == 0 || !s.HasMember(login) })
	if i := slices.IndexFunc(list, func(s status.Space) bool { return s.Name == login }); i > 0 {
		list[0], list[i] = list[i], list[0]
	}
	return list
}

// markNoticeReadTimeout is how long the home page waits for the circle to commit that the user has
// read an eviction notice.
const markNoticeReadTimeout = 2 * time.Second

// MarkNoticesRead starts the notice periods of the pending evictions of the current user's spaces,
// because the user is about to see the eviction notices on the home page. A prefetched page does
// not count as read. Neither does a page for which the circle could not commit the change.
func (p *Pages) MarkNoticesRead(q *page.Request, r status.Report) {
	if q.R.Method != http.MethodGet || q.R.Header.Get("Sec-Purpose") != "" {
		return
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), markNoticeReadTimeout)
	defer cancel()
	marked := map[ident.BoxID]bool{}
	for _, s := range spacesPendingEviction(r, q.User.LoginName) {
		for _, g := range s.Evictions {
			if s.Owner != q.User.Account || g.NoticeRead || g.EarliestDeadline.IsZero() || marked[g.Box] {
				continue
			}
			marked[g.Box] = true
			if _, err := p.Node.ProposeCommand(ctx, circlestate.Command{MarkEvictionNoticeRead: &circlestate.MarkEvictionNoticeRead{Box: g.Box, Account: s.Owner}}); err != nil {
				q.Logger.Info("a notice has not begun", "box", g.Box.Short(), "err", err)
				return
			}
		}
	}
}

// handleDownloadAll sends all of the user's spaces with a pending eviction as one ZIP archive.
func (p *Pages) handleDownloadAll(q *page.Request) error {
	r, err := p.Status.Report(q.R.Context())
	if err != nil {
		return err
	}
	var parts []filesui.ZipSpace
	for _, s := range spacesPendingEviction(r, q.User.LoginName) {
		parts = append(parts, filesui.ZipSpace{Space: s.Name, Folder: cmp.Or(s.PrivateTitleFor(q.User.LoginName), s.Name)})
	}
	if len(parts) == 0 { // the notice period has ended since the page was shown
		parts = []filesui.ZipSpace{{Space: q.User.LoginName, Folder: q.User.LoginName}}
	}
	return p.Files.SendSpacesAsZip(q, q.User.LoginName, parts)
}
