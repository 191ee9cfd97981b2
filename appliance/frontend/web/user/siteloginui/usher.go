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

// shownCookie has a mark for each person and site of which this browser has asked, the newest first.
const (
	shownCookie = "__Host-redhen_shown"
	maxShown    = 100
	shownAge    = 400 * 24 * 60 * 60 // seconds; browsers keep none longer
)

// Visit answers at gate.VisitPath, also for people who are not logged in. It asks once, and makers not at all.
func Visit(g *access.Gate, q *page.Request) error {
	asked, err := g.Question(q.R)
	if err != nil {
		return refuse(q, http.StatusNotFound, page.Message{Title: q.Say("gate.nothing")})
	}
	who, s := q.Who.Account, asked.Site
	switch {
	case who == "" && s.Shows(""):
		q.LogIn()
		return nil
	case who == "":
		return refuse(q, http.StatusForbidden, page.Message{
			Title: q.Say(access.Refusal(s, false)), Link: "/login?to=" + url.QueryEscape(q.R.URL.RequestURI()), LinkText: q.Say("gate.login"),
		})
	case !s.Shows(who):
		return refuse(q, http.StatusForbidden, page.Message{Title: q.Say("gate.makers"), Link: "/", LinkText: q.Say("nothing.link")})
	case q.R.Method == http.MethodPost:
		remember(q, mark(q, asked))
	case !s.MadeBy(who) && !slices.Contains(shown(q), mark(q, asked)):
		return ask(q, asked)
	}
	to, err := asked.Answer(q.Who)
	if err != nil {
		return err
	}
	if !access.AfterForm(q.R) {
		q.Redirect(to)
		return nil
	}
	q.W.Header().Set("Refresh", "0; url="+to)
	return q.Show("message", page.Page{Title: s.Title, Body: page.Message{Title: s.Title, Link: to, LinkText: q.Say("gate.again")}})
}

func ask(q *page.Request, asked access.Question) error {
	body := struct{ Site, Action, Back string }{asked.Site.Title, q.R.URL.RequestURI(), "/"}
	if asked.Site.Shows("") {
		body.Back = asked.Back
	}
	return q.Show("usher", page.Page{Title: q.Say("usher.title", "site", body.Site), Body: body})
}

func refuse(q *page.Request, status int, m page.Message) error {
	q.W.WriteHeader(status)
	return q.Show("message", page.Page{Title: m.Title, Body: m})
}

func mark(q *page.Request, asked access.Question) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", q.Who.Account, uint64(asked.Site.ID)))
	return base64.RawURLEncoding.EncodeToString(sum[:6])
}

func shown(q *page.Request) []string {
	c, err := q.R.Cookie(shownCookie)
	if err != nil {
		return nil
	}
	return strings.Split(c.Value, ".")
}

func remember(q *page.Request, mark string) {
	marks := append([]string{mark}, slices.DeleteFunc(shown(q), func(m string) bool { return m == mark })...)
	http.SetCookie(q.W, &http.Cookie{
		Name: shownCookie, Value: strings.Join(marks[:min(len(marks), maxShown)], "."),
		Path: "/", MaxAge: shownAge, Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode,
	})
}
