//go:build !race || long

package websites_test

import (
	"encoding/json"
	"fmt"
	"image/jpeg"
	"net/http"
	"strings"
	"time"

	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/media/phototest"
)

const (
	partyOverviewPath = "/site/party"
	partyEditPath     = partyOverviewPath + "/edit?file=index.md"
)

// postFields submits the edit form that was opened as form, with some changed fields.
func (u testUser) postFields(to string, form pagetest.Response, changes ...string) pagetest.Response {
	u.t.Helper()
	return u.PostMultipart(to, append([]string{"base", form.Field("base"), "original", form.Field("original")}, changes...)...)
}

// formattedText returns the HTML of the editing area.
func formattedText(r pagetest.Response) string {
	return pagetest.Between(r.Body, `aria-labelledby="text-label" dir="auto">`, "</div>")
}

func jsonField(r pagetest.Response, name string) string {
	var fields map[string]string
	if err := json.Unmarshal([]byte(r.Body), &fields); err != nil {
		panic(fmt.Sprint(err, r))
	}
	return fields[name]
}

func checkInvitationAsksForDetails(c testEnv) {
	form := c.ada.Get("/sites/new?title=Party&starter=invitation").WantText("Date", "Location", "@site-template.ask.replies", "@sites.create")
	create := func(answers ...string) pagetest.Response {
		return c.ada.PostForm("/sites/new", append([]string{"key", form.Field("key"), "title", form.Field("title"), "starter", "invitation", "place", "Our garden"}, answers...)...)
	}
	create("email", "ada@", "date", "2027-02-30", "time", "25:00").WantText("@site-template.wrong.email", "Enter a date", "Enter a time").Matches(`value="(Our garden)"`)
	c.ada.Get("/sites").WantNo("Party")
	for range 2 {
		if p := create("email", "ada@hens.example", "date", "2027-06-12", "time", "15:00", "message", "Bring <cake>"); p.FinalPath != partyOverviewPath {
			c.t.Fatalf("the site is at %s", p.FinalPath)
		}
	}
	c.ada.Get("/~party/").WantText("Where Our garden", "Bring <cake>").WantNo("@site-template.ask.deadline").Matches(`(?s)<strong>(Saturday, 12 June 2027, 15:00)</strong>.*href="mailto:ada@hens.example\?subject=Yes"`)
}

func checkPhotoIsPickedWithoutLocation(c testEnv) {
	const pickerPath, uploadPath = partyOverviewPath + "/photos?file=index.md", partyOverviewPath + "/picture?file=index.md"
	c.ada.Get(pickerPath).WantText("@editor.photos.none")
	c.ada.TargetBox.MustWrite("ada", "/hen #1.jpg", phototest.Photo{Latitude: 48.85, Longitude: 2.35, Make: "Henoflex", TakenAt: time.Now()}.JPEG())
	c.ada.TargetBox.MustWrite("ada", "/notes.txt", []byte("private"))
	c.bert.TargetBox.MustWrite("bert", "/bert.jpg", phototest.Photo{ColourSeed: 1}.JPEG())
	c.waitForReplication()
	picker := c.ada.postFields(partyEditPath, c.ada.Get(partyEditPath), "body", "Typed before", "what", "photos").WantNo("bert.jpg", "notes.txt")
	photo := picker.Field("photo")
	c.ada.Get(picker.Matches(`src="(/print/[^"]*)"`)[0]).WantStatus(http.StatusOK)
	picked := c.ada.PostMultipart(uploadPath, "photo", photo)
	if _, err := jpeg.DecodeConfig(strings.NewReader(c.ada.Get(jsonField(picked, "src")).WantNo("Exif", "Henoflex").Body)); err != nil {
		c.t.Errorf("the copy is not a JPEG: %v", err)
	}
	for range 2 {
		if text := c.ada.PostForm(pickerPath, "photo", photo).WantText("Image added").Field("original"); !strings.Contains(text, "Typed before") || strings.Count(text, jsonField(picked, "to")) != 1 {
			c.t.Errorf("the page is %q", text)
		}
	}
	for _, path := range []string{"", "/", "/notes.txt", "/bert.jpg", "../bert/bert.jpg"} {
		if p := c.ada.PostMultipart(uploadPath, "photo", path); jsonField(p, "error") == "" {
			c.t.Errorf("%q is accepted as a photo: %s", path, p.Body)
		}
	}
	for _, from := range []string{"-1", "x", "9999"} {
		c.ada.Get(pickerPath + "&from=" + from).WantText("@editor.photos")
	}
	c.bert.Get(pickerPath).WantStatus(http.StatusNotFound)
}

func checkOnlyOneUndoIsOffered(c testEnv) {
	c.ada.Get(partyOverviewPath).WantText("@sites.restore.previous").WantNo("@undo")
	c.ada.PostForm(partyOverviewPath+"/who", "for", "all").WantText("Undo").WantNo("@sites.restore.previous")
	c.ada.PostForm(partyOverviewPath+"/who", "for", "circle")
}

func checkInvitationIsEditedWithFields(c testEnv) {
	form := c.ada.Get(partyEditPath).WantText("Title", "Colour", "Where", "@sites.save.draft", "@sites.publish.hint")
	form.Matches(`value="(purple)" checked`)
	c.ada.postFields(partyEditPath, form, "title", "Party", "colour", "purple", "formatted", formattedText(form)).WantNo(`value="publish"`)

	uploadPath := partyOverviewPath + "/picture?file=index.md"
	if p := c.ada.PostMultipart(uploadPath, "picture=hen.jpg", "no picture"); jsonField(p, "error") == "" {
		c.t.Errorf("a file that is not an image is accepted: %s", p.Body)
	}
	uploaded := c.ada.PostMultipart(uploadPath, "picture=hen.jpg", string(phototest.Photo{Width: 80, Height: 60}.JPEG()))
	c.ada.Get(jsonField(uploaded, "src")).WantStatus(http.StatusOK)
	edited := strings.NewReplacer(`data-to="picture.svg"`, `data-to="`+jsonField(uploaded, "to")+`"`, "Our garden", "1. Mill Lane", "Bring", "2*3*4 eggs").Replace(formattedText(form))
	changes := []string{"title", "Ada is *40*", "colour", "green", "formatted", edited}
	for _, p := range []pagetest.Response{c.browserAt(0, "").postFields(partyEditPath, form, changes...), c.ada.postFields(partyEditPath, form, append(changes, "what", "fields")...)} {
		if p.Field("title") != "Ada is *40*" || !strings.Contains(formattedText(p), "2*3*4 eggs") {
			c.t.Errorf("the form loses unsaved changes: %s", formattedText(p))
		}
	}
	c.ada.postFields(partyEditPath, form, append(changes, "date", "0027-06-12", "what", "publish")...).WantText("@site-template.wrong.date").WantHTML("Ada is *40*")
	c.ada.postFields(partyEditPath, form, "date", "12. 6. 2027", "what", "source").WantHTML(": 2027-06-12")
	c.ada.Get(partyEditPath).WantNo("Ada is")
	c.ada.postFields(partyEditPath, form, append(changes, "what", "publish")...).WantText("@sites.published")
	c.ada.Get("/~party/").WantText("Ada is *40*", "Where 1. Mill Lane", "2*3*4 eggs").WantNo("picture.svg").Matches(`<html[^>]* class="(green)"`)

	conflict := c.ada.postFields(partyEditPath, form, "detail-0", "The barn").WantText("@sites.clash", "The barn", "2\\*3")
	c.ada.postFields(partyEditPath, conflict, "what", "look").WantText("Where The barn")
}

func checkFileEncodingIsPreserved(c testEnv) {
	const source = "\ufeff---\r\n# Notiz\r\nFarbe: lila\r\nGast: Bert\r\n---\r\n#   Fest\r\n\r\n* *eins*\r\n\r\nzwei"
	c.ada.PostForm(partyOverviewPath, "what", "discard")
	c.ada.PostMultipart(partyOverviewPath+"/drop", "files=v/index.md", source, "files=v/style.css", "p {}", "files=v/a.js", "run()", "files=v/a.html", "<script></script>", "files=v/a.svg", "<svg/>")
	form := c.ada.Get(partyEditPath)
	c.ada.postFields(partyEditPath, form, "title", "Fest", "colour", "purple", "body", "* *eins*\r\n\r\nzwei", "what", "publish")
	if got := c.ada.Get("/get/party/public/index.md").Body; got != source {
		c.t.Errorf("an unchanged page is saved as %q", got)
	}
	c.ada.postFields(partyEditPath, form, "colour", "blue", "formatted", strings.Replace(formattedText(form), "zwei", "drei", 1))
	if got, want := c.ada.Get("/get/party/next/index.md").Body, strings.NewReplacer("lila", "blau", "zwei", "drei\r\n").Replace(source); got != want {
		c.t.Errorf("a changed page is saved as %q, want %q", got, want)
	}
}

func checkPreviewIsInert(c testEnv) {
	const previewPath, assets = partyOverviewPath + "/preview?file=", partyOverviewPath + "/asset/"
	form := c.ada.Get(partyEditPath)
	form.Matches(`<iframe[^>]* sandbox="(allow-same-origin)"`)
	preview := c.ada.postFields(previewPath+"index.md", form, "title", "Unsaved", "colour", "teal", "body", "<script>run()</script>\n\n![](a.svg)")
	preview.Body = jsonField(preview, "page")
	preview.WantText("Unsaved").WantNo("script").Matches(`(?s)class="teal".*href="(` + assets + `style.css)".*src="` + assets + `a.svg"`)
	c.ada.Get(partyEditPath).WantNo("Unsaved")
	if p := c.ada.PostMultipart(previewPath+"a.html", "text", "<script></script>"); p.StatusCode == http.StatusOK {
		c.t.Error("an HTML page has a live preview")
	}
	for name, want := range map[string]int{"style.css": http.StatusOK, "_style.css": http.StatusOK, "a.svg": http.StatusOK, "a.js": http.StatusNotFound, "a.html": http.StatusNotFound, "a": http.StatusNotFound} {
		if p := c.ada.Get(assets + name); p.StatusCode != want || !strings.HasSuffix(p.Header.Get("Content-Security-Policy"), "sandbox") {
			c.t.Errorf("%s has status %d and headers %v", name, p.StatusCode, p.Header)
		}
	}
	c.waitForReplication()
	for _, p := range []pagetest.Response{c.bert.Get(assets + "a.svg"), c.bert.postFields(previewPath+"index.md", form), c.bert.PostMultipart(partyOverviewPath + "/picture?file=index.md")} {
		if p.StatusCode != http.StatusNotFound {
			c.t.Errorf("a user who is not an editor gets %d at %s", p.StatusCode, p.FinalPath)
		}
	}
}

func checkAppLinksBack(c testEnv) {
	c.ada.PostForm(partyOverviewPath+"/who", "for", "all")
	c.ada.Get(c.ada.Get("/~party/=/").FinalPath + "webxdc.js").Matches(`"home":"(http://localhost/sites)"`)
	c.browserAt(0, "").Get("/~party/webxdc.js").WantNo("/sites")
	c.ada.PostForm(partyOverviewPath+"/more", "what", "end")
}

func checkDraftPageCanBeMadeVisible(c testEnv) {
	const editPath, button, label = "/site/diary/edit?file=", "@sites.marked.publish", "Draft (hidden)"
	c.ada.PostMultipart("/sites/drop", "title", "Diary", "key", c.ada.Get("/sites/new").Field("key"), "files=diary.zip", makeZip(
		"index.md", "Home", "yaml.md", "---\ndraft: true\n---\nSurprise", "toml.md", "+++\r\ntitle = 'Soon'\r\ndraft = true\r\n+++\r\nSurprise",
		"twice.md", "---\ndraft: true\npublished: false\n---\nSurprise"))
	c.ada.Get(editPath+"index.md").WantNo("@site-page.draft", "@sites.marked", "@sites.marked.hint")
	c.ada.Get(editPath + "twice.md").WantText("@sites.marked.remove").WantNo(button)
	for i, name := range []string{"yaml", "toml"} {
		if got := strings.Count(c.ada.Get("/site/diary/pages").Body, label); got != 3-i {
			c.t.Errorf("%d pages are labelled as drafts, want %d", got, 3-i)
		}
		to := editPath + name + ".md"
		form := c.ada.Get(to).WantText("marked as a draft", button).WantNo("@sites.publish.hint")
		c.ada.postFields(to, form, "what", "look").WantText("Surprise")
		c.ada.postFields(to, form, "what", "publish").WantText("@sites.check.drafts")
		c.ada.Get("/~diary/" + name).WantText("Page not found")
		c.ada.postFields(to, form, "body", "Surprise party", "what", "unmark").WantText("@sites.published")
		c.ada.Get("/~diary/"+name).WantText("Surprise party").WantNo("<hr", "+++")
	}
	c.ada.PostForm("/site/diary/more", "what", "end")
}
