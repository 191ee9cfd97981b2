package boot

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"redhen/appliance/system/wifisetup"
)

// The captive portal recognises a client of the open hotspot by its address.
func TestDetectProxy_KeepsTheAddressOfAnIPhoneOnTheHotspot(t *testing.T) {
	m := machine{wifiController: &wifisetup.Controller{}}
	for _, c := range []struct {
		from, to string
		isKept   bool
	}{{"192.168.77.20:9", "192.168.77.1", true}, {"192.168.1.20:9", "192.168.1.2", false}} {
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(c.to), Port: 80})
		r := httptest.NewRequestWithContext(ctx, "GET", "http://captive.apple.com/hotspot-detect.html", nil)
		r.RemoteAddr, r.ProtoMinor = c.from, 0
		m.detectProxy(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if (r.RemoteAddr == c.from) != c.isKept {
				t.Errorf("%s is seen as %s", c.from, r.RemoteAddr)
			}
		})).ServeHTTP(nil, r)
	}
}
