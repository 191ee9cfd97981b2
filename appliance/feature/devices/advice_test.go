package appliancetest_test

import (
	"bytes"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/devices/device"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/media/phototest"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/statedir"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

// photoTaken returns a photo with a date taken in its Exif data.
func photoTaken(seed int, at time.Time) []byte {
	return phototest.Photo{ColourSeed: seed, TakenAt: at}.JPEG()
}

// julyOf returns noon on 10 July of a year. Simulated time starts in 2000.
func julyOf(year int) time.Time { return time.Date(year, time.July, 10, 12, 0, 0, 0, time.UTC) }

func unixHeader(t time.Time) string { return strconv.FormatInt(t.Unix(), 10) }

// sendAsIPhone is like send, with the User-Agent of the iPhone app.
func (p testPhone) sendAsIPhone(method, name string, body []byte, header ...string) pagetest.Response {
	header = append(header, "Authorization", basicAuth("robin", p.password), "User-Agent", "Mozilla/5.0 (iOS) Nextcloud-iOS/7.1.0")
	return p.box.NewBrowser().Do(method, path.Join("/remote.php/dav/files/robin", name), bytes.NewReader(body), header...)
}

// wantDate checks the date under "Free up space" on the phone's page. want is empty for none.
func (p testPhone) wantDate(b *appliancetest.Browser, want string) pagetest.Response {
	p.t.Helper()
	time.Sleep(3 * time.Second) // lets the other boxes receive the upload
	r := b.Get("/devices/" + p.id)
	var got string
	if m := regexp.MustCompile(`<time datetime="([^"]+)"`).FindStringSubmatch(r.Body); m != nil {
		got = m[1]
	}
	if got != want {
		p.t.Fatalf("the date at %s is %q, want %q:\n%s", b.TargetBox.Name, got, want, r.Body)
	}
	return r
}

func declareLost(t *testing.T, name string, keepers ...*appliancetest.Box) {
	for _, b := range keepers {
		_, err := b.Circle().DeclareLost(t.Context(), name, b.KeeperLogin, appliancetest.PasswordFor(b.KeeperLogin))
		must(t, err)
	}
}

func setUnplugged(v webCircleEnv, b *appliancetest.Box, isUnplugged bool) {
	b.Machine.SetUnplugged(isUnplugged)
	time.Sleep(30 * time.Second)
	if !isUnplugged {
		v.WaitSettled()
	}
}

func TestFreeUpSpace_FollowsTheDateTaken(t *testing.T) {
	testtier.LongOnly(t)
	withWebCircle(t, []string{"ada", "bert"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		robin := boxes[0].LoggedInBrowser("robin")
		phone := connectPhoneOnPage(v.t, robin)
		copied := []string{"X-OC-Mtime", unixHeader(time.Now()), "X-OC-Ctime", unixHeader(time.Now())}
		phone.send(http.MethodPut, "undated.jpg", phonePhoto(1), copied...)
		phone.wantDate(robin, "").WantText("@devices.waiting.undated").WantNo("@devices.photos.safe~was taken")
		phone.send(http.MethodPut, "a.jpg", photoTaken(2, julyOf(1995)), copied...)
		phone.wantDate(robin, "1995-07-09").WantText("@devices.free.text|at=9 July 1995").WantNo("@devices.photos.safe|ago=less than an hour ago")
		phone.send(http.MethodPut, "wrong clock.jpg", photoTaken(3, julyOf(2030)), copied...)
		phone.wantDate(robin, "1995-07-09")
		phone.sendAsIPhone(http.MethodPut, "screenshot.jpg", phonePhoto(4), "X-OC-Ctime", unixHeader(julyOf(1997)))
		phone.wantDate(robin, "1997-07-09")

		// An older photo shows that the app does not upload in order, whichever box receives it.
		phone.box = boxes[1]
		phone.send(http.MethodPut, "older.jpg", photoTaken(5, julyOf(1994)), copied...)
		phone.wantDate(robin, "").WantText("@devices.waiting.older")
		time.Sleep(device.CatchUpPause)
		phone.wantDate(robin, "1997-07-09")
	})
}

func TestFreeUpSpace_FailedUploadsWithholdTheDate(t *testing.T) {
	withWebCircle(t, []string{"ada", "bert"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		mill, oak := boxes[0], boxes[1]
		atMill, atOak := mill.LoggedInBrowser("robin"), oak.LoggedInBrowser("robin")
		phone := connectPhoneOnPage(v.t, atMill)
		const date = "1995-07-09"
		phone.send(http.MethodPut, "a.jpg", photoTaken(1, julyOf(1995)))
		phone.wantDate(atOak, date)

		// A refusal survives a crash, and only the same photo clears it.
		mtime := []string{"X-OC-Mtime", unixHeader(julyOf(1995))}
		phone.sendAsIPhone(http.MethodPut, "New/<b>.jpg", phonePhoto(2), mtime...).WantStatus(http.StatusConflict)
		mill.Crash()
		mill.Start()
		v.WaitSettled()
		phone.wantDate(atOak, "").WantText("New/<b>.jpg", "@devices.missing.refused")
		mill.LoggedInBrowser("robin").Get("/").WantText("@devices.failed|name=Pixel", "@devices.line.waiting|name=Pixel")
		phone.send(http.MethodPut, "New/<b>.jpg", append(phonePhoto(2), "another photo"...), mtime...).WantStatus(http.StatusCreated)
		phone.wantDate(atOak, "")
		phone.box = oak
		phone.send(http.MethodPut, "New/<b>.jpg", phonePhoto(2), mtime...).WantStatus(http.StatusNoContent)
		phone.wantDate(atOak, date)

		// A chunked upload counts from its first request to its last.
		const parts, video = "../../uploads/robin/film", "/remote.php/dav/files/robin/film.mp4"
		phone.send("MKCOL", parts, nil, "Destination", video).WantStatus(http.StatusCreated)
		phone.send(http.MethodPut, parts+"/1", []byte("frames"), "Destination", video).WantStatus(http.StatusCreated)
		phone.wantDate(atOak, "").WantText("film.mp4", "@devices.missing.unfinished")
		phone.send("MOVE", parts+"/.file", nil, "Destination", video).WantStatus(http.StatusCreated)
		phone.wantDate(atOak, date)

		// The user settles what can never succeed, but not what failed after the page was loaded.
		phone.send("MKCOL", parts, nil, "Destination", video+".huge.mp4", "OC-Total-Length", "900000000000000").
			WantStatus(http.StatusInsufficientStorage)
		seen := phone.wantDate(atOak, "").WantText("huge.mp4", "@devices.missing.full", "@devices.review.full")
		seen.WantHTML(`href="/storage"`)
		phone.send(http.MethodPut, "a.jpg", phonePhoto(3), "If-None-Match", "*").WantStatus(http.StatusPreconditionFailed)
		seen.Submit("@devices.review.done")
		phone.wantDate(atOak, "").WantText("a.jpg").WantNo("huge.mp4").Submit("@devices.review.done")
		phone.wantDate(atOak, date)
	})
}

func TestFreeUpSpace_NoDateWhileAnotherBoxMayHaveUploads(t *testing.T) {
	testtier.LongOnly(t)
	withWebCircle(t, []string{"ada", "bert", "cleo"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		mill, oak, elm := boxes[0], boxes[1], boxes[2]
		robin := mill.LoggedInBrowser("robin")
		phone := connectPhoneOnPage(v.t, robin)
		const date = "1995-07-09"
		phone.send(http.MethodPut, "a.jpg", photoTaken(1, julyOf(1995)))
		phone.wantDate(robin, date)

		phone.box = elm
		setUnplugged(v, elm, true)
		phone.sendAsIPhone(http.MethodPut, "New/b.jpg", phonePhoto(2)).WantStatus(http.StatusConflict)
		phone.wantDate(robin, "").WantText("@devices.waiting.offline|boxes=elm")
		setUnplugged(v, elm, false)
		phone.wantDate(robin, "").WantText("New/b.jpg")
		phone.send(http.MethodPut, "New/b.jpg", phonePhoto(2)).WantStatus(http.StatusCreated)
		phone.wantDate(robin, date)

		// The house burns before any other box has heard of the photo.
		setUnplugged(v, elm, true)
		phone.send(http.MethodPut, "c.jpg", photoTaken(3, julyOf(1994))).WantHeader("Redhen-Kept", "1")
		elm.Destroy()
		declareLost(v.t, "elm", mill, oak)
		time.Sleep(time.Minute)
		phone.wantDate(robin, "").WantText("@devices.review.gone|boxes=elm").Submit("@devices.review.done")
		phone.wantDate(robin, date)
	})
}

func TestFreeUpSpace_CoversAlbums(t *testing.T) {
	testtier.LongOnly(t)
	synctest.Test(t, func(t *testing.T) {
		env := newSimulation(t, appliancetest.Config{EnableWebUI: true})
		router := env.Net.AddRouter(p2ptest.FullCone)
		oak, mill := env.StartBox("oak", "Oak Lane", env.Net.AddMachine()), env.StartBox("mill", "Mill Lane", router.AddMachine())
		oak.CreateCircle("Henhouse", "ada")
		mill.Join(oak, "bert")
		mill.AddAccount("robin")
		testkit.Value(albumsOf(mill).CreateAlbum(t.Context(), mustAccountID(t, mill, "robin"), album.CreateOptions{Title: "Summer"}))
		env.WaitForReplication(2, 5*time.Minute)
		robin := mill.LoggedInBrowser("robin")
		phone := connectPhoneOnPage(t, robin)
		phone.send(http.MethodPut, "a.jpg", photoTaken(1, julyOf(1995)))
		phone.wantDate(robin, "1995-07-09")

		router.LimitBandwidth(1e6, 0, 20_000)
		phone.sendAsIPhone(http.MethodPut, "Summer (robin)/b.jpg", randomBytes(2, 3e6)).WantHeader("Redhen-Kept", "1")
		phone.wantDate(robin, "").WantText("@devices.waiting.all")
		time.Sleep(time.Minute)
		phone.wantDate(robin, "1995-07-09")
	})
}

func TestFreeUpSpace_RewoundPhotosWithholdTheDate(t *testing.T) {
	testtier.LongOnly(t)
	withWebCircle(t, []string{"ada", "bert"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		robin, atOak := boxes[0].LoggedInBrowser("robin"), boxes[1].LoggedInBrowser("robin")
		phone, other := connectPhoneOnPage(v.t, robin), connectPhoneOnPage(v.t, robin)
		const date = "1995-07-09"
		phone.send(http.MethodPut, "a.jpg", photoTaken(1, julyOf(1995)))
		other.send(http.MethodPut, "other.jpg", photoTaken(2, julyOf(1995)))
		time.Sleep(time.Minute)
		request := `{"to":"` + time.Now().Format(time.RFC3339) + `"}`
		time.Sleep(time.Minute)
		phone.send(http.MethodPut, "New/b.jpg", photoTaken(3, julyOf(1995)))
		phone.send(http.MethodPut, "New/c.jpg", photoTaken(4, julyOf(1995)))
		phone.wantDate(atOak, date)

		clientRequest(robin, http.MethodPost, "/v1/spaces/robin/rewind", request, "Content-Type", "application/json").WantStatus(http.StatusOK)
		phone.wantDate(atOak, "").WantText("New/b.jpg", "New/c.jpg", "@devices.review.rewound")
		other.wantDate(atOak, "").WantText("@devices.waiting.phones|names=Pixel").WantNo("New/b.jpg")
		atOak.Get("/").WantText("@devices.rewound|name=Pixel")
		phone.send(http.MethodPut, "b again.jpg", photoTaken(3, julyOf(1995)))
		phone.wantDate(atOak, "").WantNo("New/b.jpg")

		robin.Get("/removed/robin/all").Submit("@forgood.button", "password", appliancetest.PasswordFor("robin")).WantText("@removed.empty")
		time.Sleep(time.Minute)
		phone.wantDate(atOak, "").WantText("New/c.jpg").WantNo("@devices.review.more.one")
		phone.send(http.MethodPut, "c again.jpg", photoTaken(4, julyOf(1995)))
		phone.wantDate(atOak, date)
		other.wantDate(atOak, date)
		atOak.Get("/").WantNo("@devices.rewound.text")
	})
}

func TestFreeUpSpace_ConnectingAgainKeepsFailedUploads(t *testing.T) {
	withWebCircle(t, []string{"ada", "bert"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		robin, atOak := boxes[0].LoggedInBrowser("robin"), boxes[1].LoggedInBrowser("robin")
		old, again := connectPhoneOnPage(v.t, robin), connectPhoneOnPage(v.t, robin)
		old.sendAsIPhone(http.MethodPut, "New/b.jpg", phonePhoto(1)).WantStatus(http.StatusConflict)
		again.send(http.MethodPut, "a.jpg", photoTaken(2, julyOf(1995)))
		again.wantDate(robin, "").WantText("@devices.waiting.phones|names=Pixel")
		robin.PostForm("/me/devices/remove", "which", old.id)
		time.Sleep(time.Minute)
		again.wantDate(atOak, "").WantText("New/b.jpg").Submit("@devices.review.done")
		again.wantDate(atOak, "1995-07-09")

		laptop := connectPhone(v.t, boxes[0], "Laptop")
		header := []string{"Authorization", basicAuth("robin", laptop.password), "User-Agent", "Mozilla/5.0 (Linux) mirall/3.7.3"}
		content := bytes.NewReader(photoTaken(3, julyOf(1995)))
		boxes[0].NewBrowser().Do(http.MethodPut, "/remote.php/dav/files/robin/c.jpg", content, header...).WantStatus(http.StatusCreated)
		laptop.wantDate(robin, "").WantText("@devices.photos.safe~was taken")
	})
}

func TestDeletingPhone_SucceedsOnlyWithTwoCopies(t *testing.T) {
	withWebCircle(t, []string{"ada", "bert"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		t, mill, oak := v.t, boxes[0], boxes[1]
		robin := mill.LoggedInBrowser("robin")
		phone, keeping := connectPhoneOnPage(t, robin, "deletes", "on"), connectPhoneOnPage(t, robin)
		laptop := testPhone{t: t, box: mill}
		laptop.password = robin.PostForm("/me/devices", "way", "folder", "device", "Laptop").Matches(`(hen(?:-\w{5}){4})`)[0]
		phone.send(http.MethodPut, "first.jpg", phonePhoto(1)).WantHeader("Redhen-Kept", "2")
		robin.Get("/devices").WantText("@devices.wait.on")

		setUnplugged(v, oak, true)
		keeping.send(http.MethodPut, "kept.jpg", phonePhoto(2)).WantStatus(http.StatusCreated)
		laptop.send(http.MethodPut, "letter.txt", []byte("Dear Ben")).WantStatus(http.StatusCreated)
		const parts, video = "../../uploads/robin/film", "/remote.php/dav/files/robin/film.mp4"
		photo, frames := randomBytes(1, 300_000), randomBytes(2, 300_000)
		// Each attempt is that of an app: it uploads only if the name is free.
		attempt := func(android, iPhone int) {
			t.Helper()
			phone.send(http.MethodHead, "a.jpg", nil).WantStatus(http.StatusNotFound)
			phone.send(http.MethodPut, "a.jpg", photo).WantStatus(android)
			phone.sendAsIPhone("PROPFIND", "b.jpg", nil, "Depth", "0").WantStatus(http.StatusNotFound)
			phone.sendAsIPhone(http.MethodPut, "b.jpg", phonePhoto(3), "If-None-Match", "*").WantStatus(iPhone)
			phone.send(http.MethodHead, "film.mp4", nil).WantStatus(http.StatusNotFound)
			phone.send("MKCOL", parts, nil, "Destination", video).WantStatus(http.StatusCreated)
			phone.send(http.MethodPut, parts+"/1", frames, "Destination", video).WantStatus(http.StatusCreated)
			phone.send("MOVE", parts+"/.file", nil, "Destination", video, "Overwrite", "F").WantStatus(android)
		}
		attempt(http.StatusServiceUnavailable, http.StatusBadGateway)
		keeping.send(http.MethodHead, "a.jpg", nil).WantStatus(http.StatusOK)
		phone.send(http.MethodHead, "kept.jpg", nil).WantStatus(http.StatusOK)
		phone.send(http.MethodPut, "kept.jpg", phonePhoto(2)).WantStatus(http.StatusServiceUnavailable)
		robin.Get("/devices").WantText("@devices.held.text").WantNo("@devices.review.files")
		robin.Get("/").WantText("@devices.held|name=Pixel")
		mill.Crash()
		must(t, os.Remove(filepath.Join(mill.StateDir, statedir.DeviceUploadsFile))) // as if the crash had interrupted the requests
		mill.Start()
		time.Sleep(30 * time.Second)
		attempt(http.StatusServiceUnavailable, http.StatusBadGateway)

		setUnplugged(v, oak, false)
		version := keeping.send(http.MethodHead, "a.jpg", nil).Header.Get("ETag")
		attempt(http.StatusNoContent, http.StatusNoContent)
		phone.send(http.MethodHead, "a.jpg", nil).WantStatus(http.StatusOK).WantHeader("ETag", version)
		phone.send(http.MethodPut, "b.jpg", phonePhoto(4), "If-None-Match", "*").WantStatus(http.StatusPreconditionFailed)
		listing := phone.send("PROPFIND", "", nil, "Depth", "1").Matches(`/robin/([^<]+\.(?:jpg|mp4))<`)
		if len(listing) != 5 {
			t.Errorf("the photos and videos are %q", listing)
		}
		mill.Destroy()
		time.Sleep(30 * time.Second)
		oak.MustHaveFile("robin", "/a.jpg", photo)
		oak.MustHaveFile("robin", "/film.mp4", frames)
	})
}

func TestDeletingPhone_CommitInOneHouseIsNoSuccess(t *testing.T) {
	testtier.LongOnly(t)
	withWebCircle(t, []string{"ada"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		t, mill := v.t, boxes[0]
		robin := mill.LoggedInBrowser("robin")
		phone := connectPhone(t, mill, "Pixel")
		phone.send(http.MethodHead, "", nil)
		robin.Get("/").WantText("@devices.ask|name=Pixel")
		robin.Get("/devices").Submit("@devices.ask.yes").WantText("@devices.wait.alone")
		robin.Get("/").WantNo("@devices.ask.text").WantText("@devices.wait.alone").WantHTML(`class="note call pinned"`)
		phone.send(http.MethodPut, "a.jpg", phonePhoto(1)).WantStatus(http.StatusCreated).WantHeader("Redhen-Kept", "1")

		// The new house goes offline before it may vote, so the first house still commits alone.
		oak := v.StartBox("oak", "Oak Lane", v.Net.AddMachine())
		oak.Join(mill, "bert")
		setUnplugged(v, oak, true)
		robin.Get("/").WantNo("@devices.wait.alone")
		if mill.RaftNode().Partitioned() {
			t.Fatal("the new house votes already")
		}
		phone.send(http.MethodPut, "b.jpg", phonePhoto(2)).WantStatus(http.StatusServiceUnavailable)
		setUnplugged(v, oak, false)
		phone.send(http.MethodPut, "b.jpg", phonePhoto(2)).WantStatus(http.StatusNoContent).WantHeader("Redhen-Kept", "2")
	})
}
