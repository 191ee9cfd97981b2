package s3

import (
	"context"
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"os"
	"sync"
	"time"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/integrity"
	"redhen/appliance/files/space"
	"redhen/provision/stall"
	"redhen/raftnode"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

const (
	xmlNamespace  = "http://s3.amazonaws.com/doc/2006-03-01/"
	storageClass  = "STANDARD"
	nullVersionID = "null" // the version of every object in a bucket without versioning

	keepAliveInterval = 10 * time.Second
)

// client reads the body of a request. The server fails a read that stalls.
type client struct{ *request }

// Read reads from the request body. All errors except io.EOF are S3 errors.
func (c client) Read(p []byte) (int, error) {
	n, err := c.r.Body.Read(p)
	_, isRefused := errors.AsType[*s3error.Error](err)
	switch {
	case err == nil || err == io.EOF || isRefused:
		return n, err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return n, s3error.RequestTimeout.Withf("The client sent nothing for %v.", stall.Timeout)
	}
	return n, errIncompleteBody
}

// beginXML sends the status and the XML declaration, unless they have been sent.
func (q *request) beginXML(status int) {
	if q.isStatusSent {
		return
	}
	q.isStatusSent = true
	q.w.Header().Set("Content-Type", "application/xml")
	q.w.WriteHeader(status)
	io.WriteString(q.w, xml.Header)
}

// sendXML sends a successful response whose root element has the fields of document.
func (q *request) sendXML(root string, document any) error {
	q.beginXML(http.StatusOK)
	if err := xml.NewEncoder(q.w).EncodeElement(document, xml.StartElement{Name: xml.Name{Space: xmlNamespace, Local: root}}); err != nil {
		q.cfg.Logger.Debug("cannot send an S3 response", "err", err)
	}
	return nil
}

func (q *request) sendError(e *s3error.Error) {
	q.beginXML(e.Code.Status())
	xml.NewEncoder(q.w).Encode(struct { // fails only if the client has left
		XMLName xml.Name `xml:"Error"`
		*s3error.Error
		RequestID string `xml:"RequestId"`
	}{Error: e, RequestID: q.w.Header().Get("X-Amz-Request-Id")})
}

// sendWhenDone sends the document that work returns. If work is slow, the client gets status 200
// and spaces in the meantime, so that it does not time out. An error then follows in the body, as
// S3 specifies for copying and for completing an upload. work must not touch the response.
func (q *request) sendWhenDone(root string, work func() (any, error)) error {
	ctx, stop := context.WithCancel(q.ctx)
	var keepAlive sync.WaitGroup
	defer keepAlive.Wait()
	defer stop()
	keepAlive.Go(func() { q.sendSpaces(ctx) })
	document, err := work()
	stop()
	keepAlive.Wait()
	if err != nil {
		return err
	}
	return q.sendXML(root, document)
}

func (q *request) sendSpaces(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(keepAliveInterval):
			q.beginXML(http.StatusOK)
			io.WriteString(q.w, " ")
			http.NewResponseController(q.w).Flush() // a failure cancels the request's context
		}
	}
}

// errorTranslations maps the errors of other packages to S3 errors. The first match wins.
var errorTranslations = []struct {
	causes  []error
	code    s3error.Code
	message string
}{
	{[]error{bucket.ErrNoSuchKey}, s3error.InvalidAccessKeyID, "The access key does not exist."},
	{[]error{bucket.ErrNoSuchBucket, raftnode.ErrSpaceNotFound}, s3error.NoSuchBucket, "The bucket does not exist."},
	{[]error{bucket.ErrProtected}, s3error.AccessDenied, "An access key cannot delete a protected bucket."},
	{[]error{bucket.ErrAccessDenied}, s3error.AccessDenied, "The access key does not permit this request."},
	{[]error{bucket.ErrInvalidName}, s3error.InvalidBucketName, "A bucket name has 3 to 63 lower-case letters, digits, dots and hyphens."},
	{[]error{bucket.ErrTooMuchCORS}, s3error.InvalidRequest, "A bucket has at most 100 CORS rules of 8 KiB together, without control characters."},
	{[]error{bucket.ErrNameTaken}, s3error.BucketAlreadyExists, "A person, site or bucket of the circle already has this name."},
	{[]error{space.ErrLimitExceeded}, s3error.TooManyBuckets, "No more buckets can be created."},
	{[]error{integrity.ErrMismatch}, s3error.BadDigest, "The body does not match a checksum or length in the request."},
	{[]error{manifest.ErrFileTooLarge}, s3error.EntityTooLarge, "An object has at most 4 TiB."},
	{[]error{chunk.ErrDiskFull, space.ErrFull}, s3error.QuotaExceeded, "The disks are full, or the bucket's owner has reached their storage limit."},
	{[]error{budget.ErrExhausted}, s3error.SlowDown, "The box is busy. Send fewer requests at a time."},
	{[]error{budget.ErrBodyTooLarge}, s3error.MaxMessageLengthExceeded, "The XML body is too large."},
	{[]error{raftnode.ErrOutdatedBox, space.ErrBoxOutdated}, s3error.NotImplemented, "This is available once every box of the circle has been updated."},
	{[]error{bucket.ErrBeingDeleted}, s3error.ServiceUnavailable, "Another request is deleting the bucket."},
	{[]error{chunk.ErrArchiveUnavailable}, s3error.ServiceUnavailable, "The object has to be restored from a backup, which cannot be reached now."},
	{[]error{raftnode.ErrSpaceLost}, s3error.ServiceUnavailable, "No house has a copy of the bucket."},
	{[]error{raftnode.ErrShuttingDown, context.Canceled}, s3error.ServiceUnavailable, "The request was interrupted."},
	{
		[]error{raftnode.ErrPartitioned, raftnode.ErrCommitTimeout, raftnode.ErrNoCircle, sharedspace.ErrPartitioned, space.ErrTooFewHousesOnline, space.ErrUnreachable, context.DeadlineExceeded},
		s3error.ServiceUnavailable, "This box cannot reach enough other houses. Try again later or at another house.",
	},
	{[]error{chunk.ErrMissing}, s3error.ServiceUnavailable, "No house that is online has the object's data."},
}

// translateError returns the S3 error for err. It logs unexpected errors.
func (q *request) translateError(err error) *s3error.Error {
	if e, ok := errors.AsType[*s3error.Error](err); ok {
		return e
	}
	if errors.Is(err, chunk.ErrArchiveUnavailable) {
		q.w.Header().Set("Retry-After", "30")
	}
	for _, t := range errorTranslations {
		for _, cause := range t.causes {
			if errors.Is(err, cause) {
				return &s3error.Error{Code: t.code, Message: t.message}
			}
		}
	}
	q.cfg.Logger.Warn("S3 request failed", "method", q.r.Method, "bucket", q.bucketName, "err", err)
	return &s3error.Error{Code: s3error.InternalError, Message: "The request failed. The box's log has the reason."}
}

func formatXMLTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

func quoteETag(etag string) string { return `"` + etag + `"` }
