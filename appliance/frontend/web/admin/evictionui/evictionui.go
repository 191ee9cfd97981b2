// Package evictionui tells people of copies that keepers no longer want to keep, and of spaces that have none: the notes on
// their first page, the download of everything, and the page on which a lost space begins anew.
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

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

// RaftNode has the circle decide.
type RaftNode interface {
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	ResetLostSpace(ctx context.Context, space ident.ShardID) error
}

// StatusReporter say where copies stand; *status.Monitor does.
type StatusReporter interface {
	Report(ctx context.Context) (status.Report, error)
}

var _ RaftNode = (*raftnode.Node)(nil)

// Pages are the pages.
type Pages struct {
	Node   RaftNode
	Status StatusReporter
	Files  *filesui.Pages
}

// downloadAllPath is where everything under notice is downloaded.
const downloadAllPath = "/going/zip"

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET " + downloadAllPath: p.handleDownloadAll,
		"GET /lost/{space}":      p.handleLostSpacePage,
		"POST /lost/{space}":     page.WithCommitTimeout(p.handleResetSpace),
	}
}

// spacesPendingEviction returns the spaces of a person of which a copy is to go, their own first.
func spacesPendingEviction(r status.Report, login string) []status.Space {
	list := slices.DeleteFunc(slices.Clone(r.Spaces), func(s status.Space) bool { return len(s.Evictions) == 0 || !s.HasMember(login) })
	if i := slices.IndexFunc(list, func(s status.Space) bool { return s.Name == login }); i > 0 {
		list[0], list[i] = list[i], list[0]
	}
	return list
}

// markReadTimeout is how long a first page waits for the circle to note that it was read.
const markReadTimeout = 2 * time.Second

// MarkNoticesRead begins the notices for what belongs to whoever is about to be shown their first page. A page that is only
// fetched ahead was not read; nor was one of which the circle could not be told.
func (p *Pages) MarkNoticesRead(q *page.Request, r status.Report) {
	if q.R.Method != http.MethodGet || q.R.Header.Get("Sec-Purpose") != "" {
		return
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), markReadTimeout)
	defer cancel()
	marked := map[ident.BoxID]bool{}
	for _, s := range spacesPendingEviction(r, q.User.LoginName) {
		for _, g := range s.Evictions {
			if s.Owner != q.User.Account || g.NoticeRead || g.Until.IsZero() || marked[g.Box] {
				continue
			}
			marked[g.Box] = true
			if _, err := p.Node.ProposeCommand(ctx, circlestate.Command{MarkNoticeRead: &circlestate.MarkNoticeRead{Box: g.Box, Account: s.Owner}}); err != nil {
				q.Logger.Info("a notice has not begun", "box", g.Box.Short(), "err", err)
				return
			}
		}
	}
}

// handleDownloadAll sends all that is under notice as one zip.
func (p *Pages) handleDownloadAll(q *page.Request) error {
	r, err := p.Status.Report(q.R.Context())
	if err != nil {
		return err
	}
	var parts []filesui.ZipSpace
	for _, s := range spacesPendingEviction(r, q.User.LoginName) {
		parts = append(parts, filesui.ZipSpace{Space: s.Name, Folder: cmp.Or(s.PrivateTitleFor(q.User.LoginName), s.Name)})
	}
	if len(parts) == 0 { // the notice has ended since the page was shown
		parts = []filesui.ZipSpace{{Space: q.User.LoginName, Folder: q.User.LoginName}}
	}
	return p.Files.SendSpacesAsZip(q, q.User.LoginName, parts)
}
