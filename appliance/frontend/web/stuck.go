package web

import (
	"log/slog"
	"net/http"
	"strings"
	"time"

	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/admin/wifiui"
	"redhen/appliance/health/degraded"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/p2p/lan"
	"redhen/provision/roster"
)

// StuckConfig is what the pages of a box that is stuck stand on: nothing of a circle.
type StuckConfig struct {
	Name   string     // of the box; empty: not known
	Card   bool       // it runs from a card
	Wifi   wifiui.Air // nil: it has none
	Logger *slog.Logger
}

// Stuck is the pages of a box that cannot do its work. Nothing can be changed by them but
// the Wi-Fi, by those who are on the box's own network.
type Stuck struct {
	cfg  StuckConfig
	site *page.Site
}

// somebodys is the circle of a box that belongs to somebody, and knows no more.
type somebodys struct{}

func (somebodys) Claimed() bool         { return true }
func (somebodys) Roster() *roster.State { return nil }

// NewStuck makes the pages.
func NewStuck(cfg StuckConfig) (*Stuck, error) {
	site, err := page.New(page.Config{
		Circle: somebodys{}, Domain: func() string { return "" }, Logger: cfg.Logger, Now: time.Now, Ran: time.Now, Languages: i18n.All(),
	}, templates, wifiui.Templates)
	return &Stuck{cfg, site}, err
}

// Handler answers whatever is asked with the reason: browsers by a page, programs by a sentence.
func (s *Stuck) Handler(why degraded.Reason) http.Handler {
	mux := http.NewServeMux()
	tell := func(q *page.Request) error { return s.tell(q, why) }
	handle := func(pattern string, fn page.Handler) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			protect(w.Header())
			s.site.Request(w, r).Run(fn)
		})
	}
	mux.HandleFunc("GET /static/{hash}/{name}", s.site.Static)
	handle("GET /manifest.webmanifest", (*page.Request).Manifest)
	handle("POST /language", func(q *page.Request) error { return (&request{Request: q}).speakHere() })
	handle("/wifi", func(q *page.Request) error {
		air := &wifiui.Pages{Air: s.cfg.Wifi}
		switch {
		case air.Air == nil || !air.Air.OnSetup(q.R):
			return tell(q)
		case q.R.Method == http.MethodPost && sameOrigin(q.R):
			return air.Change(q)
		}
		return air.Show(q)
	})
	handle("/", tell)
	return mux
}

type stuckBody struct {
	status.Fault
	Name                 string
	Card, Readable, Anew bool
}

func (s *Stuck) tell(q *page.Request, why degraded.Reason) error {
	q.W.Header().Set("Retry-After", "30")
	if !wantsPage(q.R) {
		http.Error(q.W, why.Sentence(q.Words), http.StatusServiceUnavailable)
		return nil
	}
	body := stuckBody{Fault: why.Fault(q.Words), Name: s.cfg.Name, Card: s.cfg.Card, Readable: why.Readable(), Anew: why.AnewHelps()}
	if q.R.TLS != nil || !lan.Here().AtHome(q.From()) {
		body.Name, body.Details = "", nil
	}
	q.W.Header().Set("Content-Type", "text/html; charset=utf-8")
	q.W.WriteHeader(http.StatusServiceUnavailable)
	return q.Show("stuck", page.Page{Title: why.Head(q.Words), Body: body})
}

func wantsPage(r *http.Request) bool {
	top, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	return strings.Contains(r.Header.Get("Accept"), "text/html") ||
		r.Method == http.MethodGet && top != "dav" && top != "v1" && top != "healthz"
}
