package appliancetest_test

import (
	"net/http"
	"strings"
	"testing"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/calendars/organizer"
)

func TestContacts_CannotBeDestroyedThroughWebDAVOrFilesPage(t *testing.T) {
	withSmallBox(t, func(t *testing.T, box *appliancetest.Box) {
		const file, refusal = "/Contacts/Personal/ben.vcf", "can’t be deleted or moved as folders"
		card := []byte("BEGIN:VCARD\r\nVERSION:3.0\r\nUID:1\r\nFN:Ben\r\nEND:VCARD\r\n")
		requestAsZoe(box, "PUT", "/remote.php/dav/addressbooks/users/zoe/Personal/ben.vcf", card).WantStatus(http.StatusCreated).WantHTML("")
		requestAsZoe(box, "DELETE", "/dav/zoe/Contacts", nil).WantStatus(http.StatusForbidden).WantHTML(refusal)
		requestAsZoe(box, "PUT", "/dav/zoe"+file, nil).WantStatus(http.StatusForbidden).WantText("@problem.calendar-invalid.what")
		requestAsZoe(box, "PUT", "/dav/zoe"+file, card).WantStatus(http.StatusNoContent)

		box.MustWrite("zoe", "/other", []byte("other"))
		browser := box.LoggedInBrowser("zoe")
		for _, form := range [][]string{
			{"/Contacts?do=remove"},
			{"/Contacts/Personal?do=rename", "name", "Old"},
			{"/?do=several", "what", "remove", "pick", "Contacts"},
			{"/Contacts?do=several", "what", "move", "pick", "Personal", "to", "/"},
		} {
			if got := browser.PostForm("/files/zoe"+form[0], form[1:]...); !strings.Contains(got.Body, refusal) {
				t.Errorf("%q: status %d without the explanation", form, got.StatusCode)
			}
		}
		browser.PostForm("/files/zoe/?do=replace", "new", "other", "old", file[1:]).WantText("@problem.calendar-invalid.what")
		box.MustHaveFile("zoe", file, card)
	})
}

func TestCalendarFolders_CannotBePublishedOrDeleted(t *testing.T) {
	appliancetest.WithWebEnv(t, testFeatures, func(t *testing.T, w *appliancetest.Env) {
		ada := appliancetest.StartBoxWithCircle(w, "oak", "Oak Street", "Henhouse", "ada", w.Net.AddMachine()).LoggedInBrowser("ada")
		for folder, link := range map[string]string{"Calendars": `href="/calendar">Open Calendar`, "Contacts": `href="/contacts">Open Contacts`} {
			folderPath, publishLink := "/files/ada/"+folder, "/sites/new?folder=%2F"+folder
			ada.PostForm("/files/ada?do=mkdir", "folder", folder)
			ada.Get(folderPath).WantText("@sites.folder") // an empty folder is an ordinary one
			ada.PostForm(folderPath+"?do=mkdir", "folder", organizer.DefaultCollectionName)
			for _, listing := range []string{"/files/ada", folderPath, folderPath + "/" + organizer.DefaultCollectionName} {
				ada.Get(listing).WantNo(publishLink)
			}
			p := ada.PostForm(folderPath + "?do=remove").WantText("all your devices")
			p.Matches(`(?s)<h1>(Can’t delete this here)</h1>.*` + link)
			if p.StatusCode != http.StatusForbidden {
				t.Errorf("deleting %s has status %d", folder, p.StatusCode)
			}
		}
	})
}
