//go:build night

package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// newSiteOwner is like newGridOwner, and also creates the website at siteAdminPath from a template.
func newSiteOwner(t *testing.T) (*phoneBrowser, *testBox) {
	p, box := newGridOwner(t)
	p.navigate(box.URL() + "/sites/new")
	p.runActions("type the name", chromedp.SendKeys("#f-title", siteTitle))
	p.tap("Single page")
	p.tap("Create website")
	p.waitForText("Website created.")
	return p, box
}

func TestSiteEditor_ContinuesAtCursorAfterDialog(t *testing.T) {
	const content = `[...document.querySelectorAll(".formatted > *")].map((p) => p.querySelector("img")?.title ?? p.textContent).filter(Boolean)`
	p, box := newSiteOwner(t)
	p.navigate(box.URL() + siteAdminPath + "/edit?file=index.md")
	p.replacePageText("Hello")
	openPictureDialog := func(caption string) {
		p.runActions("open the dialog and type a caption",
			chromedp.Click("[data-format=picture]", chromedp.NodeVisible),
			chromedp.Click("#f-caption", chromedp.NodeVisible),
			chromedp.KeyEvent(caption))
	}

	openPictureDialog("unused")
	p.runActions("cancel and type", chromedp.Click("#picture-dialog [name=cancel]", chromedp.NodeVisible), chromedp.KeyEvent(" all"))
	openPictureDialog("unused")
	p.runActions("press Escape and type", chromedp.KeyEvent(kb.Escape), chromedp.KeyEvent(" hens"))
	want := "Hello all hens"
	p.waitForJSValue(content, want)

	for i, photo := range writeDistinctPhotos(t, 3) {
		caption := fmt.Sprint("picture ", i)
		openPictureDialog(caption)
		p.runActions("choose a picture", chromedp.SetUploadFiles("#picture-dialog [name=picture]", []string{photo}, chromedp.NodeReady))
		want += "," + caption
		p.waitForJSValue(content, want)
	}
	p.runActions("type below the pictures", chromedp.KeyEvent("Bye"))
	p.waitForJSValue(content, want+",Bye")

	p.tap("Edit as Markdown")
	p.waitForJSValue(`document.querySelector("[name=text]").value.split("\n\n").slice(-5).map((line) => line.match(/"(.*)"/)?.[1] ?? line.trim())`, want+",Bye")
}

func TestSiteEditor_ReplacesIllustrationUnlessLineIsEmpty(t *testing.T) {
	const images = `[...document.querySelectorAll(".formatted img")].map((image) => image.dataset.to.endsWith(".svg") ? "illustration" : "photo")`
	p, box := newSiteOwner(t)
	p.navigate(box.URL() + siteAdminPath + "/edit?file=index.md")
	photos := writeDistinctPhotos(t, 2)
	addPicture := func(photo string) {
		p.runActions("add a picture",
			chromedp.Click("[data-format=picture]", chromedp.NodeVisible),
			chromedp.SetUploadFiles("#picture-dialog [name=picture]", []string{photo}, chromedp.NodeReady))
	}

	evalJS[bool](p, `(area => (area.focus(), getSelection().collapse(area.lastElementChild, 0), true))(document.querySelector(".formatted"))`)
	addPicture(photos[0])
	p.waitForJSValue(images, "illustration,photo")

	p.runActions("type below the picture", chromedp.KeyEvent("Hello"))
	addPicture(photos[1])
	p.waitForJSValue(images, "photo,photo")
	p.runActions("continue typing", chromedp.KeyEvent(" hens"))
	p.waitForJSValue(`document.querySelector(".formatted").textContent.trim()`, "Hello hens")
}

func TestSiteEditor_UpdatesLinkThatShowsItsAddress(t *testing.T) {
	const link = `(a => a.textContent + " " + a.dataset.to)(document.querySelector(".formatted a"))`
	p, box := newSiteOwner(t)
	p.navigate(box.URL() + siteAdminPath + "/edit?file=index.md")
	p.replacePageText("See ")
	submitLink := func(opener, field, text string) {
		p.runActions("open the dialog", chromedp.Click(opener, chromedp.NodeVisible))
		p.fillFields(field, text+"\r")
	}

	submitLink("[data-format=link]", "address", "example.org")
	submitLink(".formatted a", "address", "example.com/walks")
	p.waitForJSValue(link, "example.com/walks https://example.com/walks")
	submitLink(".formatted a", "label", "Walks")
	submitLink(".formatted a", "address", "example.net")
	p.waitForJSValue(link, "Walks https://example.net")
}
