//go:build long

package s3_test

import (
	"bytes"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/s3"
	"redhen/appliance/feature/buckets/s3/s3test"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// visit is like expect for a request that it does not sign.
func (c client) visit(pattern, request, body string, header ...string) {
	c.t.Helper()
	method, target, _ := strings.Cut(request, " ")
	browser := c.box.NewBrowser()
	browser.Client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	r := browser.Do(method, target, strings.NewReader(body), header...)
	if got := fmt.Sprintf("%d %v %s", r.StatusCode, r.Header, r.Body); !regexp.MustCompile("(?s)^" + strings.ReplaceAll(pattern, " ", ".*")).MatchString(got) {
		c.t.Errorf("%.100s %.100q: got %.1500s\nwant %s", request, header, got, pattern)
	}
}

func (c client) presign(request string) string {
	method, target, _ := strings.Cut(request, " ")
	r := pagetest.NewRequest(c.t, method, appliancetest.BrowserOrigin+target, nil)
	s3test.Presign(r, c.key.ID, c.key.Secret)
	return method + " " + r.URL.RequestURI()
}

// form returns the body and the content type of a form upload that is valid for an hour.
func (c client) form(conditions, file string, fields ...string) (body, contentType string) {
	scope := time.Now().UTC().Format("20060102") + "/us-east-1/s3/aws4_request"
	policy := base64.StdEncoding.EncodeToString(fmt.Appendf(nil,
		`{"expiration": %q, "conditions": [{"bucket": "eggs"}, ["starts-with", "$x-amz-credential", ""], ["starts-with", "$x-amz-algorithm", ""], %s]}`,
		time.Now().Add(time.Hour).Format(time.RFC3339), conditions))
	fields = append(fields, "Policy", policy, "X-Amz-Algorithm", "AWS4-HMAC-SHA256", "X-Amz-Credential", c.key.ID+"/"+scope,
		"X-Amz-Signature", fmt.Sprintf("%x", s3test.Signature(c.key.Secret, scope, policy)))
	var b bytes.Buffer
	w := multipart.NewWriter(&b)
	for i := 0; i < len(fields); i += 2 {
		must(c.t, w.WriteField(fields[i], fields[i+1]))
	}
	part, _ := w.CreateFormFile("file", `C:\hen.txt`)
	io.WriteString(part, file)
	must(c.t, w.Close())
	return b.String(), w.FormDataContentType()
}

func (c client) post(pattern, conditions, file string, fields ...string) {
	c.t.Helper()
	body, contentType := c.form(conditions, file, fields...)
	c.visit(pattern, "POST /eggs", body, "Content-Type", contentType, "Origin", "https://wiki.example")
}

func TestPostObject_FollowsItsPolicy(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		c, large := at[0], strings.Repeat("a", 3<<20)
		const anyKey, sized = `["starts-with", "$key", "up/"]`, `{"key": "a"}, ["content-length-range", 2, "3"]`
		c.post("204 Location:.http://[^/]+/eggs/up/hen.txt", anyKey, large, "key", "up/${filename}")
		c.expect("200 Content-Length:.3145728", "HEAD /eggs/up/hen.txt", "")
		c.post("201 <Key>a<", sized+`, {"success_action_status": 201}`, "egg", "key", "a", "success_action_status", "201")
		c.post(`303 Location:.https://wiki.example/\?x=1&bucket=eggs&key=a&etag=%22`, sized+`, ["starts-with", "$redirect", ""]`, "egg", "key", "a", "redirect", "https://wiki.example/?x=1")
		c.post("400 EntityTooLarge", sized, "eggs", "key", "a")
		c.post("400 EntityTooSmall", sized, "e", "key", "a")
		c.post("400 BadDigest", sized, "hen", "key", "a", "x-amz-checksum-crc32", "AAAAAA==")
		c.post("403 condition", anyKey, "hen", "key", "a")
		c.post("403 Extra", sized, "hen", "key", "a", "Content-Type", "text/html")
		c.post("403 condition", sized+`, ["starts-with", "$Content-Type", "image/"]`, "hen", "key", "a", "Content-Type", "image/png, text/html")
		c.post("501 public", sized+`, {"acl": "public-read"}`, "hen", "key", "a", "acl", "public-read")
		c.post("400 MalformedPOSTRequest", sized, "hen", "key", "a", "x-ignore-a", large)
		c.withKey(bucket.KeyOptions{IsReadOnly: true}).post("403 AccessDenied", sized, "hen", "key", "a")
		wrong := c
		wrong.key.Secret = "wrong"
		wrong.post("403 SignatureDoesNotMatch", sized, "hen", "key", "a")
		body, contentType := c.form(`{"key": "a"}`, large, "key", "a")
		c.visit("400 IncompleteBody", "POST /eggs", body[:len(body)-100], "Content-Type", contentType)
		time.Sleep(61 * time.Minute)
		c.visit("403 expired", "POST /eggs", body, "Content-Type", contentType)
		c.expect("200 egg$", "GET /eggs/a", "")
	})
}

func TestCORS_RulesDecidePreflights(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		c := at[0]
		preflight := func(pattern, path, origin, method, headers string) {
			t.Helper()
			c.visit(pattern, "OPTIONS "+path, "", "Origin", origin, "Access-Control-Request-Method", method, "Access-Control-Request-Headers", headers)
		}
		const rules = `<CORSConfiguration><CORSRule><AllowedOrigin>https://*.example</AllowedOrigin><AllowedMethod>PUT</AllowedMethod>` +
			`<AllowedHeader>X-Amz-*</AllowedHeader><ExposeHeader>ETag</ExposeHeader><MaxAgeSeconds>0</MaxAgeSeconds></CORSRule></CORSConfiguration>`
		preflight("403", "/eggs/a", "https://a.example", "PUT", "")
		c.expect("404 NoSuchCORSConfiguration", "GET /eggs?cors", "")
		c.expect("400 InvalidRequest", "PUT /eggs?cors", strings.Replace(rules, "PUT", "PATCH", 1))
		c.withKey(bucket.KeyOptions{IsReadOnly: true}).expect("403", "PUT /eggs?cors", rules)
		c.expect("200", "PUT /eggs?cors", rules)
		c.expect(`200 <AllowedHeader>X-Amz-\*< <MaxAgeSeconds>0<`, "GET /eggs?cors", "")
		preflight("200 Allow-Headers:.x-amz-date Allow-Origin:.https://a.example Max-Age:.0", "/eggs/a", "https://a.example", "PUT", "x-amz-date")
		preflight("403", "/eggs/a", "https://a.example", "PUT", "x-amz-date,range")
		preflight("403", "/eggs/a", "https://a.example", "DELETE", "")
		preflight("403", "/eggs/a", "https://a.example.org", "PUT", "")
		c.expect("200 Allow-Origin Expose-Headers:.ETag Vary:.Origin", "PUT /eggs/a", "egg", "Origin", "https://a.example")
		c.visit("403 Allow-Origin AccessDenied", "PUT /eggs/a", "egg", "Origin", "https://a.example")
		c.expect("204", "DELETE /eggs?cors", "")
		preflight("403", "/eggs/a", "https://a.example", "PUT", "")
	})
}

func TestPublic_ServesOnlyWhatTheManagerChose(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		c, anna := at[0], at[0].box.LoggedInBrowser("anna")
		c.expect("501 public", "PUT /eggs/media/a", "egg", "X-Amz-Acl", "public-read")
		c.withKey(bucket.KeyOptions{}).expect("501 public", "PUT /eggs", "", "X-Amz-Acl", "public-read")
		anna.PostForm("/buckets/eggs", "what", "public", "prefixes", " /media/*\r\n \r\nicons/\r\n").WantText("@bucket.public.text", "/eggs/media/", "/eggs/icons/")
		anna.PostForm("/buckets/eggs", "what", "cors", "origins", "hühner.example").WantText("@bucket.error.invalid-origin|text=hühner.example")
		anna.PostForm("/buckets/eggs", "what", "cors", "origins", "Wiki.example:443/home,\u00a0http://*.lan").WantText("https://wiki.example", "http://*.lan")
		c.expect("200", "PUT /eggs/media/a", "egg", "X-Amz-Acl", "public-read", "Content-Type", "text/html")
		c.expect("200", "PUT /eggs/media/a.js", "egg", "Content-Type", "Text/JavaScript")
		c.expect("200", "PUT /eggs/secret", "hen")
		c.visit("200 Allow-Origin max-age=300 sandbox text/html cross-origin egg$", "GET /eggs/media/a?v=1&response-content-type=x/y", "", "Origin", "https://wiki.example")
		c.visit("206 gg$", "GET /eggs/media/a", "", "Range", "bytes=1-")
		c.visit("200 text/plain", "GET /eggs/media/a.js", "", "Sec-Fetch-Site", "same-origin")
		c.visit("200 JavaScript", "GET /eggs/media/a.js", "", "Sec-Fetch-Site", "cross-site")
		c.visit("200 text/plain", c.presign("GET /eggs/secret?response-content-type=text/javascript"), "")
		c.visit("404 NoSuchKey", "GET /eggs/media/../secret", "")
		for _, request := range []string{"GET /eggs/secret", "GET /eggs/missing", "GET /eggs", "GET /eggs?prefix=media/", "PUT /eggs/media/a", "DELETE /eggs/media/a"} {
			c.visit("403 AccessDenied", request, "")
		}
		anna.PostForm("/box/sites", "site", "eggs", "what", "off").WantText("@bucket.hide.title|name=eggs", "@sites.box.is-off")
		c.visit("403 keeper", "GET /eggs/media/a", "")
		anna.PostForm("/box/sites", "site", "eggs", "what", "on")
		c.visit("200", "GET /eggs/media/a", "")
		anna.PostForm("/buckets/eggs", "what", "private").WantNo("@bucket.public.text")
		c.visit("403", "GET /eggs/media/a", "")
	})
}

func TestPublic_TakesNoPathFromOtherFrontends(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		c := at[0].withKey(bucket.KeyOptions{})
		for _, path := range []string{"/files/anna/a", "/oidc/keys", "/passkey/a", "/remote.php/dav", "/live/a", "/help/a", "/static/a/b"} {
			name := strings.Split(path, "/")[1]
			c.expect("200", "PUT /"+name, "", "X-Amz-Acl", "public-read")
			c.expect("200", "PUT "+path, "planted")
			rules, _ := bucket.CORSRulesFor("https://evil.example")
			must(t, bucketsOf(c.box).SetCORS(t.Context(), c.key.Account, name, rules))
			if r := c.box.NewBrowser().Get(path); r.Body == "planted" {
				t.Errorf("the bucket answers GET %s", path)
			}
			c.visit("200 planted$", "GET /s3"+path, "")
			r := c.box.NewBrowser().Do("OPTIONS", path, nil, "Origin", "https://evil.example", "Access-Control-Request-Method", "GET")
			if isPage := name == "files" || name == "static"; !isPage && r.Header.Get("Access-Control-Allow-Credentials") != "" {
				t.Errorf("the bucket answers a preflight for %s", path)
			}
		}
		c.expect("200", "PUT /static/a", "egg")
		c.visit("200 egg$", "GET /static/a", "")
	})
}

func TestPresignedPut_IgnoresOnlyTheChecksumOfAnEmptyBody(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		c, link := at[0], "PUT /eggs/a?x-amz-sdk-checksum-algorithm=CRC32&x-amz-checksum-crc32="
		c.visit("200", c.presign(link+"AAAAAA%3D%3D"), "0123456789")
		c.visit("200", c.presign(link+"poTHxg%3D%3D"), "0123456789")
		c.visit("400 BadDigest", c.presign(link+"poTHxg%3D%3D"), "egg")
		c.expect("400 BadDigest", "PUT /eggs/a", "egg", "X-Amz-Checksum-Crc32", "AAAAAA==")
	})
}

func TestDelete_RemovesEveryListedKey(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		c, name := at[0].withKey(bucket.KeyOptions{}), "/"+strings.Repeat("a", 63)
		c.expect("400 InvalidBucketName", "PUT "+name+"a", "")
		c.expect("200", "PUT "+name, "")
		keys := []string{"a\x01", "a\x1f/b", "a\r\n\t ", "a\uFFFF", "a\uFFFD", "b\uFDD1"}
		list := func(query string) (result struct {
			Keys []string `xml:"Contents>Key"`
		}) {
			must(t, xml.Unmarshal([]byte(c.send("GET "+name+query, nil).Body), &result))
			return result
		}
		deleteObjects := func(keyXML string) {
			c.expect("200 <Deleted>", "POST "+name+"?delete", "<Delete><Object><Key>"+keyXML+"</Key></Object></Delete>")
		}
		escape := func(key string) string {
			return regexp.MustCompile("[^ -~]").ReplaceAllStringFunc(key, func(s string) string { return fmt.Sprintf("&#x%X;", []rune(s)[0]) })
		}
		for how, remove := range map[string]func(real, listed string){
			"as listed":         func(_, listed string) { c.expect("204", "DELETE "+name+"/"+url.PathEscape(listed), "") },
			"as listed, in XML": func(_, listed string) { deleteObjects(escape(listed)) },
			"with references":   func(real, _ string) { deleteObjects(escape(real)) },
			"raw":               func(real, _ string) { deleteObjects(strings.ReplaceAll(real, "\r", "&#13;")) },
		} {
			for _, key := range keys {
				c.expect("200", "PUT "+name+"/"+strings.ReplaceAll(url.PathEscape(key), "%2F", "/"), key)
				listed := list("").Keys
				if len(listed) != 1 || len(list("?marker="+url.QueryEscape(listed[0])).Keys) != 0 {
					t.Fatalf("%s: before deleting %q, the bucket has %q", how, key, listed)
				}
				remove(key, listed[0])
			}
		}
		c.expect("204", "DELETE "+name, "")
	})
}

// startRun takes the lease of a service for a hosted program, and returns a client with its key.
func (c client) startRun(id string, b bucket.Bucket) client {
	c.key = bucket.Key{ID: id, Secret: id, Account: b.OwnerID, Bucket: b.ID}
	_, err := c.box.RaftNode().Space(b.ID).WriteObjects(c.t.Context(), "", raftnode.ObjectWrite{Put: &catalog.Object{Name: catalog.LeaseName, ETag: id}})
	must(c.t, err)
	must(c.t, bucketsOf(c.box).PublishRun(c.t.Context(), s3.Run{ID: id, Key: c.key}))
	return c
}

func (c client) endRun() {
	_, err := c.box.RaftNode().Space(c.key.Bucket).WriteObjects(c.t.Context(), "", raftnode.ObjectWrite{Delete: []string{catalog.LeaseName}})
	must(c.t, err)
	time.Sleep(time.Second)
}

func (c client) createService(login string) bucket.Bucket {
	owner, err := c.box.Circle().Account(login)
	must(c.t, err)
	_, err = servicesOf(c.box).Create(c.t.Context(), owner.ID, "notes", service.Change{})
	must(c.t, err)
	return bucketsOf(c.box).Local("notes")
}

func TestService_KeepsWhatUsersKeysDelete(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		user, notes, anna := at[0].withKey(bucket.KeyOptions{}), at[0].createService("anna"), at[0].box.LoggedInBrowser("anna")
		run := user.startRun("first", notes)
		time.Sleep(time.Second)
		before := time.Now().Format(time.RFC3339Nano)
		time.Sleep(time.Second)
		run.expect("200", "PUT /notes/db", "old")
		run.expect("200", "PUT /notes/db", "good")
		run.endRun()
		run.expect("403", "GET /notes/db", "")
		user.expect("204", "DELETE /notes/db", "")
		time.Sleep(time.Second)
		run = user.startRun("second", notes)
		run.expect("200", "PUT /notes/db", "empty")
		run.expect("200", "PUT /notes/db", "still empty")
		anna.PostForm("/buckets/notes", "what", "rollback", "time", before).WantText("@bucket.error.service-running")
		run.endRun()
		anna.PostForm("/buckets/notes", "what", "rollback", "time", before).WantText("@bucket.rollback.done|n=1")
		user.expect("200 good$", "GET /notes/db", "")
		anna.PostForm("/buckets/notes", "what", "public", "prefixes", "").WantText("@bucket.error.prefix-needed")
	})
}

func TestRunKey_OutlivesTheOwnerButNotATheft(t *testing.T) {
	withCircle(t, 3, func(t *testing.T, at []client) {
		c := at[0]
		c.box.AddAccount("dora")
		notes := c.createService("dora")
		run := c.startRun("first", notes)
		dora, err := c.box.Circle().Account("dora")
		must(t, err)
		_, err = c.box.RaftNode().ProposeCommand(t.Context(), circlestate.Command{RemoveAccount: &circlestate.RemoveAccount{ID: dora.ID, IfVersion: dora.ModifiedAtIndex}})
		must(t, err)
		if _, err := c.box.Circle().Account("dora"); err == nil {
			t.Fatal("the owner was not removed")
		}
		run.box, run.from, run.usesTLS = at[1].box, "93.184.216.34", true
		run.expect("200", "PUT /notes/a", "egg")
		for _, keeper := range []string{"anna", "ben"} {
			_, err := c.box.Circle().DeclareStolen(t.Context(), "cleo", "", keeper, appliancetest.PasswordFor(keeper))
			must(t, err)
		}
		time.Sleep(time.Minute)
		must(t, bucketsOf(c.box).PublishRun(t.Context(), s3.Run{ID: "first", Key: run.key}))
		run.expect("403 stolen", "GET /notes/a", "")
		run = run.startRun("second", notes)
		run.expect("200 egg$", "GET /notes/a", "")
		run.key.Secret = "after a power cut"
		must(t, bucketsOf(run.box).PublishRun(t.Context(), s3.Run{ID: "second", Key: run.key}))
		run.expect("200 egg$", "GET /notes/a", "")
	})
}
