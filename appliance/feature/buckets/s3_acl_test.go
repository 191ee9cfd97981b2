//go:build long

package s3_test

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/buckets/bucket"
)

func TestListing_IsPublicOnlyOnRequest(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		c, anna := at[0], at[0].box.LoggedInBrowser("anna")
		c.expect("200", "PUT /eggs/secret", "hen")
		c.expect("501", "PUT /eggs?acl", "", "X-Amz-Acl", "public-read-write")
		c.expect("501", "PUT /eggs?acl", "<AccessControlPolicy/>")
		c.withKey(bucket.KeyOptions{IsReadOnly: true}).expect("403", "PUT /eggs?acl", "", "X-Amz-Acl", "public-read")
		c.box.AddAccount("dora")
		dora, err := c.box.Circle().Account("dora")
		must(t, err)
		must(t, bucketsOf(c.box).SetRole(t.Context(), c.key.Account, "eggs", dora.ID, "write"))
		writer := c
		writer.key.Account = dora.ID
		writer.withKey(bucket.KeyOptions{}).expect("403", "PUT /eggs?acl", "", "X-Amz-Acl", "public-read")

		c.expect("200", "PUT /eggs?acl", "", "X-Amz-Acl", "public-read")
		c.visit("200 <Key>secret<", "GET /eggs", "")
		c.visit("200 <KeyCount>1< <Key>secret<", "GET /s3/eggs/?list-type=2&prefix=s", "")
		for _, request := range []string{"GET /eggs/secret", "GET /eggs?uploads", "GET /eggs?cors", "PUT /eggs?acl", "DELETE /eggs"} {
			c.visit("403 AccessDenied", request, "")
		}
		anna.PostForm("/box/sites", "site", "eggs", "what", "off").WantText("@sites.box.is-off")
		c.visit("403 keeper", "GET /eggs", "")
		anna.PostForm("/box/sites", "site", "eggs", "what", "on")

		anna.PostForm("/buckets/eggs", "what", "public", "prefixes", "").WantNo("@bucket.listable.text")
		c.visit("403", "GET /eggs", "")
		anna.PostForm("/buckets/eggs", "what", "public", "prefixes", "", "listable", "on").WantText("@bucket.listable.text")
		c.visit("200", "HEAD /eggs", "")
		anna.PostForm("/buckets/eggs", "what", "unlist").WantNo("@bucket.listable.text")
		c.visit("403", "GET /eggs", "")
		c.visit("200 hen$", "GET /eggs/secret", "")
		c.expect("200", "PUT /eggs?acl", "", "X-Amz-Acl", "private")
		c.visit("404", "GET /s3/eggs/secret", "") // the path of a private bucket belongs to the web UI

		c = c.withKey(bucket.KeyOptions{})
		c.expect("200", "PUT /hens", "", "X-Amz-Acl", "public-read")
		c.visit("200 ListBucketResult", "GET /hens", "")
		c.createService("anna")
		c.expect("403 service", "PUT /notes?acl", "", "X-Amz-Acl", "public-read")
		anna.PostForm("/buckets/notes", "what", "public", "prefixes", "media/", "listable", "on").WantText("@bucket.error.not-listable")
	})
}

func TestPresignedV2_IsSandboxedAndExpires(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		c, expires := at[0], time.Now().Add(time.Hour).Unix()
		link := func(method, contentType string) string {
			mac := hmac.New(sha1.New, []byte(c.key.Secret))
			fmt.Fprintf(mac, "%s\n\n%s\n%d\n/eggs/a", method, contentType, expires)
			signature := url.QueryEscape(base64.StdEncoding.EncodeToString(mac.Sum(nil)))
			return fmt.Sprintf("%s /eggs/a?AWSAccessKeyId=%s&Expires=%d&Signature=%s", method, c.key.ID, expires, signature)
		}
		c.visit("200", link("PUT", "text/javascript")+"&content-type=text/javascript", "egg")
		c.expect("200 text/javascript", "HEAD /eggs/a", "")
		c.visit("200 sandbox text/plain egg$", link("GET", ""), "")
		time.Sleep(61 * time.Minute)
		c.visit("403 expired", link("GET", ""), "")
	})
}

func TestTags_StayWithTheirObject(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		c := at[0]
		const conditions, tagged = `{"key": "a"}, ["starts-with", "$tagging", ""]`, "200 <Tag><Key>a&amp;b</Key><Value>ü=</Value></Tag></TagSet>"
		c.post("400 MalformedXML", conditions, "egg", "key", "a", "tagging", "a=b")
		c.post("204", conditions, "egg", "key", "a", "tagging", "<Tagging><TagSet><Tag><Key>a&amp;b</Key><Value>ü=</Value></Tag></TagSet></Tagging>")
		c.expect(tagged, "GET /eggs/a?tagging", "")
		c.expect("200", "PUT /eggs/b", "", "X-Amz-Copy-Source", "eggs/a", "X-Amz-Metadata-Directive", "REPLACE")
		c.expect(tagged, "GET /eggs/b?tagging", "")
		c.expect("200", "PUT /eggs/b", "", "X-Amz-Copy-Source", "eggs/a", "X-Amz-Tagging-Directive", "REPLACE")
		c.expect("200 <TagSet></TagSet>", "GET /eggs/b?tagging", "")
		c.expect("200", "PUT /eggs/b", "egg", "X-Amz-Tagging", "a%26b=%C3%BC%3D")
		c.expect(tagged, "GET /eggs/b?tagging", "")
		for _, tags := range []string{"a=1&a=2", "=1", "a=%zz", "a=%ff", "a&b&c&d&e&f&g&h&i&j&k", strings.Repeat("k", 129), "a=" + strings.Repeat("v", 257)} {
			c.expect("400 InvalidTag", "PUT /eggs/b", "egg", "X-Amz-Tagging", tags)
		}
	})
}
