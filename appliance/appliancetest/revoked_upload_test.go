package appliancetest_test

import (
	"io"
	"net/http"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/testtier/testkit"
)

// startSlowPut sends the first half of a file, and returns a function that sends the rest and returns
// the status.
func startSlowPut(t *testing.T, box *appliancetest.Box, path, authorization string) (finish func() int) {
	return startSlowRequest(t, box, http.MethodPut, path, "slow upload", "Authorization", authorization)
}

// startSlowRequest is like startSlowPut for any method and body.
func startSlowRequest(t *testing.T, box *appliancetest.Box, method, path, body string, header ...string) (finish func() int) {
	reader, writer := io.Pipe()
	var res *http.Response
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		res, err = box.NewBrowser().SendRaw(t.Context(), method, path, reader, header...)
	}()
	io.WriteString(writer, body[:len(body)/2])
	time.Sleep(time.Second)
	return func() int {
		io.WriteString(writer, body[len(body)/2:])
		writer.Close()
		<-done
		return pagetest.Read(t, res, err).StatusCode
	}
}

func TestRevokedPassword_CannotFinishAnUpload(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill, password := v.T, boxes[0], appliancetest.PasswordFor("robin")
		phone, laptop := appliancetest.ConnectPhone(t, mill, "Phone"), appliancetest.ConnectPhone(t, mill, "Laptop")
		for _, name := range []string{"/app.txt", "/basic.txt", "/digest.txt", "/password.txt"} {
			mill.MustWrite("robin", name, []byte("original"))
		}
		const digestPath = "/dav/robin/digest.txt"
		challenge := appliancetest.SendClientRequest(mill, "GET", digestPath, "", "")
		uploads := map[string]func() int{
			"/app.txt":      startSlowPut(t, mill, robinFiles+"/app.txt", appliancetest.BasicAuth("robin", phone.Password)),
			"/basic.txt":    startSlowPut(t, mill, "/dav/robin/basic.txt", appliancetest.BasicAuth("robin", phone.Password)),
			"/digest.txt":   startSlowPut(t, mill, digestPath, appliancetest.DigestAuthFor(http.MethodPut, challenge, "robin", phone.Password, digestPath)),
			"/password.txt": startSlowPut(t, mill, "/dav/robin/password.txt", appliancetest.BasicAuth("robin", password)),
		}
		finishLaptop := startSlowPut(t, mill, "/dav/robin/laptop.txt", appliancetest.BasicAuth("robin", laptop.Password))

		must(t, mill.Circle().RemoveAppPassword(t.Context(), "robin", phone.ID))
		mill.LoggedInBrowser("robin").PostForm("/me/password", "old-password", password, "password", "seven speckled hens at dawn")
		for name, finish := range uploads {
			if status := finish(); status != http.StatusBadRequest {
				t.Errorf("%s: status %d", name, status)
			}
		}
		finishLaptop()
		laptopApp := phoneApp{mill, "robin", laptop.Password, androidAppAgent}
		laptopApp.send("GET", robinFiles+"/laptop.txt", "").WantText("slow upload")
		for name := range uploads {
			laptopApp.send("GET", robinFiles+name, "").WantText("original")
		}
	})
}

func TestChangedPassword_CannotFinishARequestForAStreamingAddress(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill, password := v.T, boxes[0], appliancetest.PasswordFor("robin")
		mill.MustWrite("robin", "/film.mp4", []byte(streamedFilm))
		phone := phoneApp{mill, "robin", password, androidAppAgent}
		start := func() func() int {
			return startSlowRequest(t, mill, http.MethodPost, streamAPI+"?fileId="+phone.fileID("/film.mp4"), "format=json",
				"Authorization", appliancetest.BasicAuth("robin", password), "OCS-APIRequest", "true",
				"Content-Type", "application/x-www-form-urlencoded")
		}
		if status := start()(); status != http.StatusOK {
			t.Fatalf("before the change: status %d", status)
		}
		finish := start()
		mill.LoggedInBrowser("robin").PostForm("/me/password", "old-password", password, "password", "seven speckled hens at dawn")
		if status := finish(); status != http.StatusBadRequest {
			t.Errorf("after the change: status %d", status)
		}
	})
}

func TestStoppedMember_CannotFinishWritingAnEvent(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill := v.T, boxes[0]
		anna, robin := newSharer(t, mill, "anna"), newSharer(t, mill, "robin")
		anna.collection(organizer.KindCalendar, "Football", robin)
		shared := testkit.Value(organizerOf(mill).ListCollections(t.Context(), robin.files(), organizer.KindCalendar))[0]
		start := func(uid string) func() int {
			event := "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\nBEGIN:VEVENT\r\nUID:" + uid +
				"\r\nDTSTART:20000102T100000Z\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
			return startSlowRequest(t, mill, http.MethodPut, "/remote.php/dav/calendars/robin/"+shared.Name+"/"+uid+".ics", event,
				"Authorization", appliancetest.BasicAuth("robin", appliancetest.PasswordFor("robin")))
		}
		if status := start("a")(); status != http.StatusCreated {
			t.Fatalf("while the calendar is shared: status %d", status)
		}
		finish := start("b")
		mill.LoggedInBrowser("anna").PostForm(sharedWithRobin).WantText("@shared-with.done.one")
		if status := finish(); status != http.StatusConflict {
			t.Errorf("afterwards: status %d", status)
		}
	})
}
