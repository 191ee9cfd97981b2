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

// DegradedConfig is what the pages of a box that is stuck stand on: nothing of a circle.
type DegradedConfig struct {
	Name   string                // of the box; empty: not known
	Card   bool                  // it runs from a card
	Wifi   wifiui.WifiController // nil: it has none
	Logger *slog.Logger
}

// DegradedServer is the pages of a box that cannot do its work. Nothing can be changed by them but
// the Wi-Fi, by those who are on the box's own network.
type DegradedServer struct {
	cfg  DegradedConfig
	site *page.Renderer
}

// claimedCircleStub is the circle of a box that belongs to somebody, and knows no more.
type claimedCircleStub struct{}

func (claimedCircleStub) IsClaimed() bool       { return true }
func (claimedCircleStub) Roster() *roster.State { return nil }

// NewDegradedServer makes the pages.
func NewDegradedServer(cfg DegradedConfig) (*DegradedServer, error) {
	site, err := page.New(page.Config{
		Circle: claimedCircleStub{}, PublicDomain: func() string { return "" }, Logger: cfg.Logger, Now: time.Now, MonotonicNow: time.Now, Languages: i18n.Languages(),
	}, templates, wifiui.Templates)
	return &DegradedServer{cfg, site}, err
}

// Handler answers whatever is asked with the reason: browsers by a page, programs by a sentence.
func (s *DegradedServer) Handler(reason degraded.Reason) http.Handler {
	mux := http.NewServeMux()
	explain := func(q *page.Request) error { return s.renderReason(q, reason) }
	handle := func(pattern string, fn page.Handler) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			setSecurityHeaders(w.Header())
			s.site.NewRequest(w, r).Serve(fn)
		})
	}
	mux.HandleFunc("GET /static/{hash}/{name}", s.site.ServeStatic)
	handle("GET /manifest.webmanifest", (*page.Request).ServeWebAppManifest)
	handle("POST /language", func(q *page.Request) error { return (&request{Request: q}).handleSetBrowserLanguage() })
	handle("/wifi", func(q *page.Request) error {
		wifiPages := &wifiui.Pages{Wifi: s.cfg.Wifi}
		switch {
		case wifiPages.Wifi == nil || !wifiPages.Wifi.IsHotspotRequest(q.R):
			return explain(q)
		case q.R.Method == http.MethodPost && isSameOrigin(q.R):
			return wifiPages.HandleChange(q)
		}
		return wifiPages.HandlePage(q)
	})
	handle("/", explain)
	return mux
}

type degradedBody struct {
	status.Fault
	Name                         string
	Card, Readable, FactoryReset bool
}

func (s *DegradedServer) renderReason(q *page.Request, reason degraded.Reason) error {
	q.W.Header().Set("Retry-After", "30")
	if !wantsHTML(q.R) {
		http.Error(q.W, reason.FullText(q.Translator), http.StatusServiceUnavailable)
		return nil
	}
	body := degradedBody{Fault: reason.Fault(q.Translator), Name: s.cfg.Name, Card: s.cfg.Card, Readable: reason.CanReadFiles(), FactoryReset: reason.IsFixedByReset()}
	if q.R.TLS != nil || !lan.CurrentInterfaces().IsHomeAddr(q.ClientAddr()) {
		body.Name, body.Details = "", nil
	}
	q.W.Header().Set("Content-Type", "text/html; charset=utf-8")
	q.W.WriteHeader(http.StatusServiceUnavailable)
	return q.Render("stuck", page.Page{Title: reason.Heading(q.Translator), Body: body})
}

func wantsHTML(r *http.Request) bool {
	top, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	return strings.Contains(r.Header.Get("Accept"), "text/html") ||
		r.Method == http.MethodGet && top != "dav" && top != "v1" && top != "healthz"
}
