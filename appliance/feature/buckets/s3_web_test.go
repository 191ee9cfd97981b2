//go:build long

package buckets_test

import (
	"bytes"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"io"
	"mime/multipart"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/bucketstest"
	"redhen/appliance/feature/buckets/s3/s3test"
)

// form returns the body and the content type of a form upload that is valid for an hour.
func signedForm(c bucketstest.Client, conditions, file string, fields ...string) (body, contentType string) {
	scope := time.Now().UTC().Format("20060102") + "/us-east-1/s3/aws4_request"
	policy := base64.StdEncoding.EncodeToString(fmt.Appendf(nil,
		`{"expiration": %q, "conditions": [{"bucket": "eggs"}, ["starts-with", "$x-amz-credential", ""], ["starts-with", "$x-amz-algorithm", ""], %s]}`,
		time.Now().Add(time.Hour).Format(time.RFC3339), conditions))
	fields = append(fields, "Policy", policy, "X-Amz-Algorithm", "AWS4-HMAC-SHA256", "X-Amz-Credential", c.Key.ID+"/"+scope,
		"X-Amz-Signature", fmt.Sprintf("%x", s3test.Signature(c.Key.Secret, scope, policy)))
	var b bytes.Buffer
	w := multipart.NewWriter(&b)
	for i := 0; i < len(fields); i += 2 {
		must(c.T, w.WriteField(fields[i], fields[i+1]))
	}
	part, _ := w.CreateFormFile("file", `C:\hen.txt`)
	io.WriteString(part, file)
	must(c.T, w.Close())
	return b.String(), w.FormDataContentType()
}

func postForm(c bucketstest.Client, pattern, conditions, file string, fields ...string) {
	c.T.Helper()
	body, contentType := signedForm(c, conditions, file, fields...)
	c.Visit(pattern, "POST /eggs", body, "Content-Type", contentType, "Origin", "https://wiki.example")
}

func TestPostObject_FollowsItsPolicy(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c, large := at[0], strings.Repeat("a", 3<<20)
		const anyKey, sized = `["starts-with", "$key", "up/"]`, `{"key": "a"}, ["content-length-range", 2, "3"]`
		postForm(c, "204 Location:.http://[^/]+/eggs/up/hen.txt", anyKey, large, "key", "up/${filename}")
		c.Expect("200 Content-Length:.3145728", "HEAD /eggs/up/hen.txt", "")
		postForm(c, "201 <Key>a<", sized+`, {"success_action_status": 201}`, "egg", "key", "a", "success_action_status", "201")
		postForm(c, `303 Location:.https://wiki.example/\?x=1&bucket=eggs&key=a&etag=%22`, sized+`, ["starts-with", "$redirect", ""]`, "egg", "key", "a", "redirect", "https://wiki.example/?x=1")
		postForm(c, "400 EntityTooLarge", sized, "eggs", "key", "a")
		postForm(c, "400 EntityTooSmall", sized, "e", "key", "a")
		postForm(c, "400 BadDigest", sized, "hen", "key", "a", "x-amz-checksum-crc32", "AAAAAA==")
		postForm(c, "403 condition", anyKey, "hen", "key", "a")
		postForm(c, "403 Extra", sized, "hen", "key", "a", "Content-Type", "text/html")
		postForm(c, "403 condition", sized+`, ["starts-with", "$Content-Type", "image/"]`, "hen", "key", "a", "Content-Type", "image/png, text/html")
		postForm(c, "501 public", sized+`, {"acl": "public-read"}`, "hen", "key", "a", "acl", "public-read")
		postForm(c, "400 MalformedPOSTRequest", sized, "hen", "key", "a", "x-ignore-a", large)
		postForm(c.WithKey(bucket.KeyOptions{IsReadOnly: true}), "403 AccessDenied", sized, "hen", "key", "a")
		wrong := c
		wrong.Key.Secret = "wrong"
		postForm(wrong, "403 SignatureDoesNotMatch", sized, "hen", "key", "a")
		body, contentType := signedForm(c, `{"key": "a"}`, large, "key", "a")
		c.Visit("400 IncompleteBody", "POST /eggs", body[:len(body)-100], "Content-Type", contentType)
		time.Sleep(61 * time.Minute)
		c.Visit("403 expired", "POST /eggs", body, "Content-Type", contentType)
		c.Expect("200 egg$", "GET /eggs/a", "")
	})
}

func TestCORS_RulesDecidePreflights(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c := at[0]
		preflight := func(pattern, path, origin, method, headers string) {
			t.Helper()
			c.Visit(pattern, "OPTIONS "+path, "", "Origin", origin, "Access-Control-Request-Method", method, "Access-Control-Request-Headers", headers)
		}
		const rules = `<CORSConfiguration><CORSRule><AllowedOrigin>https://*.example</AllowedOrigin><AllowedMethod>PUT</AllowedMethod>` +
			`<AllowedHeader>X-Amz-*</AllowedHeader><ExposeHeader>ETag</ExposeHeader><MaxAgeSeconds>0</MaxAgeSeconds></CORSRule></CORSConfiguration>`
		preflight("403", "/eggs/a", "https://a.example", "PUT", "")
		c.Expect("404 NoSuchCORSConfiguration", "GET /eggs?cors", "")
		c.Expect("400 InvalidRequest", "PUT /eggs?cors", strings.Replace(rules, "PUT", "PATCH", 1))
		c.WithKey(bucket.KeyOptions{IsReadOnly: true}).Expect("403", "PUT /eggs?cors", rules)
		c.Expect("200", "PUT /eggs?cors", rules)
		c.Expect(`200 <AllowedHeader>X-Amz-\*< <MaxAgeSeconds>0<`, "GET /eggs?cors", "")
		preflight("200 Allow-Headers:.x-amz-date Allow-Origin:.https://a.example Max-Age:.0", "/eggs/a", "https://a.example", "PUT", "x-amz-date")
		preflight("403", "/eggs/a", "https://a.example", "PUT", "x-amz-date,range")
		preflight("403", "/eggs/a", "https://a.example", "DELETE", "")
		preflight("403", "/eggs/a", "https://a.example.org", "PUT", "")
		c.Expect("200 Allow-Origin Expose-Headers:.ETag Vary:.Origin", "PUT /eggs/a", "egg", "Origin", "https://a.example")
		c.Visit("403 Allow-Origin AccessDenied", "PUT /eggs/a", "egg", "Origin", "https://a.example")
		c.Expect("204", "DELETE /eggs?cors", "")
		preflight("403", "/eggs/a", "https://a.example", "PUT", "")
	})
}

func TestPresignedPut_IgnoresOnlyTheChecksumOfAnEmptyBody(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c, link := at[0], "PUT /eggs/a?x-amz-sdk-checksum-algorithm=CRC32&x-amz-checksum-crc32="
		c.Visit("200", c.Presign(link+"AAAAAA%3D%3D"), "0123456789")
		c.Visit("200", c.Presign(link+"poTHxg%3D%3D"), "0123456789")
		c.Visit("400 BadDigest", c.Presign(link+"poTHxg%3D%3D"), "egg")
		c.Expect("400 BadDigest", "PUT /eggs/a", "egg", "X-Amz-Checksum-Crc32", "AAAAAA==")
	})
}

func TestDelete_RemovesEveryListedKey(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c, name := at[0].WithKey(bucket.KeyOptions{}), "/"+strings.Repeat("a", 63)
		c.Expect("400 InvalidBucketName", "PUT "+name+"a", "")
		c.Expect("200", "PUT "+name, "")
		keys := []string{"a\x01", "a\x1f/b", "a\r\n\t ", "a\uFFFF", "a\uFFFD", "b\uFDD1"}
		list := func(query string) (result struct {
			Keys []string `xml:"Contents>Key"`
		}) {
			must(t, xml.Unmarshal([]byte(c.Send("GET "+name+query, nil).Body), &result))
			return result
		}
		deleteObjects := func(keyXML string) {
			c.Expect("200 <Deleted>", "POST "+name+"?delete", "<Delete><Object><Key>"+keyXML+"</Key></Object></Delete>")
		}
		escape := func(key string) string {
			return regexp.MustCompile("[^ -~]").ReplaceAllStringFunc(key, func(s string) string { return fmt.Sprintf("&#x%X;", []rune(s)[0]) })
		}
		for how, remove := range map[string]func(real, listed string){
			"as listed":         func(_, listed string) { c.Expect("204", "DELETE "+name+"/"+url.PathEscape(listed), "") },
			"as listed, in XML": func(_, listed string) { deleteObjects(escape(listed)) },
			"with references":   func(real, _ string) { deleteObjects(escape(real)) },
			"raw":               func(real, _ string) { deleteObjects(strings.ReplaceAll(real, "\r", "&#13;")) },
		} {
			for _, key := range keys {
				c.Expect("200", "PUT "+name+"/"+strings.ReplaceAll(url.PathEscape(key), "%2F", "/"), key)
				listed := list("").Keys
				if len(listed) != 1 || len(list("?marker="+url.QueryEscape(listed[0])).Keys) != 0 {
					t.Fatalf("%s: before deleting %q, the bucket has %q", how, key, listed)
				}
				remove(key, listed[0])
			}
		}
		c.Expect("204", "DELETE "+name, "")
	})
}
