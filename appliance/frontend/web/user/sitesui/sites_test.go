//go:build !race || long

package sitesui_test

import (
	"bytes"
	"image/jpeg"
	"net/http"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/organizer"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/media/heif/heiftest"
	"redhen/appliance/media/phototest"
	"redhen/provision/ident"
)

// TestSites_FullLifecycle checks many behaviours in one test environment, because starting boxes
// that run the full software is expensive. Each step continues from the state that the previous
// step left.
func TestSites_FullLifecycle(t *testing.T) {
	runInTestEnv(t, func(c testEnv) {
		for _, step := range []func(testEnv){
			checkStarterIsPublishedImmediately, checkAudiencesAreEnforced, checkPublishAndUndo, checkUnsavedTextIsPreserved, checkImageMetadataIsStripped, checkAddAndRemovePages,
			checkInvitationAsksForDetails, checkInvitationIsEditedWithFields, checkPhotoIsPickedWithoutLocation, checkOnlyOneUndoIsOffered, checkFileEncodingIsPreserved, checkPreviewIsInert, checkAppLinksBack,
			checkUploadsArePublished, checkUploadShowsWarnings, checkDraftPageCanBeMadeVisible, checkSourceFolderStaysPrivate, checkCalendarFoldersAreProtected, checkKeeperDisablesSite, checkDeleteAndRestoreSite, checkOrphanedSiteTransfer, checkFirstSaveCopiesNothing, checkPartitionedBoxExplainsLimits,
		} {
			step(c)
			c.waitForReplication()
		}
	})
}

const (
	eggsOverviewPath  = "/site/eggs-b-more-b"
	eggsVisitorPath   = "/~eggs-b-more-b/"
	eggsFrontEditPath = eggsOverviewPath + "/edit?file=index.md&source"
)

func checkStarterIsPublishedImmediately(c testEnv) {
	c.ada.get("/sites").assertContains("New website")
	key := c.ada.get("/sites/new").hiddenFieldValue("key")
	c.ada.postForm("/sites/new", "key", key, "title", " ", "starter", "empty").assertContains("Enter a name")
	for range 2 {
		if p := c.ada.postForm("/sites/new", "key", key, "title", "Eggs <b>&more</b>", "starter", "empty").assertContains("Website created.", "Visible to your circle.", "Make public").assertOmits("is live", "<b>", `value="undo"`); p.FinalPath != eggsOverviewPath {
			c.t.Fatalf("the site is at %s", p.FinalPath)
		}
	}
	c.waitForReplication()
	c.bert.get("/").assertContains("Websites in your circle", "Eggs <b>&more</b>")
	c.bert.get("/files/bert?q=egg").assertContains("Eggs <b>")
	c.bert.get("/sites?q=hens").assertOmits("Eggs")
	if p := c.bert.get(eggsOverviewPath).assertContains("Eggs"); !strings.HasPrefix(p.FinalPath, eggsVisitorPath) {
		c.t.Errorf("who does not make it is led to %s", p.FinalPath)
	}
	for _, path := range []string{eggsFrontEditPath, eggsOverviewPath + "/more", eggsOverviewPath + "/who", eggsOverviewPath + "/pages", "/files/eggs-b-more-b", "/zip/eggs-b-more-b/"} {
		if p := c.bert.get(path); p.StatusCode != http.StatusNotFound {
			c.t.Errorf("who does not make it gets %d at %s", p.StatusCode, path)
		}
	}
	c.WaitUntil("three houses are told of", time.Minute, func() bool {
		return strings.Contains(c.ada.get(eggsOverviewPath).visibleText(), "Backed up in 3 houses:")
	})
}

func checkAudiencesAreEnforced(c testEnv) {
	anonymous := c.browserAt(1, "")
	setAudience := func(audience string) testResponse {
		defer c.waitForReplication()
		return c.ada.postForm(eggsOverviewPath+"/who", "for", audience)
	}
	anonymous.get(eggsVisitorPath).assertOmits("Eggs")
	c.ada.get(eggsOverviewPath).assertContains("anyone can see the website without logging in", "only available on the Wi-Fi", "Set up remote access")
	setAudience("all").assertContains("Visible to everyone.", "only available on the Wi-Fi")
	anonymous.get(eggsVisitorPath).assertContains("Eggs")

	audience := setAudience("link")
	link := audience.mustMatch(`class="mono">http://localhost([^<]*)`)
	anonymous.get(eggsVisitorPath).assertOmits("Eggs")
	anonymous.get(link).assertContains("Eggs")
	next := c.ada.postForm(eggsOverviewPath+"/link", "seen", audience.hiddenFieldValue("seen")).mustMatch(`class="mono">http://localhost([^<]*)`)
	c.ada.postForm(eggsOverviewPath+"/link", "seen", audience.hiddenFieldValue("seen"))
	c.waitForReplication()
	anonymous.get(link).assertOmits("Eggs")
	anonymous.get(next).assertContains("Eggs")

	setAudience("makers").assertContains("Visible to editors only.")
	for _, path := range []string{"/", "/sites", "/files/bert?q=egg", "/box/sites", eggsOverviewPath} {
		c.bert.get(path).assertOmits("Eggs")
	}
	setAudience("circle")
}

// savePage opens the edit form at editURL and saves text, as a user would.
func (u testUser) savePage(editURL, text string, settingsPath ...string) testResponse {
	u.t.Helper()
	return u.postMultipart(editURL, append([]string{"base", u.get(editURL).hiddenFieldValue("base"), "text", text}, settingsPath...)...)
}

func checkPublishAndUndo(c testEnv) {
	c.ada.savePage(eggsFrontEditPath, c.ada.get(eggsFrontEditPath).textareaContent()).assertOmits("There are unpublished changes")
	c.ada.savePage(eggsFrontEditPath, "# Eggs\r\n\r\nbrown", "what", "look").assertContains("brown", "This is a draft.")
	c.ada.get(eggsOverviewPath).assertContains("There are unpublished changes")
	c.bert.get(eggsVisitorPath).assertOmits("brown")
	c.ada.postForm(eggsOverviewPath, "what", "publish")
	undoToken := c.ada.postForm(eggsOverviewPath, "what", "publish").assertContains("Website published.").hiddenFieldValue("seen")
	c.waitForReplication()
	c.bert.get(eggsVisitorPath).assertContains("brown").assertOmits("/site/")
	if trashed, _, err := c.siteFS("eggs-b-more-b").ListTrash(c.t.Context(), "", 10); len(trashed) > 0 || err != nil {
		c.t.Errorf("among the removed: %+v, %v", trashed, err)
	}
	for range 2 {
		c.ada.postForm(eggsOverviewPath, "what", "undo", "seen", undoToken).assertContains("Previous version restored", "is now the draft").assertOmits(`value="undo"`)
		c.ada.get(eggsVisitorPath).assertOmits("brown")
	}
	c.ada.savePage(eggsFrontEditPath, c.ada.get(eggsFrontEditPath).textareaContent()+" and speckled")
	undoToken = c.ada.postForm(eggsOverviewPath, "what", "publish").hiddenFieldValue("seen")
	c.ada.get(eggsVisitorPath).assertContains("brown and speckled")
	c.ada.postForm(eggsOverviewPath, "what", "undo", "seen", undoToken)
	undoToken = c.ada.postForm(eggsOverviewPath, "what", "discard").hiddenFieldValue("seen")
	undoToken = c.ada.postForm(eggsOverviewPath, "what", "undo", "seen", undoToken).assertOmits("There are unpublished changes").hiddenFieldValue("seen")
	c.ada.get(eggsVisitorPath).assertContains("speckled")
	c.ada.postForm(eggsOverviewPath, "what", "undo", "seen", undoToken).assertOmits("There are unpublished changes")
	c.ada.savePage(eggsFrontEditPath, "white")
	c.ada.postForm(eggsOverviewPath, "what", "discard").assertContains("Draft discarded.")
	c.ada.get(eggsFrontEditPath).assertOmits("white")
}

// siteFS returns Ada's view of the files of one of her sites.
func (e testEnv) siteFS(name string) *space.FS {
	e.t.Helper()
	fs, err := e.ada.TargetBox.Sites().EditorView(ident.AccountID(e.ada.accountID), name)
	if err != nil {
		e.t.Fatal(err)
	}
	return fs
}

func checkUnsavedTextIsPreserved(c testEnv) {
	c.ada.postForm(eggsOverviewPath+"/more", "what", "add", "who", c.bert.accountID).assertContains("is now an editor")
	c.waitForReplication()
	const adaText = "\n</textarea> of Ada\n"
	assertTextPreserved := func(p testResponse, message string) testResponse {
		c.t.Helper()
		if got := p.assertContains(message).textareaContent(); got != adaText {
			c.t.Fatalf("the editor has %q", got)
		}
		return p
	}
	base := c.ada.get(eggsFrontEditPath).hiddenFieldValue("base")
	c.bert.savePage(eggsFrontEditPath, "of Bert")
	c.waitForReplication()
	conflict := assertTextPreserved(c.ada.postMultipart(eggsFrontEditPath, "base", base, "text", adaText), "someone else has edited this page").assertContains("of Bert")
	assertTextPreserved(c.browserAt(0, "").postMultipart(eggsFrontEditPath, "base", base, "text", adaText), "You’ve been logged out").assertOmits("of Bert", "Eggs")
	assertTextPreserved(c.carl.postMultipart(eggsFrontEditPath, "base", base, "text", adaText), "no longer an editor").assertOmits("of Bert")
	c.ada.get(eggsFrontEditPath).assertContains("of Bert")
	for range 2 {
		c.ada.postMultipart(eggsFrontEditPath, "base", conflict.hiddenFieldValue("base"), "text", adaText).assertContains("Draft saved")
	}
	assertTextPreserved(c.ada.get(eggsFrontEditPath), "Home page")
	long := strings.Repeat("egg ", 260_000)
	if p := c.ada.savePage(eggsFrontEditPath, long); !strings.Contains(p.Body, "is over 1.0 MB") || !strings.Contains(p.Body, long) {
		c.t.Error("a text that is too long is taken, or cut")
	}
}

func checkImageMetadataIsStripped(c testEnv) {
	photo := string(phototest.Photo{Width: 1800, Height: 60, Orientation: 6, TakenAt: time.Now()}.JPEG())
	base := c.ada.get(eggsFrontEditPath).hiddenFieldValue("base")
	var p testResponse
	for range 2 {
		p = c.ada.postMultipart(eggsFrontEditPath, "base", base, "at", "1", "text", "above\nbelow", "what", "picture", "picture=IMG_1.jpg", photo).assertContains("Image added")
	}
	file := p.mustMatch(`(?s)>\nabove\n\n!\[Image\]\((pictures/\w+\.jpg)\)\n\nbelow\n</textarea>`)
	small := []byte(c.ada.get("/get/eggs-b-more-b/next/" + file).Body)
	if size, err := jpeg.DecodeConfig(bytes.NewReader(small)); err != nil || size.Height != 1600 || bytes.Contains(small, []byte("Exif")) {
		c.t.Errorf("the picture is %d by %d, or has what the camera noted: %v", size.Width, size.Height, err)
	}
	if got := c.ada.savePage(eggsFrontEditPath, "![Painted](picture.svg)\n\nbelow", "picture=IMG_1.jpg", photo).textareaContent(); got != "![Image]("+file+")\n\nbelow\n" {
		c.t.Errorf("the starter's picture stays: %q", got)
	}
	if thumbnail.MayHaveThumbnail("a.heic", 1) { // a build may omit HEIC support
		c.ada.savePage(eggsFrontEditPath, "", "picture=IMG_2.HEIC", string(heiftest.HEICImage{Width: 128, Height: 96}.Bytes())).assertContains("Image added")
	}
	if got := c.ada.savePage(eggsFrontEditPath, "still here", "picture=hen.jpg", "no picture").assertContains("The image can’t be read").textareaContent(); got != "still here" {
		c.t.Errorf("the editor has %q", got)
	}
}

func checkAddAndRemovePages(c testEnv) {
	createPage := func(query string) string {
		p := c.ada.get(eggsOverviewPath + "/edit?source&" + query)
		at := p.mustMatch(`class="editor[^>]* action="([^"]*)"`)
		c.ada.postMultipart(at, "base", p.hiddenFieldValue("base"), "text", p.textareaContent()+"news of today").assertContains("Draft saved")
		return at
	}
	for _, want := range []string{"uber-uns.md", "uber-uns-2.md"} {
		if at := createPage("heading=%C3%9Cber+uns"); !strings.HasSuffix(at, "="+want) {
			c.t.Errorf("a new page is at %s, want %s", at, want)
		}
	}
	createPage("heading=Chicks&news=yes")
	news := "news/" + time.Now().Format(time.DateOnly) + "-chicks"
	removed := c.ada.postForm(eggsOverviewPath+"/pages", "file", news+".md").assertContains("deleted from the draft")
	c.ada.get(eggsOverviewPath+"/pages").assertContains("Home page", "uber-uns-2").assertOmits("chicks")
	for range 2 {
		c.ada.postForm(eggsOverviewPath+"/back", "node", removed.hiddenFieldValue("node"), "draft", removed.hiddenFieldValue("draft")).assertContains(news)
	}
	c.ada.postForm(eggsOverviewPath+"/pages", "file", "uber-uns.md")
	c.ada.postForm(eggsOverviewPath, "what", "publish")
	c.ada.get(eggsVisitorPath + news).assertContains("news of today")
	c.ada.get(eggsVisitorPath + "uber-uns").assertOmits("news of today")
	if p := c.ada.savePage(eggsFrontEditPath, "x").StatusCode; p != http.StatusOK || c.ada.postMultipart(eggsOverviewPath+"/edit?file=../public/index.md", "text", "x").StatusCode != http.StatusBadRequest {
		c.t.Error("a file outside the draft is written")
	}
	c.ada.postForm(eggsOverviewPath, "what", "discard")
}

func checkUploadsArePublished(c testEnv) {
	const choir = "/site/choir"
	c.ada.postMultipart("/sites/drop", "key", "k", "files=", "").assertContains("Choose a folder, ZIP file or app first.")
	c.ada.postMultipart("/sites/drop", "key", "k", "files=Choir.zip", "no zip").assertContains("isn’t a ZIP", "This website is empty.")
	c.ada.postMultipart("/sites/drop", "key", "k", "files=Choir/INDEX.HTM", "\xff\xfes\x00\xe4\x00n\x00g\x00", "files=Choir/sub/a.txt", "alto", "files=Choir/.git/config", "x").assertContains("Your website is live.", ".git")
	c.ada.get("/~choir/sub/a.txt").assertContains("alto")
	if got := c.ada.get(choir + "/edit?file=INDEX.HTM").textareaContent(); got != "säng" {
		c.t.Errorf("a page in UTF-16 is edited as %q", got)
	}
	c.ada.postMultipart(choir+"/drop", "files=v2.zip", makeZip("v2/index.html", "<p>second")).assertContains("Website published.", "Undo")
	body, kind := encodeMultipart("files=v3/index.html", "<p>third", "files=v3/b.html", strings.Repeat("b", 9000))
	for _, cut := range []int{4000, bytes.Index(body, []byte("b.html"))} {
		testResponse{c.ada.Do(http.MethodPost, choir+"/drop", bytes.NewReader(body[:cut]), "Content-Type", kind), c.t}.assertOmits("Website published.")
		c.ada.get("/~choir/").assertContains("second")
	}
	c.ada.postMultipart("/sites/drop", "title", "Choir again", "files=choir.zip", c.ada.get("/zip/choir/").Body).assertContains("Your website is live.")
	c.ada.get("/~choir-again/").assertContains("second")
}

func checkSourceFolderStaysPrivate(c testEnv) {
	userFS, err := c.ada.TargetBox.OpenUserSpace(c.t.Context(), "ada")
	if err == nil {
		_, err = userFS.Mkdir(c.t.Context(), "/Shop", space.WriteOptions{})
	}
	if err != nil {
		c.t.Fatal(err)
	}
	c.ada.get("/sites/new?folder=/Shop").assertContains("This folder has no pages")
	c.ada.TargetBox.MustWrite("ada", "/Shop/index.md", []byte("open"))
	c.ada.get("/sites/new?folder=/Shop").assertOmits("no pages")
	createURL := c.ada.get("/files/ada").mustMatch(`href="(/sites/new\?folder=[^"]*)"`)
	c.ada.postForm("/sites/new", "key", c.ada.get(createURL).hiddenFieldValue("key"), "title", "Shop", "folder", "/Shop").assertContains("Copied from your folder “Shop”")
	c.ada.TargetBox.MustWrite("ada", "/Shop/index.md", []byte("closed"))
	c.ada.get("/~shop/").assertContains("open")
	c.ada.get(createURL).assertContains("“Shop” was created from this folder.")
	c.ada.postForm("/site/shop/more", "what", "add", "who", c.bert.accountID)
	c.waitForReplication()
	c.bert.get("/site/shop").assertOmits("Publish again")
	c.bert.postForm("/site/shop", "what", "again")
	c.ada.get("/~shop/").assertContains("open")
	c.ada.postForm("/site/shop", "what", "again").assertContains("Website published.")
	c.ada.get("/~shop/").assertContains("closed")
	if p := c.ada.postForm("/sites/new", "title", "All", "folder", "/"); p.StatusCode != http.StatusNotFound {
		c.t.Errorf("all of somebody's files become a site: %d", p.StatusCode)
	}
}

func checkKeeperDisablesSite(c testEnv) {
	c.browserAt(2, "bert").postForm("/box/sites", "site", "shop", "what", "off")
	c.carl.get("/~shop/").assertContains("closed")
	for range 2 {
		c.carl.postForm("/box/sites", "site", "shop", "what", "off").assertContains("“Shop” is turned off on your box")
	}
	c.waitForReplication()
	c.carl.get("/~shop/").assertOmits("closed")
	c.bert.get("/~shop/").assertContains("closed")
	c.ada.get("/site/shop").assertContains("This website is turned off at", "carl street")
	c.carl.postForm("/box/sites", "site", "shop", "what", "on")
	c.carl.get("/~shop/").assertContains("closed")
}

func checkDeleteAndRestoreSite(c testEnv) {
	const settingsPath = "/site/shop/more"
	c.ada.postForm(settingsPath, "what", "rename", "title", "Farm shop").assertContains("Farm shop")
	c.ada.postForm(settingsPath, "what", "domain", "domain", "www.eggs.example").assertContains("Custom domains need remote access")
	for range 2 {
		c.ada.postForm(settingsPath, "what", "end").assertContains("“Farm shop” deleted.", "Can be restored until")
	}
	c.ada.get("/~shop/").assertOmits("closed")
	for range 2 {
		c.ada.postForm("/sites/back", "site", "shop").assertContains("“Farm shop” restored.")
	}
	c.ada.postForm(settingsPath, "what", "leave").assertContains("You left “")
	c.waitForReplication()
	c.bert.postForm(settingsPath, "what", "leave").assertContains("You’re the only editor.")
	c.bert.postForm(eggsOverviewPath+"/more", "what", "out", "who", c.ada.accountID)
	c.ada.postForm(eggsOverviewPath+"/more", "what", "out", "who", c.bert.accountID).assertContains("no longer an editor")
}

func checkOrphanedSiteTransfer(c testEnv) {
	c.ada.TargetBox.AddAccount("dora")
	dora := c.browserAt(0, "dora")
	dora.postMultipart("/sites/drop", "files=Dances/index.md", "waltz").assertContains("Your website is live.")
	c.ada.get("/circle/end?who=dora").assertContains("Websites stay online.", "choose a new editor for “Dances”")
	dora.postForm("/sites/left", "site", "dances", "heir", dora.accountID).assertContains("Ask a keeper")
	c.ada.postForm("/circle/end", "who", "dora", "login-name", "dora", "password", appliancetest.PasswordFor("ada")).assertContains("account is closed")
	c.waitForReplication()
	c.bert.get("/").assertContains("1 website has no editor")
	c.bert.get("/~dances/").assertContains("waltz")
	c.bert.postForm("/sites/left", "site", "dances", "what", "give", "heir", c.carl.accountID).assertContains("“Dances” transferred to")
	c.waitForReplication()
	c.ada.postForm("/sites/left", "site", "dances", "what", "end").assertContains("already been resolved")
	c.carl.get("/site/dances").assertContains("Edit")
	c.bert.get("/").assertOmits("no editor")
}

func checkPartitionedBoxExplainsLimits(c testEnv) {
	c.WaitForReplication(3, 5*time.Minute)
	c.bert.TargetBox.Stop()
	c.carl.TargetBox.Stop()
	c.WaitUntil("the house is alone", 2*time.Minute, c.ada.TargetBox.RaftNode().Partitioned)
	const partitionMessage = "Too few houses are online"
	c.ada.savePage(eggsFrontEditPath, "alone").assertContains("Draft saved", "Stored in 1 house", partitionMessage)
	c.ada.postForm(eggsOverviewPath, "what", "publish").assertContains("You can’t publish while the other houses are offline", "There are unpublished changes")
	c.ada.postForm(eggsOverviewPath+"/who", "for", "all").assertContains("This action isn’t available right now.", partitionMessage)
	c.ada.postForm("/sites/new", "title", "Hens", "starter", "empty").assertContains(partitionMessage).mustMatch(`name="title" value="(Hens)"`)
	c.ada.get(eggsVisitorPath).assertContains("still here")
}

func checkUploadShowsWarnings(c testEnv) {
	p := c.ada.postMultipart("/sites/drop", "title", "Blog", "key", c.ada.get("/sites/new").hiddenFieldValue("key"), "files=blog.zip", makeZip(
		"index.html", "Home", "app.js", "localStorage.clear()", "soon.md", "---\ndraft: true\n---\nSurprise", "_config.yml", "a: b", "_a.txt", "Underscore"))
	p.assertContains("marked as drafts: “soon.md”", "hidden from visitors: “_a.txt”", "/~blog/", "“app.js”", "own address")
	c.ada.get("/~blog/soon").assertContains("Page not found")
	c.ada.get("/~blog/=draft/soon").assertContains("Surprise")
	c.ada.postForm("/site/blog", "what", "underscore", "version", p.hiddenFieldValue("version")).assertOmits("_a.txt")
	c.ada.get("/~blog/_a.txt").assertContains("Underscore")
	c.ada.postForm("/site/blog/more", "what", "end")
}

func checkCalendarFoldersAreProtected(c testEnv) {
	for folder, link := range map[string]string{"Calendars": `href="/calendar">Open Calendar`, "Contacts": `href="/contacts">Open Contacts`} {
		folderPath, publishLink := "/files/ada/"+folder, "/sites/new?folder=%2F"+folder
		c.ada.postForm("/files/ada?do=mkdir", "folder", folder)
		c.ada.get(folderPath).assertContains("Publish as website") // an empty folder is an ordinary one
		c.ada.postForm(folderPath+"?do=mkdir", "folder", organizer.DefaultCollectionName)
		for _, listing := range []string{"/files/ada", folderPath, folderPath + "/" + organizer.DefaultCollectionName} {
			c.ada.get(listing).assertOmits(publishLink)
		}
		p := c.ada.postForm(folderPath + "?do=remove").assertContains("all your devices")
		p.mustMatch(`(?s)<h1>(Can’t delete this here)</h1>.*` + link)
		if p.StatusCode != http.StatusForbidden {
			c.t.Errorf("deleting %s has status %d", folder, p.StatusCode)
		}
	}
}
