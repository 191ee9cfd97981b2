package wifiui

import (
	"net/http"
	"strings"

	"redhen/board/wifi/hotspot"
)

// CaptivePortal acts as a captive portal for requests that arrive through the setup hotspot. Phones
// probe well-known pages there (captive.apple.com, connectivitycheck.gstatic.com,
// msftconnecttest.com, detectportal.firefox.com, …). Every request for another host is redirected
// to the box's page, which the phone then opens on its own. If claimed reports that the box already
// has a keeper, the hotspot gives access only to the Wi-Fi settings.
func CaptivePortal(next http.Handler, isHotspotRequest func(*http.Request) bool, claimed func() bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isHotspotRequest(r) {
			next.ServeHTTP(w, r)
			return
		}
		wifiOnly := r.URL.Path == "/wifi" || strings.HasPrefix(r.URL.Path, "/static/")
		switch {
		case r.Host == hotspot.BoxIP && (wifiOnly || !claimed()):
			next.ServeHTTP(w, r)
		case claimed():
			redirectUncached(w, r, hotspot.PortalURL+"wifi")
		default:
			redirectUncached(w, r, hotspot.PortalURL)
		}
	})
}

// redirectUncached sends a temporary redirect that must not be cached.
func redirectUncached(w http.ResponseWriter, r *http.Request, to string) {
	w.Header().Set("Cache-Control", "no-store")
	http.Redirect(w, r, to, http.StatusFound)
}
