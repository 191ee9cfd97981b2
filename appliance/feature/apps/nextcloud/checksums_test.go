package nextcloud_test

import (
	"crypto/md5"
	"crypto/sha1"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// declarations returns the ways in which a client can describe a whole file.
func declarations(file string) [][]string {
	return [][]string{
		{"OC-Checksum", fmt.Sprintf("SHA1:%x", sha1.Sum([]byte(file)))},
		{"OC-Checksum", fmt.Sprintf("MD5:%x", md5.Sum([]byte(file)))},
		{"OC-Total-Length", fmt.Sprint(len(file))},
	}
}

func TestPut_VerifiesChecksumAndLength(t *testing.T) {
	c := newTestEnv(t).newClient(desktopAgent)
	c.expectStatus(201, "PUT", userFilesPath+"/a", "old")
	for _, header := range append(declarations("hen egg"), []string{"X-Expected-Entity-Length", "7"}) {
		c.expectStatus(400, "PUT", userFilesPath+"/a", "hen", header...).WantText("@problem.checksum.what")
		c.expectStatus(400, "PUT", userFilesPath+"/a", "", header...)
		c.assertFileContent("/a", "old")
		c.expectStatus(201, "PUT", userFilesPath+"/b", "hen egg", header...)
		c.expectStatus(204, "DELETE", userFilesPath+"/b", "")
	}
	c.expectStatus(201, "MKCOL", uploadFolder, "", "OC-Total-Length", "-1") // an unknown length declares nothing
	c.expectStatus(400, "MOVE", uploadFolder+"/.file", "", "Destination", userFilesPath+"/a", "OC-Total-Length", "-1")
	c.assertFileContent("/a", "old")
	c.expectStatus(400, "PUT", userFilesPath+"/a-chunking-1-2-0", "hen", "OC-Chunked", "1")
}

// The house lacks the last part, which the client has sent to another house.
func TestChunkedUpload_NeverStoresShortFile(t *testing.T) {
	for _, header := range declarations("aabbcc") {
		for declaredIn := range 3 { // MKCOL, PUT or MOVE
			headers := make([][]string, 3)
			headers[declaredIn] = header
			c := newTestEnv(t).newClient("rclone/v1.68.0")
			c.expectStatus(201, "PUT", userFilesPath+"/a", "old")
			upload := func(status int, parts ...string) {
				t.Helper()
				c.expectStatus(201, "MKCOL", uploadFolder, "", headers[0]...)
				for i, part := range parts {
					c.expectStatus(201, "PUT", fmt.Sprintf("%s/%d-%d", uploadFolder, 2*i, 2*i+1), part, headers[1]...)
				}
				c.restart()
				c.expectStatus(status, "MOVE", uploadFolder+"/.file", "", append(headers[2], "Destination", userFilesPath+"/a")...)
			}
			upload(400, "aa", "bb")
			c.assertFileContent("/a", "old")
			upload(204, "aa", "bb", "cc")
			c.assertFileContent("/a", "aabbcc")
		}
	}
}

func TestChunkedUpload_VerifiesEachPart(t *testing.T) {
	c, part := newTestEnv(t).newClient(androidAgent), strings.Repeat("a", 100_000)
	digest := []string{"Digest", fmt.Sprintf("md5=%x", md5.Sum([]byte(part)))}
	for _, row := range [][]string{append([]string{"1"}, digest...), {"0-199999"}, {"1", "OC-Chunk-Offset", "5"}} {
		c.expectStatus(201, "MKCOL", uploadFolder, "")
		if got := c.send("PUT", uploadFolder+"/"+row[0], strings.NewReader(part+"b"), row[1:]...); got.StatusCode < 400 {
			t.Errorf("%q: status %d", row, got.StatusCode)
		}
		c.expectStatus(404, "MOVE", uploadFolder+"/.file", "", "Destination", userFilesPath+"/a")
	}
	c.expectStatus(201, "MKCOL", uploadFolder, "")
	c.expectStatus(201, "PUT", uploadFolder+"/1", part, digest...)
	c.expectStatus(201, "PUT", uploadFolder+"/2", "b", declarations("b")[0]...) // the checksum of the part, not of the file
	c.expectStatus(201, "MOVE", uploadFolder+"/.file", "", "Destination", userFilesPath+"/a")
	c.assertFileContent("/a", part+"b")
}

func TestChunkedUpload_DoesNotFinishAbandonedAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestEnv(t).newClient(androidAgent)
		c.expectStatus(201, "MKCOL", uploadFolder, "")
		c.expectStatus(201, "PUT", uploadFolder+"/1", strings.Repeat("a", 1024))
		c.expectStatus(201, "PUT", uploadFolder+"/2", strings.Repeat("b", 1024))
		time.Sleep(time.Minute) // the app sends all parts to another house
		c.expectStatus(400, "MOVE", uploadFolder+"/.file", "", "Destination", userFilesPath+"/a")
		c.expectStatus(207, "PROPFIND", uploadFolder, "") // the app learns which parts are here
		c.expectStatus(201, "MOVE", uploadFolder+"/.file", "", "Destination", userFilesPath+"/a")
	})
}
