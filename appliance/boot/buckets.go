package boot

import (
	"net/http"
	"strings"

	"redhen/appliance/docs"
	"redhen/appliance/feature/buckets"
	"redhen/appliance/feature/buckets/bucketsui"
	"redhen/appliance/feature/buckets/s3"
	"redhen/appliance/public/ingress"
)

// bucketsFeature manages the S3 buckets of the circle.
func (a *Appliance) bucketsFeature() feature {
	return feature{
		operations: buckets.Buckets{Circle: a.circle, Buckets: a.Buckets(), Audit: a.auditLog}.Operations(),
		pages:      a.pagesWithKey(&bucketsui.Pages{Buckets: a.Buckets(), StatusReport: a.statusMonitor.Report}),
	}
}

// routeS3 sends requests for buckets to the S3 frontend. It must come before any handler that
// redirects or cleans paths, because a signature covers the host name and the exact path. mux has
// the box's own routes.
func (a *Appliance) routeS3(mux *http.ServeMux, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if a.isS3Request(mux, r) {
			a.s3Handler.ServeHTTP(w, r)
		} else {
			next.ServeHTTP(w, r)
		}
	})
}

// isS3Request leaves the host name of a site to the site, since a service may itself speak S3. No
// bucket's name takes an unsigned request away from another frontend.
func (a *Appliance) isS3Request(mux *http.ServeMux, r *http.Request) bool {
	if site, isSite := a.gateway.SiteHosts.SiteNameForHost(ingress.RequestHost(r)); isSite && !a.webServer.IsOwnHost(r.Host) {
		return s3.IsRequest(r) && a.s3Handler.IsSignedByRun(r, site)
	}
	return s3.IsRequest(r) || a.s3Handler.AcceptsUnsigned(r, func() bool {
		announced := *r // a preflight belongs to the frontend of the request that will follow it
		if r.Method == http.MethodOptions {
			announced.Method = r.Header.Get("Access-Control-Request-Method")
		}
		_, pattern := mux.Handler(&announced)
		return pattern != "/" || a.isAppRequest(r) || strings.HasPrefix(r.URL.Path+"/", docs.URLPrefix) || a.webServer.HasPage(r)
	})
}

// isOwnHost reports whether host is an IP address or a name of this box or its circle.
func (a *Appliance) isOwnHost(host string) bool {
	return a.webServer == nil || a.webServer.IsOwnHost(host)
}
