//go:build long

package appliancetest_test

import (
	"strings"
	"testing"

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

func TestPublic_ServesOnlyWhatTheManagerChose(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c, anna := at[0], at[0].Box.LoggedInBrowser("anna")
		c.Expect("501 public", "PUT /eggs/media/a", "egg", "X-Amz-Acl", "public-read")
		c.WithKey(bucket.KeyOptions{}).Expect("501 public", "PUT /eggs", "", "X-Amz-Acl", "public-read")
		anna.PostForm("/buckets/eggs", "what", "public", "prefixes", " /media/*\r\n \r\nicons/\r\n").WantText("@bucket.public.text", "/eggs/media/", "/eggs/icons/")
		anna.PostForm("/buckets/eggs", "what", "cors", "origins", "hühner.example").WantText("@bucket.error.invalid-origin|text=hühner.example")
		anna.PostForm("/buckets/eggs", "what", "cors", "origins", "Wiki.example:443/home,\u00a0http://*.lan").WantText("https://wiki.example", "http://*.lan")
		c.Expect("200", "PUT /eggs/media/a", "egg", "X-Amz-Acl", "public-read", "Content-Type", "text/html")
		c.Expect("200", "PUT /eggs/media/a.js", "egg", "Content-Type", "Text/JavaScript")
		c.Expect("200", "PUT /eggs/secret", "hen")
		c.Visit("200 Allow-Origin max-age=300 sandbox text/html cross-origin egg$", "GET /eggs/media/a?v=1&response-content-type=x/y", "", "Origin", "https://wiki.example")
		c.Visit("206 gg$", "GET /eggs/media/a", "", "Range", "bytes=1-")
		c.Visit("200 text/plain", "GET /eggs/media/a.js", "", "Sec-Fetch-Site", "same-origin")
		c.Visit("200 JavaScript", "GET /eggs/media/a.js", "", "Sec-Fetch-Site", "cross-site")
		c.Visit("200 text/plain", c.Presign("GET /eggs/secret?response-content-type=text/javascript"), "")
		c.Visit("404 NoSuchKey", "GET /eggs/media/../secret", "")
		for _, request := range []string{"GET /eggs/secret", "GET /eggs/missing", "GET /eggs", "GET /eggs?prefix=media/", "PUT /eggs/media/a", "DELETE /eggs/media/a"} {
			c.Visit("403 AccessDenied", request, "")
		}
		anna.PostForm("/box/sites", "site", "eggs", "what", "off").WantText("@bucket.hide.title|name=eggs", "@sites.box.is-off")
		c.Visit("403 keeper", "GET /eggs/media/a", "")
		anna.PostForm("/box/sites", "site", "eggs", "what", "on")
		c.Visit("200", "GET /eggs/media/a", "")
		anna.PostForm("/buckets/eggs", "what", "private").WantNo("@bucket.public.text")
		c.Visit("403", "GET /eggs/media/a", "")
	})
}

func TestPublic_TakesNoPathFromOtherFrontends(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c := at[0].WithKey(bucket.KeyOptions{})
		for _, path := range []string{"/files/anna/a", "/oidc/keys", "/passkey/a", "/remote.php/dav", "/live/a", "/help/a", "/static/a/b"} {
			name := strings.Split(path, "/")[1]
			c.Expect("200", "PUT /"+name, "", "X-Amz-Acl", "public-read")
			c.Expect("200", "PUT "+path, "planted")
			rules, _ := bucket.CORSRulesFor("https://evil.example")
			must(t, bucketsOf(c.Box).SetCORS(t.Context(), c.Key.Account, name, rules))
			if r := c.Box.NewBrowser().Get(path); r.Body == "planted" {
				t.Errorf("the bucket answers GET %s", path)
			}
			c.Visit("200 planted$", "GET /s3"+path, "")
			r := c.Box.NewBrowser().Do("OPTIONS", path, nil, "Origin", "https://evil.example", "Access-Control-Request-Method", "GET")
			if isPage := name == "files" || name == "static"; !isPage && r.Header.Get("Access-Control-Allow-Credentials") != "" {
				t.Errorf("the bucket answers a preflight for %s", path)
			}
		}
		c.Expect("200", "PUT /static/a", "egg")
		c.Visit("200 egg$", "GET /static/a", "")
	})
}
