package maintenance

import "redhen/appliance/frontend/page"

// addressesBody is the template data of the page on which a keeper enters the addresses of boxes.
type addressesBody struct {
	Port  int          // the port to forward to this box
	Boxes []BoxAddress // this box first
}

func (p *Pages) renderAddressesPage(q *page.Request, f *page.Form) error {
	boxes, err := page.Get(q, ListAddresses)
	if err != nil {
		return err
	}
	body := addressesBody{Port: p.PeerPort(), Boxes: boxes}
	return q.Render("addresses", page.Page{Title: q.Translate("address.title"), ActiveTab: "more", Form: f, Body: body})
}

func (p *Pages) handleSetAddress(q *page.Request, f *page.Form) error {
	field := "address-" + f.Get("box")
	done, err := page.Do(q, SetAddress, SetAddressRequest{Box: f.Get("box"), Address: f.Get(field)})
	if err != nil {
		f.FieldErrors[field] = q.ErrorMessage(err)
		return p.renderAddressesPage(q, f)
	}
	return q.RedirectWithMessage("/circle/addresses", done.Message)
}
