package appliance

import (
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/apiserver"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/frontend/web/passkey"
	"redhen/appliance/health/metrics"
	"redhen/appliance/i18n"
)

// docs/reference/access.md lists what each kind of credential may do. A test checks that list
// against all routes.

// keeperAccessLevel is the level of access that a keeper's request requires.
type keeperAccessLevel int

const (
	keeperReadAccess  keeperAccessLevel = iota // any password of the keeper, including an app password
	keeperWriteAccess                          // only the password of the keeper's account
)

// registerKeeperRoutes registers the routes of the local API that the keeper of this box may use
// over the network.
func (a *Appliance) registerKeeperRoutes(mux *http.ServeMux) {
	local, read, change := a.localAPIHandler(), a.newKeeperAuthCheck(keeperReadAccess), a.newKeeperAuthCheck(keeperWriteAccess)
	for _, route := range []string{"GET /v1/status", "GET /v1/diary", "GET /v1/update", "GET /v1/lock"} {
		mux.Handle(route, guardKeeperRoute(read, local))
	}
	for _, route := range []string{"GET /v1/cards", "POST /v1/gifts", "GET /v1/disks", "GET /v1/disks/status", "POST /v1/disks", "POST /v1/update", "POST /v1/lock/"} {
		mux.Handle(route, guardKeeperRoute(change, local))
	}
	monitoring := a.apiConfig()
	monitoring.BoxInfo = func() api.BoxInfo {
		b := a.BoxInfo()
		b.ClaimCode = "" // hidden from app password logins, because the box's claim code can reset the keeper's password
		return b
	}
	withoutCode := apiserver.NewHandler(monitoring)
	mux.Handle("GET /v1/box", guardKeeperRoute(read, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if usesAppPassword(r) {
			withoutCode.ServeHTTP(w, r)
		} else {
			local.ServeHTTP(w, r)
		}
	})))
	mux.Handle("GET /metrics", guardKeeperRoute(func(w http.ResponseWriter, r *http.Request) bool {
		_, key, _ := r.BasicAuth()
		return a.alertNotifier.IsValidMetricsKey(key) || read(w, r)
	}, metrics.Handler(a.statusMonitor)))
	if a.releaseManager.Updater != nil {
		mux.Handle("/update", a.releaseManager.Updater.UploadHandler(change))
	}
}

// newKeeperAuthCheck returns a function that reports whether a request carries the login name and
// password of this box's keeper. When the function returns false, it has already written an error
// response.
func (a *Appliance) newKeeperAuthCheck(required keeperAccessLevel) func(http.ResponseWriter, *http.Request) bool {
	auth := dav.NewPasswordAuthenticator(a.authenticator, account.DigestRealm, nil)
	return func(w http.ResponseWriter, r *http.Request) bool {
		who, err := auth.Authenticate(w.Header(), r)
		if err != nil {
			if required == keeperWriteAccess { // do not offer Digest: clients prefer it to Basic, but it works only with app passwords, which are refused here
				w.Header()["Www-Authenticate"] = slices.DeleteFunc(w.Header()["Www-Authenticate"], func(c string) bool { return strings.HasPrefix(c, "Digest") })
			}
			dav.WriteAuthError(w, i18n.ForRequest(r), err, "update.who")
			return false
		}
		if me, ok := a.circle.Roster().Box(a.boxIdentity.Key.BoxID()); !ok || me.KeeperID != who {
			http.Error(w, i18n.ForRequest(r).Translate("update.keeper"), http.StatusForbidden)
			return false
		}
		// mutant: let an app password administer the box
		if required == keeperWriteAccess && usesAppPassword(r) {
			http.Error(w, i18n.ForRequest(r).Translate("update.app-password"), http.StatusForbidden)
			return false
		}
		return true
	}
}

// usesAppPassword reports whether an authenticated request used an app password.
func usesAppPassword(r *http.Request) bool {
	_, password, basic := r.BasicAuth()
	return !basic || account.IsAppPassword(password)
}

// guardKeeperRoute passes a request to next only if allowed accepts it. It also protects against
// cross-site request forgery, in which a page of another site makes the keeper's browser send a
// request without the keeper's knowledge.
func guardKeeperRoute(allowed func(http.ResponseWriter, *http.Request) bool, next http.Handler) http.Handler {
	return http.NewCrossOriginProtection().Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if allowed(w, r) {
			next.ServeHTTP(w, r)
		}
	}))
}

// PageRoutes returns the sorted route patterns of the web UI.
func (a *Appliance) PageRoutes() []string { return a.webServer.RoutePatterns() }

// passkeyConfig returns the configuration for passkey logins at the public name.
func (a *Appliance) passkeyConfig() passkey.Config {
	return passkey.Config{
		Store: a.circle, SessionVerifier: a.authenticator, PasskeyAuthenticator: a.authenticator.NewPasskeyAuthenticator(), LanguagePrefs: a.languagePrefs, Logger: a.log,
		RelyingParty: a.gateway.RelyingParty,
	}
}
