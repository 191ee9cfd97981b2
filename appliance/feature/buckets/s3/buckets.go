package s3

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/raftnode/fsm/catalog"
)

const maxBucketsPerPage = 10_000

func (q *request) listBuckets() error {
	limit, err := q.countParam("max-buckets", maxBucketsPerPage, maxBucketsPerPage)
	if err != nil || limit == 0 {
		return s3error.InvalidArgument.Withf("max-buckets must be a positive integer.")
	}
	all, err := q.cfg.Buckets.ListForKey(q.ctx, q.accessKey)
	if err != nil {
		return err
	}
	type entry struct{ Name, CreationDate string }
	result := struct {
		Owner                     owner
		Buckets                   []entry `xml:"Buckets>Bucket"`
		Prefix, ContinuationToken string  `xml:",omitempty"`
	}{Owner: owner{q.accessKey.Account}, Prefix: q.query.Get("prefix")}
	for _, b := range all {
		if b.Name <= q.query.Get("continuation-token") || !strings.HasPrefix(b.Name, result.Prefix) {
			continue
		}
		if len(result.Buckets) == limit {
			result.ContinuationToken = result.Buckets[limit-1].Name
			break
		}
		result.Buckets = append(result.Buckets, entry{b.Name, formatXMLTime(b.CreatedAt)})
	}
	return q.sendXML("ListAllMyBucketsResult", result)
}

// createBucket succeeds for a bucket that the user already has, as S3 does in us-east-1. It ignores
// the location in the body. The ACL public-read makes a new bucket public and listable, but
// not an existing one.
func (q *request) createBucket() error {
	if err := q.checkCreatesBucket(); err != nil {
		return err
	}
	b, err := q.cfg.Buckets.CreateWithKey(q.ctx, q.accessKey, q.bucketName)
	if q.store.bucket = b; errors.Is(err, bucket.ErrAlreadyOwned) {
		err = q.checkACL()
	} else if err == nil && q.checkACL() != nil {
		err = q.cfg.Buckets.SetPublic(q.ctx, q.accessKey.Account, b.Name, []string{""}, true)
	}
	if err != nil {
		return err
	}
	q.w.Header().Set("Location", "/"+q.bucketName)
	return nil
}

// putBucketACL accepts two canned ACLs. As in S3, public-read allows listing and exposes the content
// of no object. The ACL private ends all public access.
func (q *request) putBucketACL() error {
	b, err := q.cfg.Buckets.Authorize(q.ctx, q.accessKey, q.bucketName, true)
	switch acl := q.header.Get("X-Amz-Acl"); {
	case err != nil:
		return err
	case b.IsService:
		return s3error.AccessDenied.Withf("The bucket of a service has no ACL. A manager can make prefixes public with redhen bucket public.")
	case q.r.ContentLength > 0 || acl != publicReadACL && acl != "private":
		return s3error.NotImplemented.Withf("A bucket can have only the canned ACLs private and public-read.")
	case acl == publicReadACL:
		return q.cfg.Buckets.SetPublic(q.ctx, q.accessKey.Account, b.Name, b.PublicPrefixes, true)
	}
	return q.cfg.Buckets.SetPublic(q.ctx, q.accessKey.Account, b.Name, nil, false)
}

func (s store) checkEmpty(ctx context.Context) error {
	for _, kind := range []struct{ prefix, name string }{
		{catalog.ObjectPrefix, "objects"}, {catalog.SetAsidePrefix, "set-aside objects, which its web page lists"},
	} {
		page, err := s.list(ctx, catalog.ObjectQuery{Prefix: kind.prefix, Limit: 1})
		if err != nil {
			return err
		}
		if len(page.Objects) > 0 {
			return s3error.BucketNotEmpty.Withf("The bucket still has %s.", kind.name)
		}
	}
	return nil
}

func (q *request) deleteBucket() error {
	if err := q.cfg.Buckets.DeleteWithKey(q.ctx, q.accessKey, q.bucketName, q.store.checkEmpty); err != nil {
		return err
	}
	q.w.WriteHeader(http.StatusNoContent)
	return nil
}

func (q *request) headBucket() error {
	q.w.Header().Set("X-Amz-Bucket-Region", q.signature.Region)
	return nil
}

// getBucketLocation confirms the client's own region, because every region is valid. S3 represents
// us-east-1 as an empty element.
func (q *request) getBucketLocation() error {
	region := q.signature.Region
	if region == "us-east-1" {
		region = ""
	}
	return q.sendXML("LocationConstraint", region)
}

// getBucketVersioning reports that versioning has never been enabled.
func (q *request) getBucketVersioning() error { return q.sendXML("VersioningConfiguration", "") }
