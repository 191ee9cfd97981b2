package s3

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/appliance/feature/buckets/s3/sigv4"
	"redhen/raftnode/fsm/catalog"
)

// route maps requests to an S3 operation.
type route struct {
	method   string
	selector string // a query parameter that must be present, if any
	params   string // the other query parameters that the operation accepts
	handle   func(*request) error
}

const (
	listParams   = "prefix delimiter encoding-type "
	listV1Params = listParams + "max-keys marker"
	listV2Params = listParams + "max-keys continuation-token start-after fetch-owner metadata"
	getParams    = "versionId partNumber response-cache-control response-content-disposition response-content-encoding " +
		"response-content-language response-content-type response-expires"
)

// The routes for the paths /, /BUCKET and /BUCKET/KEY. The first match wins.
var (
	rootRoutes = []route{
		{"GET", "", "prefix max-buckets continuation-token bucket-region", (*request).listBuckets},
	}
	bucketRoutes = []route{
		{"GET", "location", "", inBucket((*request).getBucketLocation)},
		{"GET", "cors", "", inBucket((*request).getBucketCORS)},
		{"PUT", "cors", "", inBucket((*request).putBucketCORS)},
		{"DELETE", "cors", "", inBucket((*request).deleteBucketCORS)},
		{"PUT", "acl", "", (*request).putBucketACL},
		{"GET", "versioning", "", inBucket((*request).getBucketVersioning)},
		{"GET", "uploads", listParams + "max-uploads key-marker upload-id-marker", inBucket((*request).listMultipartUploads)},
		{"GET", "versions", listParams + "max-keys key-marker version-id-marker", inBucket((*request).listObjectVersions)},
		{"GET", "list-type", listV2Params, inBucket((*request).listObjectsV2)},
		{"GET", "", listV1Params, inBucket((*request).listObjectsV1)},
		{"HEAD", "", "", inBucket((*request).headBucket)},
		{"PUT", "", "", (*request).createBucket},
		{"POST", "delete", "", inBucket((*request).deleteObjects)},
		{"DELETE", "", "", inBucket((*request).deleteBucket)},
	}
	objectRoutes = []route{
		{"GET", "uploadId", "max-parts part-number-marker", inBucket((*request).listParts)},
		{"GET", "attributes", "versionId", inBucket((*request).getObjectAttributes)},
		{"GET", "tagging", "versionId", inBucket((*request).getObjectTagging)},
		{"GET", "", getParams, inBucket((*request).getObject)},
		{"HEAD", "", getParams, inBucket((*request).getObject)},
		{"PUT", "uploadId", "partNumber", inBucket((*request).uploadPart)},
		{"PUT", "", "", inBucket((*request).putObject)},
		{"POST", "uploads", "", inBucket((*request).createMultipartUpload)},
		{"POST", "uploadId", "", inBucket((*request).completeMultipartUpload)},
		{"DELETE", "uploadId", "", inBucket((*request).abortMultipartUpload)},
		{"DELETE", "", "versionId", inBucket((*request).deleteObject)},
	}
)

// inBucket wraps an operation so that it runs only if the access key may use the request's bucket.
func inBucket(handle func(*request) error) func(*request) error {
	return func(q *request) (err error) {
		if q.store, err = q.openStore(q.bucketName, !isRead(q.r)); err != nil {
			return err
		}
		if isRead(q.r) || q.r.Method == http.MethodDelete {
			q.key = q.store.realKey(q.ctx, q.key)
		} else if err := q.checkACL(); err != nil {
			return err
		}
		return handle(q)
	}
}

func isRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// dispatch validates an authenticated request and runs its operation.
func (q *request) dispatch() error {
	q.header = q.r.Header.Clone()
	fromQuery := http.Header{}
	for name, values := range q.query {
		if sigv4.IsHeaderParam(name) {
			fromQuery[http.CanonicalHeaderKey(name)] = values
		}
	}
	dropEmptyChecksum(fromQuery)
	maps.Copy(q.header, fromQuery)
	routes := rootRoutes
	if q.key != "" {
		routes = objectRoutes
	} else if q.bucketName != "" {
		routes = bucketRoutes
	}
	i := slices.IndexFunc(routes, func(r route) bool {
		return r.method == q.r.Method && (r.selector == "" || q.query.Has(r.selector))
	})
	if i < 0 {
		return s3error.NotImplemented.Withf("This operation is not supported.")
	}
	if err := cmp.Or(q.checkParams(routes[i]), checkHeaders(q.header), checkKey(q.key), checkVersionID(q.query.Get("versionId"))); err != nil {
		return err
	}
	return routes[i].handle(q)
}

// checkParams rejects unknown query parameters, because they select other operations: PUT ?acl must
// not overwrite an object. Parameters that begin with "x-" never select an operation.
func (q *request) checkParams(r route) error {
	for name := range q.query {
		if name != r.selector && !sigv4.IsHeaderParam(name) && !strings.HasPrefix(strings.ToLower(name), "x-") && !slices.Contains(strings.Fields(r.params), name) {
			return s3error.NotImplemented.Withf("The operation or parameter %.100q is not supported.", name)
		}
	}
	return nil
}

// unsupportedHeaderPrefixes lists the headers that request a feature on which the client may rely.
var unsupportedHeaderPrefixes = []string{
	"X-Amz-Server-Side-Encryption", "X-Amz-Copy-Source-Server-Side-Encryption", "X-Amz-Object-Lock-", "X-Amz-Grant-",
	"X-Amz-Website-Redirect-Location", "X-Amz-Write-Offset-Bytes", "X-Amz-If-Match-Initiated-Time",
	"X-Amz-Expected-Bucket-Owner", "X-Amz-Source-Expected-Bucket-Owner",
}

func checkHeaders(header http.Header) error {
	for name, values := range header {
		if value := strings.Join(values, ","); value != "" && !isSupportedHeader(name, value) {
			return s3error.NotImplemented.Withf("The header %.100s requests a feature that is not supported.", strings.ToLower(name))
		}
	}
	if class := header.Get("X-Amz-Storage-Class"); class != "" && class != storageClass && class != "REDUCED_REDUNDANCY" {
		return s3error.InvalidStorageClass.Withf("The only storage class is %s.", storageClass)
	}
	return nil
}

func isSupportedHeader(name, value string) bool {
	switch name {
	case "X-Amz-Acl":
		return value == "private" || value == publicReadACL || value == "bucket-owner-full-control" || value == "bucket-owner-read"
	case "X-Amz-Bucket-Object-Lock-Enabled":
		return strings.EqualFold(value, "false")
	}
	return !slices.ContainsFunc(unsupportedHeaderPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// checkKey validates an object key or a part of one.
func checkKey(key string) error {
	if len(key) > catalog.MaxObjectKeyLen {
		return s3error.KeyTooLong.Withf("A key has at most %d bytes.", catalog.MaxObjectKeyLen)
	}
	if !utf8.ValidString(key) || strings.ContainsRune(key, 0) {
		return s3error.InvalidURI.Withf("A key must be UTF-8 without NUL characters.")
	}
	return nil
}

func checkVersionID(id string) error {
	if id != "" && id != nullVersionID {
		return s3error.NoSuchVersion.Withf("The bucket has no versioning.")
	}
	return nil
}

// countParam parses a query parameter that is a non-negative integer. It lowers larger values to
// limit, and returns fallback if the parameter is absent.
func (q *request) countParam(name string, fallback, limit int) (int, error) {
	if q.query.Get(name) == "" {
		return fallback, nil
	}
	n, err := strconv.ParseUint(q.query.Get(name), 10, 31)
	if err != nil {
		return 0, s3error.InvalidArgument.Withf("%s must be a non-negative integer.", name)
	}
	return min(int(n), limit), nil
}

func (q *request) partNumber() (int, error) {
	n, err := strconv.Atoi(q.query.Get("partNumber"))
	if err != nil || n < 1 || n > catalog.MaxPartNumber {
		return 0, s3error.InvalidArgument.Withf("partNumber must be between 1 and %d.", catalog.MaxPartNumber)
	}
	return n, nil
}
