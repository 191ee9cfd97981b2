package web

import (
	"redhen/appliance/frontend/web/user/bucketsui"
	"redhen/provision/ident"
)

// orphanedBucketCards returns a card that asks a keeper about buckets that have no owner.
func (q *request) orphanedBucketCards() []actionCard {
	if q.features.BucketPages == nil {
		return nil
	}
	if n := q.features.BucketPages.OrphanCount(); n > 0 {
		return []actionCard{{
			Key: "buckets-left", Heading: q.Translate("bucket.orphan.head", "n", n), Text: q.Translate("bucket.orphan.text"),
			ButtonPath: bucketsui.Path, ButtonLabel: q.Translate("deed.answer"),
		}}
	}
	return nil
}

// bucketRemovalNotice explains what happens to a user's buckets when the account is removed.
func (q *request) bucketRemovalNotice(who ident.AccountID) string {
	if q.features.BucketPages == nil {
		return ""
	}
	return q.features.BucketPages.AccountClosureNotice(q.Request, who)
}

// exposedAccessKeyCards returns a card that asks the user to replace the S3 access keys that a box
// outside the circle knows.
func (q *request) exposedAccessKeyCards() []actionCard {
	if q.features.BucketPages == nil || !q.features.BucketPages.HasExposedKeys(q.UserSession.Account) {
		return nil
	}
	return []actionCard{{
		Key: "exposed-access-keys", Heading: q.Translate("bucket.exposed"), Text: q.Translate("bucket.exposed.text"),
		ButtonPath: bucketsui.Path, ButtonLabel: q.Translate("bucket.keys"),
	}}
}
