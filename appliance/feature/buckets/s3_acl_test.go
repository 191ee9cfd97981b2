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

	"redhen/appliance/feature/buckets/bucketstest"
)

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
