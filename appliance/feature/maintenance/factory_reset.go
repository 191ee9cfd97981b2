package maintenance

import (
	"net"
	"net/netip"

	"redhen/appliance/frontend/page"
)

// renderRetiredPage renders the page of a box that has left its circle.
func (p *Pages) renderRetiredPage(q *page.Request, f *page.Form) error {
	b := retireBody{BoxName: q.LocalBoxNames().Box, Form: f, ResetNeedsSetupCode: p.ClaimGuard.NeedsCode(q.R.Context())}
	return q.Render("retire", page.Page{Title: q.Translate("retire.title"), ActiveTab: "more", Body: b})
}

// handleFactoryReset returns the box to its state after the first boot. If the box has left its
// circle, anyone who would be allowed to set it up as a new box may reset it. If it is the only box
// of its circle, only its keeper may.
func (p *Pages) handleFactoryReset(q *page.Request, f *page.Form) error {
	if !p.Membership.HasRetired() {
		return p.resetOnlyBox(q, f)
	}
	if err := p.ClaimGuard.Check(q.R.Context(), f.Get("code")); err != nil {
		return q.RenderFormError(f, err, func(f *page.Form) error { return p.renderRetiredPage(q, f) }, "code")
	}
	return p.FactoryReset(q)
}

// resetOnlyBox handles a factory reset of a box whose files no other box has. The keeper must
// confirm with the box's name and their password.
func (p *Pages) resetOnlyBox(q *page.Request, f *page.Form) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	rerender := func(f *page.Form) error { return p.renderMaintenancePage(q, f, "anew") }
	if !f.Require("box-name") {
		return rerender(f)
	}
	if f.Get("box-name") != q.LocalBoxNames().Box {
		f.AddError("box-name", "retire.name", "box", q.LocalBoxNames().Box)
		return rerender(f)
	}
	if err := q.Confirm(); err != nil {
		return q.RenderFormError(f, err, rerender, "password")
	}
	return p.FactoryReset(q)
}

// FactoryReset resets the box and responds with a confirmation page. The caller must have checked
// that the user is authorized.
func (p *Pages) FactoryReset(q *page.Request) error {
	if err := p.FactoryResetter.FactoryReset(); err != nil {
		return err
	}
	return q.Render("message", page.Page{Title: q.Translate("factory-reset.done"), Body: page.Message{
		Title: q.Translate("factory-reset.done"), Text: q.Translate("factory-reset.done.text"), Link: urlAfterReset(q.R.Host), LinkText: q.Translate("factory-reset.done.link")}})
}

// urlAfterReset returns the URL at which the box serves its pages after a factory reset, which
// removes the box's own host name. hostport is the Host header of the current request.
func urlAfterReset(hostport string) string {
	if _, err := netip.ParseAddr(page.NormalizeHost(hostport)); err == nil || page.NormalizeHost(hostport) == "localhost" {
		return "/"
	}
	if _, port, err := net.SplitHostPort(hostport); err == nil {
		return "http://" + net.JoinHostPort(page.SharedLocalHostName, port) + "/"
	}
	return "http://" + page.SharedLocalHostName + "/"
}
