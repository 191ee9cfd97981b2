package sitesui

import (
	"net/url"
	"slices"
	"time"

	"redhen/appliance/feature/site"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/filesui"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
)

const (
	// onHome is how many sites Home shows.
	onHome = 3
	// endedFor is how long an ended site can come back, at least.
	endedFor = 30 * 24 * time.Hour
)

// listBody is the sites that a person makes or sees.
type listBody struct {
	Query, Live  string
	Many         bool // enough for a search
	Mine, Others []filesui.SiteLink
	Ended        []ended
	Hindrance    string
}

type ended struct{ Name, Title, Until string }

func (q *request) listBody() (b listBody, err error) {
	all, err := q.Sites.All()
	b.Query, b.Hindrance = q.R.URL.Query().Get("q"), q.hindrance(q.Sites.Ready())
	b.Live = "/live/sites?q=" + url.QueryEscape(b.Query)
	wanted, names := collation.Look(b.Query), q.names()
	for _, s := range all {
		mine := s.MadeBy(q.Who.Account)
		switch {
		case !s.Shows(q.Who.Account) || b.Query != "" && !wanted.In(s.Title):
		case !s.Ended.IsZero() && mine:
			b.Ended = append(b.Ended, ended{s.Name, s.Title, q.Words.LongDate(s.Ended.Add(endedFor).In(q.Now().Location()))})
		case !s.Ended.IsZero():
		case mine:
			b.Mine = append(b.Mine, q.line(s, names))
		default:
			b.Others = append(b.Others, q.line(s, names))
		}
	}
	b.Many = len(b.Mine)+len(b.Others) > 8 || b.Query != ""
	return b, err
}

// line tells its makers who sees a site, and others who makes it.
func (q *request) line(s site.Site, names map[ident.AccountID]string) filesui.SiteLink {
	l := filesui.LinkToSite(s)
	if l.About = q.by(s, names); s.MadeBy(q.Who.Account) {
		l.About = q.Say(audiences()[s.Audience].now)
	}
	return l
}

func (q *request) by(s site.Site, names map[ident.AccountID]string) string {
	var makers []string
	for _, id := range s.Makers {
		makers = append(makers, names[id])
	}
	if more := len(makers) - 3; more > 1 {
		makers = append(makers[:3], q.Say("album.others", "n", more))
	}
	return q.Say("sites.by", "names", q.Words.List(makers))
}

func (q *request) list() error {
	b, err := q.listBody()
	if err != nil {
		return err
	}
	return q.Show("sites", page.Page{Title: q.Say("sites.title"), Tab: "files", Body: b, Wide: true, Live: true, Style: style})
}

func (q *request) liveList() error {
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		b, err := q.listBody()
		if err != nil {
			return "", nil, err
		}
		html, err := q.Part("sites", "live", b)
		return html, nil, err
	})
}

// Shown returns the newest sites that whoever asks sees at this box, for Home.
func (p *Pages) Shown(r *page.Request) (lines []filesui.SiteLink) {
	q := &request{p, r}
	list, _ := p.Sites.All() // Home has its own word for records that cannot be read
	list = slices.DeleteFunc(list, func(s site.Site) bool { return !s.Ended.IsZero() || s.Hidden || !s.Shows(q.Who.Account) })
	if len(list) == 0 {
		return nil
	}
	slices.SortStableFunc(list, func(a, b site.Site) int { return b.Created.Compare(a.Created) })
	names := q.names()
	for _, s := range list[:min(len(list), onHome)] {
		lines = append(lines, q.line(s, names))
	}
	return lines
}

func (q *request) bringBack() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if err := q.Sites.BringBack(q.R.Context(), q.Who.Account, f.Get("site")); err != nil {
		return q.done(err, "/sites", "", page.Note{})
	}
	s, err := q.Sites.Named(f.Get("site"))
	return q.done(err, "/sites", filesui.LinkToSite(s).URL, page.Note{Text: q.Say("album.back.done", "title", s.Title)})
}
