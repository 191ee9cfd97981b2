//go:build night

package homenet

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/media/phototest"
	"redhen/cmd/redhen/e2e/webdriver"
)

// TestShareLink_OpensByLocalHostName checks that a guest whose phone has never visited the circle
// can open a share link exactly as the page displays it. After the house is lost, the same link key
// shows her photo at the other house, under that house's host name.
func TestShareLink_OpensByLocalHostName(t *testing.T) {
	s := New(t)
	mill, oak := s.AddHome(), s.AddHome()
	first := mill.startBox("mill", "--promote-after=1s")
	anna := mill.addUser(webdriver.Chromium, "anna", webdriver.Config{})
	anna.createCircle()
	oak.startBox("oak", "--promote-after=1s")
	ben := oak.addUser(webdriver.Chromium, "ben", webdriver.Config{})
	ben.joinCircle(first.createInviteLink())

	anna.navigate("http://mill-lane.local/albums")
	anna.tap("Request photos")
	anna.waitForText("Event name")
	anna.fillFields("title", "The wedding")
	anna.tap("Let guests see all photos")
	_, err := webdriver.RunScript[any](anna.Browser, `scrollBy({top: 1000, behavior: "instant"})`)
	anna.mustSucceed("move the button out from under the bar", err)
	anna.tap("Create")
	anna.waitForText("Link created.")
	link, err := webdriver.RunScript[string](anna.Browser, `return document.querySelector("textarea").value`)
	anna.mustSucceed("copy the link", err)
	_, key, _ := strings.Cut(link, "/s/")
	if !strings.Contains(link, ".local/s/") {
		t.Fatalf("the address has no name: %s", link)
	}

	photo := filepath.Join(t.TempDir(), "dance.jpg")
	may := mill.addUser(webdriver.Chromium, "may", webdriver.Config{})
	may.mustSucceed("take a photo", os.WriteFile(photo, phototest.Photo{Width: 160, Height: 120}.JPEG(), 0o600))
	may.navigate(link)
	may.waitForText("Anna Brown would love to see your photos.")
	may.fillFields("guest", "Aunt May")
	field, err := may.FindElement("//main//input[@type='file']")
	may.mustSucceed("find where photos are chosen", err)
	may.mustSucceed("choose the photo", field.ChooseFiles(photo))
	may.waitForText("Anna Brown received")

	bob := oak.addUser(webdriver.Chromium, "bob", webdriver.Config{})
	isPhotoShown := func() bool {
		bob.navigate("http://oak-street.local/s/" + key)
		width, _ := webdriver.RunScript[int](bob.Browser, `const i = document.querySelector("img[alt='dance.jpg']"); return i ? i.decode().then(() => i.naturalWidth) : 0`)
		return width > 0
	}
	bob.waitUntil("the photo is at the other house", isPhotoShown)
	bob.waitUntil("both houses have everything", func() bool {
		r, err := boxapi.GetStatus.Get(t.Context(), first.Client)
		return err == nil && r.IsFullyReplicated()
	})
	first.Kill()
	bob.waitUntil("the photo is there after the fire", isPhotoShown)
}
