package handovers

import (
	"redhen/appliance/feature/handovers/handover"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/section"
)

// transferBody is the template data of the page for a pending transfer of a box or a keeper's key,
// including the actions that the current user can take.
type transferBody struct {
	signingBlocker
	ID, Heading, ProgressText, SignedBy string
	Warnings                            []string // what the user should know before signing
	SignLabel, CancelLabel              string   // empty if the user does not get that button
	Succession                          []page.Part
}

func (p *Pages) renderTransfer(q *page.Request, f *page.Form) error {
	s, err := p.HandoverManager.State()
	if err != nil {
		return err
	}
	m, ok := s.FindTransfer(q.R.FormValue("which"))
	if !ok {
		return q.RedirectWithMessage(keepersPath, q.Translate("handover.no.over"))
	}
	me := q.UserSession.Account
	body := transferBody{ID: m.ID, Heading: m.Heading(q.Translator, me), ProgressText: m.DescribeProgress(q.Translator, me, q.Now()), SignedBy: handover.FormatUserNames(q.Translator, m.SignedBy)}
	switch {
	case m.NeedsSignatureFrom(me):
		body.signingBlocker = p.findSigningBlocker(q, s, m.Kind)
		body.Warnings, body.SignLabel = signingPrompt(q, m)
		body.CancelLabel = q.Translate("handover.say-no")
	case m.PasswordResetHelper.ID == me:
		body.Warnings = []string{q.Translate("handover.no.helper", "name", m.NewKeeper.Name)}
	case s.IsInvolved(m, me):
		body.CancelLabel = q.Translate("handover.take-back")
	}
	if m.Kind != handover.KindRekey && s.IsInvolved(m, me) {
		body.Succession = section.Succession(q, m.OldKeeper.ID)
	}
	return q.Render("keepers-matter", page.Page{Title: q.Translate("handover.title"), ActiveTab: "more", Form: f, Body: body})
}

// signingPrompt returns what the current user should know before signing m, a pending transfer of a
// box or replacement of a keeper's key. It also returns the label of the button that signs it.
func signingPrompt(q *page.Request, m handover.PendingTransfer) (warnings []string, signLabel string) {
	args := []any{"from", m.OldKeeper.Name, "to", m.NewKeeper.Name, "helper", m.PasswordResetHelper.Name}
	switch {
	case m.NewKeeper.ID == q.UserSession.Account:
		warnings = []string{q.Translate("handover.ask.take"), q.Translate("handover.ask.take.files"), q.Translate("handover.updates")}
		return warnings, q.Translate("handover.yes.take")
	case m.Kind == handover.KindHandover:
		return []string{q.Translate("handover.hand.reads")}, q.Translate("handover.hand")
	case m.Kind == handover.KindInheritance:
		return []string{q.Translate("handover.ask.inherit", args...), q.Translate("handover.ask.inherit.then", args...)}, q.Translate("handover.yes.inherit")
	}
	how := q.Translate("handover.ask.regain.box", args...)
	if m.PasswordResetHelper.ID != "" {
		how = q.Translate("handover.ask.regain.helped", args...)
	}
	return []string{q.Translate("handover.ask.regain", args...), how}, q.Translate("handover.yes.regain", args...)
}

func (p *Pages) handleSignTransfer(q *page.Request, f *page.Form, s handover.State) error {
	m, ok := s.FindTransfer(f.Get("which"))
	if !ok || !f.Require("password") {
		return p.renderTransfer(q, f)
	}
	remaining, err := p.HandoverManager.Sign(q.R.Context(), q.UserSession.Account, m.ID, f.Get("password"))
	if err != nil {
		return renderFormError(q, f, err, p.renderTransfer)
	}
	var approvals []page.OwnAction
	for _, b := range m.Boxes {
		approvals = append(approvals, page.KeeperAction(b.ID, m.NewKeeper.ID))
	}
	q.RememberApprovals(approvals...)
	n := page.Flash{Text: q.Translate("handover.signed")}
	switch args := []any{"to", m.NewKeeper.Name, "place", handover.FormatBoxes(q.Translator, m.Boxes)}; {
	case remaining > 0 || m.Kind == handover.KindInheritance:
	case m.Kind == handover.KindRekey:
		n.Text = q.Translate("handover.done.regain", args...)
	case m.NewKeeper.ID == q.UserSession.Account:
		n.Text, n.Details = q.Translate("handover.done.take", args...), []string{q.Translate("handover.done.take.next")}
		if q.IsKeeperOfThisBox() {
			n.Link, n.LinkText = "/box", q.Translate("box.title")
		}
	}
	q.RedirectFlash(keepersPath, n)
	return nil
}

func (p *Pages) handleCancelTransfer(q *page.Request, f *page.Form, s handover.State) error {
	if _, ok := s.FindTransfer(f.Get("which")); !ok {
		return p.renderTransfer(q, f) // the transfer may have completed in the meantime
	}
	if err := p.HandoverManager.Cancel(q.R.Context(), q.UserSession.Account, f.Get("which")); err != nil {
		return renderFormError(q, f, err, p.renderTransfer)
	}
	return q.RedirectWithMessage(keepersPath, q.Translate("handover.done.end"))
}
