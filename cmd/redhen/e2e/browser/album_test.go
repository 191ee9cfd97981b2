//go:build night

package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/cmd/redhen/demo/poster"
	"redhen/provision/testtier"
)

// TestAlbum_SharedAcrossTwoHouses has Anna share photos with Ben in an album. Both like a photo and
// comment on it, and then Anna's house is lost.
func TestAlbum_SharedAcrossTwoHouses(t *testing.T) { runAlbumScenario(t, false) }

// TestAlbum_WorksWithoutJavaScript runs the album scenario in browsers without JavaScript.
func TestAlbum_WorksWithoutJavaScript(t *testing.T) { runAlbumScenario(t, true) }

func BenchmarkAlbum(b *testing.B) { runAlbumScenario(b, false) }

func runAlbumScenario(t testing.TB, noJS bool) {
	anna, ben, mill, oak := setUpTwoHouseCircle(t, noJS)
	anna.navigate(mill.URL() + "/photos")
	pictures := writeDemoPhotos(t, 7)
	anna.uploadPhotos(pictures[:5])
	ben.logIn(oak, "ben", benPassword)
	ben.navigate(oak.URL() + "/albums")
	ben.waitForText("No albums yet")

	anna.shareAlbumWith(ben)
	ben.checkPage("albums")
	ben.navigate(oak.URL() + "/")
	ben.waitForText("Shared with you", "Owned by Anna Brown")
	ben.checkPage("home-album")
	ben.tap("Summer by the sea")
	ben.waitForText("Shared with Anna Brown", "1 photo")
	album := evalJS[string](ben, "location.pathname")

	anna.tap("Add photos")
	anna.waitForText("Select photos to add.")
	anna.checkPage("album-mine")
	evalJS[bool](anna, `document.querySelectorAll(".ticks input").forEach((box) => box.click()), true`)
	if !noJS { // the ticks outlast a page on which the photos are not shown
		anna.waitForText("5 selected")
		evalJS[bool](anna, `location.search = "?q=nothing", true`)
		anna.waitForText("@photos.found.how")
		evalJS[bool](anna, `location.search = "?q=jpg", true`)
		anna.waitForText("5 selected")
	}
	anna.tap("Add to album")
	ben.waitForText("5 photos")
	ben.followLink(`.album a[href$="/mine"]`)
	ben.uploadPhotosWith("Upload from this device", pictures[5:])
	anna.waitForText("7 photos")

	anna.likeAndComment("Add a comment", "Our hen, at last!")
	ben.likeAndComment("1 comment", "What a fine bird.\nDoes she lay?")
	ben.waitForText("Liked by Anna Brown and Ben Carter", "Our hen, at last!", "Does she lay?")
	ben.checkPage("album-talk")
	if !noJS {
		anna.waitForText("Liked by Anna Brown and Ben Carter", "Does she lay?")
	}
	anna.navigate(mill.URL() + album + "/people")
	anna.checkPage("album-people")
	anna.navigate(mill.URL() + "/files" + strings.TrimPrefix(album, "/albums"))
	anna.checkPage("album-list")
	anna.navigate(mill.URL() + "/circle")
	anna.tap("Storage locations")
	anna.waitForText("Anna Brown’s albums\nStored in 2 houses")

	anna.shareFolderWith(ben, mill, oak)
	anna.shareListWith(ben, mill, oak)

	t.Log("Anna's house burns")
	anna.navigate("about:blank")
	mill.destroy(t)
	ben.navigate(oak.URL() + album)
	ben.waitForText("7 photos")
	ben.checkPage("album")
	for _, path := range pictures {
		want, err := os.ReadFile(path)
		if got := ben.download(oak, "/get"+strings.TrimPrefix(album, "/albums")+"/"+filepath.Base(path)); err != nil || string(got) != string(want) {
			t.Errorf("%s is not whole: %v", path, err)
		}
	}
	ben.openFirstPhoto()
	ben.waitForText("Liked by Anna Brown and Ben Carter", "2 comments")
	ben.checkPage("album-photo")
	ben.checkPhotoMenuReachable()
	ben.tap("2 comments")
	ben.waitForText("Our hen, at last!", "Does she lay?")
	ben.tap("Close comments")
	ben.waitForJSCondition("the comments close", `!document.querySelector(".talk[open]")`)
}

// shareAlbumWith creates an album with the newest photo and shares it with a friend who has the
// albums page open.
func (p *phoneBrowser) shareAlbumWith(friend *phoneBrowser) {
	p.t.Helper()
	if p.noJS {
		p.followLink(`main a[href="/photos/select"]`)
		evalJS[bool](p, `document.querySelector(".ticks input").click(), true`)
		p.checkPage("select")
	} else {
		p.startSelecting()
		evalJS[bool](p, `document.querySelector(".months a").click(), true`)
	}
	p.press(`button[formaction^="/share?"]`)
	p.waitForText("Share with", "Create link", "Add to album")
	p.tap("Ben Carter")
	p.waitForText("Keepers can read")
	p.tap("Options")
	p.fillFields("title", "Summer by the sea")
	p.checkPage("share")
	start := time.Now()
	p.press(`button[value="send"]`)
	if friend.noJS {
		p.waitForText("Shared with Ben Carter.")
		friend.tap("Check again")
	}
	friend.waitForText("Summer by the sea")
	testtier.CheckLimitIfBenchmark(p.t, "album at a friend", time.Since(start), 2*time.Second)
	p.waitForText("Shared with Ben Carter.")
	p.tap("Open album")
	p.waitForText("Summer by the sea", "1 photo")
}

// checkPhotoMenuReachable opens the menu of a photo, checks that no other element covers any of its
// entries, and closes the menu.
func (p *phoneBrowser) checkPhotoMenuReachable() {
	p.t.Helper()
	p.tap("More options")
	p.waitForText("Download original", "Save a copy")
	p.checkPage("album-menu")
	covered := evalJS[string](p, `[...document.querySelectorAll(".menu[open] > div > *")].filter((way) => {
		const at = way.getBoundingClientRect();
		return !way.contains(document.elementFromPoint(at.x + at.width / 2, at.y + at.height / 2));
	}).map((way) => way.innerText).join(", ")`)
	if covered != "" {
		p.t.Errorf("a finger does not reach: %s", covered)
	}
	p.tap("More options")
}

func (p *phoneBrowser) openFirstPhoto() {
	p.t.Helper()
	p.navigate(evalJS[string](p, `document.querySelector(".shots a").href`))
}

// likeAndComment likes the first photo on the page and comments on it. commentsLabel is the text of
// the control that opens the comments.
func (p *phoneBrowser) likeAndComment(commentsLabel, text string) {
	p.t.Helper()
	p.openFirstPhoto()
	p.press("form.like button") // not the text “Liked by …”
	p.waitForText(p.name + " ")
	p.tap(commentsLabel)
	p.fillFields("comment", text)
	p.tap("Send")
	p.waitForText(text)
}

// writeDemoPhotos writes the first n photos of the demo album to files and returns their paths.
func writeDemoPhotos(t testing.TB, n int) (paths []string) {
	dir := t.TempDir()
	for _, p := range poster.SampleAlbum(time.Now())[:n] {
		paths = append(paths, filepath.Join(dir, p.FileName()))
		if err := os.WriteFile(paths[len(paths)-1], p.JPEG(), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return paths
}

// setUpTwoHouseCircle has Anna and Ben set up a circle of two houses on their phones. If noJS is
// true, their browsers run no JavaScript.
func setUpTwoHouseCircle(t testing.TB, noJS bool) (anna, ben *phoneBrowser, mill, oak *testBox) {
	dir := t.TempDir()
	mill, oak = newTestBox(t, dir, "mill"), newTestBox(t, dir, "oak")
	anna, ben = newPhoneBrowser(t, "Anna", mill.HTTPAddr), newPhoneBrowser(t, "Ben", oak.HTTPAddr)
	for _, p := range []*phoneBrowser{anna, ben} {
		for page := range strings.FieldsSeq("hello claim home-alone invite-box ticket join joining ticket-asked joined home login") {
			p.checkedPages[page] = true // skip the layout and accessibility checks; TestFirstHour_SetupSharingAndHouseLoss runs them
		}
		if noJS {
			p.disableJavaScript()
		}
	}
	anna.createCircle(mill)
	anna.pairWithFriend(ben, oak)
	return anna, ben, mill, oak
}
