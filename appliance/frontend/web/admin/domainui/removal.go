package domainui

import (
	"context"
	"net/http"
	"slices"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/appliance/public/domain"
)

// removalBody is the template data of the page on which a keeper confirms that a former name or a
// relay is to be removed.
type removalBody struct {
	Name          string
	Heading, Text string
	FormPath      string
	Apps          []api.ConnectedApp // the apps that will be logged out
}

// handleEndFormerName shows and submits the form that ends a former name.
func (p *Pages) handleEndFormerName(q *page.Request) error {
	status, err := p.DomainManager.PublicName()
	if err != nil {
		return err
	}
	name := q.R.FormValue("name")
	i := slices.IndexFunc(status.FormerNames, func(n api.FormerName) bool { return n.Name == name })
	if i < 0 {
		q.Redirect("/circle/name")
		return nil
	}
	return p.confirmRemoval(q, p.DomainManager.RemoveFormerName, removalBody{
		Name: name, Heading: q.Translate("remote.former.end"), Text: q.Translate("remote.former.end.text", "name", name),
		FormPath: "/circle/name/former/end", Apps: status.FormerNames[i].Apps,
	})
}

// handleLeaveRelay shows and submits the form with which the circle stops using a relay.
func (p *Pages) handleLeaveRelay(q *page.Request) error {
	status, err := p.DomainManager.PublicName()
	if err != nil {
		return err
	}
	name := q.R.FormValue("name")
	if !slices.ContainsFunc(status.Relays, func(r domain.RelayStatus) bool { return r.Name == name }) {
		q.Redirect("/circle/name")
		return nil
	}
	return p.confirmRemoval(q, p.DomainManager.LeaveRelay, removalBody{
		Name: name, Heading: q.Translate("remote.relay.leave"), Text: q.Translate("remote.relay.leave.text", "name", name),
		FormPath: "/circle/name/relay/leave",
	})
}

// confirmRemoval asks for the keeper's password, and calls remove with b.Name once it has been
// submitted.
func (p *Pages) confirmRemoval(q *page.Request, remove func(ctx context.Context, name string) error, b removalBody) error {
	render := func(f *page.Form) error {
		return q.Render("name-removal", page.Page{Title: b.Heading, ActiveTab: "more", Form: f, Body: b})
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if q.R.Method != http.MethodPost || !f.Require("password") {
		return render(f)
	}
	if err := p.verifyKeeperPassword(q, f); err != nil {
		return q.RenderFormError(f, err, render, "password")
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), dnsProviderTimeout)
	defer cancel()
	if err := remove(ctx, b.Name); err != nil {
		return renderSettingError(q, f, err, render)
	}
	q.RedirectFlash("/circle/name", page.Flash{Text: q.Translate("remote.removed", "name", b.Name)})
	return nil
}
