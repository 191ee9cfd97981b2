//go:build night

package browser

import "github.com/chromedp/chromedp"

// shareFolderWith shares a new folder of the user at the box own with a friend at another box, and
// checks the pages of both.
func (p *phoneBrowser) shareFolderWith(friend *phoneBrowser, own, other *testBox) {
	p.t.Helper()
	p.navigate(own.URL() + "/files")
	p.press(newMenuButton)
	p.tap("New folder")
	p.fillFields("folder", "Household")
	p.tap("Create")
	p.waitForText("Folder “Household” created.")
	p.navigate(own.URL() + "/share?pick=/Household")
	p.tap("Ben Carter")
	p.waitForText("Can edit", "including later changes")
	p.checkPage("share-folder")
	p.press(`button[value="send"]`)
	p.waitForText("Shared with Ben Carter.")
	p.navigate(own.URL() + "/files/anna/Household")
	p.tap("Shared with Ben Carter")
	p.waitForText("Who has access", "Stop sharing")
	p.checkPage("folder-people")

	friend.navigate(other.URL() + "/files")
	friend.waitForText("Household", "Owned by Anna Brown")
}

// shareListWith shares one Markdown file. The friend at the other box ticks an item, and uploads a new
// version.
func (p *phoneBrowser) shareListWith(friend *phoneBrowser, own, other *testBox) {
	p.t.Helper()
	p.navigate(own.URL() + "/files")
	p.uploadFiles([]string{writeTextFile(p.t, "List.md", "- [ ] Eggs\n")})
	p.waitForText("“List.md” uploaded.")
	p.navigate(own.URL() + "/share?pick=/List.md")
	p.tap("Ben Carter")
	p.tap("Can edit")
	p.press(`button[value="send"]`)
	p.waitForText("Shared with Ben Carter.")
	p.navigate(own.URL() + "/files/anna/List.md")

	friend.pollPageForText(other.URL()+"/files", "List.md")
	friend.tap("List.md")
	friend.tapElement("Eggs", `//label/span[.="Eggs"]`)
	if !p.noJS {
		p.waitForJSCondition("the friend's tick appears", `Boolean(document.querySelector("[aria-checked=true]"))`)
	}
	friend.waitForJSCondition("the tick is saved", `Boolean(document.querySelector("form:not([data-extended]) [aria-checked=true]"))`)
	friend.checkPage("shared-list")
	friend.tap("More")
	friend.tap("Upload new version")
	friend.checkPage("shared-list-upload")
	friend.runActions("choose a file", chromedp.SetUploadFiles("#f-version", []string{writeTextFile(p.t, "New.md", "- [ ] Milk\n")}))
	friend.press("#new-version button")
	friend.waitForText("New version uploaded.", "Milk")
}
