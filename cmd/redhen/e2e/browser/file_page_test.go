//go:build e2e

package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

func TestFiles_RenameInDialog(t *testing.T) {
	p, box := newGridOwner(t)
	p.navigate(box.URL() + "/files")
	p.uploadFiles([]string{writeTextFile(t, "eggs.txt", "eggs"), writeTextFile(t, "hens.txt", "hens")})
	p.waitForText("2 files uploaded.")
	const (
		menu       = `li[data-name="hens.txt"] .menu`
		selected   = `(field => field.value.slice(field.selectionStart, field.selectionEnd))(document.querySelector("dialog:modal input:focus"))`
		renameLink = `//li[@data-name="hens.txt"]//a[@data-dialog="rename"]`
	)
	p.tap("Options for hens.txt")
	p.checkPage("file-row-menu")
	p.tapElement("Rename", renameLink)
	p.waitForJSValue(selected, "hens")
	p.checkPage("file-rename")
	p.runActions("press Escape", chromedp.KeyEvent(kb.Escape))
	p.waitForJSCondition("the focus returns to the menu", `document.activeElement.matches('`+menu+`:not([open]) > summary')`)

	p.tap("Options for hens.txt")
	p.tapElement("Rename", renameLink)
	p.runActions("type a name that is taken", chromedp.KeyEvent("eggs"+kb.Enter))
	p.waitForJSCondition("the dialog says why", `Boolean(document.querySelector("dialog:modal .error"))`)
	p.checkPage("file-rename-refused")
	p.fillFields("name", "ducks")
	p.tap("Save")
	p.waitForText("“hens.txt” renamed to “ducks.txt”.")

	p.visitAndCheckPage(box.URL(), "file-text", "/files/anna/ducks.txt", "Version history")
	p.tap("More")
	p.checkPage("file-text-menu")
	p.tap("Move")
	p.tap("New folder")
	p.fillFields("folder", "Pond")
	p.checkPage("move-new-folder")
	p.tap("Create")
	p.waitForText("Pond")
}

const shoppingList = "\ufeff# Saturday\r\nPay with **cash** at the [market](https://market.example).\r\n\r\n" +
	"- [ ] Eggs\r\n- [x] Milk\r\n- [ ] For the cake that we bake for Granny’s birthday on Sunday\r\n  - [ ] Flour\r\n  - [ ] Sugar\r\n\r\n" +
	"## Notes\r\n> Closes at `14:00`\r\n\r\n| Stall | Open |\r\n|-|-|\r\n| Baker | 8–12 |\r\n\r\n" +
	"![Map](https://market.example/map.png) <img src=https://market.example/a.png>\r\n"

func TestMarkdown_ShoppingListOnTwoPhones(t *testing.T) {
	p, box := newGridOwner(t)
	p.navigate(box.URL() + "/files")
	p.uploadFiles([]string{writeTextFile(t, "Shopping.md", shoppingList)})
	p.waitForText("“Shopping.md” uploaded.")
	other := newPhoneBrowser(t, "Anna without scripts", "")
	other.checkedPages["login"] = true
	other.disableJavaScript()
	other.logIn(box, "anna", annaPassword)
	other.navigate(box.URL() + "/files/anna/Shopping.md")

	const checked = `[...document.querySelectorAll("[aria-checked=true]")].map((box) => box.ariaLabel).join()`
	p.visitAndCheckPage(box.URL(), "file-markdown", "/files/anna/Shopping.md", "Saturday")
	if evalJS[bool](p, `window.isSamePage = true, document.images.length > 0`) {
		t.Error("the page has an image from elsewhere")
	}
	tapTask := func(p *phoneBrowser, text string) { p.tapElement(text, `//label/span[.="`+text+`"]`) }
	for _, item := range []string{"Eggs", "Milk", "Flour"} {
		tapTask(p, item)
	}
	p.waitForJSValue(checked, "Eggs,Flour")
	p.waitForJSCondition("the taps are saved", `!document.querySelector("[data-extended]")`)
	tapTask(other, "Sugar")
	p.waitForJSValue(checked+" + window.isSamePage", "Eggs,Flour,Sugartrue")
	want := strings.NewReplacer("[ ] Eggs", "[x] Eggs", "[x] Milk", "[ ] Milk", "[ ] Flour", "[x] Flour", "[ ] Sugar", "[x] Sugar").Replace(shoppingList)
	if got := string(p.download(box, "/get/anna/Shopping.md")); got != want {
		t.Errorf("the file holds %q", got)
	}

	p.navigate(box.URL() + "/files/anna/Shopping.md")
	// Each POST waits until the test calls its element of window.held, with true to let it pass.
	const holdPosts = `window.held = [], window.realFetch ??= fetch.bind(window),
		window.fetch = (url, options) => options?.method !== "POST" ? realFetch(url, options)
			: new Promise((resolve, reject) => held.push((ok) => ok ? resolve(realFetch(url, options)) : reject(new TypeError("offline")))), true`
	evalJS[bool](p, holdPosts)
	tapTask(p, "Milk")
	tapTask(p, "Milk")
	p.press(`a[href^="/edit/"]`) // the page stays, because the taps fail
	evalJS[bool](p, `held[0](false), true`)
	p.waitForJSValue("held.length", "2")
	evalJS[bool](p, `held[1](false), true`)
	p.waitForText("@task.failed")
	p.waitForJSValue(checked, "Eggs,Flour,Sugar")

	// Every tap is sent before the page closes, and a link waits for the responses.
	p.navigate(box.URL() + "/files/anna/Shopping.md")
	evalJS[bool](p, holdPosts)
	for _, item := range []string{"Eggs", "Milk", "Milk"} {
		tapTask(p, item)
	}
	p.waitForJSValue("held.length", "2")
	p.waitForJSValue(`(dispatchEvent(new Event("pagehide")), held.length)`, "3")
	p.press(`a[href^="/edit/"]`)
	evalJS[bool](p, `window.fetch = realFetch, held[0](true), held[1](true), true`)
	p.waitForJSValue(`document.querySelector("#f-text").value.match(/\[x\] \w+/g)`, "[x] Flour,[x] Sugar")

	// The editor's first save succeeds, but its response is lost.
	evalJS[bool](p, `window.realFetch = fetch.bind(window), window.fetch = (...args) => realFetch(...args).then(() => Promise.reject(new TypeError("offline"))),
		document.querySelector("#f-text").value += "Bring bgas\n", true`)
	p.tap("Save")
	p.waitForJSValue(`document.querySelector("#save-problem").childElementCount`, "1")
	evalJS[bool](p, `window.fetch = realFetch, (field => field.value = field.value.replace("bgas", "bags"))(document.querySelector("#f-text")), true`)
	p.tap("Save")
	p.waitForJSValue(`document.querySelector(".markdown").textContent.match(/Bring \w+/g)`, "Bring bags")

	other.navigate(box.URL() + "/files/anna/Shopping.md")
	other.tap("More")
	other.tap("Rename")
	other.fillFields("name", "Market")
	other.checkPage("file-rename")
	other.tap("Save")
	other.waitForText("renamed to “Market.md”")
	p.waitForJSValue("location.pathname", "/files/anna/Market.md")
	other.press(newMenuButton)
	other.tap("New folder")
	other.fillFields("folder", "Lists")
	other.tap("Create")
	other.waitForText("Folder “Lists” created.")
}
