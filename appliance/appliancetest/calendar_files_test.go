package appliancetest_test

import (
	"net/http"
	"strings"
	"testing"

	"redhen/appliance/appliancetest"
)

func TestContacts_CannotBeDestroyedThroughWebDAVOrFilesPage(t *testing.T) {
	withSmallBox(t, func(t *testing.T, box *appliancetest.Box) {
		const file, refusal = "/Contacts/Personal/ben.vcf", "can’t be deleted or moved as folders"
		card := []byte("BEGIN:VCARD\r\nVERSION:3.0\r\nUID:1\r\nFN:Ben\r\nEND:VCARD\r\n")
		requestAsZoe(box, "PUT", "/remote.php/dav/addressbooks/users/zoe/Personal/ben.vcf", card).WantStatus(http.StatusCreated).WantHTML("")
		requestAsZoe(box, "DELETE", "/dav/zoe/Contacts", nil).WantStatus(http.StatusForbidden).WantHTML(refusal)
		requestAsZoe(box, "PUT", "/dav/zoe"+file, nil).WantStatus(http.StatusForbidden).WantText("@trouble.calendar-invalid.what")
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
		browser.PostForm("/files/zoe/?do=replace", "new", "other", "old", file[1:]).WantText("@trouble.calendar-invalid.what")
		box.MustHaveFile("zoe", file, card)
	})
}
