package s3

import (
	"cmp"
	"net"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/appliance/frontend/hostguard"
	"redhen/raftnode/fsm/circlestate"
)

// hostBuckets returns the bucket names with which a host name may begin, longest first.
// belowOwnName reports that a name of the box follows them. Otherwise the host is below a name that
// the box does not know, or is such a name itself, for example that of a reverse proxy.
func hostBuckets(hostport string, isOwnHost func(string) bool) (names []string, belowOwnName bool) {
	host, _, err := net.SplitHostPort(hostport)
	if err != nil {
		host = hostport
	}
	if host = strings.ToLower(strings.TrimSuffix(host, ".")); isOwnHost == nil || isOwnHost(host) {
		return nil, false
	}
	var own, foreign []string
	for i := min(len(host)-1, circlestate.MaxBucketNameLen); i > 0; i-- {
		switch name, endpoint := host[:i], host[i+1:]; {
		case host[i] != '.' || circlestate.CheckBucketName(name) != nil:
		case isOwnHost(endpoint):
			own = append(own, name)
		case !hostguard.IsHomeDomain(endpoint) && !isOwnHost(name+".local"): // such as mill.example.ts.net for the box mill
			foreign = append(foreign, name)
		}
	}
	if len(own) > 0 {
		return own, true
	}
	return foreign, false
}

// resolveAddress sets the bucket and the key of a request. The host names the bucket if it begins
// with the name of an existing one, and otherwise the path does.
func (q *request) resolveAddress() error {
	path := strings.TrimPrefix(q.r.URL.Path, "/")
	q.bucketName, q.key, _ = strings.Cut(path, "/")
	names, belowOwnName := hostBuckets(q.r.Host, q.cfg.IsOwnHost)
	if len(names) == 0 {
		return nil
	}
	// A bucket that the key cannot use must not change the meaning of a reverse proxy's name.
	// Path-style requests through a proxy do not wait for the other houses.
	found, err := q.cfg.Buckets.FindFirst(q.ctx, append(names, q.bucketName), func(b bucket.Bucket) bool {
		if !slices.Contains(names, b.Name) {
			return !belowOwnName
		}
		key := q.accessKey
		return belowOwnName || b.PermissionOf(key.Account) != circlestate.PermissionNone && cmp.Or(key.Bucket, b.ID) == b.ID
	})
	switch {
	case err != nil:
		return err
	case slices.Contains(names, found):
		q.bucketName, q.hostBucket, q.key = found, found, path
	case path == "" && (q.r.Method != http.MethodGet || q.checkParams(rootRoutes[0]) != nil):
		return errNoHostBucket
	default:
		q.mayBeHostStyle, q.isBelowOwnName = true, belowOwnName
	}
	return nil
}

var errNoHostBucket = s3error.NoSuchBucket.Withf("The host name does not begin with an existing bucket. To create one, use the box's own name and path-style addressing.")

// checkCreatesBucket returns an error if a request for PUT /NAME may instead be the upload of the
// object NAME to a bucket in the host name. A client would take its success for stored data.
func (q *request) checkCreatesBucket() error {
	var configuration struct {
		XMLName struct{} `xml:"CreateBucketConfiguration"`
	}
	if q.r.ContentLength > 0 || q.r.ContentLength < 0 && q.mayBeHostStyle {
		err := q.readXML(checksumRequest{}, &configuration)
		if err != nil && q.mayBeHostStyle {
			return errNoHostBucket
		}
		return err
	}
	for name := range q.header {
		if q.mayBeHostStyle && slices.ContainsFunc(objectHeaderPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			return errNoHostBucket
		}
	}
	if q.isBelowOwnName { // the request could be for an empty object
		if _, err := q.cfg.Buckets.ByName(q.ctx, q.bucketName); err != nil {
			return errNoHostBucket
		}
	}
	return nil
}

// objectHeaderPrefixes lists the headers by which the upload of an empty object differs from
// CreateBucket.
var objectHeaderPrefixes = []string{"Content-Md5", "X-Amz-Checksum-", "X-Amz-Trailer", "X-Amz-Meta-", "X-Amz-Storage-Class", copySourceHeader}
