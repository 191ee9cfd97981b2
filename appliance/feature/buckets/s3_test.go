//go:build !race || long

package s3_test

import (
	"context"
	"crypto/md5"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/s3"
	"redhen/appliance/feature/buckets/s3/s3test"
	"redhen/appliance/files/budget"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// client sends signed requests to a box. Its key is initially valid only for the bucket "eggs".
type client struct {
	t       *testing.T
	box     *appliancetest.Box
	key     bucket.Key
	from    string // the client's IP address
	usesTLS bool
	handler http.Handler // if set, answers instead of the box's HTTP server
}

var must = testkit.Must

// withCircle runs test with one client for each house of a simulated circle.
func withCircle(t *testing.T, houses int, test func(t *testing.T, at []client)) {
	synctest.Test(t, func(t *testing.T) {
		env := newSimulation(t, appliancetest.Config{EnableWebUI: true, NetworkConfig: p2ptest.Config{OneWayLatency: 5 * time.Millisecond}})
		first := env.StartBox("anna", "anna", env.Net.AddMachine())
		first.CreateCircle("Hens", "anna")
		for _, name := range []string{"ben", "cleo"}[:houses-1] {
			env.StartBox(name, name, env.Net.AddMachine()).Join(first, name)
		}
		env.WaitUntil("buckets are available", 10*time.Minute, func() bool { return first.RaftNode().CircleFormatLevel() >= circlestate.BucketMinFormatLevel })
		var user ident.AccountID
		must(t, first.RaftNode().ViewCircleState(func(v circlestate.View) error {
			account, _ := v.AccountByName("anna")
			user = account.ID
			return nil
		}))
		_, err := bucketsOf(first).Create(t.Context(), user, "eggs", false)
		must(t, err)
		c := client{t: t, box: first, key: bucket.Key{Account: user}, from: "127.0.0.1"}.withKey(bucket.KeyOptions{Bucket: "eggs"})
		env.WaitForReplication(houses, 5*time.Minute)
		var clients []client
		for _, c.box = range env.Boxes() {
			clients = append(clients, c)
		}
		test(t, clients)
	})
}

func (c client) withKey(o bucket.KeyOptions) client {
	key, err := bucketsOf(c.box).CreateKey(c.t.Context(), c.key.Account, o)
	must(c.t, err)
	c.key = key
	return c
}

func (c client) newHandler() *s3.Handler {
	return s3.NewHandler(s3.Config{Node: c.box.RaftNode(), Buckets: bucketsOf(c.box), IsOwnHost: isOwnHost, Logger: slog.New(slog.DiscardHandler)})
}

// send sends the request "METHOD TARGET". The header arguments alternate between names and values.
func (c client) send(request string, body io.Reader, header ...string) pagetest.Response {
	method, target, _ := strings.Cut(request, " ")
	r := pagetest.NewRequest(c.t, method, appliancetest.BrowserOrigin+target, body, header...)
	s3test.Sign(r, c.key.ID, c.key.Secret)
	if c.handler != nil {
		r.RemoteAddr = c.from + ":1"
		return pagetest.Serve(c.t, c.handler, r)
	}
	for name := range r.Header {
		header = append(header, name, r.Header.Get(name))
	}
	browser := c.box.NewBrowser()
	browser.ClientAddr, browser.SimulateTLS = netip.MustParseAddr(c.from), c.usesTLS
	return browser.Do(method, target, body, header...)
}

// expect sends a request, and matches "STATUS HEADERS BODY" against a regular expression in which a
// space stands for any text. It returns the last submatch.
func (c client) expect(pattern, request, body string, header ...string) string {
	c.t.Helper()
	r := c.send(request, strings.NewReader(body), header...)
	got := fmt.Sprintf("%d %v %s", r.StatusCode, r.Header, r.Body)
	match := regexp.MustCompile("(?s)^" + strings.ReplaceAll(pattern, " ", ".*")).FindStringSubmatch(got)
	if match == nil {
		c.t.Errorf("%.100s %.100q: got %.1500s\nwant %s", request, header, got, pattern)
		return ""
	}
	return match[len(match)-1]
}

func (c client) beginUpload(path string, header ...string) (target string) {
	c.t.Helper()
	return path + "?uploadId=" + c.expect(`200 <UploadId>(\w+)`, "POST "+path+"?uploads", "", header...)
}

func etag(content string) string { return fmt.Sprintf(`"%x"`, md5.Sum([]byte(content))) }

func partList(parts ...string) (list string) {
	for i, part := range parts {
		list += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, etag(part))
	}
	return "<CompleteMultipartUpload>" + list + "</CompleteMultipartUpload>"
}

func TestObjects_PutGetListAndDelete(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		c := at[0]
		for _, key := range []string{"a", "A", "a/", "a//b", "a/../c", "d%20%2B"} {
			c.expect("200", "PUT /eggs/"+key, "0123456789", "Content-Type", "text/html", "X-Amz-Meta-Hen", "red")
			c.expect("200 sandbox text/html Meta-Hen:.red nosniff 0123456789$", "GET /eggs/"+key, "")
		}
		c.expect("206 2-4/10 234$", "GET /eggs/a", "", "Range", "bytes=2-4")
		c.expect("416 InvalidRange", "GET /eggs/a", "", "Range", "bytes=10-")
		c.expect("304", "GET /eggs/a", "", "If-None-Match", etag("0123456789"))
		c.expect("200 >a/< >a/../c< >a//b<", "GET /eggs?prefix=a/", "")
		token := c.expect("200 <NextContinuationToken>([^<]+) <Prefix>a/< >A< >a<", "GET /eggs?list-type=2&delimiter=/&max-keys=3", "")
		c.expect("200 KeyCount>1< >d%20%2B<", "GET /eggs?list-type=2&delimiter=/&encoding-type=url&continuation-token="+token, "")
		c.expect("200 <ChecksumCRC32>poTHxg==<", "PUT /eggs/copy", "", "X-Amz-Copy-Source", "eggs/a//b", "X-Amz-Checksum-Algorithm", "CRC32")
		c.expect("200 poTHxg== Meta-Hen 789$", "GET /eggs/copy", "", "X-Amz-Checksum-Mode", "ENABLED")
		c.expect("200 <Deleted><Key>a< <Error><Key>A< PreconditionFailed", "POST /eggs?delete",
			"<Delete><Object><Key>a</Key></Object><Object><Key>A</Key><Size>9</Size></Object></Delete>")
		c.expect("404 NoSuchKey", "GET /eggs/a", "")
		c.expect("200", "HEAD /eggs/A", "")
	})
}

func TestPut_RefusedRequestChangesNothing(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		c := at[0]
		chunked := []string{"X-Amz-Content-Sha256", "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "X-Amz-Trailer", "x-amz-checksum-crc32", "X-Amz-Decoded-Content-Length", "9"}
		const trailer = "\r\n0\r\nx-amz-checksum-crc32:y/Q5Jg==\r\n\r\n"
		c.expect("200", "PUT /eggs/a", "9\r\n123456789"+trailer, chunked...)
		c.expect("400 BadDigest", "PUT /eggs/a", "9\r\n987654321"+trailer, chunked...)
		c.expect("400 IncompleteBody", "PUT /eggs/a", "1\r\n1"+trailer, chunked...)
		c.expect("400 MalformedTrailer", "PUT /eggs/a", "9\r\n987654321\r\n0\r\n\r\n", chunked...)
		c.expect("400 EntityTooLarge", "PUT /eggs/a", "", append(chunked, "X-Amz-Decoded-Content-Length", "5368709121")...)
		for _, row := range [][3]string{
			{"400 BadDigest", "Content-Md5", "AAAAAAAAAAAAAAAAAAAAAA=="},
			{"400 InvalidDigest", "Content-Md5", "hen"},
			{"400 BadDigest", "X-Amz-Checksum-Sha1", "hen"},
			{"400 XAmzContentSHA256Mismatch", "X-Amz-Content-Sha256", strings.Repeat("0", 64)},
			{"400 MetadataTooLarge", "X-Amz-Meta-Hen", strings.Repeat("a", 2046)},
			{"412", "If-None-Match", "*"},
			{"412", "If-Match", `""`},
			{"412", "If-Match", etag("other")},
			{"501", "X-Amz-Acl", "public-read"},
			{"501", "X-Amz-Server-Side-Encryption", "AES256"},
			{"501", "X-Amz-Object-Lock-Mode", "COMPLIANCE"},
		} {
			c.expect(row[0], "PUT /eggs/a", "new", row[1], row[2])
		}
		c.expect("400 BadDigest", "PUT /eggs/a", strings.Repeat("a", 1<<20), "X-Amz-Checksum-Crc32", "y/Q5Jg==")
		c.expect("501", "PUT /eggs/a?acl", "new")
		c.expect("501", "PUT /eggs/a?x-amz-acl=public-read", "new")
		c.expect("501", "DELETE /eggs/a?tagging", "")
		c.expect("400 InvalidURI", "PUT /eggs/%FF", "new")
		c.expect("400 KeyTooLong", "PUT /eggs/"+strings.Repeat("a", 1025), "new")
		c.expect("200 123456789$", "GET /eggs/a", "")
	})
}

func TestAccessKeys_AreLimitedToTheirRights(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		c, all, reader := at[0], at[0].withKey(bucket.KeyOptions{}), at[0].withKey(bucket.KeyOptions{IsReadOnly: true})
		all.expect("200", "PUT /private", "")
		all.expect("200", "PUT /private/a", "secret")
		all.expect("409 BucketNotEmpty", "DELETE /private", "")
		c.expect("403 AccessDenied", "GET /private/a", "")
		c.expect("403 AccessDenied", "PUT /eggs/a", "", "X-Amz-Copy-Source", "private/a")
		reader.expect("403 AccessDenied", "DELETE /private/a", "")
		reader.expect("200 secret$", "GET /private/a", "")
		must(t, bucketsOf(c.box).RevokeKey(t.Context(), c.key.Account, reader.key.ID))
		reader.expect("403 InvalidAccessKeyId", "GET /private/a", "")
		c.from = "203.0.113.7"
		c.expect("403 HTTPS", "GET /eggs", "")
		c.usesTLS = true
		c.expect("200", "GET /eggs", "")
		c.key.Secret = all.key.Secret
		c.expect("403 SignatureDoesNotMatch", "GET /eggs", "")
	})
}

func TestDeleteBucket_LosesNoAcknowledgedObject(t *testing.T) {
	withCircle(t, 2, func(t *testing.T, at []client) {
		if at[0].box.Core().Gateway.CircleLeader(t.Context()) != at[0].box.ID() {
			slices.Reverse(at)
		}
		leader, follower := at[0].withKey(bucket.KeyOptions{}), at[1]
		_, err := leader.box.RaftNode().Space(follower.key.Bucket).WriteObjects(t.Context(), leader.key.Account, raftnode.ObjectWrite{Put: &catalog.Object{Name: catalog.SetAsidePrefix + "ben/2000-01-01/a"}})
		must(t, err)
		leader.expect("409 BucketNotEmpty set-aside", "DELETE /eggs", "")

		// The upload is committed after the last check, at a box that has not heard of the deletion.
		checks := 0
		err = bucketsOf(leader.box).DeleteWithKey(t.Context(), leader.key, "eggs", func(context.Context) error {
			if checks++; checks == 1 {
				return nil
			}
			follower.expect("503 deleting", "PUT /eggs/late", "")
			return io.EOF
		})
		if err != io.EOF {
			t.Fatal(err)
		}
		follower.expect("200", "PUT /eggs/a", "a failed deletion leaves the bucket writable")
	})
}

func TestAccessKeys_WorkOnlyAtHomeAfterTheft(t *testing.T) {
	withCircle(t, 3, func(t *testing.T, at []client) {
		c := at[0]
		for _, keeper := range []string{"anna", "ben"} {
			_, err := c.box.Circle().DeclareStolen(t.Context(), "cleo", "", keeper, appliancetest.PasswordFor(keeper))
			must(t, err)
		}
		time.Sleep(time.Minute) // the stolen box may have been a leader
		c.expect("200", "GET /eggs", "")
		c.expect("403 stolen", "GET /eggs", "", "X-Forwarded-For", "203.0.113.7")
		c.from = "fd7a:115c:a1e0::7" // Tailscale's addresses are private, but may be anywhere
		c.expect("403 stolen", "GET /eggs", "")
		c.from, c.usesTLS = "203.0.113.7", true
		c.expect("403 stolen", "GET /eggs", "")
		c.withKey(bucket.KeyOptions{}).expect("200", "GET /eggs", "")
	})
}

func TestForRun_AdmitsOnlyTheLeaseHolder(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		user := at[0]
		startRun := func(id string) client {
			c := user
			c.key.ID, c.key.Secret = id, id
			c.handler = c.newHandler().ForRun(s3.Run{ID: id, Key: c.key})
			_, err := c.box.RaftNode().Space(c.key.Bucket).WriteObjects(t.Context(), c.key.Account, raftnode.ObjectWrite{Put: &catalog.Object{Name: catalog.LeaseName, ETag: id}})
			must(t, err)
			return c
		}
		old := startRun("first")
		upload := old.beginUpload("/eggs/db")
		old.expect("200", "PUT "+upload+"&partNumber=1", "old")
		startRun("second").expect("200", "PUT /eggs/db", "new")
		for _, c := range []client{old, user} {
			c.expect("403 AccessDenied", "PUT /eggs/db", "old")
			c.expect("403 AccessDenied", "DELETE /eggs/db", "")
			c.expect("403 AccessDenied", "POST "+upload, partList("old"))
		}
		old.expect("403 AccessDenied", "GET /eggs/db", "")
		user.expect("200 new$", "GET /eggs/db", "")
	})
}

func TestPut_WaitsForTheMemoryBudget(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		c, large := at[0], strings.Repeat("a", 1<<20)
		c.handler = budget.New().Handler(c.newHandler())
		stalled, sender := io.Pipe()
		for range 25 {
			go c.send("PUT /eggs/stalled", stalled)
		}
		synctest.Wait()
		c.expect("503 SlowDown", "PUT /eggs/a", large)
		c.expect("200", "PUT /eggs/a", "small")
		sender.CloseWithError(io.ErrUnexpectedEOF)
		synctest.Wait()
		c.expect("200", "PUT /eggs/a", large)
		c.expect("404", "GET /eggs/stalled", "")
	})
}

func TestMultipart_ListsAndAbortsUploads(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		c := at[0]
		upload := c.beginUpload("/eggs/a")
		c.beginUpload("/eggs/b/c")
		id := c.expect(`200 <NextKeyMarker>a< <NextUploadIdMarker>(\w+)`, "GET /eggs?uploads&max-uploads=1", "")
		c.expect("200 <Prefix>b/</Prefix></CommonPrefixes></List", "GET /eggs?uploads&delimiter=/&key-marker=a&upload-id-marker="+id, "")
		c.expect("200", "PUT "+upload+"&partNumber=1", "hen")
		c.expect("200", "PUT "+upload+"&partNumber=2", "egg")
		c.expect("400 InvalidArgument", "PUT "+upload+"&partNumber=10001", "egg")
		c.expect("200 <NextPartNumberMarker>1< <IsTruncated>true", "GET "+upload+"&max-parts=1", "")
		c.expect("200 false</IsTruncated><Part><PartNumber>2<", "GET "+upload+"&part-number-marker=1", "")
		c.expect("400 EntityTooSmall", "POST "+upload, partList("hen", "egg"))
		c.expect("400 InvalidPart", "POST "+upload, partList("egg"))
		c.expect("204", "DELETE "+upload, "")
		c.expect("404 NoSuchUpload", "POST "+upload, partList("hen"))
	})
}

func TestMultipart_ContinuesAtAnotherHouse(t *testing.T) {
	withCircle(t, 3, func(t *testing.T, at []client) {
		first := strings.Repeat("a", 5<<20+1)
		upload := at[0].beginUpload("/eggs/a", "X-Amz-Checksum-Algorithm", "SHA256")
		at[0].expect("200", "PUT "+upload+"&partNumber=1", first)
		at[0].box.Machine.SetUnplugged(true)
		time.Sleep(30 * time.Second)
		at[0].expect("503 ServiceUnavailable", "PUT /eggs/a", "cut off")
		at[1].expect("200", "PUT "+upload+"&partNumber=2", "end")
		at[2].expect("400 BadDigest", "POST "+upload, partList(first, "end"), "X-Amz-Checksum-Sha256", "wrong")
		for _, c := range at[1:] { // the second request is a retry
			c.expect("200 -2 COMPOSITE", "POST "+upload, partList(first, "end"), "If-None-Match", "*")
		}
		if got := at[2].send("GET /eggs/a", nil).Body; got != first+"end" {
			t.Errorf("got %d bytes: %.300s", len(got), got)
		}
		at[1].expect("206 Parts-Count:.2 end$", "GET /eggs/a?partNumber=2", "")
		at[0].expect("503 ServiceUnavailable", "GET /eggs/a", "")
	})
}
