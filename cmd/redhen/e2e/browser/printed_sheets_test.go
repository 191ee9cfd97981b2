//go:build night

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"redhen/appliance/feature/gifts/giftcard"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/i18n"
	"redhen/provision/pair/qr"
	"redhen/provision/testtier/testkit"
)

var letterPaper = paperSize{8.5, 11}

// wantOneSheet checks that the open page fits on one sheet of A4 and of Letter.
func (p *phoneBrowser) wantOneSheet(name string) {
	p.t.Helper()
	for paperName, paper := range map[string]paperSize{"a4": a4Paper, "letter": letterPaper} {
		if n := p.countSheets(name+"-"+paperName, paper); n != 1 {
			p.t.Errorf("%s: %d sheets of %s", name, n, paperName)
		}
	}
}

// addOptionalCardParts adds to the emergency card what it has in a circle with a public name and disk
// encryption. These boxes can have neither, so the parts are copied from fridge.html.
func (p *phoneBrowser) addOptionalCardParts(tr *i18n.Translator) {
	const domain = "the-riverside-circle.dedyn.io"
	address := fmt.Sprintf("<div><dt>%s</dt><dd><strong>%s</strong></dd></div>", tr.Translate("emergency-card.world"), domain)
	figure := `<figure class="qr">` + string(testkit.Value(qr.Encode("https://"+domain+"/")).SVG()) + "</figure>"
	evalJS[bool](p, fmt.Sprintf(`document.querySelector(".ways-in dl").insertAdjacentHTML("beforeend", %q),
		document.querySelector(".ways-in").insertAdjacentHTML("beforeend", %q),
		document.querySelector(".todo li:last-child").append(%q), true`, address, figure, " "+tr.Translate("emergency-card.locked")))
}

// TestPrintedSheets_FitOnePage prints the emergency card and the backup code in each language while
// the circle grows to twelve houses.
func TestPrintedSheets_FitOnePage(t *testing.T) {
	p, mill := newGridOwner(t)
	for range 3 {
		p.navigate(mill.URL() + "/backups/folder")
		p.fillFields("backup-folder", t.TempDir(), "password", annaPassword)
		p.tap("Add a backup")
		p.waitForText("@backups.code.keep")
	}
	codeURL := evalJS[string](p, "location.href")
	for houses := 1; houses <= 12; houses++ {
		if houses > 1 {
			addHouse(t, mill, houses)
		}
		for _, tr := range i18n.Languages() {
			suffix := fmt.Sprintf("-%d-%s", houses, tr.Lang())
			p.setLanguage(tr.Lang())
			p.navigate(mill.URL() + "/me/card")
			p.waitForText(tr.Translate("emergency-card.fire"))
			p.addOptionalCardParts(tr)
			p.wantOneSheet("fridge" + suffix)
			p.navigate(codeURL)
			p.waitForText(tr.Translate("backups.code.fire"))
			p.wantOneSheet("backup-code" + suffix)
		}
	}
}

// addHouse lets a new box with a new keeper join the circle of inviter.
func addHouse(t *testing.T, inviter *testBox, number int) {
	name := fmt.Sprint("box", number)
	ticket, err := boxapi.InviteBox.Call(t.Context(), inviter.Client, boxapi.InviteBoxRequest{AutoApprove: true})
	testkit.Must(t, err)
	join := boxapi.JoinRequest{
		TicketText:        ticket.Text,
		HouseName:         fmt.Sprint("Upper Chestnut Avenue ", number),
		BoxName:           name,
		KeeperCredentials: boxapi.KeeperCredentials{Login: name, FullName: fmt.Sprint("Alexandra Winterbottom ", number), Password: benPassword},
	}
	testkit.Must(t, boxapi.JoinCircle.Run(t.Context(), newTestBox(t, t.TempDir(), name).Client, join, func(boxapi.JoinProgress) {}))
}

// TestPrintedSheets_GiftCardFitsOnePage prints the card with all of its optional parts.
func TestPrintedSheets_GiftCardFitsOnePage(t *testing.T) {
	p := newPhoneBrowser(t, "Anna", "")
	card := giftcard.Card{
		HouseName:       "Upper Chestnut Avenue",
		RecipientName:   "Alexandra Winterbottom",
		CircleName:      "Friends of the Riverside",
		GiverName:       "Annabel Featherstonehaugh",
		ClaimCode:       "ABCD-2345",
		WifiName:        "FRITZ!Box 7590 Chestnut Avenue",
		PlugInDeadline:  time.Date(2027, 9, 24, 18, 0, 0, 0, time.UTC),
		HotspotName:     "redhen Upper Chestnut Avenue",
		HotspotPassword: "abcd-efgh-jkmn",
	}
	for _, tr := range i18n.Languages() {
		for _, isPartner := range []bool{false, true} {
			card.IsPartner = isPartner
			html := testkit.Value(giftcard.RenderHTML(card, tr))
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(html) }))
			t.Cleanup(server.Close)
			p.navigate(server.URL)
			p.wantOneSheet(fmt.Sprintf("gift-card-%s-partner-%t", tr.Lang(), isPartner))
		}
	}
}
