package web

import (
	"maps"
	"net/http"

	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/wifiui"
)

// registerRoutes registers the pages of this package.
func (s *Server) registerRoutes() {
	s.routePublic("GET /wifi", (*request).handleWifi)
	s.routePublic("POST /wifi", (*request).handleWifi)
	s.routePublic("GET /manifest.webmanifest", func(q *request) error { return q.ServeWebAppManifest() })
	s.mux.Handle("GET /static/{hash}/{name}", http.HandlerFunc(s.renderer.ServeStatic))

	// These routes set up a box that has no keeper, take over a preconfigured box, and reset a
	// forgotten password.
	s.routePublic("GET /live/start", (*request).handleLiveSetup)
	s.routePublic("GET /receive", (*request).handleReceiveGiftPage)
	s.routePublic("POST /receive", page.WithForm((*request).handleReceiveGift))
	s.routePublic("POST /receive/address", page.WithForm((*request).handleSetGiverAddress))
	s.routePublic("GET /reset", (*request).handleKeeperPasswordResetPage)
	s.routePublic("POST /reset", page.WithForm((*request).handleKeeperPasswordReset))
	s.routePublic("GET /inherit", (*request).handleInheritPage)
	s.routePublic("POST /inherit", page.WithForm((*request).handleInherit))
	s.routePublic("/unlock", func(q *request) error { q.Redirect("/"); return nil }) // the box was unlocked while its form was open
	s.routePublic("GET /claim", (*request).handleClaimPage)
	s.routePublic("POST /claim", page.WithForm((*request).handleClaim))
	s.routePublic("GET /found", (*request).handleAdoptDiskPage)
	s.routePublic("POST /found", page.WithForm((*request).handleAdoptDisk))
	s.routePublic("GET /p", (*request).handleJoinPage)
	s.routePublic("GET /p/replace", page.WithForm((*request).handleReplaceBoxPage))
	s.routePublic("POST /p/replace", page.WithForm((*request).handleReplaceBoxPage))
	s.routePublic("POST /p/photo", (*request).handleTicketPhoto)
	s.routePublic("POST /p/look", page.WithForm((*request).handleInvitePreview))
	s.routePublic("POST /join", page.WithForm((*request).handleStartJoin))
	s.routePublic("POST /join/stop", (*request).handleCancelJoin)
	s.routePublic("GET /joining", (*request).handleJoinProgressPage)
	s.routePublic("GET /live/joining", (*request).handleLiveJoinProgress)

	s.routePublic("GET /arrive/{code}", (*request).handleAutoLoginPage)
	s.routePublic("POST /arrive/{code}", (*request).handleAutoLogin)
	s.routePublic("GET /login", (*request).handleLoginPage)
	s.routePublic("GET "+reachPathPrefix+"{token}", (*request).handleReachCheck)
	s.routePublic("POST /login", (*request).handleLogin)
	s.routePublic("POST /logout", (*request).handleLogout)
	s.routePublic("GET /welcome/{code}", (*request).handleAcceptInvitationPage)
	s.routePublic("POST /welcome/{code}", page.WithForm((*request).handleAcceptInvitation))
	s.routePublic("GET /enter/{code}", (*request).handleCodeLoginPage)
	s.routePublic("POST /enter/{code}", (*request).handleCodeLogin)
	s.routePublic("GET /c/{short}", (*request).handleShortLink)
	s.routePublic("GET /forgot", (*request).handleForgotPasswordPage)
	s.routePublic("GET /reset/{code}", (*request).handleResetPasswordPage)
	s.routePublic("POST /reset/{code}", page.WithForm((*request).handleResetPassword))

	s.routePublic("GET /{$}", (*request).handleRoot)
	s.routeAuthenticated("GET /live/home", (*request).handleLiveHomeStatus)
	s.routeAuthenticated("GET /live/home/things", (*request).handleLiveHomeContent)

	s.routeAuthenticated("GET "+protectionPath, (*request).handleProtectionPage)
	s.routeAuthenticated("GET /circle", (*request).handleCirclePage)
	s.routeAuthenticated("GET /live/circle", (*request).handleLiveCircle)
	s.routeAuthenticated("POST /circle/dismiss", (*request).handleDismissNote)
	s.routeAuthenticated("GET /circle/people/{login}", (*request).handlePersonPage)
	s.routeAuthenticated("GET /circle/houses/{id}", (*request).handleHousePage)
	s.routeAuthenticated("GET /circle/manage", redirectTo(page.SectionCircle.Path()))
	s.routeAuthenticated("GET /circle/log", (*request).handleEventLogPage)
	s.routeKeeper("GET /circle/help", redirectToTargetSection(resetSectionID))
	s.routeKeeper("POST /circle/help", page.WithForm((*request).handleIssueResetLink))
	s.routeAuthenticated("GET /circle/help/{id}", (*request).handleResetLinkPage)
	s.routeKeeper("GET /circle/end", redirectToTargetSection(closeSectionID))
	s.routeKeeper("POST /circle/end", page.WithForm((*request).handleRemoveAccount))
	s.routeKeeper("POST /circle/uninvite", withCommitTimeout(page.WithForm((*request).handleRevokeInvitation)))
	s.routeKeeper("GET /invite/box", (*request).handleInviteBoxPage)
	s.routeKeeper("POST /invite/box", (*request).handleInviteBox)
	s.routeKeeper("GET /invite/box/{id}", (*request).handleTicketPage)
	s.routeKeeper("POST /invite/box/answer", withCommitTimeout(page.WithForm((*request).handleJoinDecision)))
	s.routeKeeper("POST /invite/box/revoke", page.WithForm((*request).handleRevokeTicket))
	s.routeKeeper("GET /live/waiting", (*request).handleLiveJoinRequests)
	s.routeKeeper("GET /invite/person", (*request).handleInviteUserPage)
	s.routeKeeper("POST /invite/person", withCommitTimeout(page.WithForm((*request).handleInviteUser)))
	s.routeAuthenticated("GET /invite/person/{id}", (*request).handleInvitationPage)

	s.routeAuthenticated("GET /more", (*request).handleMorePage)
	s.routeAuthenticated("GET /settings", (*request).handleSettingsPage)
	s.routeAuthenticated("GET /settings/{section}", (*request).handleSettingsPage)
	s.routeAuthenticated("GET /advanced", redirectTo(settingsPath))
	s.routeAuthenticated("GET /licenses", (*request).handleLicensesPage)
	s.routeAuthenticated("GET /licenses.txt", (*request).handleLicensesText)
	s.routeAuthenticated("POST /me/keepers", (*request).handleDismissNewKeepers)
	s.routeAuthenticated("POST /me/checklist", (*request).handleDismissChecklist)
	s.routeAuthenticated("GET /me", (*request).handleAccountPage)
	s.routeAuthenticated("GET /me/password-only-at-home", redirectTo(onlyAtHomeSectionPath))
	s.routeAuthenticated("POST /me/password-only-at-home", withCommitTimeout(page.WithForm((*request).handleSetOnlyAtHome)))
	s.routeAuthenticated("POST /me/password-only-at-home/dismiss", (*request).handleDismissOnlyAtHome)
	s.routeAuthenticated("GET /me/card", (*request).handleEmergencyCardPage)
	s.routeAuthenticated("POST /me/card", page.WithForm((*request).handleEmergencyCardOfferAnswer))
	s.routeAuthenticated("POST /me/password", page.WithForm((*request).handleChangePassword))
	s.routeAuthenticated("POST /me/elsewhere", withCommitTimeout(page.WithForm((*request).handleLogoutElsewhere)))
	s.routeAuthenticated("POST /me/another", (*request).handleIssueDeviceCode)
	s.routeAuthenticated("GET /me/another/{id}", (*request).handleDeviceCodePage)
	s.routePublic("POST /language", page.WithForm((*request).handleSetBrowserLanguage))
	s.routeAuthenticated("POST /me/language", withCommitTimeout(page.WithForm((*request).handleSetUserLanguage)))
	s.routeAuthenticated("POST /me/copies", withCommitTimeout(page.WithForm((*request).handleSetWantedCopyCount)))
	s.routeBoxKeeper("GET /box", (*request).handleBoxSettingsPage)
	s.routeBoxKeeper("POST /box", withCommitTimeout(page.WithForm((*request).handleSaveBoxSettings)))
	s.routeBoxKeeper("POST /box/names", withCommitTimeout(page.WithForm((*request).handleRename)))
	s.routeBoxKeeper("GET "+takeHomePath, page.WithForm((*request).renderTakeHome))
	s.routeBoxKeeper("POST "+takeHomePath, page.WithForm((*request).handleSaveHomeWifi))
	s.routeBoxKeeper("GET /box/log", (*request).handleDiagnosticsPage)
	s.routeBoxKeeper("GET /box/log.txt", (*request).handleSystemLogDownload)
	s.routeBoxKeeper("GET /box/restart", (*request).handlePowerPage)
	s.routeBoxKeeper("POST /box/restart", (*request).handleRestart)
	s.routeBoxKeeper("GET /box/shutdown", redirectTo("/box/restart#shutdown"))
	s.routeBoxKeeper("POST /box/shutdown", page.WithForm((*request).handleShutDown))
	s.routePublic("/", (*request).renderNotFound)
}

// redirectTo returns the handler of a page that has been merged into the page at path.
func redirectTo(path string) pageHandler {
	return func(q *request) error {
		q.Redirect(path)
		return nil
	}
}

// handleWifi serves the Wi-Fi page, or 404 if the box does not manage a Wi-Fi adapter.
func (q *request) handleWifi() error {
	if q.cfg.WifiController == nil {
		return q.renderNotFound()
	}
	return (&wifiui.Pages{WifiController: q.cfg.WifiController, ClaimGuard: q.cfg.ClaimGuard}).Handle(q.Request, q.R.Method == http.MethodPost)
}

// RouteAccess returns the declared access of all page routes by their pattern: "public", "user",
// "keeper" or "box-keeper".
func (s *Server) RouteAccess() map[string]string { return maps.Clone(s.routeAccess) }

// routePublic registers a handler that does not require a login.
func (s *Server) routePublic(pattern string, fn pageHandler) {
	s.registerRouteGroup(page.Routes{LoginOptional: map[string]page.Handler{pattern: s.toPageHandler(fn)}})
}

// routeAuthenticated registers a handler that requires a login. Other clients are redirected to the
// login page.
func (s *Server) routeAuthenticated(pattern string, fn pageHandler) {
	s.registerRouteGroup(page.Routes{Authenticated: map[string]page.Handler{pattern: s.toPageHandler(fn)}})
}

// routeKeeper registers a handler for the keepers of all boxes.
func (s *Server) routeKeeper(pattern string, fn pageHandler) {
	s.registerRouteGroup(page.Routes{Keeper: map[string]page.Handler{pattern: s.toPageHandler(fn)}})
}

// routeBoxKeeper registers a handler for the keeper of this box.
func (s *Server) routeBoxKeeper(pattern string, fn pageHandler) {
	s.registerRouteGroup(page.Routes{BoxKeeper: map[string]page.Handler{pattern: s.toPageHandler(fn)}})
}

// toPageHandler converts a handler of this package to a [page.Handler].
func (s *Server) toPageHandler(fn pageHandler) page.Handler {
	return func(q *page.Request) error { return fn(&request{s, q}) }
}

// registerRouteGroup registers the handlers of routes, each behind the login check that it asks for.
func (s *Server) registerRouteGroup(routes page.Routes) {
	s.registerAuthenticated(routes.BoxKeeper, "box-keeper", (*page.Request).IsKeeperOfThisBox, (*page.Request).RenderNotYourBox)
	s.registerAuthenticated(routes.Keeper, "keeper", (*page.Request).IsKeeper, (*page.Request).RenderKeepersOnly)
	s.registerAuthenticated(routes.Authenticated, "user", func(*page.Request) bool { return true }, nil)
	for pattern, fn := range routes.LoginOptional {
		s.registerRoute(pattern, "public", func(q *page.Request) {
			s.authenticate(q)
			s.serveWithSession(q, fn)
		})
	}
	for pattern, fn := range routes.Sessionless {
		s.registerRoute(pattern, "public", func(q *page.Request) { q.Serve(fn) })
	}
}

// registerAuthenticated registers handlers that require a login. refuse answers the users who are
// not allowed.
func (s *Server) registerAuthenticated(handlers map[string]page.Handler, access string, isAllowed func(*page.Request) bool, refuse page.Handler) {
	for pattern, fn := range handlers {
		s.registerRoute(pattern, access, func(q *page.Request) {
			switch {
			case !s.authenticate(q):
				q.RedirectToLogin()
			case !isAllowed(q):
				q.Serve(refuse)
			default:
				s.serveWithSession(q, fn)
			}
		})
	}
}

// registerRoute registers fn with the mux, and records its access for [Server.RouteAccess].
func (s *Server) registerRoute(pattern, access string, fn func(*page.Request)) {
	s.routeAccess[pattern] = access
	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { fn(s.renderer.NewRequest(w, r)) })
}
