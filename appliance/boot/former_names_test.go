package boot

import (
	"context"
	"crypto/md5"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"redhen/appliance/core"
	"redhen/appliance/feature/sitehost"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/public/domain"
	"redhen/provision/testtier/testkit"
)

// renamedBox is a box with a site whose circle has moved from old.test to new.test:8443. It has
// certificates for both names, but only the former name is verified.
type renamedBox struct {
	*testBox
	t         *testing.T
	former    domain.Settings
	transport *http.Transport
}

func startRenamedBox(t *testing.T) *renamedBox {
	broken := httptest.NewServer(http.NotFoundHandler()) // fails as a name server and as a certificate authority
	t.Cleanup(broken.Close)
	addr := broken.Listener.Addr().String()

	b := &renamedBox{testBox: startBox(t, t.TempDir(), func(c *Config) { c.HTTPSAddr = "127.0.0.1:0" }), t: t}
	b.createCircle(t)
	waitUntil(t, "the circle reaches its format level", func() bool { return b.core.Node.CircleFormatLevel() >= domain.MinFormatLevel })
	anna, err := b.core.Circle.Account("anna")
	b.check(err)
	_, err = core.FindModule[*sitehost.Module](b.modules).Sites.Create(t.Context(), anna.ID, site.CreateOptions{Title: "eggs"})
	b.check(err)
	roots := b.storeCerts(strings.Replace(addr, ":", "-", 1), "old.test", "*.old.test", "new.test", "*.new.test")
	b.former = domain.Settings{Domain: "old.test", Zone: "test", DNSProvider: domain.ProviderRFC2136, NameServer: addr, Resolvers: []string{addr}, ACMEDirectoryURL: "https://" + addr}
	current := b.former
	current.Domain, current.Port, current.Former = "new.test", 8443, []domain.Settings{b.former}
	settings, err := json.Marshal(current)
	b.check(err)
	b.put("domain/settings", settings)
	b.put("domain/verified/old.test/443", []byte("yes"))
	for _, host := range []string{"old.test", "eggs.old.test", "new.test", "eggs.new.test"} {
		waitUntil(t, "the certificate for "+host, func() bool { return b.core.Gateway.CertManager.HasValidCert(host) })
	}
	b.transport = &http.Transport{
		DialContext:     func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", b.core.Gateway.Addr()) },
		TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true,
	}
	return b
}

func (b *renamedBox) check(err error) { b.t.Helper(); testkit.Must(b.t, err) }

func (b *renamedBox) put(name string, value []byte) {
	b.check(b.core.Vault.Put(b.t.Context(), name, value))
}

func (b *renamedBox) storeCerts(issuer string, names ...string) *x509.CertPool {
	roots := x509.NewCertPool()
	for _, name := range names {
		certificate, key, _ := newExpiringCert(b.t, name)
		roots.AppendCertsFromPEM(certificate)
		for ext, content := range map[string][]byte{"crt": certificate, "key": key, "json": fmt.Appendf(nil, `{"sans":[%q]}`, name)} {
			b.put(fmt.Sprintf("certs/certificates/%s/%s/%[2]s.%s", issuer, strings.Replace(name, "*", "wildcard_", 1), ext), content)
		}
	}
	return roots
}

// expect sends a request with the given pairs of header names and values, and checks the status and
// the start of the Location header. The URL may contain a login.
func (b *renamedBox) expect(method, url string, status int, location string, header ...string) http.Header {
	b.t.Helper()
	req, err := http.NewRequest(method, url, nil)
	b.check(err)
	req.Header.Set("Depth", "0")
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	client := http.Client{Transport: b.transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(req)
	b.check(err)
	resp.Body.Close()
	if got := resp.Header.Get("Location"); resp.StatusCode != status || !strings.HasPrefix(got, location) {
		b.t.Errorf("%s %s: %d %q, want %d %q", method, url, resp.StatusCode, got, status, location)
	}
	return resp.Header
}

func TestFormerName_RedirectsPagesOnceTheNewNameWorks(t *testing.T) {
	b := startRenamedBox(t)
	b.expect("GET", "https://old.test/login", 200, "")
	b.expect("GET", "https://old.test/passkey", 200, "")
	b.expect("GET", "https://eggs.old.test/", 303, "https://old.test/", "Sec-Fetch-Dest", "document", "Sec-Fetch-Mode", "navigate")
	before := b.core.Gateway.PublicURL()

	b.put("domain/verified/new.test/8443", []byte("yes"))
	if after := b.core.Gateway.PublicURL(); before != "https://old.test" || after != "https://new.test:8443" {
		t.Errorf("the public URL changed from %q to %q", before, after)
	}
	b.expect("GET", "https://old.test/s/key?a=b%20c", 307, "https://new.test:8443/s/key?a=b%20c")
	b.expect("GET", "https://mill-lane.old.test/", 307, "https://mill-lane.new.test:8443/")
	b.expect("GET", "https://eggs.old.test/v1/a%2Fb", 307, "https://eggs.new.test:8443/v1/a%2Fb")
	b.expect("GET", "https://old.test/login", 200, "", "Sec-Fetch-Site", "same-origin", "Sec-Fetch-Mode", "cors")
	afterForm := []string{"Sec-Fetch-Site", "same-origin", "Sec-Fetch-Mode", "navigate", "Sec-Fetch-Dest", "document"}
	if got := b.expect("GET", "https://old.test/me?m=1", 200, "", afterForm...).Get("Refresh"); got != "0; url=https://new.test:8443/me?m=1" {
		t.Errorf("the page after a form has the Refresh header %q", got)
	}
	b.expect("GET", "https://old.test/status.php", 200, "")
	b.expect("GET", "https://old.test/dav/file", 401, "")
	b.expect("GET", "https://old.test/metrics", 401, "")
	b.expect("GET", "https://new.test:8443/passkey", 200, "")
	b.expect("GET", "https://mill-lane-home.new.test:8443/login", 200, "")
	b.expect("GET", "https://mill-lane-home.new.test:8443/passkey", 200, "")
}

func TestEndFormerName_RevokesTheAppsThatStillUseIt(t *testing.T) {
	b := startRenamedBox(t)
	passwords := map[string]string{}
	for _, app := range []string{"moved", "stayed", "digest", "unused"} {
		_, password, err := b.core.Circle.AddAppPassword(t.Context(), "anna", app)
		b.check(err)
		passwords[app] = password
	}
	list := func(app, host string, status int) {
		t.Helper()
		b.expect("PROPFIND", "https://anna:"+passwords[app]+"@"+host+"/remote.php/dav/files/anna/", status, "")
	}
	list("stayed", "mill-lane.old.test", 207)
	list("moved", "old.test", 207)
	list("moved", "new.test:8443", 207)
	challenge := b.expect("PROPFIND", "https://old.test/dav/", 401, "").Get("WWW-Authenticate")
	b.expect("PROPFIND", "https://old.test/dav/", 207, "", "Authorization", digestForDAVRoot(challenge, passwords["digest"]))

	if err := b.core.Gateway.EndFormerName(t.Context(), domain.Settings{Domain: "new.test", Port: 8443}); err == nil {
		t.Error("the current name was accepted as a former name")
	}
	b.check(b.core.Gateway.EndFormerName(t.Context(), b.former))
	for app, status := range map[string]int{"moved": 207, "unused": 207, "stayed": 401, "digest": 401} {
		list(app, "new.test:8443", status)
	}
	waitUntil(t, "the former name's certificate is dropped", func() bool { return !b.core.Gateway.CertManager.HasValidCert("old.test") })
}

// digestForDAVRoot answers a Digest challenge for anna's PROPFIND of /dav/ (RFC 7616 §3.4.1).
func digestForDAVRoot(challenge, password string) string {
	hash := func(s string) string { return fmt.Sprintf("%x", md5.Sum([]byte(s))) }
	nonce := regexp.MustCompile(`nonce="(.*?)"`).FindStringSubmatch(challenge)[1]
	response := hash(hash("anna:redhen:"+password) + ":" + nonce + ":00000001:c:auth:" + hash("PROPFIND:/dav/"))
	return fmt.Sprintf(`Digest username="anna", realm="redhen", uri="/dav/", qop=auth, nc=00000001, cnonce="c", nonce=%q, response=%q`, nonce, response)
}
