//go:build long

package sharing_test

import "testing"

func TestFileRequest_AnnouncesUploads(t *testing.T) {
	withAlbumEnv(t, func(t *testing.T, e albumEnv) {
		link := linkOn(e.ada.Get("/shared").Click("@links.ask.files").Submit("@links.make.do", "title", "Taxes"))
		e.box.MustWrite("ada", "/Taxes/own.txt", []byte("not from a guest"))
		e.guest.UploadFields = []string{"guest", "Mia"}
		e.guest.Upload(link+"/add", "files", "form.pdf", "%PDF-1.4").WantStatus(200)
		e.ada.Get("/shared").WantText("@activity.new", "@activity.uploaded.files.one|name=Mia|title=Taxes").WantHTML(`href="/files/ada/Taxes/Mia"`)
		e.ada.Get("/shared").WantNo("@activity.new")
		e.guest.Upload(link+"/add", "files", "bill.txt", "12 eggs").WantStatus(200)
		e.ada.Get("/shared").WantText("@activity.new", "@activity.uploaded.files|name=Mia|title=Taxes|n=2")
		e.ada.PostForm("/files/ada/Taxes?do=remove")
		e.ada.Get("/shared").WantNo("Mia")
	})
}

func TestSharedTab_NamesPartners(t *testing.T) {
	withAlbumEnv(t, func(t *testing.T, e albumEnv) {
		e.ada.Get("/shared").WantText("@partner.teaser")
		who := e.ada.Get("/photos/partner").Matches(`name="who" value="(\w+)"`)[0]
		e.ada.PostForm("/photos/partner", "what", "share", "who", who)
		e.ada.Get("/shared").WantText("@partner.teaser.on").WantNo("@partner.teaser")
	})
}
