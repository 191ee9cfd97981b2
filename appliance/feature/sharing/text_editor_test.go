//go:build !race || long

package sharing_test

import (
	"net/http"
	"testing"
	"time"

	"redhen/provision/testtier"
)

const saveText = "@files.rename.save"

func TestTextEditor_InSharedFolderNeedsPermission(t *testing.T) {
	testtier.LongOnly(t)
	runWithSheet(t, func(e *sheetEnv) {
		e.send(taxesSheet, "bert", "may", "edit")
		e.send(taxesSheet, "carl", "may", "look")
		name := e.wantAlbums("bert", 1)[0].SpaceName
		bert, carl, url := e.LoggedInBrowser("bert"), e.LoggedInBrowser("carl"), "/edit/"+name+"/secret.txt"
		bert.Get("/files/"+name).Click("@edit.new").Submit(saveText, "name", "list.md", "text", "receipts")
		e.MustHaveFile("ada", "/Taxes/list.md", []byte("receipts"))

		editor := bert.Get(url)
		carl.Get("/files/" + name).WantNo("/edit/")
		carl.Get("/files/" + name + "/secret.txt").WantNo("/edit/")
		carl.Get(url).WantStatus(http.StatusForbidden)
		carl.Get("/edit/" + name).WantStatus(http.StatusForbidden)
		carl.PostForm(url, "node", editor.Field("node"), "base", editor.Field("base"), "text", "by Carl").WantText("@problem.read-only.what")
		carl.PostForm("/edit/"+name, "name", "new.txt", "text", "by Carl").WantText("@problem.read-only.what")
		e.MustHaveFile("ada", "/Taxes/secret.txt", []byte("secret"))

		// A file that the owner has moved out of the folder is out of the member's reach.
		e.ada.PostForm("/files/ada/Taxes/secret.txt?do=move", "to", "/")
		editor.Submit(saveText, "text", "by Bert").WantText("@edit.recreated")
		e.MustHaveFile("ada", "/secret.txt", []byte("secret"))
		e.MustHaveFile("ada", "/Taxes/secret.txt", []byte("by Bert"))

		editor = bert.Get(url)
		e.ada.Get("/albums/"+name+"/people").Submit("@album.people.do", "may-"+e.id("bert"), "look")
		refused := editor.Submit(saveText, "text", "too late").WantText("@problem.read-only.what", "too late")
		refused.Submit("@edit.as-copy", "text", "too late")
		e.MustHaveFile("ada", "/Taxes/secret.txt", []byte("by Bert"))
		e.MustHaveFile("bert", "/secret.txt", []byte("too late"))
	})
}

func TestTextEditor_SharedFileKeepsBothTexts(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		e.send("/share?pick=/Taxes/secret.txt", "bert", "may", "edit")
		bert, url := e.LoggedInBrowser("bert"), "/edit/"+e.wantAlbums("bert", 1)[0].SpaceName+"/secret.txt"
		bert.Get(url).Submit(saveText, "text", "by Bert").WantText("@edit.saved|name=secret.txt")
		e.MustHaveFile("ada", "/Taxes/secret.txt", []byte("by Bert"))

		editor := bert.Get(url)
		e.saveByRename("/Taxes", "secret.txt", "by Ada")
		time.Sleep(5 * time.Second)
		editor.Submit(saveText, "text", "again by Bert").WantText("@edit.conflict.owner", "again by Bert")
		e.MustHaveFile("ada", "/Taxes/secret.txt", []byte("by Ada"))
		copies := e.ada.Get("/files/ada/Taxes").Matches(`class="file" href="(/files/ada/Taxes/secret[^.][^"]*)"`)
		e.ada.Get(copies[0]).WantText("again by Bert")
	})
}

// A member cannot read the version that they have opened once somebody else has replaced it.
func TestSharedList_MembersChangeItFromStalePages(t *testing.T) {
	for name, sheet := range map[string]string{"folder": taxesSheet, "file": "/share?pick=/Taxes/list.md"} {
		t.Run(name, func(t *testing.T) {
			runWithSheet(t, func(e *sheetEnv) {
				const list = "- [ ] eggs\n- [ ] milk\n- [ ] salt\n"
				e.MustWrite("ada", "/Taxes/list.md", []byte(list))
				e.send(sheet, "bert", "may", "edit")
				e.send(sheet, "carl", "may", "look")
				path := e.wantAlbums("bert", 1)[0].SpaceName + "/list.md"
				bert, carl := e.LoggedInBrowser("bert"), e.LoggedInBrowser("carl")
				shown, editor := bert.Get("/files/"+path), bert.Get("/edit/"+path)
				checkSalt := []string{"node", shown.Field("node"), "check", shown.Find("checkbox", "salt").Attr("value")}

				carl.Get("/files/" + path).WantHTML(" disabled></button>")
				carl.PostForm("/files/"+path+"?do=task", checkSalt...).WantStatus(http.StatusForbidden)
				e.MustHaveFile("ada", "/Taxes/list.md", []byte(list))

				e.ada.Get("/edit/ada/Taxes/list.md").Submit(saveText, "text", "# Shop\n- [ ] six eggs\n- [ ] milk\n- [ ] salt\n")
				editor.Submit(saveText, "text", "- [ ] eggs\n- [ ] oat milk\n- [ ] salt\n").WantText("@edit.merged")
				bert.PostForm("/files/"+path+"?do=task", checkSalt...).WantStatus(http.StatusOK)
				e.MustHaveFile("ada", "/Taxes/list.md", []byte("# Shop\n- [ ] six eggs\n- [ ] oat milk\n- [x] salt\n"))
				e.ada.Get("/files/ada/Taxes").WantNo("@conflict.tag")
			})
		})
	}
}

func TestSharedList_SaysWhyItsCreatorCannotTick(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		e.send(taxesSheet, "bert", "may", "add")
		folder := "/files/" + e.wantAlbums("bert", 1)[0].SpaceName
		bert := e.LoggedInBrowser("bert")
		bert.Get(folder).Click("@edit.new").Submit(saveText, "name", "list.md", "text", "- [ ] eggs\n").WantNo("@task.needs-edit")
		shown := e.ada.Get("/files/ada/Taxes/list.md")
		e.ada.PostForm("/files/ada/Taxes/list.md?do=task", "node", shown.Field("node"), "check", shown.Find("checkbox", "eggs").Attr("value"))
		bert.Get(folder + "/list.md").WantText("@task.needs-edit")
	})
}

func TestSharedList_SaysWhyAViewerCannotTick(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		editor := e.ada.Get("/files/ada/Taxes").Click("@edit.new").WantText("@edit.checklist.new")
		editor.Submit(saveText, "name", "list.md", "text", "- [ ] eggs\n").WantNo("@task.view-only")
		e.ada.Get("/edit/ada/Taxes/list.md").WantText("@edit.checklist")
		e.ada.Get(taxesSheet).WantText("@share.link.expiry|n=30")
		e.send(taxesSheet, "bert", "may", "look")
		folder := "/files/" + e.wantAlbums("bert", 1)[0].SpaceName
		e.LoggedInBrowser("bert").Get(folder + "/list.md").WantText("@task.view-only")
	})
}

func TestTextEditor_FailedAttemptDoesNotUndoAnEqualEdit(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		e.MustWrite("ada", "/Taxes/list.md", []byte("eggs\ntea\n"))
		e.send(taxesSheet, "bert", "may", "edit")
		editor := e.LoggedInBrowser("bert").Get("/edit/" + e.wantAlbums("bert", 1)[0].SpaceName + "/list.md")
		e.ada.Get("/edit/ada/Taxes/list.md").Submit(saveText, "text", "eggs\ntea\nmilk\n")
		editor.Submit(saveText, "text", "hens\ntea\n", "attempts", `["eggs\ntea\nmilk\n"]`).WantText("@edit.merged")
		e.MustHaveFile("ada", "/Taxes/list.md", []byte("hens\ntea\nmilk\n"))
	})
}
