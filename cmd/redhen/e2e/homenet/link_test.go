//go:build night

package homenet

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"redhen/appliance/media/phototest"
	"redhen/cmd/redhen/e2e/webdriver"
)

// TestALinkOpensByItsName: the address that the page gives is opened as it stands, by a guest whose phone never saw the
// circle. The house burns, and the same key shows her photo at the other one, by that house's name.
func TestALinkOpensByItsName(t *testing.T) {
	s := New(t)
	mill, oak := s.Home(), s.Home()
	first := mill.box("mill", "--promote-after=1s")
	anna := mill.person(webdriver.Chromium, "anna", webdriver.Config{})
	anna.claims()
	oak.box("oak", "--promote-after=1s")
	ben := oak.person(webdriver.Chromium, "ben", webdriver.Config{})
	ben.joins(first.invite())

	anna.opens("http://mill-lane.local/albums")
	anna.taps("Send me your photos")
	anna.sees("What is the occasion?")
	anna.fills("title", "The wedding")
	anna.taps("Guests see all photos")
	_, err := webdriver.Run[any](anna.Browser, `scrollBy({top: 1000, behavior: "instant"})`)
	anna.try("move the button out from under the bar", err)
	anna.taps("Make the link")
	anna.sees("Your link is ready.")
	link, err := webdriver.Run[string](anna.Browser, `return document.querySelector("textarea").value`)
	anna.try("copy the link", err)
	_, key, _ := strings.Cut(link, "/s/")
	if !strings.Contains(link, ".local/s/") {
		t.Fatalf("the address has no name: %s", link)
	}

	photo := filepath.Join(t.TempDir(), "dance.jpg")
	may := mill.person(webdriver.Chromium, "may", webdriver.Config{})
	may.try("take a photo", os.WriteFile(photo, phototest.Photo{Width: 160, Height: 120}.JPEG(), 0o600))
	may.opens(link)
	may.sees("Anna Brown would love to have your photos.")
	may.fills("guest", "Aunt May")
	field, err := may.Find("//main//input[@type='file']")
	may.try("find where photos are chosen", err)
	may.try("choose the photo", field.Choose(photo))
	may.sees("Anna Brown has")

	bob := oak.person(webdriver.Chromium, "bob", webdriver.Config{})
	shows := func() bool {
		bob.opens("http://oak-street.local/s/" + key)
		width, _ := webdriver.Run[int](bob.Browser, `const i = document.querySelector("img[alt='dance.jpg']"); return i ? i.decode().then(() => i.naturalWidth) : 0`)
		return width > 0
	}
	bob.until("the photo is at the other house", shows)
	bob.until("both houses have everything", func() bool { r, err := first.Status(t.Context()); return err == nil && r.Settled() })
	first.Kill()
	bob.until("the photo is there after the fire", shows)
}
