//go:build long

package sharing_test

import (
	"path"
	"testing"
	"time"

	"redhen/appliance/files/rewind"
	"redhen/appliance/files/space"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
)

func TestNoMedia_WebAppNamesThePartner(t *testing.T) {
	withLibraryEnv(t, func(t *testing.T, e libraryEnv) {
		const gained, lost = "@audience.nomedia.gained|names=The person bert", "@audience.nomedia.lost|names=The person bert"
		e.shareLibrary()
		e.put(e.own, "/Photos/Trip/beach.jpg", libraryPhoto(0))
		e.put(e.own, "/Photos/Scans/2020/letter.jpg", libraryPhoto(1))
		e.put(e.own, "/Photos/Scans/.nomedia", nil)
		const marker, move = "/files/ada/Photos/Scans/.nomedia", "/files/ada/Photos/Scans?action=move&pick=.nomedia&to="
		e.ada.PostForm(marker+"?do=rename", "name", "old", "ask", "yes").WantText("@audience.nomedia", gained)
		e.ada.Get(move+"/").Submit("@browse.move.here").WantText(gained).WantNo("@audience.lost", "@audience.nomedia.lost")
		e.ada.Get(move+"/Photos/Trip").Submit("@browse.move.here").WantText(gained, lost)
		question := e.ada.Get(marker).Submit("@files.remove").WantText("@audience.nomedia", gained)
		e.wantShared("beach")
		question.Submit("@files.remove")
		e.wantShared("beach letter")
	})
}

func TestNoMedia_FolderStaysLeftOutIfNobodyWasAsked(t *testing.T) {
	withLibraryEnv(t, func(t *testing.T, e libraryEnv) {
		ctx, none := t.Context(), space.WriteOptions{}
		for i, dir := range []string{"alone", "deleted", "renamed", "Sisters/member", "Sisters/moved"} {
			e.put(e.own, "/Photos/"+dir+"/.NoMedia", nil)
			e.put(e.own, "/Photos/"+dir+"/"+path.Base(dir)+".jpg", libraryPhoto(i))
		}
		testkit.Value(e.own.Remove(ctx, "/Photos/alone/.NoMedia", none)) // there is no partner yet
		testkit.Value(e.wrens.Remove(ctx, "/member/.NoMedia", none))
		e.shareLibrary()
		testkit.Value(e.own.Remove(ctx, "/Photos/deleted/.NoMedia", none))
		e.move(e.own, "/Photos/renamed/.NoMedia", "/Photos/renamed/old")
		e.move(e.wrens, "/moved/.NoMedia", "/moved/old")
		e.wantShared("alone")
		e.flipSwitch("/Photos/deleted")
		e.wantShared("alone deleted")
	})
}

func TestRewind_GivesAPartnerNothingBack(t *testing.T) {
	withLibraryEnv(t, func(t *testing.T, e libraryEnv) {
		for i, file := range []string{"beach", "payslip", "bill", "Maps/map", "Scans/letter"} {
			e.put(e.own, "/Photos/"+file+".jpg", libraryPhoto(i))
		}
		e.put(e.own, "/Documents/note.txt", nil)
		e.put(e.own, "/Photos/Bills/.nomedia", nil)
		e.shareLibrary()
		time.Sleep(time.Hour)
		request := rewind.Request{To: time.Now().Add(-time.Minute)}
		e.flipSwitch("/Photos/Scans")
		e.put(e.own, "/Photos/Maps/.nomedia", nil)
		e.move(e.own, "/Photos/payslip.jpg", "/Documents/payslip.jpg")
		e.move(e.own, "/Photos/bill.jpg", "/Photos/Bills/bill.jpg")
		e.move(e.own, "/Photos/beach.jpg", "/Photos/Sisters/renamed.jpg")
		e.wantShared("renamed")

		sp := testkit.Value(e.box.Core().Spaces.NewRewindService().Open(e.adaID, "ada"))
		result := testkit.Value(sp.Rewind(t.Context(), request, func(int, int) {}))
		if w := result.Withheld; w.Hidden.Count != 1 || w.Moved.Count != 2 {
			t.Errorf("the rewind withholds %+v", w)
		}
		e.wantShared("beach")
		request.Reopen = catalog.Withdrawals{Moved: true}
		testkit.Value(sp.Rewind(t.Context(), request, func(int, int) {}))
		e.wantShared("beach bill payslip")
	})
}
