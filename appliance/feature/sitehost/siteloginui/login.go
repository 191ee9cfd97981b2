// Package siteloginui serves the consent page on which a user of the circle logs in to a website
// that is hosted under its own host name. Logging in tells the site who the user is. The login to a
// service uses the same page.
package siteloginui

import (
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"redhen/appliance/feature/sitehost/access"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/frontend/page"
)

// Templates holds the HTML templates of the pages.
//
//go:embed templates
var Templates embed.FS

// These constants describe the cookie that remembers which users have agreed, in this browser, to
// log in to which hosted websites. The cookie holds one token for each pair of user and site,
// newest first.
const (
	consentCookieName   = "__Host-redhen_shown"
	maxConsentTokens    = 100
	consentCookieMaxAge = 400 * 24 * 60 * 60 // in seconds; browsers keep no cookie longer
)

// Routes returns the handlers and templates with which users log in to the websites behind g.
func Routes(g *access.Gate) page.Routes {
	login := func(q *page.Request) error { return HandleSiteLogin(g, q) }
	return page.Routes{
		Templates:     Templates,
		LoginOptional: map[string]page.Handler{"GET " + access.SiteLoginPath: login, "POST " + access.SiteLoginPath: login},
		ReturnPaths:   []page.ReturnPath{{Prefix: access.SiteLoginPath}, {Prefix: access.SitePathPrefix}},
	}
}

// HandleSiteLogin logs a user in to a website that the circle hosts. It handles requests for
// [access.SiteLoginPath], including those of visitors who are not logged in. It asks a user once
// per site for consent to tell the site who they are, and then sends the browser back to the site.
// The editors of a site are not asked.
func HandleSiteLogin(g *access.Gate, q *page.Request) error {
	loginReq, err := g.ParseLoginRequest(q.R)
	if err != nil {
		return RenderRefusal(q, http.StatusNotFound, page.Message{Title: q.Translate("site-access.nothing")})
	}
	user, s := q.UserSession.Account, loginReq.Site
	switch {
	case user == "" && s.IsVisibleTo(""):
		q.RedirectToLogin()
		return nil
	case user == "":
		return RenderRefusal(q, http.StatusForbidden, page.Message{
			Title: q.Translate(access.RefusalMessageKey(s, false)), Link: "/login?to=" + url.QueryEscape(q.R.URL.RequestURI()), LinkText: q.Translate("site-access.login"),
		})
	case !s.IsVisibleTo(user):
		return RenderRefusal(q, http.StatusForbidden, page.Message{Title: q.Translate(access.EditorsOnlyMessageKey(s)), Link: "/", LinkText: q.Translate("nothing.link")})
	case q.R.Method == http.MethodPost:
		SaveConsent(q, s)
	case !HasConsented(q, s) && s.IsVisibleTo(""):
		return RenderConsentPage(q, s, q.R.URL.RequestURI(), loginReq.ReturnURL)
	case !HasConsented(q, s):
		return RenderConsentPage(q, s, q.R.URL.RequestURI(), "/")
	}
	to, err := loginReq.CallbackURL(q.UserSession)
	if err != nil {
		return err
	}
	return LeaveToSite(q, s, to)
}

// LeaveToSite sends the browser to a validated URL of a site or service at another host.
func LeaveToSite(q *page.Request, s site.Site, to string) error {
	if !access.MayFollowFormPost(q.R) {
		q.Redirect(to)
		return nil
	}
	q.W.Header().Set("Refresh", "0; url="+to)
	body := struct {
		URL   template.URL // may have the private scheme of an app
		Label string
	}{template.URL(to), q.Translate("site-access.again")}
	if !strings.HasPrefix(to, "http") {
		body.Label = q.Translate("oidc.open-app")
	}
	return q.Render("site-return", page.Page{Title: s.Title, Body: body})
}

// ServiceEmailPath is the page on which users choose the email address that a service learns.
const ServiceEmailPath = "/me/services"

// RenderConsentPage asks for consent. The form posts to action, and a user who declines goes to back.
func RenderConsentPage(q *page.Request, s site.Site, action, back string) error {
	body := struct {
		Title, Text, Action, SwitchURL, EmailURL string
		Back                                     template.URL // may have the private scheme of an app
	}{Title: q.Translate("site-consent.title", "site", s.Title), Text: q.Translate("site-consent.text"), Action: action, Back: template.URL(back)}
	if s.IsService {
		body.Title, body.Text = q.Translate("oidc.consent", "service", s.Title), TranslateWithNames(q, "oidc.consent.text", s)
		body.SwitchURL, body.EmailURL = FreshLoginURL(q.R.URL.RequestURI()), ServiceEmailPath+"?service="+s.Name
	}
	return q.Render("usher", page.Page{Title: body.Title, Body: body})
}

// FreshLoginURL returns the URL of a login form that appears even if a user is logged in. The form
// accepts any account, and then redirects to the given path.
func FreshLoginURL(to string) string { return "/login?again=1&to=" + url.QueryEscape(to) }

// TranslateWithNames returns a text that names the logged-in user and the managers of a service.
func TranslateWithNames(q *page.Request, key string, s site.Site) string {
	var managers []string
	names := q.UserNames()
	for _, id := range s.EditorIDs {
		managers = append(managers, names[id])
	}
	return q.Translate(key, "name", names[q.UserSession.Account], "managers", q.Translator.JoinList(managers))
}

// HasConsented reports whether the user edits the site, or has agreed in this browser to log in to it.
func HasConsented(q *page.Request, s site.Site) bool {
	return s.HasEditor(q.UserSession.Account) || slices.Contains(readConsentTokens(q), consentToken(q, s))
}

// RenderRefusal shows why a login cannot go on.
func RenderRefusal(q *page.Request, status int, m page.Message) error {
	q.W.WriteHeader(status)
	return q.Render("message", page.Page{Title: m.Title, Body: m})
}

// consentToken returns the short hash that stands for the requesting user and the site in the
// consent cookie.
func consentToken(q *page.Request, s site.Site) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", q.UserSession.Account, uint64(s.ID)))
	return base64.RawURLEncoding.EncodeToString(sum[:6])
}

func readConsentTokens(q *page.Request) []string {
	c, err := q.R.Cookie(consentCookieName)
	if err != nil {
		return nil
	}
	return strings.Split(c.Value, ".")
}

// saveConsentToken moves token to the front of the consent cookie, adding it if necessary.
func saveConsentToken(q *page.Request, token string) {
	tokens := append([]string{token}, slices.DeleteFunc(readConsentTokens(q), func(m string) bool { return m == token })...)
	http.SetCookie(q.W, &http.Cookie{
		Name: consentCookieName, Value: strings.Join(tokens[:min(len(tokens), maxConsentTokens)], "."),
		Path: "/", MaxAge: consentCookieMaxAge, Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode,
	})
}

// SaveConsent remembers in the browser that the current user has agreed to log in to a site.
func SaveConsent(q *page.Request, s site.Site) { saveConsentToken(q, consentToken(q, s)) }
