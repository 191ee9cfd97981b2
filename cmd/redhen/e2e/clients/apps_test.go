//go:build e2e

package clients

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/provision/testtier"
)

// modTimeForSeed returns the modification time of the file that is generated from seed.
func modTimeForSeed(seed uint64) time.Time { return time.Unix(1_000_000_000+int64(seed)*100, 0) }

// TestSyncApps_WorkAcrossHousesAndHouseLoss has the Nextcloud and ownCloud clients and rclone use
// three houses. Then two of the houses are lost.
func TestSyncApps_WorkAcrossHousesAndHouseLoss(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 3)
	t.Run("together", func(t *testing.T) {
		for name, test := range map[string]func(*testing.T){
			"nextcloudcmd":     func(t *testing.T) { c.checkTwoLaptopSync(t, "nextcloudcmd") },
			"owncloudcmd":      func(t *testing.T) { c.checkTwoLaptopSync(t, "owncloudcmd") },
			"rclone nextcloud": func(t *testing.T) { c.checkRcloneVendor(t, "nextcloud", "/remote.php/dav/files/"+testUser) },
			"rclone owncloud":  func(t *testing.T) { c.checkRcloneVendor(t, "owncloud", "/remote.php/webdav") },
			"list as text":     c.checkListingXMLPrefixes,
			"a stolen phone":   c.checkAppPasswordRevocation,
			"a box asks":       c.checkJoinNotification,
		} {
			t.Run(name, test)
		}
	})
	t.Run("fire", func(t *testing.T) { c.checkSyncAfterHouseLoss(t) })
}

func BenchmarkSyncAfterFire(b *testing.B) { newCircle(b, 3).checkSyncAfterHouseLoss(b) }

// checkTwoLaptopSync keeps one folder in sync between two laptops at different houses.
func (c *testCircle) checkTwoLaptopSync(t testing.TB, program string) {
	c.makeFolder(t, program)
	a, b := c.newLaptop(t, program, 0, program), c.newLaptop(t, program, 1, program)
	syncBoth := func(what string) (up, down requestLog) {
		t.Helper()
		up, down = a.mustSync(), b.mustSync()
		b.wantFiles(what, a.fileHashes())
		return up, down
	}

	for i, name := range []string{"ä ö&ü/50% #1?.txt", "a+b;c=d.txt", "鶏小屋/卵 🥚.txt", "old/kept.txt", "old/removed.txt", "old/changed.txt", "renamed.txt"} {
		a.writeFile(name, uint64(i), 20_000)
	}
	a.writeFile("empty", 10, 0)
	a.writeFile("film.mp4", 11, 30_000_000)
	up, _ := syncBoth("new files")
	if n := len(b.fileHashes()); n != 9 {
		t.Errorf("%d files at the second laptop, want 9", n)
	}
	if info, err := os.Stat(b.localPath("renamed.txt")); err != nil || !info.ModTime().Equal(modTimeForSeed(6)) {
		t.Errorf("an old time: %v, %v; want %v", info.ModTime(), err, modTimeForSeed(6))
	}
	if parts, ends := up.countPrefix("PUT /remote.php/dav/uploads/"), up.countPrefix("MOVE /remote.php/dav/uploads/"); parts < 2 || ends != 1 {
		t.Errorf("30 MB went in %d parts and %d MOVEs, want several and one", parts, ends)
	}

	a.writeFile("old/changed.txt", 20, 100)
	a.writeFile("film.mp4", 21, 12_000_000)
	a.must(os.Remove(a.localPath("old/removed.txt")))
	syncBoth("changed and removed files")
	c.waitUntilSettled(0, 2)
	c.wantFile(2, program+"/film.mp4", seededHash(21, 12_000_000))

	a.must(os.Rename(a.localPath("renamed.txt"), a.localPath("other name.txt")))
	a.must(os.Rename(a.localPath("old"), a.localPath("new")))
	if up, down := syncBoth("renamed"); up.countPrefix("MOVE ") != 2 || up.countTransfers()+down.countTransfers() != 0 {
		t.Errorf("a file and a folder were renamed: want two MOVEs and no bytes:\n%q\n%q", up, down)
	}

	b.mustSync() // after its own changes, a client lists the changed folders once more
	if idle := b.mustSync(); idle.countPrefix("PROPFIND ") != 1 || len(idle) > 4 {
		t.Errorf("a run without changes: %q; want one list among four requests", idle)
	}

	a.writeFile("other name.txt", 30, 300)
	b.writeFile("other name.txt", 31, 310)
	a.mustSync()
	b.mustSync()
	b.mustSync()
	syncBoth("a conflict")
	files := a.fileHashes()
	conflicted := slices.IndexFunc(slices.Sorted(maps.Keys(files)), func(name string) bool {
		return strings.Contains(name, "conflicted copy") && files[name] == seededHash(31, 310)
	})
	if conflicted < 0 || files["/other name.txt"] != seededHash(30, 300) {
		t.Errorf("both sides of a conflict must reach the first laptop: %q", slices.Sorted(maps.Keys(files)))
	}
}

// checkRcloneVendor uploads a folder to one house with rclone and downloads it from another.
func (c *testCircle) checkRcloneVendor(t testing.TB, vendor, root string) {
	rclone, src := testtier.RequireTool(t, "rclone"), c.newLaptop(t, "nextcloudcmd", 0, "") // only the laptop's local folder is used, as the source for rclone
	obscured, err := runProgram(t, src.homeDir, c.appPassword, rclone, "obscure", "-")
	src.must(err)
	remoteFor := func(i int) string {
		return fmt.Sprintf(":webdav,vendor=%s,url=%q,user=%s,pass=%s:rclone-%[1]s", vendor, c.boxes[i].URL()+root, testUser, strings.TrimSpace(obscured))
	}
	downloadDir := t.TempDir()
	roundTrip := func() {
		t.Helper()
		for _, direction := range [][]string{{src.syncDir, remoteFor(0)}, {remoteFor(2), downloadDir}} {
			if out, err := runProgram(t, src.homeDir, "", rclone, "sync", "--retries", "1", direction[0], direction[1]); err != nil {
				t.Fatal(err, out)
			}
			c.waitUntilSettled(0, 2)
		}
		if diff := cmp.Diff(src.fileHashes(), hashLocalTree(t, downloadDir)); diff != "" {
			t.Fatalf("what came back (-sent +got):\n%s", diff)
		}
	}
	for i, name := range []string{"ä ö&ü/50% #1?.txt", "ä ö&ü/a+b.txt", "deep/er/file", "removed"} {
		src.writeFile(name, uint64(i), int64(i)*400_000)
	}
	roundTrip()
	src.writeFile("deep/er/file", 9, 9)
	src.must(os.Remove(src.localPath("removed")))
	roundTrip()
	if info, err := os.Stat(downloadDir + "/deep/er/file"); err != nil || !info.ModTime().Equal(modTimeForSeed(9)) {
		t.Errorf("an old time: %v, %v; want %v", info.ModTime(), err, modTimeForSeed(9))
	}
}

// appRequest sends a request with basic authentication to box i, as an app does.
func (c *testCircle) appRequest(t testing.TB, i int, login, secret, method, path string) (code int, text string) {
	t.Helper()
	r, _ := http.NewRequestWithContext(c.ctx, method, c.boxes[i].URL()+path, nil) // the URL is valid
	r.SetBasicAuth(login, secret)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, _ := io.ReadAll(resp.Body) // a truncated body fails the caller's check
	return resp.StatusCode, string(b)
}

// checkAppPasswordRevocation checks that an app password is valid at every house until it is
// revoked at one of them.
func (c *testCircle) checkAppPasswordRevocation(t *testing.T) {
	_, text := c.appRequest(t, 0, testUser, testPassword, "GET", "/ocs/v2.php/core/getapppassword")
	secret := regexp.MustCompile(`hen-[0-9a-z-]+`).FindString(text)
	waitForCode := func(house, want int) {
		c.eventually(fmt.Sprint("another house says ", want), func(context.Context) error {
			if code, text := c.appRequest(t, house, testUser, secret, "GET", "/ocs/v1.php/cloud/user"); code != want {
				return errors.New(text)
			}
			return nil
		})
	}
	waitForCode(1, http.StatusOK)
	waitForCode(2, http.StatusOK)
	if code, text := c.appRequest(t, 1, testUser, secret, "DELETE", "/ocs/v2.php/core/apppassword"); code != http.StatusOK {
		t.Fatalf("ending it: %d %s", code, text)
	}
	waitForCode(2, http.StatusUnauthorized)
}

// checkJoinNotification checks that a box's request to join is announced to the keeper's app, and
// to no other user's app.
func (c *testCircle) checkJoinNotification(t *testing.T) {
	fresh := startUnclaimedBoxes(t, t.TempDir(), 1).boxes[0]
	ticket, err := boxapi.InviteBox.Call(c.ctx, c.boxes[0].Client, boxapi.InviteBoxRequest{})
	if err != nil {
		t.Fatal(err)
	}
	go boxapi.JoinCircle.Run(t.Context(), fresh.Client, boxapi.JoinRequest{TicketText: ticket.Text, HouseName: "Hill Farm", BoxName: "lark", KeeperCredentials: boxapi.KeeperCredentials{Login: "dora", Password: testPassword}}, func(boxapi.JoinProgress) {}) // runs until the test ends
	const list = "/ocs/v2.php/apps/notifications/api/v2/notifications?format=json"
	c.eventually("the keeper's app hears of it", func(context.Context) error {
		if _, text := c.appRequest(t, 0, "anna", testPassword, "GET", list); !strings.Contains(text, "Hill Farm") || !strings.Contains(text, c.boxes[0].URL()+"/invite/box") {
			return errors.New(text)
		}
		return nil
	})
	if code, text := c.appRequest(t, 0, testUser, c.appPassword, "GET", list); code != http.StatusOK || strings.Contains(text, "Hill Farm") {
		t.Errorf("who keeps no box: %d %s", code, text)
	}
}

// checkListingXMLPrefixes checks the literal text of a directory listing, because the iPhone app
// matches the text instead of resolving XML namespaces.
func (c *testCircle) checkListingXMLPrefixes(t *testing.T) {
	code, text := c.appRequest(t, 1, testUser, c.appPassword, "PROPFIND", "/remote.php/dav/files/"+testUser+"/")
	head, responses, _ := strings.Cut(text, "<d:response>")
	if !strings.Contains(head, "<d:multistatus") || !strings.Contains(responses, "<oc:fileid>") || strings.Contains(responses, "xmlns") {
		t.Errorf("%d: %s", code, text)
	}
}

// checkSyncAfterHouseLoss kills the box with which a laptop syncs, and checks that syncing resumes
// at another house. It then points the laptop at a house that is cut off from the others and lacks
// a photo. That sync must fail and leave the laptop's files unchanged.
func (c *testCircle) checkSyncAfterHouseLoss(t testing.TB) {
	c.makeFolder(t, "fire")
	l := c.newLaptop(t, "nextcloudcmd", 0, "fire")
	l.writeFile("a.jpg", 1, 100_000)
	l.writeFile("in/b.jpg", 2, 100_000)
	l.mustSync()
	c.waitUntilReplicated(0)

	c.boxes[0].Kill()
	lostAt := time.Now()
	l.setTarget(c.boxes[1])
	reqs := l.syncUntilSuccess()
	testtier.CheckLimitIfBenchmark(t, "sync resumed", time.Since(lostAt), 15*time.Second)
	if reqs.countTransfers() != 0 {
		t.Errorf("the sync transferred files again: %q", reqs)
	}

	l.writeFile("c.jpg", 3, 100_000)
	l.syncUntilSuccess()
	localFiles := l.fileHashes()
	c.boxes[1].Stop()
	c.boxes[2].Stop()
	c.restartBox(0)
	l.setTarget(c.boxes[0])
	if _, err := l.trySync(); err == nil {
		t.Error("a run at a house that is alone succeeded")
	}
	l.wantFiles("after a run at a house that is alone", localFiles)

	c.restartBox(1)
	if reqs := l.syncUntilSuccess(); reqs.countTransfers() != 0 {
		t.Errorf("with two houses together: %q; want no bytes", reqs)
	}
	l.wantFiles("with two houses together", localFiles)
}

// TestSyncApps_ReuploadAfterPartitionedHouseIsLost has a laptop upload a photo to a partitioned
// house, which is then lost. The laptop has the only remaining copy and must upload it again,
// whether or not the app was restarted in between.
func TestSyncApps_ReuploadAfterPartitionedHouseIsLost(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 3)
	var laptops []*syncLaptop
	for _, name := range []string{"open", "closed"} {
		c.makeFolder(t, name)
		l := c.newLaptop(t, map[string]string{"open": "nextcloudcmd", "closed": "owncloudcmd"}[name], 0, name)
		l.resetCookieJar()
		l.writeFile("before.jpg", 1, 50_000)
		l.mustSync()
		laptops = append(laptops, l)
	}
	c.waitUntilReplicated(0)

	c.boxes[1].Stop()
	c.boxes[2].Stop()
	for _, l := range laptops {
		l.writeFile("alone.jpg", 2, 50_000)
		l.syncUntilSuccess()
		l.writeFile("later/alone.jpg", 3, 50_000)
		if reqs := l.mustSync(); reqs.countPrefix("PUT ") != 1 {
			t.Errorf("the second photo at a house that is alone: %q", reqs)
		}
	}
	c.wantFile(0, "open/later/alone.jpg", seededHash(3, 50_000))

	c.boxes[0].Kill()
	c.restartBox(1)
	c.restartBox(2)
	laptops[1].resetCookieJar()
	for i, l := range laptops {
		localFiles := l.fileHashes()
		l.setTarget(c.boxes[1])
		l.syncUntilSuccess()
		l.wantFiles("after the fire", localFiles)
		c.waitUntilSettled(1, 2)
		c.wantFile(2, []string{"open", "closed"}[i]+"/later/alone.jpg", seededHash(3, 50_000))
	}
}
