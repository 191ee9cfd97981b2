//go:build e2e

package hosted

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"redhen/appliance/feature/services/image/imagetest"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/cmd/redhen/e2e/publicname"
)

var accountsConfig = imagetest.Config{Entrypoint: []string{"/accounts"}, ExposedPorts: set("8080/tcp"), Volumes: set("/data")}

// accountsLayer returns a layer with testdata/accounts.
func accountsLayer(t *testing.T) []byte {
	dir := t.TempDir()
	cmd := exec.Command("go", "build", "-ldflags=-s -w", "-o", filepath.Join(dir, "accounts"), "./testdata/accounts")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build accounts: %v\n%s", err, out)
	}
	return imagetest.Dir(t, dir)
}

// allowAt lets a program run at one house, next to others.
func (a *app) allowAt(h *house) {
	h.phone.Get("/hosting/"+a.name).Submit("@hosting.allow", "password", password).WantText("@hosting.allowed|service=" + a.name)
	a.await(a.name+" runs", h.phone.shows("/~"+a.name+"/settings", issuer))
}

// awaitName waits until a name works, and returns a browser in which Anna has logged in there.
func (h *house) awaitName(domain string) browser {
	visitor := h.newVisitor()
	visitor.Header.Set("Origin", "https://"+domain)
	h.await(domain+" works", func() error {
		var status boxapi.DomainStatus
		err := visitor.tryForm("https://"+domain+"/login", url.Values{"login": {"anna"}, "password": {password}}.Encode())
		if err == nil {
			err = h.call(boxapi.GetDomain.Route, nil, &status)
		}
		if err == nil && status.URL != "https://"+domain {
			return fmt.Errorf("the working address is %q", status.URL)
		}
		return err
	})
	visitor.Header.Del("Origin")
	return visitor
}

// The circle changes its name and then gives up the old one. Anna keeps her accounts in the stand-ins
// for Vaultwarden and GoToSocial, automatically at first, and then in the way that the pages describe.
func TestNewName_UsersKeepTheirAccounts(t *testing.T) {
	withInternet(t, func(n *internet) {
		const newDomain = "geese." + zone
		houses := n.newCircle(2)
		mill := houses[0]
		image := n.push("accounts:1", imagetest.New(t, runtime.GOARCH, accountsConfig, accountsLayer(t), n.trustLayer()))
		anna := mill.awaitName(circleDomain)
		for name, preset := range map[string]string{"vault": "Vaultwarden", "toots": "GoToSocial"} {
			install(houses, name, preset, "image", image, "memory", "64 MB", "disk", "16 MB").allowAt(mill)
		}
		logsIn := func(name, domain string) {
			t.Helper()
			n.await("Anna has her account at "+name+"."+domain, anna.shows("https://"+name+"."+domain+"/login", "Account 1"))
		}
		isRefused := func(name, reason string) {
			t.Helper()
			n.await(name+" refuses the login", func() error {
				text, err := anna.try("GET", "https://"+name+"."+newDomain+"/login", "")
				if !strings.Contains(fmt.Sprint(err), reason) {
					return fmt.Errorf("got %q, %v", text, err)
				}
				return nil
			})
		}
		logsIn("vault", circleDomain)
		logsIn("toots", circleDomain)

		mill.phone.Get("/circle/name?way=rfc2136").WantText("vault: Its logins keep using", "toots: Keep "+circleDomain)
		mill.phone.PostForm("/circle/name", "way", "rfc2136", "domain", newDomain, "zone", zone, "server", nameServer,
			"key-name", publicname.TSIGKeyName, "key", publicname.TSIGKey, "password", password).WantStatus(200)
		anna = mill.awaitName(newDomain)
		n.await("the vault has its new address", mill.phone.shows("/~vault/settings", issuer+" https://vault."+newDomain))
		n.await("GoToSocial has the new issuer", mill.phone.shows("/~toots/settings", "https://"+newDomain+" https://toots."+circleDomain))
		logsIn("vault", newDomain)
		logsIn("toots", newDomain)
		mill.phone.Get("/services/vault").WantText("@services.renamed.kept|name=" + circleDomain)

		mill.phone.Get("/circle/name/former/end?name="+circleDomain).WantText("Delete SSO Association", "GTS_HOST").
			Submit("@remote.remove", "password", password).WantStatus(200)
		must(t, publicname.AddZoneRecord(nameServer, zone, circleDomain+". 60 A 8.1.9.9")) // the name's next owner
		isRefused("vault", "Existing SSO user with same email")
		isRefused("toots", "redirect_uri is not registered")
		if got := mill.phone.Get("/~vault/resolve?name=" + circleDomain).Body; got == "" || strings.Contains(got, "8.1.") {
			t.Errorf("for the program, the old name has the address %q, want its gateway", got)
		}

		mill.phone.Do("DELETE", "/~vault/admin/users/1/sso", nil).WantStatus(200)
		logsIn("vault", newDomain)
		mill.phone.Get("/services/vault").Submit("@services.renamed.switch").WantNo("@services.renamed.title")
		change := map[string]any{"env": map[string]string{"GTS_HOST": "toots." + newDomain}}
		must(t, mill.call("POST /v1/services/toots/program?update=true", change, nil))
		logsIn("toots", newDomain)
	})
}
