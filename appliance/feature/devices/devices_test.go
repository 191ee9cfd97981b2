//go:build !race || long

package devices_test

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/mail"
	"redhen/appliance/media/phototest"
	"redhen/provision/testtier"
	"redhen/raftnode/fsm/circlestate"
)

func deviceRecordVersion(t *testing.T, box *appliancetest.Box) (value string) {
	name := circlestate.AccountSealedPrefix(appliancetest.MustAccountID(t, box, "robin")) + "/devices"
	must(t, box.RaftNode().ViewCircleState(func(v circlestate.View) error {
		sealed, _ := v.SealedValue(name)
		value = string(sealed.Value) // each write encrypts with a new nonce
		return nil
	}))
	return value
}

func TestDevices_StatusIsTrueAtEveryHouseAndAfterAFire(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithWebCircle(t, testFeatures, []string{"ada", "bert", "cleo"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill, oak, elm := v.T, boxes[0], boxes[1], boxes[2]
		phone, atElm, atOak := appliancetest.ConnectPhone(t, elm, "Pixel"), elm.LoggedInBrowser("robin"), oak.LoggedInBrowser("robin")
		setup := "/devices/" + phone.ID
		atElm.Get(setup).WantText("@devices.setup.app", "@devices.android.existing", "@devices.iphone.background")
		atElm.Get(setup).WantText("@connect.phone.network.android", "@connect.phone.network.iphone")
		phone.Send(http.MethodPut, "notes.txt", []byte("no photo"))
		atElm.Get(setup).WantText("@devices.setup.photo")
		atOak.WaitForText("/devices", "@devices.photos.none")
		atOak.Get("/").WantText("@devices.line.none|name=Pixel")

		phone.Upload("Camera/old.jpg", 2, 400*24*time.Hour)
		taken := time.Now().Add(-(9*24 + 12) * time.Hour)
		phone.Send(http.MethodPut, "Camera/new.jpg", phototest.Photo{TakenAt: taken}.JPEG()).WantHeader("Redhen-Kept", "2")
		atElm.Do(http.MethodGet, "/live"+setup, nil, "Accept", "text/html").WantText("@devices.setup.done")
		for _, b := range []*appliancetest.Browser{atElm, atOak, mill.LoggedInBrowser("robin")} {
			b.WaitForText("/", "Pixel: last photo 9 days ago")
			b.Get("/devices").WantText("@devices.photos.safe|ago=9 days ago", "@devices.free.text~You can delete photos").WantNo("@devices.waiting.all")
		}
		atElm.Get(setup).WantText("@devices.free.text~You can delete photos taken before")
		atElm.Get("/devices").WantText("@me.elsewhere").Find("button", "@me.elsewhere.button")

		time.Sleep(time.Minute)
		before := deviceRecordVersion(t, oak)
		for range 20 {
			phone.Send(http.MethodHead, "notes.txt", nil).WantStatus(http.StatusOK)
			time.Sleep(time.Second)
		}
		if before == "" || deviceRecordVersion(t, oak) != before {
			t.Error("requests within one hour were written to the circle")
		}

		elm.Machine.SetUnplugged(true)
		time.Sleep(15 * time.Second)
		phone.SendAsIPhone(http.MethodPut, "Camera/today.jpg", appliancetest.PhonePhoto(3), "X-OC-Ctime", appliancetest.UnixHeader(time.Now())).WantStatus(http.StatusCreated).WantHeader("Redhen-Kept", "1")
		atElm.Get("/devices").WantText("@devices.waiting.all").WantNo("@devices.photos.safe~stored in two houses was taken", "@devices.free.text~You can delete photos")
		elm.Machine.SetUnplugged(false)
		atOak.WaitForText("/devices", "@devices.photos.safe|ago=less than an hour ago")

		elm.Destroy()
		time.Sleep(15 * time.Second)
		for _, b := range []*appliancetest.Box{mill, oak} {
			_, err := b.Circle().DeclareLost(t.Context(), "elm", b.KeeperLogin, appliancetest.PasswordFor(b.KeeperLogin))
			must(t, err)
		}
		atOak.WaitForText("/", "@devices.problem.gone.text|box=elm|address=http://localhost")
		atOak.WaitForText("/devices", "@devices.photos.safe|ago=less than an hour ago")
		mill.LoggedInBrowser("ada").Get(setup).WantNo("Pixel")
		phone.Box = oak
		phone.Send(http.MethodHead, "notes.txt", nil)
		atOak.Get("/").WantNo("@devices.problem.gone.text")
	})
}

func TestDevices_StoppedPhoneIsReported(t *testing.T) {
	testtier.LongOnly(t)
	synctest.Test(t, func(t *testing.T) {
		sent := make(chan mail.Message, 100)
		env := appliancetest.New(t, testFeatures, appliancetest.Config{EnableWebUI: true, AlertHour: time.Minute, SendMail: func(_ context.Context, _ mail.Server, m mail.Message) error {
			sent <- m
			return nil
		}})
		box := env.StartBox("mill", "Mill Lane", env.Net.AddMachine())
		box.CreateCircle("Henhouse", "ada")
		box.AddAccount("robin")
		env.WaitSettled()
		must(t, box.Core().Alerts.SetMailServer(t.Context(), appliancetest.MustAccountID(t, box, "ada"), mail.Server{Host: "mail.example.org", FromAddress: "box@example.org"}))
		for _, login := range []string{"ada", "robin"} {
			must(t, box.Core().Alerts.SetEmailAddress(t.Context(), appliancetest.MustAccountID(t, box, login), login+"@example.org"))
		}
		phone := appliancetest.ConnectPhone(t, box, "Pixel")
		skipDays := func(days time.Duration) *appliancetest.Browser {
			time.Sleep(10 * time.Second)
			box.Stop()
			time.Sleep(days * 24 * time.Hour)
			box.Start()
			env.WaitSettled()
			return box.LoggedInBrowser("robin")
		}
		phone.Send(http.MethodHead, "", nil)
		for i := range 3 {
			if home := skipDays(1).Get("/"); i == 0 {
				home.WantText("@devices.problem.empty|name=Pixel")
			}
			phone.Upload(strconv.Itoa(i)+".jpg", i, 0)
		}
		skipDays(6).Get("/").WantText("@devices.line.waiting|name=Pixel").WantNo("@devices.problem.stopped")
		robin := skipDays(3)
		robin.Get("/").WantText("@devices.problem.stopped.text|ago=9 days ago")
		time.Sleep(3 * time.Minute)
		var to []string
		for len(sent) > 0 {
			if m := <-sent; strings.Contains(m.Text, "“Pixel” has stopped") {
				to = append(to, m.To)
			}
		}
		if len(to) != 1 || to[0] != "robin@example.org" {
			t.Errorf("the alert went to %q", to)
		}
		phone.Send(http.MethodHead, "", nil)
		robin.Get("/").WantText("@devices.problem.idle|name=Pixel")
		robin.PostForm("/devices/" + phone.ID + "/dismiss").WantNo("@devices.problem.idle")
	})
}

func TestDevices_DeletedPhotoDoesNotReturn(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"ada"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, box := v.T, boxes[0]
		phone, robin := appliancetest.ConnectPhone(t, box, "Pixel"), box.LoggedInBrowser("robin")
		files, err := box.OpenUserSpace(t.Context(), "robin")
		must(t, err)
		remove := func(p string) {
			_, err := files.Remove(t.Context(), p, space.WriteOptions{})
			must(t, err)
		}
		grid := func() pagetest.Response {
			time.Sleep(3 * time.Second)
			return robin.Get("/photos")
		}
		for i, name := range []string{"Camera/erased.jpg", "Camera/trashed.jpg", "Trip/folder.jpg"} {
			phone.Upload(name, i, 0)
		}
		remove("/Camera/erased.jpg")
		robin.Get("/removed/robin/all").Submit("@delete-permanently.button", "password", appliancetest.PasswordFor("robin")).WantText("@removed.empty")
		time.Sleep(10 * time.Second)
		box.Stop()
		box.Start()
		v.WaitSettled()
		files, err = box.OpenUserSpace(t.Context(), "robin")
		must(t, err)
		remove("/Camera/trashed.jpg")
		remove("/Trip")

		for i, name := range []string{"Other/erased.jpg", "Camera/trashed.jpg", "Trip/folder.jpg", "Camera/fresh.jpg"} {
			phone.Upload(name, i, 0)
			if got := phone.Send(http.MethodGet, name, nil).Body; got != string(appliancetest.PhonePhoto(i)) {
				t.Errorf("the app does not find %s, and would upload it again", name)
			}
		}
		phone.Send(http.MethodPut, "Other/erased.jpg", appliancetest.PhonePhoto(0), "X-OC-Ctime", "900000000").WantStatus(http.StatusNoContent)
		grid().WantHTML("fresh.jpg").WantNo("erased.jpg", "trashed.jpg", "folder.jpg")
		robin.Get("/").WantText("@reuploads.card")
		robin.Get("/devices/deleted").WantText("erased.jpg", "trashed.jpg", "folder.jpg").WantNo("fresh.jpg")

		robin.Upload("/files/robin/Camera?do=upload", "files", "trashed.jpg", string(appliancetest.PhonePhoto(1)))
		robin.PostForm("/devices/deleted", "do", "keep", "pick", "/Trip/folder.jpg").WantText("@reuploads.kept.one")
		robin.PostForm("/devices/deleted", "do", "delete", "pick", "/Camera/fresh.jpg").WantText("@reuploads.select")
		grid().WantHTML("fresh.jpg", "trashed.jpg", "folder.jpg").WantNo("erased.jpg")
		robin.PostForm("/devices/deleted", "all", "delete").WantText("@reuploads.deleted.one", "@reuploads.none")
		robin.Get("/").WantNo("@reuploads.card.text")
		appliancetest.SendAsSyncClient(robin, http.MethodPut, "/dav/robin/erased.jpg", string(appliancetest.PhonePhoto(0))).WantStatus(http.StatusCreated)
		grid().WantHTML("erased.jpg")
	})
}

// A house that is alone keeps its uploads and deletions in its outbox, where the stored state lacks them.
func TestDevices_DeletedPhotoDoesNotReturnWhileTheHouseIsAlone(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithWebCircle(t, testFeatures, []string{"ada", "bert", "cleo"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, box := v.T, boxes[0]
		phone, robin := appliancetest.ConnectPhone(t, box, "Pixel"), box.LoggedInBrowser("robin")
		v.WaitSettled()
		boxes[1].Stop()
		boxes[2].Stop()
		time.Sleep(30 * time.Second)
		files, err := box.OpenUserSpace(t.Context(), "robin")
		must(t, err)
		phone.Upload("Camera/single.jpg", 0, 0)
		phone.Upload("Trip/folder.jpg", 1, 0)
		for _, p := range []string{"/Camera/single.jpg", "/Trip"} {
			_, err := files.Remove(t.Context(), p, space.WriteOptions{})
			must(t, err)
		}
		for i, name := range []string{"Camera/single.jpg", "Camera/folder.jpg", "Camera/fresh.jpg"} {
			phone.Upload(name, i, 0)
		}
		time.Sleep(3 * time.Second)
		robin.Get("/devices/deleted").WantText("single.jpg", "folder.jpg").WantNo("fresh.jpg")
	})
}

func TestDevices_ConnectingAgainProposesToKeepWaiting(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithWebCircle(t, testFeatures, []string{"ada"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, box := v.T, boxes[0]
		phone, robin := appliancetest.ConnectPhone(t, box, "Pixel"), box.LoggedInBrowser("robin")
		phone.Upload("a.jpg", 1, 0)
		approval := box.NewBrowser().Do(http.MethodPost, "/index.php/login/v2", nil).Matches(`(/index.php/login/v2/flow/[^"]+)`)[0]
		for _, deletes := range []string{"", "on"} {
			robin.PostForm("/devices/"+phone.ID+"/wait", "deletes", deletes).WantText("@devices.wait.saved")
			for _, path := range []string{"/connect", approval} {
				if got := strings.Contains(robin.Get(path).WantText("@devices.deletes").Body, `name="deletes" checked`); got != (deletes != "") {
					t.Errorf("with the setting %q, the checkbox at %s is ticked: %t", deletes, path, got)
				}
			}
		}
	})
}
