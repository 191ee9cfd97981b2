package passkey

import (
	"context"
	"crypto/tls"
	"html"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// noSessionBackend is a PasskeyStore and a SessionVerifier that rejects every session.
type noSessionBackend struct{}

func (noSessionBackend) AddPasskey(context.Context, circlestate.AddPasskey) error     { return nil }
func (noSessionBackend) RemovePasskey(context.Context, ident.AccountID, []byte) error { return nil }
func (noSessionBackend) Account(string) (circlestate.Account, error) {
	return circlestate.Account{}, nil
}
func (noSessionBackend) VerifySession(string) (account.Session, error) {
	return account.Session{}, account.ErrInvalidSession
}

func (noSessionBackend) Login(context.Context, string, string) (string, account.Session, error) {
	return "", account.Session{}, account.ErrWrongCredentials
}

func (noSessionBackend) BindSessionToHost(string, string) (string, account.Session, error) {
	return "", account.Session{}, account.ErrInvalidSession
}

// TestHandler_RequiresPublicOriginAndTLS checks that the handler accepts only requests that use the
// public domain name and TLS, and only POST requests from its own pages.
func TestHandler_RequiresPublicOriginAndTLS(t *testing.T) {
	h, err := New(Config{Store: noSessionBackend{}, SessionVerifier: noSessionBackend{}, Logger: slog.New(slog.DiscardHandler), RelyingParty: func(*http.Request) (account.RelyingParty, bool) {
		return account.RelyingParty{Domain: "hens.test", DisplayName: "Hens", Origins: []string{"https://hens.test", "https://oak.hens.test"}}, true
	}})
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		method, url, origin string
		plainHTTP           bool
		want                int
	}{
		"the page":         {"GET", "https://hens.test/passkey", "", false, 200},
		"a house's name":   {"GET", "https://oak.hens.test/passkey", "", false, 200},
		"another name":     {"GET", "https://foxes.test/passkey", "", false, 404},
		"in clear":         {"GET", "http://hens.test/passkey", "", true, 404},
		"from elsewhere":   {"POST", "https://hens.test/passkey/login", "https://foxes.test", false, 403},
		"from nowhere":     {"POST", "https://hens.test/passkey/login", "", false, 403},
		"nothing asked":    {"POST", "https://hens.test/passkey/login", "https://hens.test", false, 403},
		"nobody registers": {"POST", "https://hens.test/passkey/register", "https://hens.test", false, 403},
		"nobody removes":   {"POST", "https://hens.test/passkey/remove", "https://hens.test", false, 403},
	} {
		r := httptest.NewRequest(tc.method, tc.url, strings.NewReader(""))
		if !tc.plainHTTP {
			r.TLS = &tls.ConnectionState{}
		}
		if tc.origin != "" {
			r.Header.Set("Origin", tc.origin)
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != tc.want {
			t.Errorf("%s: %d, want %d: %s", name, w.Code, tc.want, w.Body)
		}
		if body := w.Body.String(); strings.Contains(body, "passkey.") && !strings.Contains(body, "/passkey") || w.Code == 200 && !strings.Contains(body, ">Log in with a passkey<") {
			t.Errorf("%s: %s", name, body)
		}
		if w.Header().Get("Content-Security-Policy") != contentSecurityPolicy {
			t.Errorf("%s: no policy", name)
		}
	}
}

func TestSafeRedirectPath_RejectsExternalTargets(t *testing.T) {
	for to, want := range map[string]string{"/files?x=1": "/files?x=1", "": "/", "//foxes.test": "/", "https://foxes.test": "/", "/\\foxes": "/", "files": "/"} {
		if got := safeRedirectPath(to); got != want {
			t.Errorf("%q leads to %q, want %q", to, got, want)
		}
	}
}

func TestPasskeyName_CountsCharacters(t *testing.T) {
	for typed, want := range map[string]string{
		" \u00a0": "Passkey", "Ada’s\nphone ": "Ada’s phone",
		strings.Repeat("я", 64): strings.Repeat("я", 64), strings.Repeat("🐔", 64): strings.Repeat("🐔", 63),
	} {
		if got := passkeyName(typed); got != want {
			t.Errorf("%q: %q, want %q", typed, got, want)
		}
	}
}

// doraBackend accepts every session token as Dora's at hens.test.
type doraBackend struct{ noSessionBackend }

func (doraBackend) VerifySession(string) (account.Session, error) {
	return account.Session{Account: "dora", BoundHostName: "hens.test"}, nil
}

// noRoster is a circle whose roster cannot be read.
type noRoster struct{}

func (noRoster) IsClaimed() bool       { return true }
func (noRoster) Roster() *roster.State { return nil }

func TestWriteError_ExplainsTimeoutAndNamesTheKeeperToUsers(t *testing.T) {
	for _, c := range []struct {
		isPartitioned bool
		host, want    string
		namesKeeper   bool
	}{
		{false, "hens.test", "@error.late", false},
		{true, "hens.test", "@error.apart", true},
		{true, "oak.hens.test", "@error.apart", false}, // the session is not valid there
	} {
		pages := &page.Renderer{Config: page.Config{
			Circle:          noRoster{},
			IsPartitioned:   func() bool { return c.isPartitioned },
			TakeoverSigners: func() []ident.AccountID { return []ident.AccountID{"ada"} },
			UserNames:       func() map[ident.AccountID]string { return map[ident.AccountID]string{"ada": "Ada"} },
		}}
		p := &passkeyHandler{Config: Config{SessionVerifier: doraBackend{}, ExplainErrorTo: pages.ExplainErrorTo}}
		w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "https://"+c.host+"/passkey/remove", nil)
		r.AddCookie(&http.Cookie{Name: cookie.SessionName, Value: "token"})
		p.writeError(w, r, context.DeadlineExceeded)
		pagetest.Want(t, html.EscapeString(w.Body.String()), c.want) // the body is plain text
		if strings.Contains(w.Body.String(), "Ada") != c.namesKeeper {
			t.Errorf("%+v: %s", c, w.Body)
		}
	}
}

// removalBackend has one account, whose password is "right", and counts the removed passkeys.
type removalBackend struct {
	doraBackend
	isOnlyAtHome, isLoggedOut bool
	removed                   int
}

func (b *removalBackend) VerifySession(token string) (account.Session, error) {
	if b.isLoggedOut {
		return account.Session{}, account.ErrInvalidSession
	}
	return b.doraBackend.VerifySession(token)
}

func (b *removalBackend) Login(_ context.Context, _, password string) (string, account.Session, error) {
	if password != "right" {
		return "", account.Session{}, account.ErrWrongCredentials
	}
	return "token", account.Session{Account: "dora"}, nil
}

func (b *removalBackend) Account(string) (circlestate.Account, error) {
	return circlestate.Account{PasswordOnlyAtHome: b.isOnlyAtHome, Passkeys: []circlestate.Passkey{{ID: []byte{1}}}}, nil
}

func (b *removalBackend) RemovePasskey(context.Context, ident.AccountID, []byte) error {
	b.removed++
	return nil
}

func (b *removalBackend) serve(t *testing.T, method, path string, body io.Reader) pagetest.Response {
	party := account.RelyingParty{Origins: []string{"https://hens.test"}}
	h, err := New(Config{Store: b, SessionVerifier: b, RelyingParty: func(*http.Request) (account.RelyingParty, bool) { return party, true }})
	if err != nil {
		t.Fatal(err)
	}
	r := httptest.NewRequest(method, "https://hens.test"+path, body)
	r.Header.Set("Origin", "https://hens.test")
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.AddCookie(&http.Cookie{Name: cookie.SessionName, Value: "token"})
	return pagetest.Serve(t, h, r)
}

// loggingOutReader ends the session while the body of a request is read.
type loggingOutReader struct {
	io.Reader
	backend *removalBackend
}

func (r loggingOutReader) Read(p []byte) (int, error) {
	r.backend.isLoggedOut = true
	return r.Reader.Read(p)
}

func TestHandler_ChecksSessionAfterReadingTheBody(t *testing.T) {
	for _, path := range []string{"/passkey/remove", "/passkey/register"} {
		b := &removalBackend{}
		b.serve(t, "POST", path, loggingOutReader{strings.NewReader("id=01&password=wrong"), b}).WantStatus(403).WantText("@passkey.logged-out")
	}
}

func TestRemove_NeedsPasswordIfThatWorksOnlyAtHome(t *testing.T) {
	for _, c := range []struct {
		isOnlyAtHome bool
		form         string
		wantRemoved  int
	}{{false, "id=01", 1}, {true, "id=01", 0}, {true, "id=01&password=wrong", 0}, {true, "id=01&password=right", 1}} {
		b := &removalBackend{isOnlyAtHome: c.isOnlyAtHome}
		b.serve(t, "POST", "/passkey/remove", strings.NewReader(c.form))
		form := pagetest.Between(b.serve(t, "GET", "/passkey", nil).Body, `action="/passkey/remove"`, "</form>")
		if asks := strings.Contains(form, `name="password"`); b.removed != c.wantRemoved || asks != c.isOnlyAtHome {
			t.Errorf("%+v: removed %d; the form asks for the password: %v", c, b.removed, asks)
		}
	}
}
