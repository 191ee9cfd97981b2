// Package siteloginui is the page on which a person of the circle shows a site at its own host name who they are.
package siteloginui

import (
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/sitehost/access"
)

// Templates has the page.
//
//go:embed templates
var Templates embed.FS

// consentCookieName has a mark for each person and site of which this browser has asked, the newest first.
const (
	consentCookieName   = "__Host-redhen_shown"
	maxConsentTokens    = 100
	consentCookieMaxAge = 400 * 24 * 60 * 60 // seconds; browsers keep none longer
)

// HandleSiteLogin answers at gate.SiteLoginPath, also for people who are not logged in. It asks once, and makers not at all.
func HandleSiteLogin(g *access.Gate, q *page.Request) error {
	loginReq, err := g.ParseLoginRequest(q.R)
	if err != nil {
		return renderRefusal(q, http.StatusNotFound, page.Message{Title: q.Translate("gate.nothing")})
	}
	user, s := q.User.Account, loginReq.Site
	switch {
	case user == "" && s.IsVisibleTo(""):
		q.RedirectToLogin()
		return nil
	case user == "":
		return renderRefusal(q, http.StatusForbidden, page.Message{
			Title: q.Translate(access.RefusalMessageKey(s, false)), Link: "/login?to=" + url.QueryEscape(q.R.URL.RequestURI()), LinkText: q.Translate("gate.login"),
		})
	case !s.IsVisibleTo(user):
		return renderRefusal(q, http.StatusForbidden, page.Message{Title: q.Translate("gate.makers"), Link: "/", LinkText: q.Translate("nothing.link")})
	case q.R.Method == http.MethodPost:
		saveConsentToken(q, consentToken(q, loginReq))
	case !s.HasEditor(user) && !slices.Contains(readConsentTokens(q), consentToken(q, loginReq)):
		return renderConsentPage(q, loginReq)
	}
	to, err := loginReq.CallbackURL(q.User)
	if err != nil {
		return err
	}
	if !access.MayFollowFormPost(q.R) {
		q.Redirect(to)
		return nil
	}
	q.W.Header().Set("Refresh", "0; url="+to)
	return q.Render("message", page.Page{Title: s.Title, Body: page.Message{Title: s.Title, Link: to, LinkText: q.Translate("gate.again")}})
}

func renderConsentPage(q *page.Request, loginReq access.LoginRequest) error {
	body := struct{ Site, Action, Back string }{loginReq.Site.Title, q.R.URL.RequestURI(), "/"}
	if loginReq.Site.IsVisibleTo("") {
		body.Back = loginReq.ReturnURL
	}
	return q.Render("usher", page.Page{Title: q.Translate("usher.title", "site", body.Site), Body: body})
}

func renderRefusal(q *page.Request, status int, m page.Message) error {
	q.W.WriteHeader(status)
	return q.Render("message", page.Page{Title: m.Title, Body: m})
}

func consentToken(q *page.Request, loginReq access.LoginRequest) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", q.User.Account, uint64(loginReq.Site.ID)))
	return base64.RawURLEncoding.EncodeToString(sum[:6])
}

func readConsentTokens(q *page.Request) []string {
	c, err := q.R.Cookie(consentCookieName)
	if err != nil {
		return nil
	}
	return strings.Split(c.Value, ".")
}

func saveConsentToken(q *page.Request, token string) {
	tokens := append([]string{token}, slices.DeleteFunc(readConsentTokens(q), func(m string) bool { return m == token })...)
	http.SetCookie(q.W, &http.Cookie{
		Name: consentCookieName, Value: strings.Join(tokens[:min(len(tokens), maxConsentTokens)], "."),
		Path: "/", MaxAge: consentCookieMaxAge, Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode,
	})
}
