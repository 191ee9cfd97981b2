// Package passkey serves the page on which users log in with a passkey (WebAuthn) that their phone
// or computer stores. The page is available only at the circle's public domain name. It is the only
// page that requires JavaScript, because browsers offer no other way to use passkeys.
package passkey

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/hex"
	"errors"
	"html/template"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/account/langpref"
	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

//go:embed page.html
var pageTemplateText string

//go:embed page.js
var pageScript []byte

//go:embed page.css
var pageStylesheet []byte

// PasskeyStore adds and removes the passkeys of accounts. [circle.Circle] implements it.
type PasskeyStore interface {
	AddPasskey(ctx context.Context, add circlestate.AddPasskey) error
	RemovePasskey(ctx context.Context, id ident.AccountID, passkeyRow []byte) error
	Account(login string) (circlestate.Account, error)
}

// SessionVerifier verifies session tokens and passwords, and binds sessions to a host name.
// [account.Authenticator] implements it.
type SessionVerifier interface {
	VerifySession(token string) (account.Session, error)
	Login(ctx context.Context, name, password string) (string, account.Session, error)
	// BindSessionToHost returns a browser session, derived from the session in token, that is valid
	// only at the given host name.
	BindSessionToHost(token, host string) (string, account.Session, error)
}

// Config holds the dependencies of the handler. All fields except [Config.LanguagePrefs] and
// [Config.ExplainErrorTo] are required.
type Config struct {
	Store                PasskeyStore
	SessionVerifier      SessionVerifier
	PasskeyAuthenticator *account.PasskeyAuthenticator
	// RelyingParty returns the WebAuthn relying party for the host of a request. It returns false
	// if the host is not under a public name of the circle.
	RelyingParty func(*http.Request) (account.RelyingParty, bool)
	// LanguagePrefs holds the languages that users have chosen. If it is nil, the browser's preference
	// applies.
	LanguagePrefs *langpref.Store
	// ExplainErrorTo is [page.Renderer.ExplainErrorTo]. If it is nil, no message names a keeper.
	ExplainErrorTo func(ident.AccountID, *i18n.Translator, error) (text string, ok bool)
	Logger         *slog.Logger
}

const (
	webAuthnStateCookieName = "__Host-redhen_passkey"
	maxRequestBodyBytes     = 64 << 10
	contentSecurityPolicy   = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'"
)

// passkeyHandler serves the passkey page and its WebAuthn endpoints.
type passkeyHandler struct {
	Config
	tmpl *template.Template
}

// New returns the passkey handler, which must be mounted at both /passkey and /passkey/.
func New(cfg Config) (http.Handler, error) {
	tmpl, err := template.New("page").Parse(pageTemplateText)
	if err != nil {
		return nil, err
	}
	d := &passkeyHandler{cfg, tmpl}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /passkey", d.handlePage)
	mux.HandleFunc("GET /passkey/page.js", staticHandler("text/javascript; charset=utf-8", pageScript))
	mux.HandleFunc("GET /passkey/page.css", staticHandler("text/css; charset=utf-8", pageStylesheet))
	mux.HandleFunc("POST /passkey/ask", d.handleBeginLogin)
	mux.HandleFunc("POST /passkey/login", d.handleFinishLogin)
	mux.HandleFunc("POST /passkey/confirm", d.handleFinishConfirmation)
	mux.HandleFunc("POST /passkey/register", d.handleBeginRegistration)
	mux.HandleFunc("POST /passkey/registered", d.handleFinishRegistration)
	mux.HandleFunc("POST /passkey/remove", d.handleRemovePasskey)
	return d.requirePublicOrigin(mux), nil
}

func staticHandler(contentType string, b []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", contentType)
		w.Write(b)
	}
}

// requirePublicOrigin sets the security headers and passes on only requests that arrive over TLS at
// the public domain name. A POST request must also come from that origin.
func (p *passkeyHandler) requirePublicOrigin(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", contentSecurityPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		party, ok := p.RelyingParty(r)
		origin := "https://" + strings.ToLower(r.Host)
		isOwnOrigin := false
		for _, o := range party.Origins {
			isOwnOrigin = isOwnOrigin || o == origin
		}
		switch {
		case !ok || r.TLS == nil || !isOwnOrigin:
			http.Error(w, i18n.ForRequest(r).Translate("passkey.elsewhere"), http.StatusNotFound)
		case r.Method == http.MethodPost && r.Header.Get("Origin") != origin:
			http.Error(w, i18n.ForRequest(r).Translate("refuse.origin"), http.StatusForbidden)
		default:
			p.serveAfterBody(w, r, next)
		}
	})
}

// serveAfterBody calls next once the whole body has arrived. A session that ends while its client
// delays the body is therefore refused.
func (p *passkeyHandler) serveAfterBody(w http.ResponseWriter, r *http.Request, next http.Handler) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequestBodyBytes))
	if err != nil {
		p.writeError(w, r, account.ErrInvalidPasskey)
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	next.ServeHTTP(w, r)
}

// currentSession returns the session of the logged-in user. It returns false if no user is logged
// in at this host name.
func (p *passkeyHandler) currentSession(r *http.Request) (account.Session, bool) {
	token, ok := cookie.SessionToken(r)
	if !ok {
		return account.Session{}, false
	}
	s, err := p.SessionVerifier.VerifySession(token)
	return s, err == nil && s.BoundHostName == page.NormalizeHost(r.Host)
}

// translator returns the translator for the language of the logged-in user, or else for the
// browser's language.
func (p *passkeyHandler) translator(r *http.Request) *i18n.Translator {
	user, _ := p.currentSession(r)
	return p.LanguagePrefs.ForRequest(r, user.Account)
}

// passkeyPageData is the template data of the passkey page.
type passkeyPageData struct {
	*i18n.Translator
	CircleName, LoginName string
	LoggedIn              bool
	IsConfirmation        bool // the user confirms an action on the page RedirectTo
	RemovalNeedsPassword  bool
	Passkeys              []passkeyRow
	RedirectTo            string
}

type passkeyRow struct{ ID, Name string }

func (p *passkeyHandler) handlePage(w http.ResponseWriter, r *http.Request) {
	party, _ := p.RelyingParty(r)
	s := passkeyPageData{Translator: p.translator(r), CircleName: party.DisplayName, RedirectTo: safeRedirectPath(r.FormValue("to"))}
	if user, ok := p.currentSession(r); ok {
		s.LoggedIn, s.LoginName, s.IsConfirmation = true, user.LoginName, r.URL.Query().Has("confirm")
		acc, err := p.Store.Account(user.LoginName)
		if err != nil {
			p.writeError(w, r, err)
			return
		}
		s.RemovalNeedsPassword = account.NeedsPasswordToRemovePasskey(acc)
		for _, k := range acc.Passkeys {
			s.Passkeys = append(s.Passkeys, passkeyRow{hex.EncodeToString(k.ID), k.Name})
		}
	}
	var b bytes.Buffer
	if err := p.tmpl.Execute(&b, s); err != nil {
		p.writeError(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Write(b.Bytes())
}

// safeRedirectPath prevents open redirects. It returns to if that is a local path, and "/"
// otherwise.
func safeRedirectPath(to string) string {
	u, err := url.Parse(to)
	if err != nil || u.Host != "" || u.Scheme != "" || !strings.HasPrefix(to, "/") || strings.HasPrefix(to, "//") || strings.Contains(to, "\\") {
		return "/"
	}
	return to
}

// writeError responds with one translated sentence that explains err.
func (p *passkeyHandler) writeError(w http.ResponseWriter, r *http.Request, err error) {
	code, key := http.StatusInternalServerError, "passkey.failed"
	switch {
	case errors.Is(err, account.ErrInvalidPasskey):
		code, key = http.StatusForbidden, "passkey.misfit"
	case errors.Is(err, account.ErrPasskeyTooNew):
		code, key = http.StatusForbidden, "passkey.too-new"
	case errors.Is(err, account.ErrWrongCredentials):
		code, key = http.StatusForbidden, "error.old-password"
	case errors.Is(err, account.ErrInvalidSession):
		code, key = http.StatusForbidden, "passkey.logged-out"
	case errors.Is(err, account.ErrWrongCredentials):
		code, key = http.StatusConflict, "error.wrong"
	default:
		if text, ok := p.explainError(r, err); ok { // for example, a passkey that does not exist
			http.Error(w, text, http.StatusConflict)
			return
		}
		p.Logger.Warn("passkey request failed", "err", err)
	}
	http.Error(w, p.translator(r).Translate(key), code)
}

// explainError returns the message that the other pages show for err.
func (p *passkeyHandler) explainError(r *http.Request, err error) (text string, ok bool) {
	if p.ExplainErrorTo == nil {
		_, text, ok = page.FormErrorMessage(p.translator(r), err)
		return text, ok
	}
	var user ident.AccountID
	if s, isLoggedIn := p.currentSession(r); isLoggedIn {
		user = s.Account
	}
	return p.ExplainErrorTo(user, p.translator(r), err)
}

// writeCeremonyOptions sends the options of a WebAuthn ceremony to the browser, and stores the
// ceremony's state in a cookie. If err is not nil, it sends the error instead.
func (p *passkeyHandler) writeCeremonyOptions(w http.ResponseWriter, r *http.Request, options []byte, state string, err error) {
	if err != nil {
		p.writeError(w, r, err)
		return
	}
	http.SetCookie(w, &http.Cookie{Name: webAuthnStateCookieName, Value: state, Path: "/", MaxAge: 300, HttpOnly: true, Secure: true, SameSite: http.SameSiteStrictMode})
	w.Header().Set("Content-Type", "application/json")
	w.Write(options)
}

// readCeremonyResponse returns the ceremony state from the cookie, and the authenticator's response
// from the request body.
func readCeremonyResponse(r *http.Request) (state string, body []byte, err error) {
	c, err := r.Cookie(webAuthnStateCookieName)
	if err != nil {
		return "", nil, account.ErrInvalidPasskey
	}
	body, err = io.ReadAll(r.Body)
	if err != nil {
		return "", nil, account.ErrInvalidPasskey
	}
	return c.Value, body, nil
}

func (p *passkeyHandler) handleBeginLogin(w http.ResponseWriter, r *http.Request) {
	party, _ := p.RelyingParty(r)
	options, state, err := p.PasskeyAuthenticator.BeginLogin(party)
	p.writeCeremonyOptions(w, r, options, state, err)
}

func (p *passkeyHandler) handleFinishLogin(w http.ResponseWriter, r *http.Request) {
	party, _ := p.RelyingParty(r)
	state, body, err := readCeremonyResponse(r)
	var token string
	var s account.Session
	if err == nil {
		token, _, err = p.PasskeyAuthenticator.FinishLogin(party, state, body)
	}
	if err == nil {
		token, s, err = p.SessionVerifier.BindSessionToHost(token, page.NormalizeHost(r.Host))
	}
	if err != nil {
		p.writeError(w, r, err)
		return
	}
	page.SetSessionCookies(w, r, token, s)
	w.WriteHeader(http.StatusNoContent)
}

// handleFinishConfirmation lets the logged-in user's passkey stand in for the password on the next
// page that asks for it.
func (p *passkeyHandler) handleFinishConfirmation(w http.ResponseWriter, r *http.Request) {
	user, ok := p.currentSession(r)
	if !ok {
		p.writeError(w, r, account.ErrInvalidSession)
		return
	}
	party, _ := p.RelyingParty(r)
	state, body, err := readCeremonyResponse(r)
	var code string
	if err == nil {
		code, err = p.PasskeyAuthenticator.FinishConfirmation(party, user.Account, state, body)
	}
	if err != nil {
		p.writeError(w, r, err)
		return
	}
	http.SetCookie(w, &http.Cookie{
		Name: cookie.ConfirmationName, Value: code, Path: "/", MaxAge: int(account.ConfirmationLifetime.Seconds()),
		HttpOnly: true, Secure: true, SameSite: http.SameSiteStrictMode,
	})
	w.WriteHeader(http.StatusNoContent)
}

// handleBeginRegistration needs the password, because the new passkey can stand in for it.
func (p *passkeyHandler) handleBeginRegistration(w http.ResponseWriter, r *http.Request) {
	user, ok := p.currentSession(r)
	if !ok {
		p.writeError(w, r, account.ErrInvalidSession)
		return
	}
	if err := user.ConfirmPassword(r.Context(), p.SessionVerifier.Login, r.PostFormValue("password")); err != nil {
		p.writeError(w, r, err)
		return
	}
	party, _ := p.RelyingParty(r)
	options, state, err := p.PasskeyAuthenticator.BeginRegistration(party, user.Account)
	p.writeCeremonyOptions(w, r, options, state, err)
}

func (p *passkeyHandler) handleFinishRegistration(w http.ResponseWriter, r *http.Request) {
	user, ok := p.currentSession(r)
	if !ok {
		p.writeError(w, r, account.ErrInvalidSession)
		return
	}
	party, _ := p.RelyingParty(r)
	state, body, err := readCeremonyResponse(r)
	var add circlestate.AddPasskey
	if err == nil {
		add, err = p.PasskeyAuthenticator.FinishRegistration(party, user.Account, state, body, passkeyName(r.FormValue("name")))
	}
	if err == nil {
		err = p.Store.AddPasskey(r.Context(), add)
	}
	if err != nil {
		p.writeError(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// passkeyName returns a typed name on one line and within the length that every release stores.
func passkeyName(typed string) string { return cmp.Or(sharedspace.TruncateTitle(typed), "Passkey") }

func (p *passkeyHandler) handleRemovePasskey(w http.ResponseWriter, r *http.Request) {
	user, ok := p.currentSession(r)
	id, err := hex.DecodeString(r.FormValue("id"))
	if !ok || err != nil {
		p.writeError(w, r, account.ErrInvalidSession)
		return
	}
	acc, err := p.Store.Account(user.LoginName)
	if err == nil && account.NeedsPasswordToRemovePasskey(acc) {
		err = user.ConfirmPassword(r.Context(), p.SessionVerifier.Login, r.PostFormValue("password"))
	}
	if err == nil {
		err = p.Store.RemovePasskey(r.Context(), user.Account, id)
	}
	if err != nil {
		p.writeError(w, r, err)
		return
	}
	http.Redirect(w, r, "/passkey", http.StatusSeeOther)
}
