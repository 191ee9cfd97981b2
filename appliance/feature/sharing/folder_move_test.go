//go:build !race || long

package sharing_test

import (
	"net/http"
	"testing"

	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/testtier"
)

func TestFolderBrowser_MovesIntoAndOutOfFolderShare(t *testing.T) {
	testtier.LongOnly(t)
	runWithSheet(t, func(e *sheetEnv) {
		e.ada.Get(taxesSheet).Submit("@share.send", "who", e.id("bert"), "may", "edit")
		e.ada.Get("/share?pick=/Taxes").Submit("@share.send", "who", e.id("carl"), "may", "look")
		e.ada.Get("/files/ada?action=move&pick=a.jpg").WantText("Taxes Shared with The person")
		folder, bert := "/files/"+e.wantAlbums("bert", 1)[0].SpaceName, e.LoggedInBrowser("bert")
		e.wantAlbums("carl", 1)
		e.LoggedInBrowser("carl").Get("/files/carl?action=move&pick=x").WantNo("Taxes")

		e.MustWrite("bert", "/receipt.txt", []byte("receipt"))
		p := bert.Get("/files/bert?action=move&pick=receipt.txt")
		p = p.Click("Taxes Shared with The person ada and The person carl").Submit("@files.mkdir", "folder", "2026")
		p = p.Submit("@browse.move.here").WantText("@audience.gained|names=The person ada and The person carl")
		p.Submit("@files.move").WantText("@selection.moved.one|name=receipt.txt|to=2026")
		e.MustHaveFile("ada", "/Taxes/2026/receipt.txt", []byte("receipt"))
		bert.Get("/get/bert/receipt.txt").WantStatus(http.StatusNotFound)
		bert.Get(folder).WantText("2026 Shared · 7 bytes")

		bert.PostForm(folder+"?do=several", "what", "move", "pick", "2026", "into", "ada", "to", "/").WantStatus(http.StatusNotFound)
		bert.PostForm(folder+"?do=several", "what", "move", "pick", "2026", "into", "bert", "to", "/").WantText("@selection.moved.history")
		e.MustHaveFile("bert", "/2026/receipt.txt", []byte("receipt"))
		e.ada.Get("/removed/ada").WantText("2026")
	})
}

func TestMove_SaysThatHiddenPhotosAreShownInAnotherUsersFolder(t *testing.T) {
	testtier.LongOnly(t)
	runWithSheet(t, func(e *sheetEnv) {
		e.send(taxesSheet, "bert", "may", "add")
		share, bert := e.wantAlbums("bert", 1)[0].SpaceName, e.LoggedInBrowser("bert")
		bert.PostForm("/files/bert?do=mkdir", "folder", "Trip")
		e.MustWrite("bert", "/Trip/secret.jpg", testPhoto(7))
		ask := func(what, dir, name string) pagetest.Response {
			return bert.PostForm("/files/bert"+dir+"?do=several", "what", what, "pick", name, "into", share, "to", "/", "ask", "yes")
		}
		ask("move", "/", "Trip").WantText("@audience.gained").WantNo("@audience.hidden")
		bert.PostForm("/photos/several", "what", "hide", "pick", "/Trip/secret.jpg")
		ask("move", "/", "Trip").WantText("@audience.hidden")
		ask("copy", "/", "Trip").WantText("@audience.hidden")
		ask("move", "/Trip", "secret.jpg").WantText("@audience.hidden.file")
	})
}
