//go:build night

package publicname

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/services/serviceapi"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
)

// newServiceTestEnv returns a circle with a public name at format level 3.
func newServiceTestEnv(t *testing.T) *testEnv {
	v := newEmptyTestEnv(t, time.Hour)
	for _, h := range testHouses {
		h.listensHTTPS = h.name != "oak"
		v.startBox(h, filepath.Join(v.dir, h.name))
	}
	v.createCircle()
	v.setPublicName()
	v.waitFor("format level 3", func() (bool, any) {
		box, err := boxapi.GetBox.Get(t.Context(), v.boxes["gate"].Client)
		return box.CircleFormatLevel >= 3, err
	})
	return v
}

// A program runs in the house Oak, which the internet cannot reach. Visitors reach the program over
// HTTPS through both other houses, but only once its audience is public.
func TestService_IsServedAtItsPublicName(t *testing.T) {
	v := newServiceTestEnv(t)
	p := v.registerProgram(relyingParty{name: "notes", addr: "127.0.0.1:3000", callbackPath: "/", configure: configureRunnerAtOak})
	p.start()

	const origin = "https://notes." + CircleDomain
	waitForResponse := func(what, origin string, ok func(*http.Response, string) bool) {
		for _, h := range testHouses[:2] {
			v.waitFor(what+" at "+h.name, func() (bool, any) {
				resp, body, err := v.getViaIP(origin+"/", h.ip)
				return err == nil && ok(resp, body), fmt.Sprint(resp, body, err)
			})
		}
	}
	waitForResponse("a request to log in", origin, func(resp *http.Response, _ string) bool {
		return strings.HasPrefix(resp.Header.Get("Location"), webUIOrigin)
	})
	_, err := serviceapi.UpdateService.Call(t.Context(), v.boxes["gate"].Client, serviceapi.UpdateServiceRequest{Service: p.name, As: "gina", ServiceSettings: serviceapi.ServiceSettings{Audience: "public"}})
	p.must(err)
	isProgramPage := func(_ *http.Response, body string) bool { return body == origin+" "+webUIOrigin+"\n" }
	waitForResponse("the program's page", origin, isProgramPage)

	const domain = "notes.eggs.test"
	p.must(AddDNSRecord(domain + ". 60 CNAME " + CircleDomain + "."))
	_, err = serviceapi.UpdateService.Call(t.Context(), v.boxes["gate"].Client, serviceapi.UpdateServiceRequest{Service: p.name, As: "gina", AddDomain: domain})
	p.must(err)
	waitForResponse("the page at the custom domain", "https://"+domain, isProgramPage)

	waitForRunner := func(isListening bool) {
		v.waitFor(fmt.Sprint("a runner with listening = ", isListening), func() (bool, any) {
			list, err := serviceapi.ListServices.Call(t.Context(), v.boxes["gate"].Client, api.UserRequest{})
			return err == nil && list[0].Runners[0].State == "running" && list[0].Runners[0].IsListening == isListening, fmt.Sprint(list, err)
		})
	}
	waitForRunner(true)
	p.writeFile("close-port", "")
	waitForRunner(false)
}

// configureRunnerAtOak returns a runner for a web server whose page shows its URL and its issuer.
// Once the file close-port exists, the program keeps running without its server.
func configureRunnerAtOak(p *programEnv) []string {
	oak := p.boxes["oak"]
	var tokenFile string
	p.waitFor("a runner token", func() (bool, any) { // Oak may not have the new service yet
		created, err := serviceapi.AddRunnerToken.Call(p.t.Context(), oak.Client, serviceapi.RunnerTokenRequest{Service: p.name, As: "gina"})
		tokenFile = p.writeFile("token", "%s", created.Token)
		return err == nil, err
	})
	return []string{
		oak.BinaryPath, "service", "run", p.name, "--token-file", tokenFile, "--box", oak.URL(), "--port", "3000", "--",
		"sh", "-c", `echo $REDHEN_URL $REDHEN_ISSUER >index.html; python3 -m http.server -b 127.0.0.1 $REDHEN_PORT &
			until [ -e ~/close-port ]; do sleep 1; done; kill $!; exec sleep 600`,
	}
}
