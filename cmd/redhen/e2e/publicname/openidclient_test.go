//go:build night

package publicname

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"redhen/appliance/feature/services/serviceapi"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/provision/testtier/testkit"
)

// A browser app on another origin uses openid-client from npm as a public client. Mia logs in, the
// house that served her burns, and the app refreshes its token and logs her out at another house.
func TestOIDC_OpenIDClientSurvivesFire(t *testing.T) {
	v := newServiceTestEnv(t)
	app := serveOpenIDClientApp(t)
	v.waitFor("format level 4", func() (bool, any) {
		box, err := boxapi.GetBox.Get(t.Context(), v.boxes["gate"].Client)
		return box.CircleFormatLevel >= 4, err
	})
	settings := serviceapi.ServiceSettings{Audience: "circle", ClientType: "public", RedirectURIs: []string{"http://127.0.0.1/"}}
	_, err := serviceapi.CreateService.Call(t.Context(), v.boxes["gate"].Client, serviceapi.CreateServiceRequest{Service: "app", As: "gina", ServiceSettings: settings})
	testkit.Must(t, err)
	v.waitForSigningKeyOtherThan("")
	v.waitForDNS(CircleDomain, testHouses[0].ip, testHouses[1].ip)

	b := v.newPasskeyBrowser()
	v.waitTimeout = time.Minute
	click := func(id string) {
		_, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool]("document.getElementById('"+id+"').click(), true"))
		testkit.Must(t, err)
	}
	b.runSteps("open the app", chromedp.Navigate(app))
	v.waitForPage(b, app, "ready")
	click("login")
	v.waitForPage(b, webUIOrigin+"/login", "Password")
	served := "mill"
	if strings.Contains(b.pageText(), "Gate") {
		served = "gate"
	}
	b.submitForm("/login", map[string]string{"login": "mia", "password": password})
	v.waitForPage(b, webUIOrigin, "Log in to “app”?")
	b.submitForm("/oidc/consent", nil)
	v.waitForPage(b, app, "logged in as mia")

	v.boxes[served].Kill()
	started := time.Now()
	click("refresh")
	v.waitForPage(b, app, "refreshed as mia")
	t.Logf("%s burnt; the refresh worked after %.1f s", served, time.Since(started).Seconds())

	click("logout")
	v.waitForPage(b, app, "logged out")
	click("refresh")
	v.waitForPage(b, app, "failed: invalid_grant")
	click("login")
	v.waitForPage(b, webUIOrigin+"/login", "Password")
}

// serveOpenIDClientApp returns the URL of the app, whose packages "make setup-night" installs.
func serveOpenIDClientApp(t *testing.T) string {
	const packages = "../../../../out/node/node_modules"
	if _, err := os.Stat(packages + "/openid-client"); err != nil {
		t.Fatalf("%v; make setup-night installs it", err)
	}
	mux := http.NewServeMux()
	mux.Handle("/", http.FileServer(http.Dir("testdata/openid-client")))
	mux.Handle("/npm/", http.StripPrefix("/npm", http.FileServer(http.Dir(packages))))
	mux.HandleFunc("/issuer", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, webUIOrigin) })
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}
