package appliancetest_test

import (
	"errors"
	"strings"
	"testing"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/service"
)

func TestServicesPage_ManagesSettingsAndCredentials(t *testing.T) {
	withWebCircle(t, []string{"anna"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		const path = "/services/wiki"
		t, box := v.t, boxes[0]
		v.WaitSettled()
		anna, robin := v.logIn(box, "anna"), v.logIn(box, "robin")
		anna.getPage("/more").mustContain("Services")
		anna.postForm("/services", "do", "create", "service", "a.b").mustContain("can’t be used")
		anna.postForm("/services", "do", "create", "service", "robin").mustContain("belongs to a person")
		anna.postForm("/services", "do", "create", "service", "Wiki").mustContain("Service created", appliancetest.OIDCIssuer, "needs three houses")
		anna.postForm(path, "do", "save", "redirects", "javascript:alert(1)").mustContain("must be a full http or https address")
		anna.postForm(path, "do", "save", "redirects", "https://a.example/\r\nhttp://b.example:3000/cb").mustContain("Change saved")
		robin.navigate("GET", "/~wiki/", "").mustContain("Only this service’s managers")
		const publicHint = "Anyone can visit"
		anna.postForm(path, "do", "audience", "audience", "public").mustContain(publicHint)
		if strings.Contains(anna.postForm(path, "do", "audience", "audience", "circle").Body, publicHint) {
			t.Error("a private service has the hint for public ones")
		}
		oldSecret := anna.postForm(path, "do", "secret").submatch(`"Client secret"[^>]*>([^<]+)`)
		secret := anna.postForm(path, "do", "secret").submatch(`"Client secret"[^>]*>([^<]+)`)
		for _, action := range []string{"save", "audience", "secret", "token", "revoke", "add-manager", "remove-manager", "remove-domain", "remove", "restore"} {
			robin.postForm("/services", "service", "wiki", "do", action, "manager", "robin").mustContain("You don’t manage a service with this name")
		}
		s, err := box.Services().ByName("wiki")
		if err != nil || s.AudienceName() != "circle" || len(s.RedirectURIs) != 2 || !s.MatchesClientSecret(secret) || s.MatchesClientSecret(oldSecret) {
			t.Fatalf("the service is %+v, %v", s, err)
		}

		anna.postForm(path, "do", "add-manager", "manager", "robin")
		token := robin.postForm(path, "do", "token", "label", "<b>attic").mustContain("--box " + appliancetest.BrowserOrigin).submatch(`"Runner token"[^>]*>([^<]+)`)
		wantToken := func(when string, want error) {
			t.Helper()
			if _, _, err := box.Services().AuthenticateRunner(token); !errors.Is(err, want) {
				t.Errorf("the token %s: got %v, want %v", when, err, want)
			}
		}
		wantToken("when it is new", nil)
		overview := anna.getPage(path).mustContain("attic", "Not connected", "The person robin")
		overview.submatch(`(?s)(href="/services").*<h1>`) // the back link
		if strings.Contains(overview.Body, secret) || strings.Contains(overview.Body, "<b>attic") {
			t.Error("the page shows the secret again, or does not escape the label")
		}
		anna.postForm(path, "do", "remove").mustContain("(removed)")
		wantToken("of a removed service", service.ErrInvalidToken)
		anna.postForm("/services", "do", "restore", "service", "wiki")
		wantToken("of a restored service", nil)
		anna.postForm(path, "do", "revoke", "id", overview.submatch(`name="id" value="(\w+)"`))
		wantToken("after its revocation", service.ErrInvalidToken)

		token = robin.postForm(path, "do", "token").submatch(`"Runner token"[^>]*>([^<]+)`)
		robin.postForm(path, "do", "remove-manager", "manager", "anna").mustContain("This person owns the service")
		anna.postForm(path, "do", "remove-manager", "manager", "robin")
		wantToken("of a former manager", service.ErrInvalidToken)

		anna.getPage("/box/sites").mustContain("wiki")
		anna.postForm("/box/sites", "site", "wiki", "what", "off")
		if s, _ := box.Services().ByName("wiki"); !s.IsDisabledOnThisBox {
			t.Error("the keeper could not turn the service off on their box")
		}
	})
}
