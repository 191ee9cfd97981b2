// Package buckets gives users S3 buckets.
package buckets

import (
	"net/http"

	"redhen/appliance/core"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/bucketsui"
	"redhen/appliance/feature/buckets/s3"
	"redhen/appliance/feature/files"
	"redhen/appliance/feature/files/export"
	"redhen/appliance/public/ingress"
)

// Early answers S3 clients in their own protocol while a box is degraded.
var Early = core.EarlyHooks{OwnsRequest: s3.IsRequest, ServeUnavailable: s3.ServeUnavailable}

// Module is the feature.
type Module struct {
	core.Feature
	Buckets bucket.Buckets
	S3      *s3.Handler

	core        *core.Core
	findProgram func(name string) (export.Tree, bool) // see [Module.ExportPrograms]
}

// New returns the feature.
func New(c *core.Core, file *files.Module) *Module {
	m := &Module{core: c, Buckets: bucket.New(c.Node)}
	m.S3 = s3.NewHandler(s3.Config{
		Node:            c.Node,
		Box:             c.BoxID,
		Buckets:         m.Buckets,
		IsOwnHost:       c.Frontends.IsOwnHost,
		ThrottleVisitor: c.Gateway.VisitorBandwidthShaper.Throttle,
		Logger:          c.Log,
	})
	m.Feature = core.Feature{
		Name:       "buckets",
		Operations: Buckets{Circle: c.Circle, Buckets: m.Buckets, Audit: c.Audit}.Operations(),
		Pages:      c.PagesWithKey(&bucketsui.Pages{Buckets: m.Buckets, StatusReport: c.Status.Report}),
		// A signature covers the host name and the exact path.
		Protocol: core.Protocol{Middleware: map[core.Stage]func(http.Handler) http.Handler{core.StageRaw: m.route}},
	}
	m.addToFiles(file)
	return m
}

// route sends requests for buckets to the S3 frontend.
func (m *Module) route(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if m.isS3Request(r) {
			m.S3.ServeHTTP(w, r)
		} else {
			next.ServeHTTP(w, r)
		}
	})
}

// isS3Request leaves the host name of a site to the site, since a service may itself speak S3. No
// bucket's name takes an unsigned request away from another frontend.
func (m *Module) isS3Request(r *http.Request) bool {
	frontends := m.core.Frontends
	site, isSite := m.core.Gateway.Sites().SiteNameForHost(ingress.RequestHost(r))
	if isSite && !frontends.IsOwnHost(r.Host) {
		return s3.IsRequest(r) && m.S3.IsSignedByRun(r, site)
	}
	return s3.IsRequest(r) || m.S3.AcceptsUnsigned(r, func() bool { return frontends.HasRoute(r) })
}
