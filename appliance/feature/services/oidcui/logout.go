package oidcui

import (
	"errors"
	"net/http"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/feature/services/oidc"
	"redhen/appliance/feature/sitehost/siteloginui"
	"redhen/appliance/frontend/page"
)

// confirmLogoutPath receives the form that confirms a logout. It differs from the logout endpoint, to
// which other websites may post.
const confirmLogoutPath = "/oidc/logout/confirm"

// handleLogout logs a user out at the request of a service. It asks first, unless the request is
// valid and proves that it comes from a service to which this browser is logged in.
func handleLogout(p *oidc.Provider, q *page.Request) error {
	if !p.IsAvailable(q.R) {
		return siteloginui.RenderRefusal(q, http.StatusNotFound, page.Message{Title: q.Translate("site-access.nothing")})
	}
	req, err := p.ParseLogoutRequest(q.R.URL.RawQuery)
	var problem string
	if e, ok := errors.AsType[*oidc.Error](err); ok {
		problem = q.Translate("oidc.logout.invalid", "reason", e.Error())
	} else if err != nil {
		return err
	}
	if q.UserSession.Account != "" && q.R.Method != http.MethodPost && (problem != "" || !req.IsForSession(q.UserSession)) {
		body := struct{ Action, Problem string }{confirmLogoutPath + "?" + q.R.URL.RawQuery, problem}
		return q.Render("service-logout", page.Page{Title: q.Translate("oidc.logout"), Body: body})
	}
	if !req.LogOut(q.R.Context(), q.UserSession) {
		problem = q.Translate("login.out.here")
	}
	if q.UserSession.Account != "" { // a frame of another website has no session, and must not delete it
		cookie.Set(q.W, q.R, http.Cookie{Name: page.SessionCookie, Path: "/", MaxAge: -1})
		q.UserSession = account.Session{}
	}
	if req.ReturnURL != "" {
		return siteloginui.LeaveToSite(q, req.Service.Site, req.ReturnURL)
	}
	m := page.Message{Title: q.Translate("oidc.logout.done"), Text: problem, Link: "/login", LinkText: q.Translate("site-access.login")}
	return q.Render("message", page.Page{Title: m.Title, Body: m})
}
