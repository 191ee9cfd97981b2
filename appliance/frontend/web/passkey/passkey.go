// Package passkey is the door by which people log in, at the circle's public name, with
// a key that their phone or computer keeps. It alone needs JavaScript: browsers hand
// out passkeys no other way.
package passkey

import (
	"bytes"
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

// PasskeyStore adds and removes passkeys; *circle.Circle does.
type PasskeyStore interface {
	AddPasskey(ctx context.Context, add circlestate.AddPasskey) error
	RemovePasskey(ctx context.Context, id ident.AccountID, passkeyRow []byte) error
	Account(login string) (circlestate.Account, error)
}

// SessionVerifier know who somebody is; *account.Authenticator does.
type SessionVerifier interface {
	VerifySession(token string) (account.Session, error)
	// BindSessionToHost gives a session for a browser, good at one host name alone.
	BindSessionToHost(token, host string) (string, account.Session, error)
}

// Config is what the door stands on; all fields but Tongues are needed.
type Config struct {
	Circle   PasskeyStore
	Sessions SessionVerifier
	Passkeys *account.PasskeyAuthenticator
	// RelyingParty is for whom passkeys are, false while the circle has no public name.
	RelyingParty func() (account.RelyingParty, bool)
	// Languages are the languages that people chose; nil leaves it to their browsers.
	Languages *langpref.Store
	Logger    *slog.Logger
}

const (
	ceremonyCookie        = "__Host-redhen_passkey"
	maxRequestBodySize    = 64 << 10
	contentSecurityPolicy = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'"
)

type passkeyHandler struct {
	Config
	tmpl *template.Template
}

// New returns the door, to be mounted at /passkey and /passkey/.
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

// requirePublicOrigin lets in only who came to the public name, encrypted, and forms only from there.
func (d *passkeyHandler) requirePublicOrigin(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", contentSecurityPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		party, ok := d.RelyingParty()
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
			r.Body = http.MaxBytesReader(w, r.Body, maxRequestBodySize)
			next.ServeHTTP(w, r)
		}
	})
}

// currentSession is logged in, false for nobody.
func (d *passkeyHandler) currentSession(r *http.Request) (account.Session, bool) {
	token, ok := cookie.SessionToken(r)
	if !ok {
		return account.Session{}, false
	}
	s, err := d.Sessions.VerifySession(token)
	return s, err == nil && s.Host == page.NormalizeHost(r.Host)
}

// translator are in the language of whoever is logged in, else of the browser.
func (d *passkeyHandler) translator(r *http.Request) *i18n.Translator {
	user, _ := d.currentSession(r)
	return d.Languages.ForRequest(r, user.Account)
}

type passkeyPageData struct {
	*i18n.Translator
	CircleName, LoginName string
	LoggedIn              bool
	Passkeys              []passkeyRow
	RedirectTo            string
}

type passkeyRow struct{ ID, Name string }

func (d *passkeyHandler) handlePage(w http.ResponseWriter, r *http.Request) {
	party, _ := d.RelyingParty()
	s := passkeyPageData{Translator: d.translator(r), CircleName: party.DisplayName, RedirectTo: safeRedirectPath(r.FormValue("to"))}
	if user, ok := d.currentSession(r); ok {
		s.LoggedIn, s.LoginName = true, user.LoginName
		acc, err := d.Circle.Account(user.LoginName)
		if err != nil {
			d.writeError(w, r, err)
			return
		}
		for _, k := range acc.Passkeys {
			s.Passkeys = append(s.Passkeys, passkeyRow{hex.EncodeToString(k.ID), k.Name})
		}
	}
	var b bytes.Buffer
	if err := d.tmpl.Execute(&b, s); err != nil {
		d.writeError(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Write(b.Bytes())
}

// safeRedirectPath lets nobody lead people away.
func safeRedirectPath(to string) string {
	u, err := url.Parse(to)
	if err != nil || u.Host != "" || u.Scheme != "" || !strings.HasPrefix(to, "/") || strings.HasPrefix(to, "//") || strings.Contains(to, "\\") {
		return "/"
	}
	return to
}

// writeError says in one sentence what went wrong.
func (d *passkeyHandler) writeError(w http.ResponseWriter, r *http.Request, err error) {
	code, key := http.StatusInternalServerError, "passkey.failed"
	switch {
	case errors.Is(err, account.ErrInvalidPasskey):
		code, key = http.StatusForbidden, "passkey.misfit"
	case errors.Is(err, account.ErrInvalidSession):
		code, key = http.StatusForbidden, "passkey.logged-out"
	default:
		if _, text, ok := page.FormErrorMessage(d.translator(r), err); ok { // such as a passkey that is not there
			http.Error(w, text, http.StatusConflict)
			return
		}
		d.Logger.Warn("passkey", "err", err)
	}
	http.Error(w, d.translator(r).Translate(key), code)
}

// writeCeremonyOptions sends the options of a browser's question, and has it keep what belongs to them.
func (d *passkeyHandler) writeCeremonyOptions(w http.ResponseWriter, r *http.Request, options []byte, state string, err error) {
	if err != nil {
		d.writeError(w, r, err)
		return
	}
	http.SetCookie(w, &http.Cookie{Name: ceremonyCookie, Value: state, Path: "/", MaxAge: 300, HttpOnly: true, Secure: true, SameSite: http.SameSiteStrictMode})
	w.Header().Set("Content-Type", "application/json")
	w.Write(options)
}

// readCeremonyResponse reads what the browser kept, and its answer.
func readCeremonyResponse(r *http.Request) (state string, body []byte, err error) {
	c, err := r.Cookie(ceremonyCookie)
	if err != nil {
		return "", nil, account.ErrInvalidPasskey
	}
	body, err = io.ReadAll(r.Body)
	if err != nil {
		return "", nil, account.ErrInvalidPasskey
	}
	return c.Value, body, nil
}

func (d *passkeyHandler) handleBeginLogin(w http.ResponseWriter, r *http.Request) {
	party, _ := d.RelyingParty()
	options, state, err := d.Passkeys.BeginLogin(party)
	d.writeCeremonyOptions(w, r, options, state, err)
}

func (d *passkeyHandler) handleFinishLogin(w http.ResponseWriter, r *http.Request) {
	party, _ := d.RelyingParty()
	state, body, err := readCeremonyResponse(r)
	var token string
	var s account.Session
	if err == nil {
		token, _, err = d.Passkeys.FinishLogin(party, state, body)
	}
	if err == nil {
		token, s, err = d.Sessions.BindSessionToHost(token, page.NormalizeHost(r.Host))
	}
	if err != nil {
		d.writeError(w, r, err)
		return
	}
	page.SetSessionCookies(w, r, token, s)
	w.WriteHeader(http.StatusNoContent)
}

func (d *passkeyHandler) handleBeginRegistration(w http.ResponseWriter, r *http.Request) {
	user, ok := d.currentSession(r)
	if !ok {
		d.writeError(w, r, account.ErrInvalidSession)
		return
	}
	party, _ := d.RelyingParty()
	options, state, err := d.Passkeys.BeginRegistration(party, user.Account)
	d.writeCeremonyOptions(w, r, options, state, err)
}

func (d *passkeyHandler) handleFinishRegistration(w http.ResponseWriter, r *http.Request) {
	user, ok := d.currentSession(r)
	if !ok {
		d.writeError(w, r, account.ErrInvalidSession)
		return
	}
	party, _ := d.RelyingParty()
	state, body, err := readCeremonyResponse(r)
	var add circlestate.AddPasskey
	if err == nil {
		add, err = d.Passkeys.FinishRegistration(party, user.Account, state, body, sanitizePasskeyName(r.FormValue("name")))
	}
	if err == nil {
		err = d.Circle.AddPasskey(r.Context(), add)
	}
	if err != nil {
		d.writeError(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func sanitizePasskeyName(s string) string {
	if s = strings.TrimSpace(s); s == "" {
		return "Passkey"
	}
	return strings.ToValidUTF8(s[:min(len(s), 64)], "")
}

func (d *passkeyHandler) handleRemovePasskey(w http.ResponseWriter, r *http.Request) {
	user, ok := d.currentSession(r)
	id, err := hex.DecodeString(r.FormValue("id"))
	if !ok || err != nil {
		d.writeError(w, r, account.ErrInvalidSession)
		return
	}
	if err := d.Circle.RemovePasskey(r.Context(), user.Account, id); err != nil {
		d.writeError(w, r, err)
		return
	}
	http.Redirect(w, r, "/passkey", http.StatusSeeOther)
}
