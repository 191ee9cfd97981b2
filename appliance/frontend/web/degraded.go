package web

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/wifiui"
	"redhen/appliance/health/degraded"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/appliance/system/disklock"
	"redhen/provision/roster"
)

// DegradedConfig holds the dependencies of a DegradedServer. None of them requires a circle.
type DegradedConfig struct {
	BoxName         string                // name of the box; empty if unknown
	BootsFromSDCard bool                  // the box boots from an SD card
	WifiController  wifiui.WifiController // nil if the box has no Wi-Fi
	Logger          *slog.Logger
	// Unlock tries a password, the recovery code or the disk key. It is required if the box is locked.
	Unlock func(ctx context.Context, secret string) error
	// KeeperNames returns whose passwords unlock the box. It is required if the box is locked.
	KeeperNames func() []string
}

// DegradedServer serves the pages of a box that cannot operate. Clients on the box's setup hotspot
// can change the Wi-Fi settings, and clients on the home network can unlock a locked box. The pages
// change nothing else.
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
// get a page, API clients get JSON, and other clients get one sentence of plain text.
func (s *DegradedServer) Handler(reason degraded.Reason) http.Handler {
	mux := http.NewServeMux()
	explain := func(q *page.Request) error { return s.renderReason(q, reason, q.NewForm()) }
	handle := func(pattern string, fn page.Handler) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			setSecurityHeaders(w.Header())
			s.renderer.NewRequest(w, r).Serve(fn)
		})
	}
	mux.HandleFunc("GET /static/{hash}/{name}", s.renderer.ServeStatic)
	handle("GET /manifest.webmanifest", (*page.Request).ServeWebAppManifest)
	handle("POST /language", func(q *page.Request) error {
		return page.WithForm((*request).handleSetBrowserLanguage)(&request{Request: q})
	})
	handle("/wifi", func(q *page.Request) error {
		wifiPages := &wifiui.Pages{WifiController: s.cfg.WifiController}
		if wifiPages.WifiController == nil || !wifiPages.WifiController.IsHotspotRequest(q.R) {
			return explain(q)
		}
		return wifiPages.Handle(q, q.R.Method == http.MethodPost && isSameOrigin(q.R))
	})
	handle("POST /unlock", func(q *page.Request) error { return s.handleUnlock(q, reason) })
	handle("GET /live/encrypting", func(q *page.Request) error {
		return q.ServeLiveFragment("stuck", "progress", func() (any, <-chan struct{}, error) {
			return reason.Percent, nil, nil
		})
	})
	handle("/v1/", func(q *page.Request) error { return writeAPIError(q, reason) })
	handle("/", explain)
	return mux
}

// writeAPIError answers an API request with the reason. Like the page, it reveals the technical
// details only on the home network.
func writeAPIError(q *page.Request, reason degraded.Reason) error {
	e := api.Error{Code: string(reason.Code), Message: reason.FullText(q.Translator)}
	if reason.Detail != "" && isHomeRequest(q) {
		e.Message += " " + q.Translate("home.fault.details") + ": " + reason.Detail
	}
	q.W.Header().Set("Retry-After", "30")
	q.W.Header().Set("Content-Type", "application/json")
	q.W.WriteHeader(http.StatusServiceUnavailable)
	return json.NewEncoder(q.W).Encode(e)
}

// handleUnlock unlocks a locked box with the submitted password or recovery code.
func (s *DegradedServer) handleUnlock(q *page.Request, reason degraded.Reason) error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if reason.Code != degraded.CodeLocked || !isHomeRequest(q) || !isSameOrigin(q.R) || !f.Require("password") {
		return s.renderReason(q, reason, f)
	}
	if err := s.cfg.Unlock(q.R.Context(), f.Get("password")); err != nil {
		if !f.SetError(err, "password") {
			return err
		}
		return s.renderReason(q, reason, f)
	}
	body := page.Message{Title: q.Translate("lock.unlocked"), Text: q.Translate("lock.unlocked.text"), Link: "/", LinkText: q.Translate("lock.continue"), AwaitsRestart: true}
	return q.Render("message", page.Page{Title: body.Title, Body: body})
}

// isHomeRequest reports whether a request arrived over plain HTTP from the home network.
func isHomeRequest(q *page.Request) bool {
	return q.R.TLS == nil && account.IsAtHome(q.R.Context())
}

// degradedBody is the template data of the page that explains why the box is degraded.
type degradedBody struct {
	status.Fault
	BoxName                                          string
	BootsFromSDCard, CanReadFiles, OfferFactoryReset bool
	OfferUnlock                                      bool
	PasswordHint                                     string
	Percent                                          int
}

// renderReason responds with status 503 and the reason why the box cannot operate. The name of the
// box, the technical details and the unlock form f are shown only on the home network. If f has
// errors, they determine the status.
func (s *DegradedServer) renderReason(q *page.Request, reason degraded.Reason, f *page.Form) error {
	q.W.Header().Set("Retry-After", "30")
	if !wantsHTML(q.R) && !f.Failed() {
		http.Error(q.W, reason.FullText(q.Translator), http.StatusServiceUnavailable)
		return nil
	}
	body := degradedBody{Fault: reason.Fault(q.Translator), BoxName: s.cfg.BoxName, BootsFromSDCard: s.cfg.BootsFromSDCard, CanReadFiles: reason.CanReadFiles(), OfferFactoryReset: reason.IsFixedByReset()}
	body.OfferUnlock, body.Percent = reason.Code == degraded.CodeLocked, reason.Percent
	if !isHomeRequest(q) {
		body.BoxName, body.TechnicalDetails, body.OfferUnlock = "", nil, false
	}
	if body.OfferUnlock {
		body.PasswordHint = disklock.PasswordHint(q.Translator, s.cfg.KeeperNames())
	}
	q.W.Header().Set("Content-Type", "text/html; charset=utf-8")
	if !f.Failed() {
		q.W.WriteHeader(http.StatusServiceUnavailable)
	}
	return q.Render("stuck", page.Page{Title: reason.Heading(q.Translator), Form: f, Body: body})
}

// wantsHTML reports whether the client should get an HTML page rather than plain text.
func wantsHTML(r *http.Request) bool {
	top, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	return strings.Contains(r.Header.Get("Accept"), "text/html") ||
		r.Method == http.MethodGet && top != "dav" && top != "healthz"
}
