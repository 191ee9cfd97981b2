//go:build long

package appliancetest_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/netip"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/devices/device"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/testtier/testkit"
)

func TestEarlyAck_PhotosFromHomeDoNotWaitForTheUplink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env := appliancetest.New(t, testFeatures, appliancetest.Config{EnableWebUI: true, NetworkConfig: p2ptest.Config{OneWayLatency: 10 * time.Millisecond}})
		var routers []*p2ptest.Router
		start := func(name string) *appliancetest.Box {
			r := env.Net.AddRouter(p2ptest.FullCone)
			r.SetPortMapPolicy(p2ptest.PortMapAllow)
			routers = append(routers, r)
			return env.StartBox(name, name+" house", r.AddMachine())
		}
		oak, mill, hill := start("oak"), start("mill"), start("hill")
		oak.CreateCircle("Henhouse", "ada")
		time.Sleep(10 * time.Second) // lets the boxes request port mappings from their routers
		mill.Join(oak, "bert")
		hill.Join(oak, "carl")
		oak.AddAccount("robin")
		env.WaitForReplication(3, 5*time.Minute)
		page := oak.LoggedInBrowser("robin")
		phone, deleting, older := appliancetest.ConnectPhoneOnPage(t, page), appliancetest.ConnectPhoneOnPage(t, page, "deletes", "on"), appliancetest.ConnectPhone(t, oak, "From before")
		seed := byte(0)
		photo := func() []byte { seed++; return appliancetest.RandomBytes(seed, 300_000) }
		taken := func(days int) string { return strconv.FormatInt(time.Now().AddDate(0, 0, -days).Unix(), 10) }
		phone.Send(http.MethodPut, "fast.jpg", append(appliancetest.PhotoTaken(0, time.Now().AddDate(0, 0, -1)), photo()...)).WantHeader("Redhen-Kept", "2")
		page.WaitForText("/devices", "@devices.free.text~You can delete photos")

		routers[0].LimitBandwidth(1e6, 0, 20_000)
		began := time.Now()
		for i := range 25 {
			name := fmt.Sprintf("Camera/%d.jpg", i)
			phone.Send(http.MethodHead, name, nil).WantStatus(http.StatusNotFound)
			phone.Send(http.MethodPut, name, photo(), "X-OC-Mtime", taken(2+i)).WantHeader("Redhen-Kept", "1")
			phone.Send("PROPFIND", name, nil, "Depth", "0").WantStatus(http.StatusMultiStatus)
		}
		phone.Send("PROPPATCH", "Camera/24.jpg", []byte(`<propertyupdate xmlns="DAV:"><set><prop><metadata-files-live-photo xmlns="http://nextcloud.org/ns">7</metadata-files-live-photo></prop></set></propertyupdate>`)).WantStatus(http.StatusMultiStatus)
		const parts, video = "../../uploads/robin/film", "/remote.php/dav/files/robin/film.mp4"
		phone.Send("MKCOL", parts, nil, "Destination", video).WantStatus(http.StatusCreated)
		phone.Send(http.MethodPut, parts+"/1", photo()).WantStatus(http.StatusCreated)
		phone.Send("MOVE", parts+"/.file", nil, "Destination", video).WantHeader("Redhen-Kept", "1")
		if took, uplinkTime := time.Since(began), 26*300_000*8*time.Microsecond; took > uplinkTime/10 {
			t.Errorf("the uploads took %v, and the uplink needs %v for them", took, uplinkTime)
		}
		// This upload is not timed, because the page after it asks the other boxes for their status,
		// and the saturated uplink drops a random share of those packets.
		page.Upload("/files/robin?do=upload", "files", "page.jpg", string(photo())).WantText("@kept|n=1")

		// The newest photo is in two houses, but older ones are not.
		for _, b := range []*appliancetest.Browser{page, mill.LoggedInBrowser("robin")} {
			time.Sleep(2 * time.Second)
			b.Get("/devices").WantText("@devices.waiting.all").WantNo("@devices.free.text~You can delete photos")
			b.Get("/connect").WantText("@connect.deletes.unsafe")
		}
		page.Get("/files/robin/Camera/24.jpg").WantText("@kept.waiting~been copied", "@where.growing")

		fromOutside := func(r *appliancetest.Browser) *appliancetest.Browser {
			r.ClientAddr, r.SimulateTLS = netip.MustParseAddr("8.8.4.4"), true
			return r
		}
		put := func(b *appliancetest.Browser, path, agent string) pagetest.Response {
			return b.Do(http.MethodPut, path, bytes.NewReader(photo()), "Authorization", appliancetest.BasicAuth("robin", phone.Password), "User-Agent", agent)
		}
		foreign, err := http.NewRequest(http.MethodPut, "http://"+foreignHost+"/remote.php/dav/files/robin/foreign.jpg", bytes.NewReader(photo()))
		must(t, err)
		foreign.SetBasicAuth("robin", phone.Password)
		foreign.Header.Set("User-Agent", appAgent)
		atForeignHost, err := oak.NewBrowser().Client.Do(foreign)
		for _, r := range []pagetest.Response{
			pagetest.Read(t, atForeignHost, err),
			deleting.Send(http.MethodPut, "deleting.jpg", photo()),
			older.Send(http.MethodPut, "older.jpg", photo()),
			phone.Send(http.MethodPut, "letter.pdf", photo()),
			phone.Send(http.MethodPut, "insist.jpg", photo(), "Redhen-Insist", "2"),
			phone.Send(http.MethodPut, "proxied.jpg", photo(), "X-Forwarded-For", "8.8.4.4"),
			put(oak.NewBrowser(), "/dav/robin/plain.jpg", "curl/8"),
			put(oak.NewBrowser(), "/remote.php/dav/files/robin/desktop.jpg", "Mozilla/5.0 (Linux) mirall/3.7.3"),
			put(fromOutside(oak.NewBrowser()), "/remote.php/dav/files/robin/outside.jpg", "Mozilla/5.0 (Android) Nextcloud-android/3.33.0"),
		} {
			r.WantStatus(http.StatusCreated).WantHeader("Redhen-Kept", "2")
		}

		page.Get("/devices").WantText("@devices.wait.on")
		page.PostForm("/devices/" + older.ID + "/wait").WantText("@devices.wait.saved")
		older.Send(http.MethodPut, "asked.jpg", photo()).WantHeader("Redhen-Kept", "1")
		page.Get("/devices/"+phone.ID).Submit("@devices.wait.save", "deletes", "on")
		phone.Send(http.MethodPut, "waits.jpg", photo()).WantHeader("Redhen-Kept", "2")

		routers[0].LimitBandwidth(100e6, 0, 1<<20)
		time.Sleep(20 * time.Second)
		page.Get("/devices").WantText("@devices.waiting.older").WantNo("@devices.waiting.all")
		time.Sleep(device.CatchUpPause)
		page.Get("/devices").WantText("@devices.free.text~You can delete photos").WantNo("@devices.waiting.all")
		mill.MustHaveFile("robin", "/Camera/24.jpg", appliancetest.RandomBytes(26, 300_000))

		// The house burns with a backlog of old photos, and robin accepts the loss.
		routers[0].LimitBandwidth(1e6, 0, 20_000)
		for i := range 25 {
			older.Send(http.MethodPut, fmt.Sprintf("Lost/%d.jpg", i), photo(), "X-OC-Mtime", taken(50+i))
		}
		time.Sleep(3 * time.Second)
		oak.Destroy()
		time.Sleep(time.Minute)
		robin := testkit.Value(mill.Circle().Account("robin"))
		must(t, mill.RaftNode().DismissLostBacklogs([]ident.ShardID{robin.PersonalSpace}))
		time.Sleep(10 * time.Second)
		page = hill.LoggedInBrowser("robin")
		page.Get("/devices").WantText("@devices.waiting.lost").WantNo("@devices.free.text~You can delete photos")
		again := appliancetest.ConnectPhoneOnPage(t, page)
		again.Send(http.MethodPut, "again.jpg", appliancetest.PhotoTaken(1, appliancetest.JulyOf(1999)))
		page.WaitForText("/devices/"+again.ID, "@devices.waiting.offline|boxes=oak").WantNo("@devices.waiting.lost")
		appliancetest.DeclareLost(t, "oak", mill, hill)
		page.WaitForText("/devices/"+again.ID, "@devices.review.gone|boxes=oak").Submit("@devices.review.done")
		page.WaitForText("/devices/"+again.ID, "@devices.free.text~You can delete photos").WantNo("@devices.waiting.lost")
	})
}
