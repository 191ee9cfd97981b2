package web

import (
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/system/firstboot"
	"redhen/provision/ident"
	"redhen/provision/p2p"
)

// GiverLink is the connection from a waiting gift to its giver's box. [p2p.Host] implements it.
type GiverLink interface {
	Diagnose(ident.BoxID) p2p.Diagnosis
	SetTypedAddr(box ident.BoxID, text string) error
}

// explainGiftWait says why a gift has not reached its giver's box. It returns "" if no reason is
// known, or if the state has a more specific message.
func (q *request) explainGiftWait(st firstboot.State) string {
	if q.cfg.GiverLink == nil || !st.Message.IsSearching() {
		return ""
	}
	return status.Explain(q.Translator, q.cfg.GiverLink.Diagnose(st.InviterID), status.PartnerInviter, "").Text()
}

// handleSetGiverAddress stores the address of the giver's box, which the recipient of a waiting
// gift has typed together with the setup code.
func (q *request) handleSetGiverAddress(f *page.Form) error {
	st := q.firstBootState()
	if q.cfg.Circle.IsClaimed() || !st.IsGiftJoining() || q.cfg.GiverLink == nil {
		q.Redirect("/")
		return nil
	}
	if !f.Require("giver-address", "code") {
		return q.renderSetupWithForm(f)
	}
	if err := q.checkSetupCode(f); err != nil {
		return q.RenderFormError(f, err, q.renderSetupWithForm, "code")
	}
	if err := q.cfg.GiverLink.SetTypedAddr(st.InviterID, f.Get("giver-address")); err != nil {
		return q.RenderFormError(f, err, q.renderSetupWithForm)
	}
	return q.Render("message", page.Page{Title: q.Translate("first-run.title"), Body: page.Message{
		Title: q.Translate("first-run.gift.address.saved"), Text: q.Translate("first-run.gift.address.tries"), Link: "/", LinkText: q.Translate("arrive.button"),
	}})
}
