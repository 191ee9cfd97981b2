package gateway

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// TestHostRouter_RoutesByHostAndScheme checks that each house answers only for its own host name. A
// request must be redirected to HTTPS only if there is a certificate for the name, and the redirect
// must be temporary.
func TestHostRouter_RoutesByHostAndScheme(t *testing.T) {
	respondWith := func(body string) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, body) })
	}
	const lanAddr, internetAddr = "192.168.1.7:5000", "198.51.100.9:5000"
	for _, c := range []struct {
		name, host, serverName, remoteAddr string
		hasCert                            bool
		code                               int
		want                               string // the response body or the redirect location
	}{
		{"the house that the connection was opened for", "oak.hens.dedyn.io", "oak.hens.dedyn.io", internetAddr, true, 200, "pages"},
		{"the same with a port and capitals", "Oak.hens.dedyn.io:443", "oak.hens.dedyn.io", internetAddr, true, 200, "pages"},
		{"another house over it", "oak.hens.dedyn.io", "mill.hens.dedyn.io", internetAddr, true, 421, ""},
		{"a house over that of the circle", "oak.hens.dedyn.io", "hens.dedyn.io", internetAddr, true, 421, ""},
		{"no name at the opening", "oak.hens.dedyn.io", "", internetAddr, true, 200, "pages"},
		{"in clear", "oak.hens.dedyn.io.", "-", lanAddr, true, 307, "https://oak.hens.dedyn.io/a?b=c"},
		{"in clear, by address, from outside", "198.51.100.1", "-", internetAddr, true, 307, "https://hens.dedyn.io/a?b=c"},
		{"in clear, by address, at home", "192.168.1.2", "-", lanAddr, true, 200, "pages"},
		{"a site", "eggs.hens.dedyn.io", "eggs.hens.dedyn.io", internetAddr, true, 200, "pages"},
		{"a site over the connection of a house", "eggs.hens.dedyn.io", "oak.hens.dedyn.io", internetAddr, true, 200, "pages"},
		{"the same, where it is switched off", "off.hens.dedyn.io", "oak.hens.dedyn.io", internetAddr, true, 421, ""},
		{"a house over that of a site", "oak.hens.dedyn.io", "eggs.hens.dedyn.io", internetAddr, true, 421, ""},
		{"a site in clear", "Eggs.hens.dedyn.io", "-", lanAddr, true, 307, "https://eggs.hens.dedyn.io/a?b=c"},
		{"a site in clear, before its certificate", "new.hens.dedyn.io", "-", lanAddr, true, 503, ""},
		{"nobody's name", "egs.hens.dedyn.io", "egs.hens.dedyn.io", internetAddr, true, 404, ""},
		{"nobody's name in clear", "egs.hens.dedyn.io", "-", internetAddr, true, 404, ""},
		{"a domain that a site wants", "www.eggs.example", "-", internetAddr, true, 503, ""},
		{"the same at home, where it may be the box's", "www.eggs.example", "-", lanAddr, true, 200, "pages"},
		{"before the certificate, at home", "hens.dedyn.io", "-", lanAddr, false, 200, "pages"},
		{"before the certificate, from outside", "hens.dedyn.io", "-", internetAddr, false, 200, "soon"},
	} {
		d := &hostRouter{
			publicNames: func() []string { return []string{"hens.dedyn.io", "mill.hens.dedyn.io", "oak.hens.dedyn.io"} },
			hasCert:     func(string) bool { return c.hasCert }, next: respondWith("pages"), notReadyHandler: respondWith("soon"),
			originFor: nameList{{Domain: "hens.dedyn.io"}}.originForHost,
			classifySite: func(host string) siteHostStatus {
				return map[string]siteHostStatus{
					"eggs.hens.dedyn.io": hostSiteReady, "off.hens.dedyn.io": hostSiteServedElsewhere, "new.hens.dedyn.io": hostAwaitingCert,
					"egs.hens.dedyn.io": hostUnassignedSubdomain, "www.eggs.example": hostUnverifiedCustomDomain,
				}[host]
			},
		}
		r := httptest.NewRequest("GET", "/a?b=c", nil)
		r.Host, r.RemoteAddr = c.host, c.remoteAddr
		if c.serverName != "-" {
			r.TLS = &tls.ConnectionState{ServerName: c.serverName}
		}
		w := httptest.NewRecorder()
		d.ServeHTTP(w, r)
		got := w.Body.String()
		if w.Code == 307 {
			got = w.Header().Get("Location")
		}
		if w.Code != c.code || c.want != "" && got != c.want {
			t.Errorf("%s: %d %q, want %d %q", c.name, w.Code, got, c.code, c.want)
		}
	}
}
