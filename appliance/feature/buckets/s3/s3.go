// Package s3 serves buckets over the Amazon S3 protocol, with the bucket in the path or the host name.
//
// The package keeps no state. Objects and multipart uploads are in the bucket's replicated catalog,
// so any box can answer any request. Each write is one conditional log entry, and is acknowledged
// only after its commit. appliance/docs/reference/s3.md lists the operations and limits.
package s3

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/appliance/feature/buckets/s3/sigv4"
	"redhen/provision/ident"
	"redhen/raftnode"
)

// Config holds the dependencies of a [Handler]. All fields except IsOwnHost and ThrottleVisitor are
// required.
type Config struct {
	Node    *raftnode.Node
	Buckets bucket.Buckets
	Box     ident.BoxID // this box
	// IsOwnHost reports whether a host name is an IP address or a name of this box or its circle.
	// If it is nil, all requests are path-style.
	IsOwnHost func(host string) bool
	// ThrottleVisitor limits the rate of a download by an anonymous visitor, or refuses it.
	ThrottleVisitor func(w http.ResponseWriter, r *http.Request, checkAllowed func() error) (http.ResponseWriter, error)
	Logger          *slog.Logger
}

// Handler answers S3 requests. It must not be mounted on an [http.ServeMux], which would redirect
// requests for keys such as "a//b".
type Handler struct {
	cfg Config
	run *Run // nil unless the handler serves the key of a run
}

// NewHandler returns a handler that accepts the access keys of the circle's users.
func NewHandler(cfg Config) *Handler { return &Handler{cfg: cfg} }

// Run is one period in which a runner or a box holds the lease of a service.
type Run = bucket.Run

// ForRun returns a handler that accepts only the key of run, and only while run holds the lease.
func (h *Handler) ForRun(run Run) http.Handler {
	cfg := h.cfg
	cfg.ThrottleVisitor = nil // the client is the program, even if its address looks public
	return &Handler{cfg: cfg, run: &run}
}

// IsRequest reports whether r has an AWS signature. See also [Handler.AcceptsUnsigned].
func IsRequest(r *http.Request) bool { return sigv4.IsSigned(r) }

// ServeUnavailable answers an S3 request at a degraded box.
func ServeUnavailable(w http.ResponseWriter) {
	setCommonHeaders(w.Header())
	(&request{w: w}).sendError(&s3error.Error{Code: s3error.ServiceUnavailable, Message: "This box is out of order. Its web page has the reason."})
}

// request holds the state of one S3 request.
type request struct {
	*Handler
	ctx context.Context
	w   http.ResponseWriter
	r   *http.Request

	signature *sigv4.Signature
	accessKey bucket.Key
	query     url.Values
	header    http.Header // the request's headers and the x-amz-* parameters of its query

	bucketName, key string // empty if the request does not name them
	hostBucket      string // bucketName if the host name has it
	// mayBeHostStyle reports that the request is read as path-style, although its host may begin with
	// a bucket that does not exist. isBelowOwnName adds that a name of this box follows.
	mayBeHostStyle, isBelowOwnName bool
	store                          store // the bucket, if the operation needs an existing one
	isStatusSent                   bool
	isXMLEscaped                   bool // readXML has applied escapeNonXML
}

// ServeHTTP implements [http.Handler].
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength == 0 && strings.EqualFold(r.Header.Get("Expect"), "100-continue") {
		// net/http omits this response for an empty body. Some versions of botocore then misread
		// the next response on the connection.
		w.WriteHeader(http.StatusContinue)
	}
	setCommonHeaders(w.Header())
	q := &request{Handler: h, ctx: r.Context(), w: w, r: r}
	if err := q.serve(); err != nil {
		q.sendError(q.translateError(err))
	}
}

// setCommonHeaders sets the headers of every response. Objects share their origin with the web UI,
// so a browser must not run an HTML object's scripts.
func setCommonHeaders(h http.Header) {
	h.Set("X-Amz-Request-Id", rand.Text())
	h.Set("Content-Security-Policy", "sandbox")
	h.Set("X-Content-Type-Options", "nosniff")
}

func (q *request) serve() error {
	if q.run == nil && account.IsPlaintextFromInternet(q.r) {
		return s3error.AccessDenied.Withf("Requests from the internet must use HTTPS.")
	}
	at := q.locate(q.r)
	switch isAllowed := q.applyCORS(at.bucket.CORS); {
	case isPreflight(q.r) && isAllowed:
		return nil
	case isPreflight(q.r):
		return s3error.AccessDenied.Withf("No CORS rule of the bucket allows this request.")
	case q.r.Method == http.MethodOptions:
		return s3error.InvalidRequest.Withf("A preflight request needs the headers Origin and %s.", requestMethodHeader)
	case IsRequest(q.r):
	case isFormUpload(q.r):
		return q.postObject()
	default:
		return q.serveAnonymous(at)
	}
	if err := q.authenticate(); err != nil {
		return err
	}
	q.identifyUser()
	return q.dispatch()
}

// authenticate verifies the request's signature. It resolves the address first, because version 2
// signs the bucket instead of the host name.
func (q *request) authenticate() (err error) {
	if q.signature, err = sigv4.Parse(q.r); err != nil {
		return err
	}
	q.query = q.signature.Query
	return q.useAccessKey(q.signature.AccessKeyID, func(secret string) error {
		if err := q.resolveAddress(); err != nil {
			return err
		}
		return q.signature.Verify(secret, q.hostBucket, q.cfg.Node.AgreedTime())
	})
}

// useAccessKey makes the key with the given ID the request's, if verify accepts its secret.
func (q *request) useAccessKey(id string, verify func(secret string) error) (err error) {
	if q.accessKey, err = q.lookupAccessKey(id); err != nil {
		return err
	}
	if err := verify(q.accessKey.Secret); err != nil {
		return err
	}
	if q.run == nil { // every write of a run is conditional on its lease
		q.r = q.r.WithContext(q.ctx)
		q.r.Body = account.NewCheckedBody(q.r.Body, q.recheckAccessKey)
	}
	return q.checkExposure(q.accessKey)
}

// recheckAccessKey returns an S3 error if the request's key has stopped working since it was verified,
// or if its user may no longer write to somebody else's bucket.
func (q *request) recheckAccessKey() error {
	key, err := q.cfg.Buckets.LookupKey(q.ctx, q.accessKey.ID)
	if err != nil {
		return q.translateError(err)
	}
	isOthersBucket := q.store.space != nil && q.store.bucket.OwnerID != key.Account
	if isOthersBucket && !isRead(q.r) {
		if _, err := q.cfg.Buckets.Authorize(q.ctx, key, q.bucketName, true); err != nil {
			return q.translateError(err)
		}
	}
	return q.checkExposure(key)
}

// checkExposure refuses a key that a stolen box knows, unless the client is on a home network.
func (q *request) checkExposure(key bucket.Key) error {
	if key.IsExposed && !account.IsAtHome(q.ctx) {
		return s3error.AccessDenied.Withf("A stolen box knows this access key, so it works only on a home network. Create a new key, or restart the service that has it.")
	}
	return nil
}

// lookupAccessKey finds the key of a user, or that of a run of the service that the request addresses.
func (q *request) lookupAccessKey(id string) (bucket.Key, error) {
	if q.run != nil && id != q.run.Key.ID {
		return bucket.Key{}, bucket.ErrNoSuchKey
	} else if q.run != nil {
		return q.run.Key, nil
	}
	if key, err := q.cfg.Buckets.LookupKey(q.ctx, id); !errors.Is(err, bucket.ErrNoSuchKey) {
		return key, err
	}
	names, _ := hostBuckets(q.r.Host, q.cfg.IsOwnHost)
	inPath, _, _ := strings.Cut(strings.TrimPrefix(q.r.URL.Path, "/"), "/")
	run, err := q.cfg.Buckets.LookupRun(q.ctx, append(names, inPath), id, raftnode.Linearizable)
	if err == nil && q.cfg.Buckets.IsHidden(run.Key.Bucket, q.cfg.Box) {
		err = errHidden
	}
	q.Handler = &Handler{cfg: q.cfg, run: &run}
	return run.Key, err
}
