package appliancetest_test

import (
	"encoding/base64"
	"io"
	"net/http"
	"strings"
	"testing"

	"redhen/appliance/appliancetest"
)

func TestUploads_WithWrongChecksumStoreNothing(t *testing.T) {
	withSmallBox(t, func(t *testing.T, box *appliancetest.Box) {
		basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("zoe:"+appliancetest.PasswordFor("zoe")))
		file, wrong := strings.Repeat("a", 100_000), []string{"Content-MD5", "kAFQmDzST7DWlj99KOF/cg=="}
		box.NewBrowser().Do("PUT", "/dav/zoe/a", io.MultiReader(strings.NewReader(file)), append(wrong, "Authorization", basic)...).WantStatus(http.StatusBadRequest)

		browser := box.LoggedInBrowser("zoe")
		id := browser.PostForm("/upload/zoe/a?size=100000").Matches(`"id":"(\w+)"`)[0]
		browser.Do("PUT", "/uploads/"+id+"?at=0", strings.NewReader(file), append(wrong, "Content-Type", "application/octet-stream")...).WantStatus(http.StatusBadRequest)
		browser.PostForm("/upload/zoe/a?size=100000").WantNo(id) // the upload starts again

		form := "--b\r\nContent-Disposition: form-data; name=files; filename=a\r\n\r\n" + file + "\r\n--b--\r\n"
		browser.Do("POST", "/files/zoe/?do=upload", strings.NewReader(form), append(wrong, "Content-Type", "multipart/form-data; boundary=b")...).WantText("@problem.checksum.what")
		requestAsZoe(box, "GET", "/dav/zoe/a", nil).WantStatus(http.StatusNotFound)
	})
}
