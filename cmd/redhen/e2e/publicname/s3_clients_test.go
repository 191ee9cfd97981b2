//go:build night

package publicname

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// Clients sign their payloads differently over HTTP and HTTPS, so each client uses both.
func TestS3Clients_WorkOverHTTPAndHTTPS(t *testing.T) {
	v := newTestEnv(t, time.Hour)
	v.setPublicName()
	v.waitFor("the public name answers", func() (bool, any) {
		_, err := readBody(v.newHTTPClient().Get(webUIOrigin + "/healthz"))
		return err == nil, err
	})
	for _, endpoint := range []string{v.boxes["mill"].URL(), webUIOrigin} {
		bucket, _, _ := strings.Cut(endpoint, ":")
		v.bucketCommand("create", bucket)
		key := v.newS3Key(bucket)
		for name, check := range map[string]func(m *s3Machine, dir string){
			"restic": checkRestic, "rclone": checkRclone, "s3cmd": checkS3cmd, "aws": checkAWSCLI, "mc": checkMinIOClient, "litestream": checkLitestream,
			"presigned": v.checkPresignedLink,
			"multipart": func(m *s3Machine, dir string) { checkMultipartAcrossHouses(m, v.boxes["oak"].URL(), dir) },
		} {
			t.Run(bucket+"/"+name, func(t *testing.T) {
				m := v.newS3Machine(t, endpoint, key)
				m.writeSampleFiles()
				check(m, bucket+"/"+name)
			})
		}
	}
}

func checkRestic(m *s3Machine, dir string) {
	repo := "--repo=s3:" + m.endpoint + "/" + dir
	m.run("restic", repo, "init")
	m.run("restic", repo, "backup", "in")
	m.run("restic", repo, "--no-cache", "restore", "latest", "--target", "out")
	m.run("diff", "-r", "in", "out/in")
}

// wantRoundTrip checks that the folder "out" equals the folder "in", and that the client has
// deleted its objects below dir.
func (m *s3Machine) wantRoundTrip(dir string) {
	m.t.Helper()
	m.run("diff", "-r", "in", "out")
	if left := m.run("rclone", "lsf", "box:"+dir); left != "" {
		m.t.Errorf("objects remain after the deletion: %s", left)
	}
}

func checkRclone(m *s3Machine, dir string) {
	m.run("rclone", "copy", "--s3-upload-cutoff", "5M", "in", "box:"+dir+"/a")
	m.run("rclone", "move", "box:"+dir+"/a", "box:"+dir+"/b")
	m.run("rclone", "check", "in", "box:"+dir+"/b")
	m.run("rclone", "move", "box:"+dir+"/b", "out")
	m.wantRoundTrip(dir)
}

func checkS3cmd(m *s3Machine, dir string) {
	m.run("s3cmd", "sync", "in/", "s3://"+dir+"/")
	m.run("s3cmd", "sync", "s3://"+dir+"/", "out/")
	m.run("s3cmd", "del", "--recursive", "s3://"+dir+"/")
	m.wantRoundTrip(dir)
}

func checkAWSCLI(m *s3Machine, dir string) {
	m.run("aws", "s3", "sync", "in", "s3://"+dir+"/a")
	m.run("aws", "s3", "mv", "--recursive", "s3://"+dir+"/a", "s3://"+dir+"/b")
	m.run("aws", "s3", "mv", "--recursive", "s3://"+dir+"/b", "out")
	m.wantRoundTrip(dir)
}

func checkMinIOClient(m *s3Machine, dir string) {
	m.run("mc", "mirror", "in", "box/"+dir)
	m.run("mc", "cp", "--recursive", "box/"+dir+"/", "out/")
	m.run("mc", "rm", "--recursive", "--force", "box/"+dir)
	m.wantRoundTrip(dir)
}

func checkLitestream(m *s3Machine, dir string) {
	m.write("litestream.yml", fmt.Appendf(nil, "dbs:\n- path: db\n  replica:\n    url: s3://%s\n    endpoint: %s\n    force-path-style: true\n", dir, m.endpoint))
	m.run("sqlite3", "db", "pragma journal_mode = wal; create table t (b); insert into t values (readfile('in/large'))")
	m.run("litestream", "replicate", "-config", "litestream.yml", "-once")
	m.run("sqlite3", "db", "insert into t values ('later')")
	m.run("litestream", "replicate", "-config", "litestream.yml", "-once")
	m.run("litestream", "restore", "-config", "litestream.yml", "-o", "restored", "db")
	if got := m.run("sqlite3", "restored", "pragma integrity_check; select count(*) from t where b in (readfile('in/large'), 'later')"); got != "ok\n2" {
		m.t.Errorf("the restored database answers %q", got)
	}
}

func (te *testEnv) checkPresignedLink(m *s3Machine, dir string) {
	m.run("rclone", "copyto", m.write("note", []byte("for a friend")), "box:"+dir+"/a b+ü")
	for _, link := range []string{m.run("aws", "s3", "presign", "s3://"+dir+"/a b+ü"), m.run("rclone", "link", "--expire", "1h", "box:"+dir+"/a b+ü")} {
		if got, err := readBody(te.newHTTPClient().Get(link)); got != "for a friend" {
			m.t.Errorf("%s returned %q, %v", link, got, err)
		}
		resp, err := te.newHTTPClient().Get(strings.Replace(link, "Expires=3600", "Expires=7200", 1))
		if err != nil {
			m.t.Fatal(err)
		}
		if resp.Body.Close(); resp.StatusCode != http.StatusForbidden {
			m.t.Errorf("a link with a changed expiry returned %s", resp.Status)
		}
	}
}

// checkMultipartAcrossHouses uploads one part at each of two houses, completes the upload at the
// second house, and downloads the object at the first.
func checkMultipartAcrossHouses(first *s3Machine, otherEndpoint, object string) {
	second := *first
	second.endpoint = otherEndpoint
	bucket, key, _ := strings.Cut(object, "/")
	call := func(m *s3Machine, args ...string) string {
		return m.run("aws", append(append([]string{"s3api"}, args...), "--bucket", bucket, "--key", key)...)
	}
	const firstPartSize = 5<<20 + 7 // not a multiple of the chunk size
	content := incompressibleBytes(1, 7<<20)
	upload := "--upload-id=" + call(first, "create-multipart-upload", "--query", "UploadId")
	etag1 := call(first, "upload-part", upload, "--part-number", "1", "--body", first.write("part1", content[:firstPartSize]), "--query", "ETag")
	etag2 := call(&second, "upload-part", upload, "--part-number", "2", "--body", first.write("part2", content[firstPartSize:]), "--query", "ETag")
	call(&second, "complete-multipart-upload", upload, "--multipart-upload", fmt.Sprintf(`{"Parts": [{"PartNumber": 1, "ETag": %q}, {"PartNumber": 2, "ETag": %q}]}`, etag1, etag2))
	call(first, "get-object", "got")
	first.run("cmp", first.write("want", content), "got")
}
