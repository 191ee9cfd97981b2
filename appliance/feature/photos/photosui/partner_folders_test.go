package photosui

import (
	"strings"
	"testing"
	"time"

	"redhen/appliance/frontend/web/webtest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

func TestPartnerFolders_AreNotPromisedWhileABoxIsOlder(t *testing.T) {
	w, ada := newTestEnv(t)
	w.addPartner(circlestate.LibraryFoldersMinFormatLevel - 1)
	w.writeFile("/Documents/payslip.jpg", testJPEG(1, "2024-03-01"))
	ben := webtest.AccountID("ben")
	ada.Get("/photos/partner/preview?who="+string(ben)).WantText("@partner.folders.outdated", "@partner.preview.folders").WantHTML("payslip.jpg").WantNo("@partner.folders.chosen")
	ada.PostForm("/photos/partner", "what", "share", "who", string(ben), "folders", "chosen")
	if list := testkit.Value(w.pages.Albums.LibrariesFor(ben)); len(list) > 0 {
		t.Errorf("a choice of folders has shared %+v", list)
	}
	testkit.Must(t, w.pages.Albums.ShareLibrary(t.Context(), webtest.AccountID("ada"), ben, time.Time{}))
	ada.Get("/photos").WantNo("@partner.review.keep")
}

func TestPartnerFolders_CountAPhotoInEachFolderThatHasIt(t *testing.T) {
	w, ada := newTestEnv(t)
	w.addPartner(circlestate.LibraryFoldersMinFormatLevel)
	for _, path := range []string{"/Photos/a.jpg", "/Old/2020/a.jpg", "/Old/a.jpg"} {
		w.writeFile(path, testJPEG(1, "2024-03-01"))
	}
	page := ada.Get("/photos/partner/preview?who=" + string(webtest.AccountID("ben")))
	page.Find("link", "1 photo : Photos")
	page.Click("1 photo : Old").WantHTML("/Old/").WantNo("/Photos/a.jpg")
}

func FuzzParseFolderScope(f *testing.F) {
	for _, seed := range []string{"", noFolders, strings.Repeat("0a", 16) + ".zz." + strings.Repeat("00", 17)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if choice := parseFolderScope(text); choice.IsLimited() != (text != "") {
			t.Errorf("%q gives %+v", text, choice)
		}
	})
}
