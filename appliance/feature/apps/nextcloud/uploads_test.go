package nextcloud_test

import (
	"strings"
	"testing"
)

const uploadFolder = "/remote.php/dav/uploads/mia/video"

func TestChunkedUpload_SurvivesRestartAfterEveryRequest(t *testing.T) {
	parts := []string{strings.Repeat("a", 1_200_000), strings.Repeat("b", 1_000_000), "c"}
	for agent, names := range map[string][]string{
		androidAgent:     {"000001", "000002", "000003"},
		"rclone/v1.68.0": {"0-1199999", "1200000-2199999", "2200000-2200000"},
	} {
		c := newTestEnv(t).newClient(agent)
		c.expectStatus(201, "MKCOL", uploadFolder, "")
		for i, name := range names {
			for range 2 { // the first response is lost
				c.restart()
				c.expectStatus(201, "PUT", uploadFolder+"/"+name, parts[i])
			}
			if rows := parseRows(t, c.expectStatus(207, "PROPFIND", uploadFolder, "")); len(rows) != i+2 {
				t.Errorf("listing after part %s: %q", name, rows)
			}
		}
		c.expectStatus(201, "MOVE", uploadFolder+"/.file", "", "Destination", userFilesPath+"/a.mov")
		c.assertFileContent("/a.mov", strings.Join(parts, ""))
		c.restart()
		c.expectStatus(404, "PROPFIND", uploadFolder, "")
	}
}

// The requests follow uploadChunkAsync in NextcloudKit+Upload.swift. Parts 1 and 2 went to another
// house.
func TestIPhone_StartsAgainAtAnotherHouse(t *testing.T) {
	c := newTestEnv(t).newClient(iPhoneAgent)
	headers := []string{"Destination", userFilesPath + "/a.mov", "OC-Total-Length", "4"}
	c.expectStatus(201, "MKCOL", uploadFolder, "", headers...)
	for _, n := range []string{"3", "4"} {
		c.expectStatus(201, "PUT", uploadFolder+"/"+n, n, headers...)
	}
	c.expectStatus(400, "MOVE", uploadFolder+"/.file", "", headers...)
	c.expectStatus(400, "MOVE", uploadFolder+"/.file", "", headers[:2]...)
	c.expectStatus(404, "HEAD", userFilesPath+"/a.mov", "")
	for _, n := range []string{"1", "2", "3", "4"} {
		c.expectStatus(201, "PUT", uploadFolder+"/"+n, n, headers...)
	}
	c.expectStatus(201, "MOVE", uploadFolder+"/.file", "", headers...)
	c.assertFileContent("/a.mov", "1234")
}

func TestChunkedUpload_AnswersRepeatedMove(t *testing.T) {
	c := newTestEnv(t).newClient(desktopAgent)
	move := func(status int, mtime string) string {
		t.Helper()
		return c.expectStatus(status, "MOVE", uploadFolder+"/.file", "", "Destination", userFilesPath+"/a.mov", "X-OC-Mtime", mtime).Header.Get("OC-ETag")
	}
	c.expectStatus(201, "MKCOL", uploadFolder, "")
	c.expectStatus(201, "PUT", uploadFolder+"/1", "video")
	if first, second := move(201, "1720884612"), move(201, "1720884612"); first == "" || first != second {
		t.Errorf("ETags %q and %q, want the same", first, second)
	}
	move(404, "1720884613") // another version of the file
	c.expectStatus(204, "PUT", userFilesPath+"/a.mov", "other")
	move(404, "1720884612")
}
