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

	"redhen/appliance/frontend/api"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier"
)

const (
	eggs      = "eggs." + Circle
	ownDomain = "www.eggs.test"
	freshEggs = "Fresh eggs at the gate"
)

// TestASiteInTheWorld: a site answers at a name of its own and at its maker's domain, through a fire and a theft.
func TestASiteInTheWorld(t *testing.T) { siteInTheWorld(t) }

func BenchmarkSiteFailover(b *testing.B) { siteInTheWorld(b) }

func siteInTheWorld(t testing.TB) {
	v := newVillage(t, 2*time.Minute) // renewed after 80 seconds
	mill := houses[1]
	mill.door = true
	v.boxes["mill"].Stop()
	v.start(mill, filepath.Dir(v.boxes["mill"].Dir))
	v.name()
	v.publish("eggs", "mia", "everybody", fstest.MapFS{"index.md": {Data: []byte("# " + freshEggs)}})
	v.leads(eggs, "127.0.1.1", mill.ip)
	v.answers(eggs)
	v.await("the circle's pages answer", func() (bool, any) {
		_, err := read(v.client().Get(pages + "/login"))
		return err == nil, err
	})
	v.plainAnswers()
	first := v.ownDomain()
	v.lateHouse()

	v.boxes["gate"].Kill()
	burnt := time.Now()
	v.answers(eggs)
	v.answers(ownDomain)
	testtier.Limit(t, "site unreachable", time.Since(burnt), 15*time.Second)
	v.leads(ownDomain, mill.ip)
	t.Logf("the burnt house was out of both names after %.1f s", time.Since(burnt).Seconds())
	v.theft(v.another("a certificate that the others renewed", first))
}

// publish makes a site, once the circle can have one.
func (v *village) publish(name, maker, audience string, files fs.FS) {
	v.t.Helper()
	at := v.boxes["gate"]
	v.await(name+" is published", func() (bool, any) {
		_, err := at.PublishFolder(v.t.Context(), name, maker, files)
		if err == nil {
			_, err = at.ShowSite(v.t.Context(), name, maker, audience)
		}
		return err == nil, err
	})
}

// client finds names as everybody does, and keeps cookies.
func (v *village) client() *http.Client {
	jar, _ := cookiejar.New(nil) // never fails
	return &http.Client{Jar: jar, Timeout: 20 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: v.roots}, DisableKeepAlives: true}}
}

func read(resp *http.Response, err error) (string, error) {
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return string(b), err
}

// answers waits until somebody who types a name gets the site by https, and returns its certificate.
func (v *village) answers(name string) (cert *x509.Certificate) {
	v.t.Helper()
	v.await(name+" answers", func() (bool, any) {
		resp, err := v.client().Get("http://" + name + "/")
		page, err := read(resp, err)
		if err != nil || resp.TLS == nil || resp.Request.URL.Host != name || !strings.Contains(page, freshEggs) {
			return false, []any{err, boxproc.LastLines(page, 5)}
		}
		cert = resp.TLS.PeerCertificates[0]
		return true, nil
	})
	return cert
}

// plainAnswers: nothing of the circle's pages is at a site's name, or at one that nobody has.
func (v *village) plainAnswers() {
	v.t.Helper()
	for _, address := range []string{"https://egs." + Circle + "/login", "http://egs." + Circle + "/", "https://" + eggs + "/login", "https://" + eggs + "/dav/mia/"} {
		resp, page, err := v.get(address, "127.0.1.1")
		if err != nil || resp.StatusCode != http.StatusNotFound || strings.Contains(page, "Hens") {
			v.t.Errorf("%s: %v %v", address, resp, err)
		}
	}
}

// ownDomain: the maker types her domain. The authority hears of it only when it leads here, whoever knocks.
func (v *village) ownDomain() *x509.Certificate {
	v.t.Helper()
	mia, more := v.client(), "https://"+Circle+"/site/eggs/more"
	says := func(want string) {
		v.t.Helper()
		v.await("the page says “"+want+"”", func() (bool, any) {
			page, err := read(mia.Get(more))
			return strings.Contains(page, want), []any{err, page}
		})
	}
	v.post(mia, "https://"+Circle+"/login", url.Values{"login": {"mia"}, "password": {password}})
	v.post(mia, more, url.Values{"what": {"domain"}, "domain": {"https://WWW.Eggs.test/"}})
	says("of the type CNAME with the name “www” and the value “" + Circle + "”")
	for range 15 { // several looks of the box, at a real name server
		if _, _, err := v.get("https://"+ownDomain+"/", "127.0.1.1"); err == nil {
			v.t.Error("a domain answers that leads nowhere")
		}
		time.Sleep(time.Second)
	}
	if v.authorityHeard() {
		v.t.Error("a certificate was ordered for a domain that leads nowhere")
	}
	if err := Enter(ownDomain + ". 60 CNAME " + Circle + "."); err != nil {
		v.t.Fatal(err)
	}
	says(ownDomain + " works")
	if !v.authorityHeard() {
		v.t.Error("the authority's log does not tell of orders")
	}
	return v.answers(ownDomain)
}

func (v *village) post(c *http.Client, address string, form url.Values) {
	v.t.Helper()
	r, err := http.NewRequest("POST", address, strings.NewReader(form.Encode()))
	if err != nil {
		v.t.Fatal(err)
	}
	r.Header = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Origin": {pages}}
	resp, err := c.Do(r)
	if page, err := read(resp, err); err != nil || resp.StatusCode != http.StatusOK {
		v.t.Fatalf("%s: %v %v %s", address, resp, err, page)
	}
}

func (v *village) authorityHeard() bool {
	said, err := os.ReadFile(v.pebble.Log)
	if err != nil {
		v.t.Fatal(err)
	}
	return bytes.Contains(said, []byte(ownDomain))
}

// lateHouse: a house that comes under the name of the site leaves it that name.
func (v *village) lateHouse() {
	v.t.Helper()
	v.start(house{name: "eggs", ip: "127.0.1.4"}, filepath.Join(v.dir, "eggs"))
	v.join("eggs", "erin", "gate")
	v.await("the house Eggs has its pages", func() (bool, any) {
		page, err := read(v.client().Get("https://eggs-house." + Circle + "/login"))
		return strings.Contains(page, "Eggs") && strings.Contains(page, "Hens"), err
	})
	v.answers(eggs)
}

// another waits until the domain has a certificate with another key.
func (v *village) another(what string, old *x509.Certificate) (cert *x509.Certificate) {
	v.t.Helper()
	v.await(what, func() (bool, any) {
		time.Sleep(time.Second) // each look costs a handshake
		resp, _, err := v.get("https://"+ownDomain+"/", houses[1].ip)
		if err != nil {
			return false, err
		}
		cert = resp.TLS.PeerCertificates[0]
		return !bytes.Equal(cert.RawSubjectPublicKeyInfo, old.RawSubjectPublicKeyInfo), cert.NotAfter
	})
	return cert
}

// theft: the box that is gone was stolen. The key that the circle had then is withdrawn.
func (v *village) theft(known *x509.Certificate) {
	v.t.Helper()
	for i, keeper := range []string{"mill", "oak"} { // of four houses, two say so
		time.Sleep(2 * time.Second) // the second when their box has heard the first
		agreed, err := v.boxes[keeper].Gone(v.t.Context(), api.Gone{Box: "gatebox", Stolen: true, Keeper: keeper, Password: password, Confirm: "Gate"})
		if err != nil || agreed.More != 1-i {
			v.t.Fatalf("%s says that it was stolen: %+v, %v", keeper, agreed, err)
		}
	}
	fresh := v.another("a new key after the theft", known)
	v.await("the old certificate is withdrawn", func() (bool, any) { return v.pebble.Revoked(known) && !v.pebble.Revoked(fresh), nil })
	v.answers(ownDomain)
}
