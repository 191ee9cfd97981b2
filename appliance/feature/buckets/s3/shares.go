package s3

import (
	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/appliance/files/budget"
	"redhen/provision/slots"
)

// identifyUser gives a request with a verified signature the share of the key's owner, or of the
// service whose program sends it. Whoever merely holds a presigned link stays an anonymous visitor.
func (q *request) identifyUser() {
	switch {
	case q.signature.IsPresigned:
	case q.run != nil:
		slots.SetUser(q.ctx, "service "+q.accessKey.Bucket.String())
	default:
		slots.SetUser(q.ctx, q.accessKey.Account)
	}
}

// reserveTransfer reserves the memory for transferring an object or a listing. For a visitor, it
// counts as a link, and the limits on the traffic to visitors apply to a download.
func (q *request) reserveTransfer(memory int64, isDownload bool) (err error) {
	if slots.FromContext(q.ctx).IsAnonymous {
		slots.SetTarget(q.ctx, q.bucketName, q.key)
		if isDownload && q.cfg.ThrottleVisitor != nil {
			if q.w, err = q.cfg.ThrottleVisitor(q.w, q.r, func() error { return nil }); err != nil {
				return s3error.SlowDown.Withf("This box has used up its traffic for visitors.")
			}
		}
	}
	return budget.Reserve(q.ctx, memory)
}
