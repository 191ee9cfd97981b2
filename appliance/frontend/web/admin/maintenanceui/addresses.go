package maintenanceui

import (
	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
)

// addressesBody is the template data of the page on which a keeper enters the addresses of boxes.
type addressesBody struct {
	Port  int                 // the port to forward to this box
	Boxes []circle.BoxAddress // this box first
}

func (p *Pages) renderAddressesPage(q *page.Request, f *page.Form) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	boxes, err := p.AddressStore.BoxAddresses()
	if err != nil {
		return err
	}
	body := addressesBody{Port: p.AddressStore.PeerPort(), Boxes: boxes}
	return q.Render("addresses", page.Page{Title: q.Translate("address.title"), ActiveTab: "more", Form: f, Body: body})
}

func (p *Pages) handleSetAddress(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	rerender := func(f *page.Form) error { return p.renderAddressesPage(q, f) }
	box, err := p.AddressStore.FindBox(f.Get("box"))
	if err != nil {
		return q.RenderFormError(f, err, rerender)
	}
	field := "address-" + string(box.ID)
	message, err := p.AddressStore.SetBoxAddress(q.R.Context(), q.Translator, q.UserSession.Account, box, f.Get(field))
	if err != nil {
		f.FieldErrors[field] = q.ErrorMessage(err)
		return rerender(f)
	}
	q.RedirectFlash("/circle/addresses", page.Flash{Text: message})
	return nil
}
