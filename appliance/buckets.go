package appliance

import (
	"net/http"

	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/frontend/s3"
	"redhen/appliance/frontend/web/user/bucketsui"
	"redhen/appliance/public/ingress"
)

// bucketsFeature manages the S3 buckets of the circle.
func (a *Appliance) bucketsFeature() feature {
	return feature{
		operations: ops.Buckets{Circle: a.circle, Buckets: a.Buckets(), Audit: a.auditLog}.Operations(),
		pages:      a.pagesWithKey(&bucketsui.Pages{Buckets: a.Buckets(), StatusReport: a.statusMonitor.Report}),
	}
}

// routeS3 sends requests with an AWS signature to the S3 frontend. It must come before any handler
// that redirects or cleans paths, because the signature covers the host name and the exact path.
// Requests for the host name of a site go to next, since a service may itself speak S3.
func (a *Appliance) routeS3(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s3.IsRequest(r) {
			if _, isSite := a.gateway.SiteHosts.SiteNameForHost(ingress.RequestHost(r)); !isSite || a.webServer.IsOwnHost(r.Host) {
				a.s3Handler.ServeHTTP(w, r)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// isOwnHost reports whether host is an IP address or a name of this box or its circle.
func (a *Appliance) isOwnHost(host string) bool {
	return a.webServer == nil || a.webServer.IsOwnHost(host)
}
