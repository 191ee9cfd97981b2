package handovers

import (
	"slices"

	"redhen/appliance/feature/handovers/handover"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/section"
	"redhen/provision/ident"
)

// boxOfferBody is the template data of the page on which a keeper chooses the next keeper of a box.
type boxOfferBody struct {
	signingBlocker
	Box              handover.Box
	BoxLocation      string
	IsKeepersOnlyBox bool // the user keeps no other box
	CandidateKeepers []handover.User
	Succession       []page.Part
}

func (p *Pages) renderOfferForm(q *page.Request, f *page.Form) error {
	s, err := p.HandoverManager.State()
	if err != nil {
		return err
	}
	me := q.UserSession.Account
	b, ok := requestedBox(q, s)
	if !ok || b.Keeper.ID != me {
		q.RedirectFlash(keepersPath, page.Flash{IsError: true, Text: q.Translate("handover.no.not-yours")})
		return nil
	}
	for _, m := range s.PendingTransfers {
		if m.Kind == handover.KindHandover && m.Boxes[0].ID == b.ID && !f.Failed() {
			q.Redirect(transferPath(m))
			return nil
		}
	}
	k, _ := s.FindKeeper(me)
	body := boxOfferBody{signingBlocker: p.findSigningBlocker(q, s, handover.KindHandover), Box: b, BoxLocation: q.Translator.FormatBoxAndHouse(b.Name, b.HouseName), IsKeepersOnlyBox: len(k.Boxes) == 1}
	body.CandidateKeepers = slices.DeleteFunc(s.Users, func(p handover.User) bool { return p.ID == me })
	body.Succession = section.Succession(q, me)
	return q.Render("keepers-hand", page.Page{Title: q.Translate("handover.hand"), ActiveTab: "more", Form: f, Body: body})
}

// handleOfferBox offers to make the user who was selected in the form the new keeper of a box.
func (p *Pages) handleOfferBox(q *page.Request, f *page.Form, s handover.State) error {
	i := slices.IndexFunc(s.Users, func(p handover.User) bool { return p.LoginName == f.Get("taker") })
	if i < 0 {
		f.AddError("taker", "required.taker")
	}
	if !f.Require("password") || i < 0 {
		return p.renderOfferForm(q, f)
	}
	if _, err := p.HandoverManager.OfferBox(q.R.Context(), q.UserSession.Account, ident.BoxID(f.Get("box")), s.Users[i].ID, f.Get("password")); err != nil {
		return renderFormError(q, f, err, p.renderOfferForm)
	}
	q.RememberApprovals(page.KeeperAction(ident.BoxID(f.Get("box")), s.Users[i].ID))
	return q.RedirectWithMessage(keepersPath, q.Translate("handover.hand.done", "to", s.Users[i].Name))
}

// inheritBody is the template data of the page on which a user claims a box as the heir of its
// keeper.
type inheritBody struct {
	signingBlocker
	Box                   handover.Box
	BoxLocations          string
	ConfirmingKeeperNames string // the keepers who are asked to confirm the inheritance; empty if there are none
	TwoSignaturesSuffice  bool   // it is enough that two of the other keepers confirm the inheritance
	Succession            []page.Part
}

func (p *Pages) renderInheritForm(q *page.Request, f *page.Form) error {
	s, err := p.HandoverManager.State()
	if err != nil {
		return err
	}
	b, ok := requestedBox(q, s)
	if !ok || b.Keeper.ID == q.UserSession.Account {
		q.Redirect(keepersPath)
		return nil
	}
	body := inheritBody{signingBlocker: p.findSigningBlocker(q, s, handover.KindInheritance), Box: b}
	var others []handover.User
	for _, k := range s.Keepers {
		if k.ID == b.Keeper.ID {
			body.BoxLocations = handover.FormatBoxes(q.Translator, k.Boxes)
		} else if k.ID != q.UserSession.Account {
			others = append(others, k.User)
		}
	}
	body.ConfirmingKeeperNames, body.TwoSignaturesSuffice = handover.FormatUserNames(q.Translator, others), len(others) > 2
	body.Succession = section.Succession(q, b.Keeper.ID)
	return q.Render("keepers-inherit", page.Page{Title: q.Translate("handover.inherit"), ActiveTab: "more", Form: f, Body: body})
}

func (p *Pages) handleClaimInheritance(q *page.Request, f *page.Form) error {
	if !f.Require("password") {
		return p.renderInheritForm(q, f)
	}
	if _, err := p.HandoverManager.ClaimInheritance(q.R.Context(), q.UserSession.Account, ident.BoxID(f.Get("box")), f.Get("password")); err != nil {
		return renderFormError(q, f, err, p.renderInheritForm)
	}
	return q.RedirectWithMessage(keepersPath, q.Translate("handover.signed"))
}
