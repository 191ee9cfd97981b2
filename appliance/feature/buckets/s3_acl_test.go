//go:build long

package buckets_test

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
	"redhen/appliance/feature/buckets/bucketstest"
)

func TestListing_IsPublicOnlyOnRequest(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c, anna := at[0], at[0].Box.LoggedInBrowser("anna")
		c.Expect("200", "PUT /eggs/secret", "hen")
		c.Expect("501", "PUT /eggs?acl", "", "X-Amz-Acl", "public-read-write")
		c.Expect("501", "PUT /eggs?acl", "<AccessControlPolicy/>")
		c.WithKey(bucket.KeyOptions{IsReadOnly: true}).Expect("403", "PUT /eggs?acl", "", "X-Amz-Acl", "public-read")
		c.Box.AddAccount("dora")
		dora, err := c.Box.Circle().Account("dora")
		must(t, err)
		must(t, bucketsOf(c.Box).SetRole(t.Context(), c.Key.Account, "eggs", dora.ID, "write"))
		writer := c
		writer.Key.Account = dora.ID
		writer.WithKey(bucket.KeyOptions{}).Expect("403", "PUT /eggs?acl", "", "X-Amz-Acl", "public-read")

		c.Expect("200", "PUT /eggs?acl", "", "X-Amz-Acl", "public-read")
		c.Visit("200 <Key>secret<", "GET /eggs", "")
		c.Visit("200 <KeyCount>1< <Key>secret<", "GET /s3/eggs/?list-type=2&prefix=s", "")
		for _, request := range []string{"GET /eggs/secret", "GET /eggs?uploads", "GET /eggs?cors", "PUT /eggs?acl", "DELETE /eggs"} {
			c.Visit("403 AccessDenied", request, "")
		}
		anna.PostForm("/box/sites", "site", "eggs", "what", "off").WantText("@sites.box.is-off")
		c.Visit("403 keeper", "GET /eggs", "")
		anna.PostForm("/box/sites", "site", "eggs", "what", "on")

		anna.PostForm("/buckets/eggs", "what", "public", "prefixes", "").WantNo("@bucket.listable.text")
		c.Visit("403", "GET /eggs", "")
		anna.PostForm("/buckets/eggs", "what", "public", "prefixes", "", "listable", "on").WantText("@bucket.listable.text")
		c.Visit("200", "HEAD /eggs", "")
		anna.PostForm("/buckets/eggs", "what", "unlist").WantNo("@bucket.listable.text")
		c.Visit("403", "GET /eggs", "")
		c.Visit("200 hen$", "GET /eggs/secret", "")
		c.Expect("200", "PUT /eggs?acl", "", "X-Amz-Acl", "private")
		c.Visit("404", "GET /s3/eggs/secret", "") // the path of a private bucket belongs to the web UI

		c = c.WithKey(bucket.KeyOptions{})
		c.Expect("200", "PUT /hens", "", "X-Amz-Acl", "public-read")
		c.Visit("200 ListBucketResult", "GET /hens", "")
	})
}

func TestPresignedV2_IsSandboxedAndExpires(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c, expires := at[0], time.Now().Add(time.Hour).Unix()
		link := func(method, contentType string) string {
			mac := hmac.New(sha1.New, []byte(c.Key.Secret))
			fmt.Fprintf(mac, "%s\n\n%s\n%d\n/eggs/a", method, contentType, expires)
			signature := url.QueryEscape(base64.StdEncoding.EncodeToString(mac.Sum(nil)))
			return fmt.Sprintf("%s /eggs/a?AWSAccessKeyId=%s&Expires=%d&Signature=%s", method, c.Key.ID, expires, signature)
		}
		c.Visit("200", link("PUT", "text/javascript")+"&content-type=text/javascript", "egg")
		c.Expect("200 text/javascript", "HEAD /eggs/a", "")
		c.Visit("200 sandbox text/plain egg$", link("GET", ""), "")
		time.Sleep(61 * time.Minute)
		c.Visit("403 expired", link("GET", ""), "")
	})
}

func TestTags_StayWithTheirObject(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c := at[0]
		const conditions, tagged = `{"key": "a"}, ["starts-with", "$tagging", ""]`, "200 <Tag><Key>a&amp;b</Key><Value>ü=</Value></Tag></TagSet>"
		postForm(c, "400 MalformedXML", conditions, "egg", "key", "a", "tagging", "a=b")
		postForm(c, "204", conditions, "egg", "key", "a", "tagging", "<Tagging><TagSet><Tag><Key>a&amp;b</Key><Value>ü=</Value></Tag></TagSet></Tagging>")
		c.Expect(tagged, "GET /eggs/a?tagging", "")
		c.Expect("200", "PUT /eggs/b", "", "X-Amz-Copy-Source", "eggs/a", "X-Amz-Metadata-Directive", "REPLACE")
		c.Expect(tagged, "GET /eggs/b?tagging", "")
		c.Expect("200", "PUT /eggs/b", "", "X-Amz-Copy-Source", "eggs/a", "X-Amz-Tagging-Directive", "REPLACE")
		c.Expect("200 <TagSet></TagSet>", "GET /eggs/b?tagging", "")
		c.Expect("200", "PUT /eggs/b", "egg", "X-Amz-Tagging", "a%26b=%C3%BC%3D")
		c.Expect(tagged, "GET /eggs/b?tagging", "")
		for _, tags := range []string{"a=1&a=2", "=1", "a=%zz", "a=%ff", "a&b&c&d&e&f&g&h&i&j&k", strings.Repeat("k", 129), "a=" + strings.Repeat("v", 257)} {
			c.Expect("400 InvalidTag", "PUT /eggs/b", "egg", "X-Amz-Tagging", tags)
		}
	})
}
