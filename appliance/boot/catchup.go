package boot

import (
	"net/http"

	"redhen/appliance/frontend/dav"
)

// delayUntilCaughtUp holds back the requests that needsData selects for a few seconds at most, while
// the box fetches changes that it has missed. If that takes longer, it marks their responses as
// stale.
func (f *frontends) delayUntilCaughtUp(h http.Handler, needsData func(*http.Request) bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if needsData(r) {
			f.core.Node.WaitCaughtUp(r.Context())
			if f.core.Node.IsAnyShardBehind() {
				w.Header().Set(dav.StaleHeader, "1")
			}
		}
		h.ServeHTTP(w, r)
	})
}

// readsDataOverSocket reports whether a request at the API socket may read files or the circle state.
// The operations that describe the box itself are left out, because they diagnose a box that cannot
// catch up.
func readsDataOverSocket(r *http.Request) bool {
	switch r.URL.Path {
	case "/v1/box", "/v1/status", "/v1/log", "/metrics":
		return false
	}
	return r.Method == http.MethodGet
}
