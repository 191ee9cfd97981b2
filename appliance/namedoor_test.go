package appliance

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// Rule: each house answers for itself, a name leads to where it is encrypted only when it is,
// and no browser keeps that answer.
func TestTheDoorForNames(t *testing.T) {
	says := func(word string) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, word) })
	}
	const home, world = "192.168.1.7:5000", "198.51.100.9:5000"
	for _, c := range []struct {
		what, host, opened, from string
		held                     bool
		code                     int
		want                     string // body or place
	}{
		{"the house that the connection was opened for", "oak.hens.dedyn.io", "oak.hens.dedyn.io", world, true, 200, "pages"},
		{"the same with a port and capitals", "Oak.hens.dedyn.io:443", "oak.hens.dedyn.io", world, true, 200, "pages"},
		{"another house over it", "oak.hens.dedyn.io", "mill.hens.dedyn.io", world, true, 421, ""},
		{"a house over that of the circle", "oak.hens.dedyn.io", "hens.dedyn.io", world, true, 421, ""},
		{"no name at the opening", "oak.hens.dedyn.io", "", world, true, 200, "pages"},
		{"in clear", "oak.hens.dedyn.io.", "-", home, true, 307, "https://oak.hens.dedyn.io/a?b=c"},
		{"in clear, by address, from outside", "198.51.100.1", "-", world, true, 307, "https://hens.dedyn.io/a?b=c"},
		{"in clear, by address, at home", "192.168.1.2", "-", home, true, 200, "pages"},
		{"a site", "eggs.hens.dedyn.io", "eggs.hens.dedyn.io", world, true, 200, "pages"},
		{"a site over the connection of a house", "eggs.hens.dedyn.io", "oak.hens.dedyn.io", world, true, 200, "pages"},
		{"the same, where it is switched off", "off.hens.dedyn.io", "oak.hens.dedyn.io", world, true, 421, ""},
		{"a house over that of a site", "oak.hens.dedyn.io", "eggs.hens.dedyn.io", world, true, 421, ""},
		{"a site in clear", "Eggs.hens.dedyn.io", "-", home, true, 307, "https://eggs.hens.dedyn.io/a?b=c"},
		{"a site in clear, before its certificate", "new.hens.dedyn.io", "-", home, true, 503, ""},
		{"nobody's name", "egs.hens.dedyn.io", "egs.hens.dedyn.io", world, true, 404, ""},
		{"nobody's name in clear", "egs.hens.dedyn.io", "-", world, true, 404, ""},
		{"a domain that a site wants", "www.eggs.example", "-", world, true, 503, ""},
		{"the same at home, where it may be the box's", "www.eggs.example", "-", home, true, 200, "pages"},
		{"before the certificate, at home", "hens.dedyn.io", "-", home, false, 200, "pages"},
		{"before the certificate, from outside", "hens.dedyn.io", "-", world, false, 200, "soon"},
	} {
		d := &nameDoor{
			names: func() []string { return []string{"hens.dedyn.io", "mill.hens.dedyn.io", "oak.hens.dedyn.io"} },
			held:  func(string) bool { return c.held }, next: says("pages"), soon: says("soon"),
			site: func(host string) siteName {
				return map[string]siteName{
					"eggs.hens.dedyn.io": readyName, "off.hens.dedyn.io": declinedName, "new.hens.dedyn.io": unreadyName,
					"egs.hens.dedyn.io": nobodysName, "www.eggs.example": claimedName,
				}[host]
			},
		}
		r := httptest.NewRequest("GET", "/a?b=c", nil)
		r.Host, r.RemoteAddr = c.host, c.from
		if c.opened != "-" {
			r.TLS = &tls.ConnectionState{ServerName: c.opened}
		}
		w := httptest.NewRecorder()
		d.ServeHTTP(w, r)
		got := w.Body.String()
		if w.Code == 307 {
			got = w.Header().Get("Location")
		}
		if w.Code != c.code || c.want != "" && got != c.want {
			t.Errorf("%s: %d %q, want %d %q", c.what, w.Code, got, c.code, c.want)
		}
	}
}
