package connectui

import (
	"errors"
	"html/template"
	"net/http"
	"slices"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/provision/qr"
	"redhen/raftnode/fsm/circlestate"
)

// Device is an app or a computer that is connected, as pages list it.
type Device struct{ ID, Name, Since string }

// DevicesOf lists those of an account, the oldest first.
func DevicesOf(q *page.Request, acc circlestate.Account) (list []Device) {
	for _, d := range acc.Devices {
		list = append(list, Device{d.ID, d.Name, q.When(time.UnixMilli(d.Created))})
	}
	return list
}

// secretFor is how long a password waits for the page that shows it.
const secretFor = 5 * time.Minute

// secret is a device password on its way to the one page that shows it.
type secret struct {
	Label, Login, Password string
	// Link and QR hand it to the app on a phone.
	Link template.URL
	QR   template.HTML

	way way
}

func (p *Pages) add(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	w := way(f.Get("way"))
	if w != phone && w != calendar {
		w = folder
	}
	again := func(f *page.Form) error { return p.show(q, w, f) }
	if !f.Needs("device") {
		return again(f)
	}
	_, password, err := p.Devices.AddDevice(q.R.Context(), q.Who.Name, f.Get("device"))
	switch {
	case refused(err, circlestate.Full):
		f.Error = q.Say("device.full", "n", circlestate.MaxDevices)
		return again(f)
	case err != nil:
		return q.Blamed(f, err, again, "device")
	}
	s := secret{Label: f.Get("device"), Login: q.Who.Name, Password: password, way: w}
	q.Redirect("/me/devices/" + q.Shelf.Put(q.Who.Account, s, secretFor))
	return nil
}

func refused(err error, code circlestate.Code) bool {
	no, ok := errors.AsType[*circle.RefusedError](err)
	return ok && no.Code == code
}

func (p *Pages) passwordPage(q *page.Request) error {
	id := q.R.PathValue("id")
	s, ok := page.Take[secret](q.Shelf, q.Who.Account, id)
	if !ok {
		q.Tell("/connect", page.Note{Text: q.Say("device.gone"), Lines: []string{q.Say("device.gone.text")}})
		return nil
	}
	if q.R.Method == http.MethodGet {
		q.Shelf.Drop(id)
	}
	b := p.bodyOf(q, s.way)
	b.Secret = &s
	if s.way == phone {
		link := appLink(b.Address, s.Login, s.Password)
		code, err := qr.Draw(link)
		if err != nil {
			return err
		}
		s.Link, s.QR = template.URL(link), template.HTML(code.SVG())
	}
	return q.Show("connect", page.Page{Title: q.Say("connect.title"), Tab: "me", Style: style, Body: b})
}

// appLink logs the Nextcloud app in. That for the iPhone takes the three values by their
// place, in this order, and decodes nothing (NCLogin.swift, dismissQRCode); that for Android
// takes them by name and decodes them. None of ours has a sign that decoding would change.
func appLink(server, login, password string) string {
	return "nc://login/user:" + login + "&password:" + password + "&server:" + server
}

// remove shuts one out; a second press finds that done.
func (p *Pages) remove(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	acc, err := p.People.Account(q.Who.Name)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(acc.Devices, func(d circlestate.Device) bool { return d.ID == f.Get("which") })
	if i < 0 {
		q.Redirect("/me")
		return nil
	}
	if err := p.Devices.RemoveDevice(q.R.Context(), acc.Name, acc.Devices[i].ID); err != nil && !refused(err, circlestate.Missing) {
		return err
	}
	q.Tell("/me", page.Note{
		Text:  q.Say("me.device.removed", "name", acc.Devices[i].Name),
		Lines: []string{q.Say("me.device.removed.browser")}, Action: "/me/elsewhere", Label: q.Say("me.elsewhere.button"),
	})
	return nil
}
