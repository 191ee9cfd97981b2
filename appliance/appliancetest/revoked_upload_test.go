package appliancetest_test

import (
	"io"
	"net/http"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/page/pagetest"
)

// startSlowPut sends the first half of a file, and returns a function that sends the rest and returns
// the status.
func startSlowPut(t *testing.T, box *appliancetest.Box, path, authorization string) (finish func() int) {
	reader, writer := io.Pipe()
	var res *http.Response
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		res, err = box.NewBrowser().SendRaw(t.Context(), http.MethodPut, path, reader, "Authorization", authorization)
	}()
	io.WriteString(writer, "slow ")
	time.Sleep(time.Second)
	return func() int {
		io.WriteString(writer, "upload")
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
