//go:build !race || long

package sharing_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

func TestPausedLibrary_ResumesWithTheEarlierFolders(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		e.MustWrite("ada", "/Taxes/shared.jpg", testPhoto(7))
		taxes := testkit.Value(e.ownFiles("ada").Stat(e.t.Context(), "/Taxes")).NodeID.String()
		e.ada.PostForm("/photos/partner", "who", e.id("bert"), "what", "share", "folders", "chosen", "folder", taxes)
		bert, grid := e.LoggedInBrowser("bert"), "/photos?with="+e.id("ada")
		for range 2 {
			must(e.t, e.Core().RestoreDetector.MarkRestored(e.t.Context()))
			bert.Get(grid).WantNo("shared.jpg")
		}
		form := e.ada.Get("/").Click("@partner.review.do").WantHTML(`value="`+taxes+`" checked`, "shared.jpg")
		bert.Get(grid).WantNo("shared.jpg")
		form.Submit("@partner.share", "folders", "chosen", "folder", taxes)
		bert.Get(grid).WantHTML("shared.jpg").WantNo("/a.jpg")
	})
}

// lostFolderStory is a circle in which Robin shares all photos with Anna, and has a sync app.
type lostFolderStory struct {
	appliancetest.WebCircle
	phone  appliancetest.Phone // for its app password
	laptop *appliancetest.Browser
}

// sync sends a request of the Nextcloud desktop app, which keeps its cookies while it runs.
func (s lostFolderStory) sync(method, path, body string) int {
	header := []string{"Authorization", appliancetest.BasicAuth("robin", s.phone.Password), "User-Agent", "Mozilla/5.0 (Linux) mirall/3.16.0", "Depth", "1"}
	if method != "PROPFIND" {
		header = header[:4]
	}
	return s.laptop.Do(method, "/remote.php/dav/files/robin"+path, strings.NewReader(body), header...).StatusCode
}

// runSync starts a sync run, and uploads the folder Scans.
func (s lostFolderStory) runSync() {
	s.WaitUntil("the sync run starts", time.Minute, func() bool {
		return s.sync("PROPFIND", "/", appliancetest.FingerprintPropfind) == http.StatusMultiStatus
	})
	s.sync("MKCOL", "/Scans", "")
	s.sync(http.MethodPut, "/Scans/passport.jpg", string(testPhoto(2)))
}

// runWithLostFolder lets the last box alone store the folder Scans, which is left out of Photos, and then
// destroys that box. fn gets the first box.
func runWithLostFolder(t *testing.T, keepers []string, fn func(lostFolderStory, *appliancetest.Box)) {
	testtier.LongOnly(t)
	appliancetest.WithDatedCircle(t, testFeatures, keepers, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, ctx, first, last := v.T, v.T.Context(), boxes[0], boxes[len(boxes)-1]
		robin, anna := appliancetest.MustAccountID(t, first, "robin"), appliancetest.MustAccountID(t, first, "anna")
		s := lostFolderStory{v, appliancetest.ConnectPhone(t, last, "Laptop"), last.NewBrowser()}
		last.MustWrite("robin", "/holiday.jpg", testPhoto(1))
		must(t, albumsOf(last).ShareLibrary(ctx, robin, anna, time.Time{}))
		must(t, albumsOf(last).ShareLibrary(ctx, anna, robin, time.Time{}))
		v.WaitSettled()
		s.sync("PROPFIND", "/", appliancetest.FingerprintPropfind)
		grid := "/photos?with=" + string(robin)
		first.LoggedInBrowser("anna").Get(grid).WantHTML("holiday.jpg")

		last.Machine.SetUnplugged(true)
		time.Sleep(time.Minute)
		own := testkit.Value(last.OpenUserSpace(ctx, "robin"))
		testkit.Value(own.EnsureFolder(ctx, "/Scans"))
		testkit.Value(own.SetProps(ctx, "/Scans", map[string][]byte{audience.NotInPhotosProp: []byte("1")}, space.WriteOptions{}))
		s.runSync()
		last.Destroy()
		time.Sleep(time.Minute)

		s.laptop.TargetBox = first
		fn(s, first)
		first.MustHaveFile("robin", "/Scans/passport.jpg", testPhoto(2))
		first.LoggedInBrowser("anna").Get(grid).WantNo("passport.jpg")
		first.LoggedInBrowser("robin").Get("/").WantText("@partner.paused.text")
		first.LoggedInBrowser("anna").Get("/").WantNo("@partner.paused.text")
	})
}

func TestLostBox_SyncAppDoesNotShareALeftOutFolder(t *testing.T) {
	runWithLostFolder(t, []string{"anna", "bela", "cleo"}, func(s lostFolderStory, box *appliancetest.Box) {
		box.LoggedInBrowser("robin").Get("/").WantNo("@partner.paused.text") // the fire alone pauses nothing
		s.runSync()
	})
}

func TestTakeover_RestartedSyncAppDoesNotShareALeftOutFolder(t *testing.T) {
	runWithLostFolder(t, []string{"anna", "bela"}, func(s lostFolderStory, box *appliancetest.Box) {
		must(s.T, box.Circle().TakeOver(s.T.Context(), []string{"oak house"}, "anna", appliancetest.PasswordFor("anna")))
		box.WaitSettled()
		s.laptop = box.NewBrowser()
		s.runSync()
	})
}
