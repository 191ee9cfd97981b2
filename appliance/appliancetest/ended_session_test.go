package appliancetest_test

import (
	"encoding/base64"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/page/pagetest"
)

const formEncoding = "application/x-www-form-urlencoded"

// startPost sends a request in the background, and returns a function that waits for the response.
func startPost(t *testing.T, b *appliancetest.Browser, path string, body io.Reader, header ...string) (wait func() pagetest.Response) {
	var res *http.Response
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		res, err = b.SendRaw(t.Context(), http.MethodPost, path, body, header...)
	}()
	time.Sleep(100 * time.Millisecond)
	return func() pagetest.Response {
		<-done
		return pagetest.Read(t, res, err)
	}
}

// startSlowPost sends the headers of a request, and returns a function that sends the body.
func startSlowPost(t *testing.T, b *appliancetest.Browser, path string, header ...string) (finish func(body string) pagetest.Response) {
	reader, writer := io.Pipe()
	wait := startPost(t, b, path, reader, header...)
	return func(body string) pagetest.Response {
		io.WriteString(writer, body) // the box may have responded already
		writer.Close()
		return wait()
	}
}

func TestEndedSession_CannotFinishAForm(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill := v.T, boxes[0]
		key := addPasskey(t, mill, "Laptop key")
		for path, body := range map[string]string{
			lostDeviceForm:  "disconnect=yes&" + key + "=on",
			"/me/elsewhere": "passkeys=yes",
			"/me/devices":   "device=Belated",
			"/me/tell":      "mail=late@example.org",
		} {
			phone := mill.LoggedInBrowser("robin")
			finish := startSlowPost(t, phone, path, "Content-Type", formEncoding)
			must(t, mill.Circle().EndSessions(t.Context(), "robin"))
			res := finish(body)
			if res.FinalPath != "/login" || isLoggedIn(phone) {
				t.Errorf("%s led to %s; logged in: %v", path, res.FinalPath, isLoggedIn(phone))
			}
		}
		laptop := mill.LoggedInBrowser("robin")
		laptop.Get("/me/tell").WantNo("late@example.org")
		laptop.Get(lostDeviceForm).WantNo("Belated").WantText("Laptop key")
	})
}

func TestChangedPassword_CannotFinishAnAPIRequest(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill, password := v.T, boxes[0], appliancetest.PasswordFor("robin")
		basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("robin:"+password))
		start := func(path string) func(string) pagetest.Response {
			return startSlowPost(t, mill.NewBrowser(), path, "Content-Type", "application/json", "Authorization", basic)
		}
		start("/v1/logins")(`{"label":"In time"}`).WantStatus(200)
		finishAppPassword, finishLogin := start("/v1/accounts/robin/devices"), start("/v1/logins")
		mill.LoggedInBrowser("robin").PostForm("/me/password", "old-password", password, "password", "seven speckled hens at dawn")
		got := [2]int{finishAppPassword(`{"label":"Belated"}`).StatusCode, finishLogin(`{"label":"Belated"}`).StatusCode}
		if got != [2]int{401, 401} {
			t.Errorf("the requests for an app password and a login get %v", got)
		}
	})
}

func TestLostDevice_RefusesSessionThatEndedWhileTheBoxWasCutOff(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "bert", "carl"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill, elm := v.T, boxes[0], boxes[2]
		key := addPasskey(t, mill, "Laptop key")
		v.WaitSettled()
		phone := elm.LoggedInBrowser("robin")
		elm.Machine.SetUnplugged(true)
		must(t, mill.Circle().EndSessions(t.Context(), "robin"))
		laptop := mill.LoggedInBrowser("robin")
		wait := startPost(t, phone, lostDeviceForm, strings.NewReader("disconnect=yes&"+key+"=on"), "Content-Type", formEncoding)
		elm.Machine.SetUnplugged(false)
		if res := wait(); res.FinalPath != "/login" {
			t.Errorf("the form led to %s", res.FinalPath)
		}
		v.WaitSettled()
		if isLoggedIn(phone) || !isLoggedIn(laptop) {
			t.Fatalf("logged in: the phone %v, the laptop %v", isLoggedIn(phone), isLoggedIn(laptop))
		}
		laptop.Get(lostDeviceForm).WantText("Laptop key")
	})
}
