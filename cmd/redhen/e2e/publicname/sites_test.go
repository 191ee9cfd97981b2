//go:build night

package publicname

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"io"
	"io/fs"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"redhen/appliance/feature/losthouse"
	"redhen/appliance/feature/websites/siteapi"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier"
)

const (
	siteDomain   = "eggs." + CircleDomain
	customDomain = "www.eggs.test"
	siteHeading  = "Fresh eggs at the gate"
)

// A site stays reachable at its subdomain and at its owner's custom domain when a house is lost and
// when its box is reported stolen.
func TestSite_SurvivesHouseLossAndTheft(t *testing.T) { runSiteFailover(t) }

func BenchmarkSiteFailover(b *testing.B) { runSiteFailover(b) }

func runSiteFailover(t testing.TB) {
	v := newTestEnv(t, 2*time.Minute) // certificates are valid for two minutes, so they are renewed after 80 seconds
	mill := testHouses[1]
	mill.listensHTTPS = true
	v.boxes["mill"].Stop()
	v.startBox(mill, filepath.Dir(v.boxes["mill"].StateDir))
	v.setPublicName()
	v.publishSite("eggs", "mia", "everybody", fstest.MapFS{"index.md": {Data: []byte("# " + siteHeading)}})
	v.waitForDNS(siteDomain, "127.0.1.1", mill.ip)
	v.waitForSite(siteDomain)
	v.waitFor("the circle's pages answer", func() (bool, any) {
		_, err := readBody(v.newHTTPClient().Get(webUIOrigin + "/login"))
		return err == nil, err
	})
	v.checkWebUINotExposed()
	first := v.checkCustomDomain()
	v.checkHouseNameCollision()

	v.boxes["gate"].Kill()
	killedAt := time.Now()
	v.waitForSite(siteDomain)
	v.waitForSite(customDomain)
	testtier.CheckLimitIfBenchmark(t, "site unreachable", time.Since(killedAt), 15*time.Second)
	v.waitForDNS(customDomain, mill.ip)
	t.Logf("the burnt house was out of both names after %.1f s", time.Since(killedAt).Seconds())
	v.checkRevocationAfterTheft(v.waitForNewCertKey("a certificate that the others renewed", first))
}

// publishSite publishes a site, and retries until the circle is able to host one.
func (te *testEnv) publishSite(name, owner, audience string, files fs.FS) {
	te.t.Helper()
	at := te.boxes["gate"]
	te.waitFor(name+" is published", func() (bool, any) {
		_, err := siteapi.PublishFolder(te.t.Context(), at.Client, name, owner, "", files)
		if err == nil {
			_, err = siteapi.SetSiteAudience.Call(te.t.Context(), at.Client, siteapi.SetAudienceRequest{Site: name, As: owner, Audience: audience})
		}
		return err == nil, err
	})
}

// newHTTPClient returns an HTTP client that resolves names through DNS and stores cookies.
func (te *testEnv) newHTTPClient() *http.Client {
	jar, _ := cookiejar.New(nil) // never fails
	return &http.Client{Jar: jar, Timeout: 20 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: te.rootCAs}, DisableKeepAlives: true}}
}

func readBody(resp *http.Response, err error) (string, error) {
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return string(b), err
}

// waitForSite waits until a plain HTTP request for name leads to the site over HTTPS, and returns
// the site's certificate.
func (te *testEnv) waitForSite(name string) (cert *x509.Certificate) {
	te.t.Helper()
	te.waitFor(name+" answers", func() (bool, any) {
		resp, err := te.newHTTPClient().Get("http://" + name + "/")
		page, err := readBody(resp, err)
		if err != nil || resp.TLS == nil || resp.Request.URL.Host != name || !strings.Contains(page, siteHeading) {
			return false, []any{err, boxproc.LastLines(page, 5)}
		}
		cert = resp.TLS.PeerCertificates[0]
		return true, nil
	})
	return cert
}

// checkWebUINotExposed checks that the circle's web UI is served neither at a site's host name nor
// at an unused one.
func (te *testEnv) checkWebUINotExposed() {
	te.t.Helper()
	for _, address := range []string{"https://egs." + CircleDomain + "/login", "http://egs." + CircleDomain + "/", "https://" + siteDomain + "/login", "https://" + siteDomain + "/dav/mia/"} {
		resp, page, err := te.getViaIP(address, "127.0.1.1")
		if err != nil || resp.StatusCode != http.StatusNotFound || strings.Contains(page, "Hens") {
			te.t.Errorf("%s: %v %v", address, resp, err)
		}
	}
}

// checkCustomDomain has the site's owner enter a custom domain, and returns the domain's
// certificate. The certificate authority must get no order until the domain resolves to the circle,
// even if visitors request that domain.
func (te *testEnv) checkCustomDomain() *x509.Certificate {
	te.t.Helper()
	mia, settingsURL := te.newHTTPClient(), "https://"+CircleDomain+"/site/eggs/more"
	waitForText := func(want string) {
		te.t.Helper()
		te.waitFor("the page says “"+want+"”", func() (bool, any) {
			page, err := readBody(mia.Get(settingsURL))
			return strings.Contains(page, want), []any{err, page}
		})
	}
	te.postForm(mia, "https://"+CircleDomain+"/login", url.Values{"login": {"mia"}, "password": {password}})
	te.postForm(mia, settingsURL, url.Values{"what": {"domain"}, "domain": {"https://WWW.Eggs.test/"}})
	waitForText("a CNAME record with the name “www” and the value “" + CircleDomain + "”")
	for range 15 { // long enough for the box to poll the real DNS server several times
		if _, _, err := te.getViaIP("https://"+customDomain+"/", "127.0.1.1"); err == nil {
			te.t.Error("a domain answers that leads nowhere")
		}
		time.Sleep(time.Second)
	}
	if te.hasCustomDomainOrder() {
		te.t.Error("a certificate was ordered for a domain that leads nowhere")
	}
	if err := AddDNSRecord(customDomain + ". 60 CNAME " + CircleDomain + "."); err != nil {
		te.t.Fatal(err)
	}
	waitForText(customDomain + " is working.")
	if !te.hasCustomDomainOrder() {
		te.t.Error("the authority's log does not tell of orders")
	}
	return te.waitForSite(customDomain)
}

func (te *testEnv) postForm(c *http.Client, address string, form url.Values) {
	te.t.Helper()
	r, err := http.NewRequest("POST", address, strings.NewReader(form.Encode()))
	if err != nil {
		te.t.Fatal(err)
	}
	r.Header = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Origin": {webUIOrigin}}
	resp, err := c.Do(r)
	if page, err := readBody(resp, err); err != nil || resp.StatusCode != http.StatusOK {
		te.t.Fatalf("%s: %v %v %s", address, resp, err, page)
	}
}

// hasCustomDomainOrder reports whether the certificate authority's log mentions the custom domain.
func (te *testEnv) hasCustomDomainOrder() bool {
	logData, err := os.ReadFile(te.pebble.LogFile)
	if err != nil {
		te.t.Fatal(err)
	}
	return bytes.Contains(logData, []byte(customDomain))
}

// checkHouseNameCollision checks that a site keeps its host name when a house with the same name
// joins later.
func (te *testEnv) checkHouseNameCollision() {
	te.t.Helper()
	te.startBox(houseConfig{name: "eggs", ip: "127.0.1.4"}, filepath.Join(te.dir, "eggs"))
	te.joinCircle("eggs", "erin", "gate")
	te.waitFor("the house Eggs has its pages", func() (bool, any) {
		page, err := readBody(te.newHTTPClient().Get("https://eggs-house." + CircleDomain + "/login"))
		return strings.Contains(page, "Eggs") && strings.Contains(page, "Hens"), err
	})
	te.waitForSite(siteDomain)
}

// waitForNewCertKey waits until the custom domain is served with a certificate whose key differs
// from that of old.
func (te *testEnv) waitForNewCertKey(what string, old *x509.Certificate) (cert *x509.Certificate) {
	te.t.Helper()
	te.waitFor(what, func() (bool, any) {
		time.Sleep(time.Second) // each poll costs a TLS handshake
		resp, _, err := te.getViaIP("https://"+customDomain+"/", testHouses[1].ip)
		if err != nil {
			return false, err
		}
		cert = resp.TLS.PeerCertificates[0]
		return !bytes.Equal(cert.RawSubjectPublicKeyInfo, old.RawSubjectPublicKeyInfo), cert.NotAfter
	})
	return cert
}

// checkRevocationAfterTheft reports the lost box as stolen. It checks that the circle gets a new
// key and that the certificate for the old key is revoked.
func (te *testEnv) checkRevocationAfterTheft(oldCert *x509.Certificate) {
	te.t.Helper()
	for i, keeper := range []string{"mill", "oak"} { // two of the four houses must report the theft
		time.Sleep(2 * time.Second) // let the second box learn of the first report
		agreed, err := losthouse.DeclareLost.Call(te.t.Context(), te.boxes[keeper].Client, losthouse.DeclareLostRequest{BoxNameOrID: "gatebox", IsStolen: true, KeeperLogin: keeper, Password: password, TypedHouseName: "Gate"})
		if err != nil || agreed.SignaturesNeeded != 1-i {
			te.t.Fatalf("%s says that it was stolen: %+v, %v", keeper, agreed, err)
		}
	}
	newCert := te.waitForNewCertKey("a new key after the theft", oldCert)
	te.waitFor("the old certificate is withdrawn", func() (bool, any) { return te.pebble.IsRevoked(oldCert) && !te.pebble.IsRevoked(newCert), nil })
	te.waitForSite(customDomain)
}
