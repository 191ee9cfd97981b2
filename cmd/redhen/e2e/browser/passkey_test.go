//go:build e2e

package browser

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"html/template"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/webauthn"
	"github.com/chromedp/chromedp"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/frontend/web/passkey"
	"redhen/appliance/i18n"
	"redhen/cmd/redhen/e2e/chromium"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
)

// memoryCircle is a circle with a single box, whose circle state is held in memory.
type memoryCircle struct{ *circlestatetest.Node }

func (m *memoryCircle) AddPasskey(_ context.Context, add circlestate.AddPasskey) error {
	return m.Apply(circlestate.Command{AddPasskey: &add})
}

func (m *memoryCircle) RemovePasskey(_ context.Context, id ident.AccountID, key []byte) error {
	return m.Apply(circlestate.Command{RemovePasskey: &circlestate.RemovePasskey{Account: id, ID: key}})
}

func (m *memoryCircle) Account(login string) (acc circlestate.Account, err error) {
	err = m.ViewCircleState(func(v circlestate.View) error { acc, _ = v.AccountByName(login); return nil })
	return acc, err
}

// createCircle creates the circle with its keeper, mia.
func (m *memoryCircle) createCircle(t testing.TB) (*account.Authenticator, circlestate.Account) {
	t.Helper()
	hasher := account.NewHasher(account.HashCost{Passes: 1, MemoryKiB: 64})
	mia, err := hasher.NewKeeperAccount(t.Context(), "mia", "Mia", "three brown hens")
	if err != nil {
		t.Fatal(err)
	}
	m.Add(t, circlestatetest.Member{Key: m.Key, BoxName: "mill", HouseName: "Mill Lane", Keeper: mia})
	accounts, err := account.New(account.Config{BoxKey: m.Key, CircleState: m, PasswordHasher: hasher})
	if err != nil {
		t.Fatal(err)
	}
	return accounts, mia
}

// startServer serves the passkey handler at https://localhost. The path /mia logs mia in, and /who
// shows who is logged in.
func (m *memoryCircle) startServer(t testing.TB) *httptest.Server {
	t.Helper()
	accounts, mia := m.createCircle(t)
	mux := http.NewServeMux()
	site := httptest.NewTLSServer(mux)
	t.Cleanup(site.Close)
	site.URL = strings.Replace(site.URL, "127.0.0.1", "localhost", 1)
	handler, err := passkey.New(passkey.Config{Store: m, SessionVerifier: accounts, PasskeyAuthenticator: accounts.NewPasskeyAuthenticator(), Logger: slog.New(slog.DiscardHandler),
		RelyingParty: func(*http.Request) (account.RelyingParty, bool) {
			return account.RelyingParty{Domain: "localhost", DisplayName: "Hens", Origins: []string{site.URL}}, true
		}})
	if err != nil {
		t.Fatal(err)
	}
	mux.Handle("/passkey", handler)
	mux.Handle("/passkey/", handler)
	mux.HandleFunc("/mia", func(w http.ResponseWriter, _ *http.Request) {
		token, _, err := accounts.IssueSession(mia.ID)
		if err == nil {
			token, _, err = accounts.BindSessionToHost(token, "localhost")
		}
		http.SetCookie(w, &http.Cookie{Name: "redhen_session", Value: token, Path: "/"})
		fmt.Fprint(w, "<p id=in>", err)
	})
	mux.HandleFunc("/confirmed", func(w http.ResponseWriter, r *http.Request) {
		if c, err := r.Cookie(cookie.ConfirmationName); err == nil && (r.Method == http.MethodGet || r.PostFormValue("passkey") != "") && accounts.UseConfirmation(c.Value, mia.ID) {
			fmt.Fprint(w, "<p id=confirmed>yes")
		}
	})
	mux.HandleFunc("/form", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		part := template.New("").Funcs(template.FuncMap{"say": i18n.English().Translate, "field": fmt.Sprint})
		fmt.Fprint(w, `<form method="post" action="/confirmed">`)
		template.Must(part.ParseFiles("../../../../appliance/frontend/page/templates/confirm.html")).
			ExecuteTemplate(w, "confirm-passkey", map[string]any{"CanUsePasskey": func() bool { return true }})
		fmt.Fprint(w, `<p class="act"><button>Send</button></form>`)
	})
	mux.HandleFunc("/who", func(w http.ResponseWriter, r *http.Request) {
		c, _ := r.Cookie("redhen_session") // the test always sends this cookie
		s, err := accounts.VerifySession(c.Value)
		fmt.Fprint(w, "<p id=who>", s.LoginName, err)
	})
	return site
}

// removeWebAuthnJSONScript makes a browser behave like one from before 2024, which supports
// passkeys but lacks the WebAuthn JSON conversion methods.
const removeWebAuthnJSONScript = `delete PublicKeyCredential.parseCreationOptionsFromJSON;
delete PublicKeyCredential.parseRequestOptionsFromJSON;
delete PublicKeyCredential.prototype.toJSON;`

// TestPasskeys_WorkWithoutWebAuthnJSONMethods checks that a passkey can be registered and used to
// log in, even if the browser cannot convert the box's JSON options by itself.
func TestPasskeys_WorkWithoutWebAuthnJSONMethods(t *testing.T) {
	key, err := ident.NewKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	h := &memoryCircle{circlestatetest.New(key)}
	h.Now = func() time.Time { return time.Now().AddDate(0, 0, -2) } // a new passkey cannot confirm
	site := h.startServer(t)
	sum := sha256.Sum256(site.Certificate().RawSubjectPublicKeyInfo)
	browserCtx := chromium.Start(t, chromedp.Flag("ignore-certificate-errors-spki-list", base64.StdEncoding.EncodeToString(sum[:])))
	ctx, cancel := context.WithTimeout(browserCtx, pageTimeout)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			text, _ := chromedp.Run(browserCtx, chromedp.Evaluate[string]("location.href + document.body.innerText"))
			t.Fatalf("%v: %s", err, text)
		}
	}
	_, err = chromedp.Call(ctx, webauthn.Enable, webauthn.EnableParams{})
	must(err)
	_, err = chromedp.Call(ctx, webauthn.AddVirtualAuthenticator, webauthn.AddVirtualAuthenticatorParams{Options: &webauthn.VirtualAuthenticatorOptions{
		Protocol: webauthn.AuthenticatorProtocolCtap2, Transport: webauthn.AuthenticatorTransportInternal,
		HasResidentKey: true, HasUserVerification: true, IsUserVerified: true, AutomaticPresenceSimulation: true,
	}})
	must(err)
	_, err = chromedp.Call(ctx, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: removeWebAuthnJSONScript})
	must(err)
	must(chromedp.Do(ctx, chromedp.Navigate(site.URL+"/mia"), chromedp.WaitVisible("#in"), chromedp.Navigate(site.URL+"/passkey"),
		chromedp.SendKeys("#name", "Mia's old phone"), chromedp.SendKeys("#password", "three brown hens"), chromedp.Click("#register button"), chromedp.WaitVisible("li form")))
	if old, err := chromedp.Run(ctx, chromedp.Evaluate[bool]("!PublicKeyCredential.prototype.toJSON")); err != nil || !old {
		t.Fatalf("the browser is no older one: %v", err)
	}
	// A write to document.cookie would be asynchronous, so the next request could still have the cookie.
	_, err = chromedp.Call(ctx, network.ClearBrowserCookies, cdp.Empty{})
	must(err)
	must(chromedp.Do(ctx, chromedp.Navigate(site.URL+"/passkey?to=/who"), chromedp.Click("#login button"), chromedp.WaitVisible("#who")))
	if who, err := chromedp.Run(ctx, chromedp.Evaluate[string]("document.body.innerText")); err != nil || !strings.HasPrefix(who, "mia") {
		t.Errorf("logged in as %q, %v", who, err)
	}
	must(chromedp.Do(ctx, chromedp.Navigate(site.URL+"/passkey?confirm&to=/confirmed"), chromedp.Click("#login button"), chromedp.WaitVisible("#confirmed")))
	must(chromedp.Do(ctx, chromedp.Navigate(site.URL+"/form"), chromedp.Click("button[data-passkey]"), chromedp.WaitVisible("#confirmed")))
}
