package web

import (
	"net/http"
	"testing"
	"time"

	"redhen/appliance/circle/rejoin"
	"redhen/appliance/feature/gifts"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/i18n"
	"redhen/provision/pair"
	"redhen/provision/testtier/testkit"
)

func TestAdmission_ApprovalNeedsPassword(t *testing.T) {
	w, ada := newTwoHouseEnv(t)
	joining, returning := testBoxKey(8).BoxID(), testBoxKey(9).BoxID()
	w.inviter.pending = []pair.PendingJoin{{Box: joining, VerificationWords: sampleVerificationWords(), Application: pair.JoinApplication{BoxName: "Quentin"}}}
	w.maintenance.rejoinRequests = []rejoin.Request{{Box: returning, BoxName: "Hilda"}}
	for _, c := range []struct{ path, button, box, done string }{
		{"/invite/box", "@waiting.yes", "Quentin", "@answer.yes"},
		{"/circle/home", "@returns.button", "Hilda", "@returns.yes"},
	} {
		prompt := ada.Get(c.path).Submit(c.button).WantStatus(http.StatusOK).WantText("@admit.title|box=" + c.box)
		prompt = prompt.Submit("@admit.button", "password", "").WantText("@required.password")
		prompt = prompt.Submit("@admit.button", "password", "a guess").WantStatus(http.StatusUnprocessableEntity).WantNo("a guess")
		ada.Get(c.path).Find("button", c.button) // the box is still waiting
		prompt.Submit("@admit.button", "password", testPassword).WantText(c.done + "|box=" + c.box)
	}
}

func TestAdmission_PreApprovedGiftNeedsPassword(t *testing.T) {
	w, ada := newSingleBoxEnv(t)
	assertNeedsPassword(t, ada, "/invite/gift", "password", "invitee", "Dora", "house", "Quay", "waived", "yes")
	if n := len(w.inviter.Tickets()); n != 0 {
		t.Fatalf("%d invitations were issued", n)
	}
	ada.usePasskey("ada")
	gift := ada.PostForm("/invite/gift", "invitee", "Dora", "house", "Quay", "waived", "yes", "passkey", "yes")
	gift.Click("@gift-setup.file.button").WantHeader("Content-Type", "application/octet-stream")

	w.now = func() time.Time { return time.Now().Add(6 * time.Minute) }
	prompt := gift.Click("@gift-setup.file.button").WantText("@admit.gift")
	prompt.Submit("@gift-setup.file.button", "password", "a guess").WantStatus(http.StatusUnprocessableEntity)
	prompt.Submit("@gift-setup.file.button", "password", testPassword).WantHeader("Content-Type", "application/octet-stream")

	prompt = ada.Get("/invite/gift").Submit("@gift.extend").WantNo("@gift.extended")
	prompt.Submit("@admit.button", "password", testPassword).WantText("@gift.extended")
}

// TestAdmission_OperationsRefuseUnconfirmedSession covers a page that forgets to ask.
func TestAdmission_OperationsRefuseUnconfirmedSession(t *testing.T) {
	w, _ := newSingleBoxEnv(t)
	ada, err := w.Account("ada")
	testkit.Must(t, err)
	session := api.Caller{Account: ada.ID, Credential: api.BySession, Translator: i18n.English()}
	for route, in := range map[string]any{
		boxapi.InviteBox.Route: boxapi.InviteBoxRequest{AutoApprove: true},
		gifts.CreateGift.Route: gifts.GiftRequest{HouseName: "Quay", BoxName: "Quay", RecipientLogin: "dora", AutoApprove: true},
	} {
		if _, err := w.server.cfg.Operations.Run(t.Context(), session, route, in); err != api.ErrUnconfirmed {
			t.Errorf("%s: %v", route, err)
		}
	}
}
