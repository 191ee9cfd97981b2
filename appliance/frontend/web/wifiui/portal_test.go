package wifiui

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"redhen/appliance/system/wifisetup"
)

// On the box's setup hotspot, every request of a phone leads to the box's page, or only to the
// Wi-Fi settings if the box already has a keeper. Requests from other networks are not affected.
func TestCaptivePortal_RedirectsHotspotRequests(t *testing.T) {
	reached := false
	next := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached = true })
	claimed := false
	portal := CaptivePortal(next, new(wifisetup.Controller).IsHotspotRequest, func() bool { return claimed })
	for _, c := range []struct {
		localIP, url string
		claimed      bool
		want         string // the redirect location; empty if the request passes through
	}{
		{"192.168.77.1", "http://captive.apple.com/hotspot-detect.html", false, "http://192.168.77.1/"},
		{"192.168.77.1", "http://connectivitycheck.gstatic.com/generate_204", false, "http://192.168.77.1/"},
		{"192.0.2.77", "http://connectivitycheck.gstatic.com/generate_204", false, "http://192.168.77.1/"},
		{"192.0.2.77", "http://192.0.2.77/files", true, "http://192.168.77.1/wifi"},
		{"192.168.77.1", "http://192.168.77.1/claim", false, ""},
		{"192.168.77.1", "http://192.168.77.1/wifi", true, ""},
		{"192.168.77.1", "http://192.168.77.1/static/1/page.css", true, ""},
		{"192.168.77.1", "http://192.168.77.1/", true, "http://192.168.77.1/wifi"},
		{"192.168.77.1", "http://192.168.77.1/dav/anna/secret", true, "http://192.168.77.1/wifi"},
		{"192.168.77.1", "http://192.168.77.1/wifi/../files", true, "http://192.168.77.1/wifi"},
		{"192.168.77.1", "http://example.org/wifi", true, "http://192.168.77.1/wifi"},
		{"192.168.1.5", "http://192.168.1.5/files", true, ""},
		{"192.168.1.5", "http://192.168.77.1/files", true, ""},
	} {
		reached, claimed = false, c.claimed
		local := &net.TCPAddr{IP: net.ParseIP(c.localIP), Port: 80}
		r := httptest.NewRequest(http.MethodGet, c.url, nil)
		w := httptest.NewRecorder()
		portal.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, local)))
		if got := w.Header().Get("Location"); got != c.want || reached != (c.want == "") || c.want != "" && w.Code != http.StatusFound {
			t.Errorf("%s at %s: %d to %q, through %t", c.url, c.localIP, w.Code, got, reached)
		}
	}
}
