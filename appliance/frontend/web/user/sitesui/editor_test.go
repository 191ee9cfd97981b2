//go:build !race || long

package sitesui_test

import (
	"encoding/json"
	"image/jpeg"
	"net/http"
	"strings"
	"time"

	"redhen/appliance/media/phototest"
)

const (
	partyOverviewPath = "/site/party"
	partyEditPath     = partyOverviewPath + "/edit?file=index.md"
)

// postFields submits the edit form that was opened as form, with some changed fields.
func (u testUser) postFields(to string, form testResponse, changes ...string) testResponse {
	u.t.Helper()
	return u.postMultipart(to, append([]string{"base", form.hiddenFieldValue("base"), "original", form.hiddenFieldValue("original")}, changes...)...)
}

// formattedText returns the HTML of the editing area.
func (r testResponse) formattedText() string {
	_, rest, _ := strings.Cut(r.Body, `aria-labelledby="text-label" dir="auto">`)
	formatted, _, _ := strings.Cut(rest, "</div>")
	return formatted
}

func (r testResponse) jsonField(name string) string {
	r.t.Helper()
	var fields map[string]string
	if err := json.Unmarshal([]byte(r.Body), &fields); err != nil {
		r.t.Fatalf("%s (%d): %v\n%.1500s", r.FinalPath, r.StatusCode, err, r.visibleText())
	}
	return fields[name]
}

func checkInvitationAsksForDetails(c testEnv) {
	form := c.ada.get("/sites/new?title=Party&starter=invitation").assertContains("Date", "Location", "Email for replies", "Create website")
	create := func(answers ...string) testResponse {
		return c.ada.postForm("/sites/new", append([]string{"key", form.hiddenFieldValue("key"), "title", form.hiddenFieldValue("title"), "starter", "invitation", "place", "Our garden"}, answers...)...)
	}
	create("email", "ada@", "date", "2027-02-30", "time", "25:00").assertContains("complete email address", "Enter a date", "Enter a time").mustMatch(`value="(Our garden)"`)
	c.ada.get("/sites").assertOmits("Party")
	for range 2 {
		if p := create("email", "ada@hens.example", "date", "2027-06-12", "time", "15:00", "message", "Bring <cake>"); p.FinalPath != partyOverviewPath {
			c.t.Fatalf("the site is at %s", p.FinalPath)
		}
	}
	c.ada.get("/~party/").assertContains("Where Our garden", "Bring <cake>").assertOmits("Reply by").mustMatch(`(?s)<strong>(Saturday, 12 June 2027, 15:00)</strong>.*href="mailto:ada@hens.example\?subject=Yes"`)
}

func checkPhotoIsPickedWithoutLocation(c testEnv) {
	const pickerPath, uploadPath = partyOverviewPath + "/photos?file=index.md", partyOverviewPath + "/picture?file=index.md"
	c.ada.get(pickerPath).assertContains("no photos to choose from")
	c.ada.TargetBox.MustWrite("ada", "/hen #1.jpg", phototest.Photo{Latitude: 48.85, Longitude: 2.35, Make: "Henoflex", TakenAt: time.Now()}.JPEG())
	c.ada.TargetBox.MustWrite("ada", "/notes.txt", []byte("private"))
	c.bert.TargetBox.MustWrite("bert", "/bert.jpg", phototest.Photo{ColourSeed: 1}.JPEG())
	c.waitForReplication()
	picker := c.ada.postFields(partyEditPath, c.ada.get(partyEditPath), "body", "Typed before", "what", "photos").assertOmits("bert.jpg", "notes.txt")
	photo := picker.hiddenFieldValue("photo")
	if p := c.ada.get(picker.mustMatch(`src="(/print/[^"]*)"`)); p.StatusCode != http.StatusOK {
		c.t.Errorf("the thumbnail has status %d", p.StatusCode)
	}
	picked := c.ada.postMultipart(uploadPath, "photo", photo)
	if _, err := jpeg.DecodeConfig(strings.NewReader(c.ada.get(picked.jsonField("src")).assertOmits("Exif", "Henoflex").Body)); err != nil {
		c.t.Errorf("the copy is not a JPEG: %v", err)
	}
	for range 2 {
		if text := c.ada.postForm(pickerPath, "photo", photo).assertContains("Image added").hiddenFieldValue("original"); !strings.Contains(text, "Typed before") || strings.Count(text, picked.jsonField("to")) != 1 {
			c.t.Errorf("the page is %q", text)
		}
	}
	for _, path := range []string{"", "/", "/notes.txt", "/bert.jpg", "../bert/bert.jpg"} {
		if p := c.ada.postMultipart(uploadPath, "photo", path); p.jsonField("error") == "" {
			c.t.Errorf("%q is accepted as a photo: %s", path, p.Body)
		}
	}
	for _, from := range []string{"-1", "x", "9999"} {
		c.ada.get(pickerPath + "&from=" + from).assertContains("Choose from Photos")
	}
	if p := c.bert.get(pickerPath); p.StatusCode != http.StatusNotFound {
		c.t.Errorf("a user who is not an editor gets %d", p.StatusCode)
	}
}

func checkOnlyOneUndoIsOffered(c testEnv) {
	c.ada.get(partyOverviewPath).assertContains("Restore previous version").assertOmits("Undo")
	c.ada.postForm(partyOverviewPath+"/who", "for", "all").assertContains("Undo").assertOmits("Restore previous version")
	c.ada.postForm(partyOverviewPath+"/who", "for", "circle")
}

func checkInvitationIsEditedWithFields(c testEnv) {
	form := c.ada.get(partyEditPath).assertContains("Title", "Colour", "Where", "Save draft", "Only editors can see a draft.")
	form.mustMatch(`value="(purple)" checked`)
	c.ada.postFields(partyEditPath, form, "title", "Party", "colour", "purple", "formatted", form.formattedText()).assertOmits(`value="publish"`)

	uploadPath := partyOverviewPath + "/picture?file=index.md"
	if p := c.ada.postMultipart(uploadPath, "picture=hen.jpg", "no picture"); p.jsonField("error") == "" {
		c.t.Errorf("a file that is not an image is accepted: %s", p.Body)
	}
	uploaded := c.ada.postMultipart(uploadPath, "picture=hen.jpg", string(phototest.Photo{Width: 80, Height: 60}.JPEG()))
	if p := c.ada.get(uploaded.jsonField("src")); p.StatusCode != http.StatusOK {
		c.t.Errorf("the uploaded image has status %d", p.StatusCode)
	}
	edited := strings.NewReplacer(`data-to="picture.svg"`, `data-to="`+uploaded.jsonField("to")+`"`, "Our garden", "1. Mill Lane", "Bring", "2*3*4 eggs").Replace(form.formattedText())
	changes := []string{"title", "Ada is *40*", "colour", "green", "formatted", edited}
	for _, p := range []testResponse{c.browserAt(0, "").postFields(partyEditPath, form, changes...), c.ada.postFields(partyEditPath, form, append(changes, "what", "fields")...)} {
		if p.hiddenFieldValue("title") != "Ada is *40*" || !strings.Contains(p.formattedText(), "2*3*4 eggs") {
			c.t.Errorf("the form loses unsaved changes: %s", p.formattedText())
		}
	}
	c.ada.get(partyEditPath).assertOmits("Ada is")
	c.ada.postFields(partyEditPath, form, append(changes, "what", "publish")...).assertContains("Website published.")
	c.ada.get("/~party/").assertContains("Ada is *40*", "Where 1. Mill Lane", "2*3*4 eggs").assertOmits("picture.svg").mustMatch(`<html[^>]* class="(green)"`)

	conflict := c.ada.postFields(partyEditPath, form, "detail-0", "The barn").assertContains("someone else has edited this page", "The barn", "2\\*3")
	c.ada.postFields(partyEditPath, conflict, "what", "look").assertContains("Where The barn")
}

func checkFileEncodingIsPreserved(c testEnv) {
	const source = "\ufeff---\r\n# Notiz\r\nFarbe: lila\r\nGast: Bert\r\n---\r\n#   Fest\r\n\r\n* *eins*\r\n\r\nzwei"
	c.ada.postForm(partyOverviewPath, "what", "discard")
	c.ada.postMultipart(partyOverviewPath+"/drop", "files=v/index.md", source, "files=v/style.css", "p {}", "files=v/a.js", "run()", "files=v/a.html", "<script></script>", "files=v/a.svg", "<svg/>")
	form := c.ada.get(partyEditPath)
	c.ada.postFields(partyEditPath, form, "title", "Fest", "colour", "purple", "body", "* *eins*\r\n\r\nzwei", "what", "publish")
	if got := c.ada.get("/get/party/public/index.md").Body; got != source {
		c.t.Errorf("an unchanged page is saved as %q", got)
	}
	c.ada.postFields(partyEditPath, form, "colour", "blue", "formatted", strings.Replace(form.formattedText(), "zwei", "drei", 1))
	if got, want := c.ada.get("/get/party/next/index.md").Body, strings.NewReplacer("lila", "blau", "zwei", "drei\r\n").Replace(source); got != want {
		c.t.Errorf("a changed page is saved as %q, want %q", got, want)
	}
}

func checkPreviewIsInert(c testEnv) {
	const previewPath, assets = partyOverviewPath + "/preview?file=", partyOverviewPath + "/asset/"
	form := c.ada.get(partyEditPath)
	form.mustMatch(`<iframe[^>]* sandbox="(allow-same-origin)"`)
	preview := c.ada.postFields(previewPath+"index.md", form, "title", "Unsaved", "colour", "teal", "body", "<script>run()</script>\n\n![](a.svg)")
	preview.Body = preview.jsonField("page")
	preview.assertContains("Unsaved").assertOmits("script").mustMatch(`(?s)class="teal".*href="(` + assets + `style.css)".*src="` + assets + `a.svg"`)
	c.ada.get(partyEditPath).assertOmits("Unsaved")
	if p := c.ada.postMultipart(previewPath+"a.html", "text", "<script></script>"); p.StatusCode == http.StatusOK {
		c.t.Error("an HTML page has a live preview")
	}
	for name, want := range map[string]int{"style.css": http.StatusOK, "_style.css": http.StatusOK, "a.svg": http.StatusOK, "a.js": http.StatusNotFound, "a.html": http.StatusNotFound, "a": http.StatusNotFound} {
		if p := c.ada.get(assets + name); p.StatusCode != want || !strings.HasSuffix(p.Header.Get("Content-Security-Policy"), "sandbox") {
			c.t.Errorf("%s has status %d and headers %v", name, p.StatusCode, p.Header)
		}
	}
	c.waitForReplication()
	for _, p := range []testResponse{c.bert.get(assets + "a.svg"), c.bert.postFields(previewPath+"index.md", form), c.bert.postMultipart(partyOverviewPath + "/picture?file=index.md")} {
		if p.StatusCode != http.StatusNotFound {
			c.t.Errorf("a user who is not an editor gets %d at %s", p.StatusCode, p.FinalPath)
		}
	}
}

func checkAppLinksBack(c testEnv) {
	c.ada.postForm(partyOverviewPath+"/who", "for", "all")
	c.ada.get(c.ada.get("/~party/=/").FinalPath + "webxdc.js").mustMatch(`"home":"(http://localhost/sites)"`)
	c.browserAt(0, "").get("/~party/webxdc.js").assertOmits("/sites")
	c.ada.postForm(partyOverviewPath+"/more", "what", "end")
}

func checkDraftPageCanBeMadeVisible(c testEnv) {
	const editPath, button, label = "/site/diary/edit?file=", "Make visible and publish", "Draft (hidden)"
	c.ada.postMultipart("/sites/drop", "title", "Diary", "key", c.ada.get("/sites/new").hiddenFieldValue("key"), "files=diary.zip", makeZip(
		"index.md", "Home", "yaml.md", "---\ndraft: true\n---\nSurprise", "toml.md", "+++\r\ntitle = 'Soon'\r\ndraft = true\r\n+++\r\nSurprise",
		"twice.md", "---\ndraft: true\npublished: false\n---\nSurprise"))
	c.ada.get(editPath + "index.md").assertOmits("marked as a draft")
	c.ada.get(editPath + "twice.md").assertContains("change every setting").assertOmits(button)
	for i, name := range []string{"yaml", "toml"} {
		if got := strings.Count(c.ada.get("/site/diary/pages").Body, label); got != 3-i {
			c.t.Errorf("%d pages are labelled as drafts, want %d", got, 3-i)
		}
		to := editPath + name + ".md"
		form := c.ada.get(to).assertContains("marked as a draft", button).assertOmits("Visitors see your changes")
		c.ada.postFields(to, form, "what", "look").assertContains("Surprise")
		c.ada.postFields(to, form, "what", "publish").assertContains("marked as drafts")
		c.ada.get("/~diary/" + name).assertContains("Page not found")
		c.ada.postFields(to, form, "body", "Surprise party", "what", "unmark").assertContains("Website published.")
		c.ada.get("/~diary/"+name).assertContains("Surprise party").assertOmits("<hr", "+++")
	}
	c.ada.postForm("/site/diary/more", "what", "end")
}
