package web

import "redhen/appliance/frontend/web/user/bucketsui"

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
