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

// Node has the circle decide.
type Node interface {
	Command(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	BeginAnew(ctx context.Context, space ident.ShardID) error
}

// Reports say where copies stand; *status.Watch does.
type Reports interface {
	Report(ctx context.Context) (status.Report, error)
}

var _ Node = (*raftnode.Node)(nil)

// Pages are the pages.
type Pages struct {
	Node   Node
	Status Reports
	Files  *filesui.Pages
}

// zipPath is where everything under notice is downloaded.
const zipPath = "/going/zip"

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET " + zipPath:     p.download,
		"GET /lost/{space}":  p.lostPage,
		"POST /lost/{space}": page.Deciding(p.beginAnew),
	}
}

// underNotice returns the spaces of a person of which a copy is to go, their own first.
func underNotice(r status.Report, login string) []status.Space {
	list := slices.DeleteFunc(slices.Clone(r.Spaces), func(s status.Space) bool { return len(s.Going) == 0 || !s.Concerns(login) })
	if i := slices.IndexFunc(list, func(s status.Space) bool { return s.Name == login }); i > 0 {
		list[0], list[i] = list[i], list[0]
	}
	return list
}

// readFor is how long a first page waits for the circle to note that it was read.
const readFor = 2 * time.Second

// Read begins the notices for what belongs to whoever is about to be shown their first page. A page that is only
// fetched ahead was not read; nor was one of which the circle could not be told.
func (p *Pages) Read(q *page.Request, r status.Report) {
	if q.R.Method != http.MethodGet || q.R.Header.Get("Sec-Purpose") != "" {
		return
	}
	ctx, end := context.WithTimeout(q.R.Context(), readFor)
	defer end()
	told := map[ident.BoxID]bool{}
	for _, s := range underNotice(r, q.Who.Name) {
		for _, g := range s.Going {
			if s.Owner != q.Who.Account || g.Read || g.Until.IsZero() || told[g.Box] {
				continue
			}
			told[g.Box] = true
			if _, err := p.Node.Command(ctx, circlestate.Command{ReadRefusal: &circlestate.ReadRefusal{Box: g.Box, Account: s.Owner}}); err != nil {
				q.Logger.Info("a notice has not begun", "box", g.Box.Short(), "err", err)
				return
			}
		}
	}
}

// download sends all that is under notice as one zip.
func (p *Pages) download(q *page.Request) error {
	r, err := p.Status.Report(q.R.Context())
	if err != nil {
		return err
	}
	var parts []filesui.Part
	for _, s := range underNotice(r, q.Who.Name) {
		parts = append(parts, filesui.Part{Space: s.Name, Folder: cmp.Or(s.Called(q.Who.Name), s.Name)})
	}
	if len(parts) == 0 { // the notice has ended since the page was shown
		parts = []filesui.Part{{Space: q.Who.Name, Folder: q.Who.Name}}
	}
	return p.Files.SendAll(q, q.Who.Name, parts)
}
