//go:build !race || long

package sharing_test

import (
	"net/http"
	"testing"
)

func TestMembersPage_WorksAlikeForAlbumsAndFolders(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		e.ada.PostForm("/albums/show", "title", "Sea", "who", e.id("bert"), "may-"+e.id("bert"), "add")
		e.send(taxesSheet, "bert", "may", "add")
		bert, level := e.LoggedInBrowser("bert"), "may-"+e.id("bert")
		for _, shared := range e.wantAlbums("bert", 2) {
			people := "/albums/" + shared.SpaceName + "/people"
			e.ada.Get(people).WantText("@share.access", "@folder.people.add").Submit("@album.people.do", level, "look")
			bert.Get(people).WantText("@share.access", "@share.owner", "@album.may.look").WantNo("<select", "@folder.people.add")
			e.ada.Get(people).Submit("@album.people.do", level, "none")
			bert.Get(people).WantStatus(http.StatusNotFound)
		}
	})
}
