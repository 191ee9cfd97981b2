//go:build !race || long

package buckets_test

import (
	"context"
	"crypto/md5"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/bucketstest"
	"redhen/appliance/feature/buckets/s3"
	"redhen/appliance/files/budget"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

func etag(content string) string { return fmt.Sprintf(`"%x"`, md5.Sum([]byte(content))) }

func partList(parts ...string) (list string) {
	for i, part := range parts {
		list += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, etag(part))
	}
	return "<CompleteMultipartUpload>" + list + "</CompleteMultipartUpload>"
}

func TestObjects_PutGetListAndDelete(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c := at[0]
		for _, key := range []string{"a", "A", "a/", "a//b", "a/../c", "d%20%2B"} {
			c.Expect("200", "PUT /eggs/"+key, "0123456789", "Content-Type", "text/html", "X-Amz-Meta-Hen", "red")
			c.Expect("200 sandbox text/html Meta-Hen:.red nosniff 0123456789$", "GET /eggs/"+key, "")
		}
		c.Expect("206 2-4/10 234$", "GET /eggs/a", "", "Range", "bytes=2-4")
		c.Expect("416 InvalidRange", "GET /eggs/a", "", "Range", "bytes=10-")
		c.Expect("304", "GET /eggs/a", "", "If-None-Match", etag("0123456789"))
		c.Expect("200 >a/< >a/../c< >a//b<", "GET /eggs?prefix=a/", "")
		token := c.Expect("200 <NextContinuationToken>([^<]+) <Prefix>a/< >A< >a<", "GET /eggs?list-type=2&delimiter=/&max-keys=3", "")
		c.Expect("200 KeyCount>1< >d%20%2B<", "GET /eggs?list-type=2&delimiter=/&encoding-type=url&continuation-token="+token, "")
		c.Expect("200 <ChecksumCRC32>poTHxg==<", "PUT /eggs/copy", "", "X-Amz-Copy-Source", "eggs/a//b", "X-Amz-Checksum-Algorithm", "CRC32")
		c.Expect("200 poTHxg== Meta-Hen 789$", "GET /eggs/copy", "", "X-Amz-Checksum-Mode", "ENABLED")
		c.Expect("200 <Deleted><Key>a< <Error><Key>A< PreconditionFailed", "POST /eggs?delete",
			"<Delete><Object><Key>a</Key></Object><Object><Key>A</Key><Size>9</Size></Object></Delete>")
		c.Expect("404 NoSuchKey", "GET /eggs/a", "")
		c.Expect("200", "HEAD /eggs/A", "")
	})
}

func TestPut_RefusedRequestChangesNothing(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c := at[0]
		chunked := []string{"X-Amz-Content-Sha256", "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "X-Amz-Trailer", "x-amz-checksum-crc32", "X-Amz-Decoded-Content-Length", "9"}
		const trailer = "\r\n0\r\nx-amz-checksum-crc32:y/Q5Jg==\r\n\r\n"
		c.Expect("200", "PUT /eggs/a", "9\r\n123456789"+trailer, chunked...)
		c.Expect("400 BadDigest", "PUT /eggs/a", "9\r\n987654321"+trailer, chunked...)
		c.Expect("400 IncompleteBody", "PUT /eggs/a", "1\r\n1"+trailer, chunked...)
		c.Expect("400 MalformedTrailer", "PUT /eggs/a", "9\r\n987654321\r\n0\r\n\r\n", chunked...)
		c.Expect("400 EntityTooLarge", "PUT /eggs/a", "", append(chunked, "X-Amz-Decoded-Content-Length", "5368709121")...)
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
			c.Expect(row[0], "PUT /eggs/a", "new", row[1], row[2])
		}
		c.Expect("400 BadDigest", "PUT /eggs/a", strings.Repeat("a", 1<<20), "X-Amz-Checksum-Crc32", "y/Q5Jg==")
		c.Expect("501", "PUT /eggs/a?acl", "new")
		c.Expect("501", "PUT /eggs/a?x-amz-acl=public-read", "new")
		c.Expect("501", "DELETE /eggs/a?tagging", "")
		c.Expect("400 InvalidURI", "PUT /eggs/%FF", "new")
		c.Expect("400 KeyTooLong", "PUT /eggs/"+strings.Repeat("a", 1025), "new")
		c.Expect("200 123456789$", "GET /eggs/a", "")
	})
}

func TestPut_FailsIfTheKeyIsRevokedMeanwhile(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c, lost := at[0], at[0].WithKey(bucket.KeyOptions{})
		c.Expect("200", "PUT /eggs/a", "original")
		reader, writer := io.Pipe()
		go func() {
			defer writer.Close()
			io.WriteString(writer, "slow ")
			time.Sleep(time.Second)
			if err := bucketsOf(c.Box).RevokeKey(t.Context(), lost.Key.Account, lost.Key.ID); err != nil {
				t.Error(err)
			}
			io.WriteString(writer, "upload")
		}()
		lost.Send("PUT /eggs/a", reader).WantStatus(403).WantHTML("InvalidAccessKeyId")
		c.Expect("200 original$", "GET /eggs/a", "")
	})
}

func TestPut_FailsIfTheMemberIsRemovedMeanwhile(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c, member := at[0], at[0]
		c.Box.AddAccount("robin")
		member.Key = bucket.Key{Account: appliancetest.MustAccountID(t, c.Box, "robin")}
		member = member.WithKey(bucket.KeyOptions{})
		setRole := func(role string) error {
			return bucketsOf(c.Box).SetRole(t.Context(), c.Key.Account, "eggs", member.Key.Account, role)
		}
		must(t, setRole("write"))
		member.Expect("200", "PUT /eggs/a", "original")
		reader, writer := io.Pipe()
		go func() {
			defer writer.Close()
			io.WriteString(writer, "slow ")
			time.Sleep(time.Second)
			if err := setRole("none"); err != nil {
				t.Error(err)
			}
			io.WriteString(writer, "upload")
		}()
		member.Send("PUT /eggs/a", reader).WantStatus(403)
		c.Expect("200 original$", "GET /eggs/a", "")
	})
}

func TestAccessKeys_AreLimitedToTheirRights(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c, all, reader := at[0], at[0].WithKey(bucket.KeyOptions{}), at[0].WithKey(bucket.KeyOptions{IsReadOnly: true})
		all.Expect("200", "PUT /private", "")
		all.Expect("200", "PUT /private/a", "secret")
		all.Expect("409 BucketNotEmpty", "DELETE /private", "")
		c.Expect("403 AccessDenied", "GET /private/a", "")
		c.Expect("403 AccessDenied", "PUT /eggs/a", "", "X-Amz-Copy-Source", "private/a")
		reader.Expect("403 AccessDenied", "DELETE /private/a", "")
		reader.Expect("200 secret$", "GET /private/a", "")
		must(t, bucketsOf(c.Box).RevokeKey(t.Context(), c.Key.Account, reader.Key.ID))
		reader.Expect("403 InvalidAccessKeyId", "GET /private/a", "")
		c.From = "203.0.113.7"
		c.Expect("403 HTTPS", "GET /eggs", "")
		c.UsesTLS = true
		c.Expect("200", "GET /eggs", "")
		c.Key.Secret = all.Key.Secret
		c.Expect("403 SignatureDoesNotMatch", "GET /eggs", "")
	})
}

func TestDeleteBucket_LosesNoAcknowledgedObject(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 2, func(t *testing.T, at []bucketstest.Client) {
		if at[0].Box.Core().Gateway.CircleLeader(t.Context()) != at[0].Box.ID() {
			slices.Reverse(at)
		}
		leader, follower := at[0].WithKey(bucket.KeyOptions{}), at[1]
		_, err := leader.Box.RaftNode().Space(follower.Key.Bucket).WriteObjects(t.Context(), leader.Key.Account, raftnode.ObjectWrite{Put: &catalog.Object{Name: catalog.SetAsidePrefix + "ben/2000-01-01/a"}})
		must(t, err)
		leader.Expect("409 BucketNotEmpty set-aside", "DELETE /eggs", "")

		// The upload is committed after the last check, at a box that has not heard of the deletion.
		checks := 0
		err = bucketsOf(leader.Box).DeleteWithKey(t.Context(), leader.Key, "eggs", func(context.Context) error {
			if checks++; checks == 1 {
				return nil
			}
			follower.Expect("503 deleting", "PUT /eggs/late", "")
			return io.EOF
		})
		if err != io.EOF {
			t.Fatal(err)
		}
		follower.Expect("200", "PUT /eggs/a", "a failed deletion leaves the bucket writable")
	})
}

func TestAccessKeys_WorkOnlyAtHomeAfterTheft(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 3, func(t *testing.T, at []bucketstest.Client) {
		c := at[0]
		for _, keeper := range []string{"anna", "ben"} {
			_, err := c.Box.Circle().DeclareStolen(t.Context(), "cleo", "", keeper, appliancetest.PasswordFor(keeper))
			must(t, err)
		}
		time.Sleep(time.Minute) // the stolen box may have been a leader
		c.Expect("200", "GET /eggs", "")
		c.Expect("403 stolen", "GET /eggs", "", "X-Forwarded-For", "203.0.113.7")
		c.From = "fd7a:115c:a1e0::7" // Tailscale's addresses are private, but may be anywhere
		c.Expect("403 stolen", "GET /eggs", "")
		c.From, c.UsesTLS = "203.0.113.7", true
		c.Expect("403 stolen", "GET /eggs", "")
		c.WithKey(bucket.KeyOptions{}).Expect("200", "GET /eggs", "")
	})
}

func TestForRun_AdmitsOnlyTheLeaseHolder(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		user := at[0]
		startRun := func(id string) bucketstest.Client {
			c := user
			c.Key.ID, c.Key.Secret = id, id
			c.Handler = c.NewHandler().ForRun(s3.Run{ID: id, Key: c.Key})
			_, err := c.Box.RaftNode().Space(c.Key.Bucket).WriteObjects(t.Context(), c.Key.Account, raftnode.ObjectWrite{Put: &catalog.Object{Name: catalog.LeaseName, ETag: id}})
			must(t, err)
			return c
		}
		old := startRun("first")
		upload := old.BeginUpload("/eggs/db")
		old.Expect("200", "PUT "+upload+"&partNumber=1", "old")
		startRun("second").Expect("200", "PUT /eggs/db", "new")
		for _, c := range []bucketstest.Client{old, user} {
			c.Expect("403 AccessDenied", "PUT /eggs/db", "old")
			c.Expect("403 AccessDenied", "DELETE /eggs/db", "")
			c.Expect("403 AccessDenied", "POST "+upload, partList("old"))
		}
		old.Expect("403 AccessDenied", "GET /eggs/db", "")
		user.Expect("200 new$", "GET /eggs/db", "")
	})
}

func TestPut_WaitsForTheMemoryBudget(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c, large := at[0], strings.Repeat("a", 1<<20)
		c.Handler = budget.New().Handler(c.NewHandler())
		stalled, sender := io.Pipe()
		for range 25 {
			go c.Send("PUT /eggs/stalled", stalled)
		}
		synctest.Wait()
		c.Expect("503 SlowDown", "PUT /eggs/a", large)
		c.Expect("200", "PUT /eggs/a", "small")
		sender.CloseWithError(io.ErrUnexpectedEOF)
		synctest.Wait()
		c.Expect("200", "PUT /eggs/a", large)
		c.Expect("404", "GET /eggs/stalled", "")
	})
}

func TestMultipart_ListsAndAbortsUploads(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c := at[0]
		upload := c.BeginUpload("/eggs/a")
		c.BeginUpload("/eggs/b/c")
		id := c.Expect(`200 <NextKeyMarker>a< <NextUploadIdMarker>(\w+)`, "GET /eggs?uploads&max-uploads=1", "")
		c.Expect("200 <Prefix>b/</Prefix></CommonPrefixes></List", "GET /eggs?uploads&delimiter=/&key-marker=a&upload-id-marker="+id, "")
		c.Expect("200", "PUT "+upload+"&partNumber=1", "hen")
		c.Expect("200", "PUT "+upload+"&partNumber=2", "egg")
		c.Expect("400 InvalidArgument", "PUT "+upload+"&partNumber=10001", "egg")
		c.Expect("200 <NextPartNumberMarker>1< <IsTruncated>true", "GET "+upload+"&max-parts=1", "")
		c.Expect("200 false</IsTruncated><Part><PartNumber>2<", "GET "+upload+"&part-number-marker=1", "")
		c.Expect("400 EntityTooSmall", "POST "+upload, partList("hen", "egg"))
		c.Expect("400 InvalidPart", "POST "+upload, partList("egg"))
		c.Expect("204", "DELETE "+upload, "")
		c.Expect("404 NoSuchUpload", "POST "+upload, partList("hen"))
	})
}

func TestMultipart_ContinuesAtAnotherHouse(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 3, func(t *testing.T, at []bucketstest.Client) {
		first := strings.Repeat("a", 5<<20+1)
		upload := at[0].BeginUpload("/eggs/a", "X-Amz-Checksum-Algorithm", "SHA256")
		at[0].Expect("200", "PUT "+upload+"&partNumber=1", first)
		at[0].Box.Machine.SetUnplugged(true)
		time.Sleep(30 * time.Second)
		at[0].Expect("503 ServiceUnavailable", "PUT /eggs/a", "cut off")
		at[1].Expect("200", "PUT "+upload+"&partNumber=2", "end")
		at[2].Expect("400 BadDigest", "POST "+upload, partList(first, "end"), "X-Amz-Checksum-Sha256", "wrong")
		for _, c := range at[1:] { // the second request is a retry
			c.Expect("200 -2 COMPOSITE", "POST "+upload, partList(first, "end"), "If-None-Match", "*")
		}
		if got := at[2].Send("GET /eggs/a", nil).Body; got != first+"end" {
			t.Errorf("got %d bytes: %.300s", len(got), got)
		}
		at[1].Expect("206 Parts-Count:.2 end$", "GET /eggs/a?partNumber=2", "")
		at[0].Expect("503 ServiceUnavailable", "GET /eggs/a", "")
	})
}
