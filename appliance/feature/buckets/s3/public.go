package s3

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/appliance/feature/buckets/s3/sigv4"
	"redhen/raftnode"
)

// publicCacheControl applies to a public object that has no Cache-Control of its own.
const publicCacheControl = "public, max-age=300"

// scriptTypePattern matches the JavaScript MIME types of the WHATWG's MIME Sniffing standard.
var scriptTypePattern = regexp.MustCompile(`(java|ecma|j|live)script`)

// location is what a request addresses, as far as this box can tell without an access key.
type location struct {
	bucket      bucket.Bucket // zero if there is none
	key         string
	isHostStyle bool
	// isBelowOwnName reports that the host is a bucket's name followed by a name of this box.
	isBelowOwnName bool
}

func (h *Handler) locate(r *http.Request) location {
	path := strings.TrimPrefix(r.URL.Path, "/")
	name, key, _ := strings.Cut(strings.TrimPrefix(path, bucket.PublicPathPrefix), "/")
	inPath := h.cfg.Buckets.Local(name)
	names, isBelowOwnName := hostBuckets(r.Host, h.cfg.IsOwnHost)
	for _, name := range names {
		if b := h.cfg.Buckets.Local(name); b.ID != 0 && (isBelowOwnName || inPath.ID == 0) {
			return location{b, path, true, isBelowOwnName}
		}
	}
	return location{bucket: inPath, key: key}
}

// AcceptsUnsigned reports whether a request without a signature is for a bucket: a preflight, a form
// upload, or any request for a bucket with public access or CORS rules. isTaken reports whether
// another frontend has the path, which then comes first unless the host name is a bucket's.
func (h *Handler) AcceptsUnsigned(r *http.Request, isTaken func() bool) bool {
	at := h.locate(r)
	isOpen := !at.isHostStyle && (at.bucket.IsListable || len(at.bucket.PublicPrefixes)+len(at.bucket.CORS) > 0)
	return at.isBelowOwnName || at.bucket.ID != 0 && (isOpen || isPreflight(r) || isFormUpload(r) && at.key == "") && !isTaken()
}

// IsSignedByRun reports whether r claims the key of the named service's latest run. SDKs put the
// bucket into the host name by default, which is then also the address of the service itself.
func (h *Handler) IsSignedByRun(r *http.Request, service string) bool {
	signature, err := sigv4.Parse(r)
	if err == nil {
		_, err = h.cfg.Buckets.LookupRun(r.Context(), []string{service}, signature.AccessKeyID, raftnode.LocalRead)
	}
	return err == nil
}

// serveAnonymous answers a request that has no signature. It ignores the query of an object, because
// websites add parameters of their own to links.
func (q *request) serveAnonymous(at location) error {
	if !isRead(q.r) || at.key == "" && !at.bucket.IsListable || at.key != "" && !at.bucket.IsPublic(at.key) {
		return errNeedsKey
	}
	if q.cfg.Buckets.IsHidden(at.bucket.ID, q.cfg.Box) {
		return errHidden
	}
	q.bucketName, q.key, q.header, q.query = at.bucket.Name, at.key, q.r.Header, url.Values{}
	q.store = store{space: q.cfg.Node.Space(at.bucket.ID), bucket: at.bucket, isAnonymous: true}
	if q.key == "" {
		return q.listAnonymously()
	} else if err := checkKey(q.key); err != nil {
		return err
	}
	return q.getObject()
}

// listAnonymously implements HeadBucket, ListObjects and ListObjectsV2 for a listable bucket.
func (q *request) listAnonymously() (err error) {
	switch q.query, err = sigv4.ParseQuery(q.r); {
	case err != nil || q.r.Method == http.MethodHead:
		return err
	case q.checkParams(route{params: listV1Params}) == nil:
		return q.listObjectsV1()
	case q.checkParams(route{selector: "list-type", params: listV2Params}) == nil:
		return q.listObjectsV2()
	}
	return errNeedsKey
}

// setBrowserHeaders adjusts the response for an object that a browser can open by its address. Other
// sites may embed it. The sandbox of setCommonHeaders covers documents, but the origin that the object
// shares with the web UI must not load it as a script or a service worker either.
func (q *request) setBrowserHeaders(h http.Header) {
	h.Set("Cross-Origin-Resource-Policy", "cross-origin")
	if q.store.isAnonymous && h.Get("Cache-Control") == "" {
		h.Set("Cache-Control", publicCacheControl)
	}
	switch kind := strings.ToLower(h.Get("Content-Type")); {
	case strings.Contains(kind, "x-mixed-replace"): // each part would have its own headers
		h.Set("Content-Type", "application/octet-stream")
	case scriptTypePattern.MatchString(kind):
		h.Add("Vary", "Sec-Fetch-Site")
		if site := q.r.Header.Get("Sec-Fetch-Site"); site != "cross-site" && site != "same-site" {
			h.Set("Content-Type", "text/plain")
		}
	}
}

// checkACL admits the canned ACL public-read for an object that is public anyway.
func (q *request) checkACL() error {
	if q.header.Get("X-Amz-Acl") == publicReadACL && !q.store.bucket.IsPublic(q.key) {
		return errNotPublic
	}
	return nil
}

const publicReadACL = "public-read"

var (
	errNeedsKey  = s3error.AccessDenied.Withf("This request needs an access key.")
	errHidden    = s3error.AccessDenied.Withf("The keeper of this box has turned off this bucket for visitors.")
	errNotPublic = s3error.NotImplemented.Withf("The ACL public-read needs a public bucket or prefix. A manager can allow that with redhen bucket public.")
)
