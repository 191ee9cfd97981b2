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

// DegradedConfig holds the dependencies of a DegradedServer. None of them requires a circle.
type DegradedConfig struct {
	BoxName         string                // name of the box; empty if unknown
	BootsFromSDCard bool                  // the box boots from an SD card
	WifiController  wifiui.WifiController // nil if the box has no Wi-Fi
	Logger          *slog.Logger
}

// DegradedServer serves the pages of a box that cannot operate. The pages can change nothing but
// the Wi-Fi settings, and only for clients on the Wi-Fi hotspot that the box opens for its setup.
type DegradedServer struct {
	cfg      DegradedConfig
	renderer *page.Renderer
}

// claimedCircleStub stands in for the circle of a box that cannot operate. It reports that the box
// has a keeper, and returns no list of the circle's boxes.
type claimedCircleStub struct{}

func (claimedCircleStub) IsClaimed() bool       { return true }
func (claimedCircleStub) Roster() *roster.State { return nil }

// NewDegradedServer returns a DegradedServer.
func NewDegradedServer(cfg DegradedConfig) (*DegradedServer, error) {
	site, err := page.New(page.Config{
		Circle: claimedCircleStub{}, PublicDomain: func() string { return "" }, Logger: cfg.Logger, Now: time.Now, MonotonicNow: time.Now, Languages: i18n.Languages(),
	}, templates, wifiui.Templates)
	return &DegradedServer{cfg, site}, err
}

// Handler returns a handler that answers requests with the reason why the box is degraded. Browsers
// get a page, and other clients get one sentence of plain text.
func (s *DegradedServer) Handler(reason degraded.Reason) http.Handler {
	mux := http.NewServeMux()
	explain := func(q *page.Request) error { return s.renderReason(q, reason) }
	handle := func(pattern string, fn page.Handler) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			setSecurityHeaders(w.Header())
			s.renderer.NewRequest(w, r).Serve(fn)
		})
	}
	mux.HandleFunc("GET /static/{hash}/{name}", s.renderer.ServeStatic)
	handle("GET /manifest.webmanifest", (*page.Request).ServeWebAppManifest)
	handle("POST /language", func(q *page.Request) error { return (&request{Request: q}).handleSetBrowserLanguage() })
	handle("/wifi", func(q *page.Request) error {
		wifiPages := &wifiui.Pages{WifiController: s.cfg.WifiController}
		switch {
		case wifiPages.WifiController == nil || !wifiPages.WifiController.IsHotspotRequest(q.R):
			return explain(q)
		case q.R.Method == http.MethodPost && isSameOrigin(q.R):
			return wifiPages.HandleChange(q)
		}
		return wifiPages.HandlePage(q)
	})
	handle("/", explain)
	return mux
}

// degradedBody is the template data of the page that explains why the box is degraded.
type degradedBody struct {
	status.Fault
	BoxName                                          string
	BootsFromSDCard, CanReadFiles, OfferFactoryReset bool
}

// renderReason responds with status 503 and the reason why the box cannot operate. The name of the
// box and the technical details are shown only over plain HTTP on the home network.
func (s *DegradedServer) renderReason(q *page.Request, reason degraded.Reason) error {
	q.W.Header().Set("Retry-After", "30")
	if !wantsHTML(q.R) {
		http.Error(q.W, reason.FullText(q.Translator), http.StatusServiceUnavailable)
		return nil
	}
	body := degradedBody{Fault: reason.Fault(q.Translator), BoxName: s.cfg.BoxName, BootsFromSDCard: s.cfg.BootsFromSDCard, CanReadFiles: reason.CanReadFiles(), OfferFactoryReset: reason.IsFixedByReset()}
	if q.R.TLS != nil || !lan.CurrentInterfaces().IsHomeAddr(q.ClientAddr()) {
		body.BoxName, body.TechnicalDetails = "", nil
	}
	q.W.Header().Set("Content-Type", "text/html; charset=utf-8")
	q.W.WriteHeader(http.StatusServiceUnavailable)
	return q.Render("stuck", page.Page{Title: reason.Heading(q.Translator), Body: body})
}

// wantsHTML reports whether the client should get an HTML page rather than plain text.
func wantsHTML(r *http.Request) bool {
	top, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	return strings.Contains(r.Header.Get("Accept"), "text/html") ||
		r.Method == http.MethodGet && top != "dav" && top != "v1" && top != "healthz"
}
