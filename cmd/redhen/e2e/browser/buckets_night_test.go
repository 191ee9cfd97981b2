//go:build night

package browser

import "testing"

// TestBucketPages_CreateBucketAndKey has Anna create a bucket and a key, and turn protection off.
func TestBucketPages_CreateBucketAndKey(t *testing.T) {
	mill, p := newTestBox(t, t.TempDir(), "mill"), newPhoneBrowser(t, "Anna", "")
	p.createCircle(mill)
	p.visitAndCheckPage(mill.URL(), "buckets", "/buckets", "New bucket")
	p.fillFields("name", "laptop")
	p.tap("Create bucket")
	p.waitForText("Bucket created")
	p.tap("Create key")
	p.waitForText("Your new access key", "S3 laptop")
	p.checkPage("bucket-key")
	p.visitAndCheckPage(mill.URL(), "bucket", "/buckets/laptop", "Go back to")
	p.tap("Free up storage")
	p.fillFields("password", annaPassword)
	p.tap("Turn off protection")
	p.waitForText("Turn on protection")
}

func TestServicePage_CopiesRunnerToken(t *testing.T) {
	mill, p := newTestBox(t, t.TempDir(), "mill"), newPhoneBrowser(t, "Anna", "")
	p.createCircle(mill)
	p.visitAndCheckPage(mill.URL(), "services", "/services", "Create service")
	p.fillFields("service", "notes")
	p.tap("Create service")
	p.waitForText("Service created")
	p.fillFields("label", "attic")
	p.tap("Create runner token")
	p.waitForText("shown only once")
	p.checkPage("service-token")
	p.tap("Copy")
	p.waitForText("Copied")
	p.visitAndCheckPage(mill.URL(), "service-email", "/me/services", "Email address not shared")
}
