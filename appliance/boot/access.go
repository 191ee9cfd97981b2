package boot

import (
	"net/http"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/metrics"
)

// docs/reference/access.md lists what each kind of credential may do. A test checks that list
// against all routes.

// withAPI serves the API to accounts on the network, and passes other requests to next.
func (f *frontends) withAPI(next http.Handler) http.Handler {
	server, auth := f.apiServer(), f.newPasswordAuthenticator()
	operations, forScraper := server.NetworkHandler(auth, next), metrics.Handler(f.core.Status)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, key, _ := r.BasicAuth()
		switch {
		case r.URL.Path == "/metrics" && (r.Method == http.MethodGet || r.Method == http.MethodHead) && f.core.Alerts.IsValidMetricsKey(key):
			forScraper.ServeHTTP(w, r)
		case r.URL.Path == "/update" && f.core.Release.Updater != nil:
			f.core.Release.Updater.UploadHandler(server.Guard(auth, api.Declaration(boxapi.InstallUpdate))).ServeHTTP(w, r)
		default:
			operations.ServeHTTP(w, r)
		}
	})
}
