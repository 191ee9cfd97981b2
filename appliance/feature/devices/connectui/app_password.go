package connectui

import (
	"cmp"
	"errors"
	"html/template"
	"net/http"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/provision/pair/qr"
	"redhen/raftnode/fsm/circlestate"
)

// ConnectedClient is an app or computer that has an app password, in the form that pages list.
type ConnectedClient struct{ ID, Name, ConnectedSince string }

// ListConnectedClients returns the connected clients of an account, oldest first.
func ListConnectedClients(q *page.Request, acc circlestate.Account) (list []ConnectedClient) {
	for _, d := range account.ValidAppPasswords(acc) {
		list = append(list, ConnectedClient{d.ID, d.Name, q.FormatTime(time.UnixMilli(d.CreatedAt))})
	}
	return list
}

// newPasswordTTL is how long a new app password is stored for the page that shows it.
const newPasswordTTL = 5 * time.Minute

// newAppPassword is a newly created app password, stored until the one page that shows it is
// loaded.
type newAppPassword struct {
	Label, Login, Password string
	// LoginURL and QRCode pass the password to the app on a phone.
	LoginURL template.URL
	QRCode   template.HTML
	// IsForThisPhone is true if the app is on the phone that shows the page, which then omits QRCode.
	IsForThisPhone bool
	Device         deviceView // has only what the setup steps need, because the app has yet to connect

	kind        clientKind
	homeAddress string // replaces the usual address, if the user has chosen a homeOffer
}

func (p *Pages) handleCreateAppPassword(q *page.Request, f *page.Form) error {
	kind := clientKind(f.Get("way"))
	if kind != kindPhone && kind != kindComputer && kind != kindCalendar {
		kind = kindNetworkFolder
	}
	rerender := func(f *page.Form) error { return p.renderConnectPage(q, kind, f) }
	if !f.Require("device") {
		return rerender(f)
	}
	var homeAddress string
	if f.Get("address") == homeChoice {
		offer := p.serverAddressFor(q, kind).HomeOffer
		if offer == nil {
			f.Error = q.Translate("connect.fast.gone")
			return rerender(f)
		}
		homeAddress = offer.Address
	}
	added, err := page.Do(q, boxapi.AddAppPassword, boxapi.AddAppPasswordRequest{
		Label:          f.Get("device"),
		WaitsForBackup: kind == kindPhone && f.Get("deletes") != "",
		IsUnasked:      kind != kindPhone,
	})
	switch {
	case isRefusedWith(err, circlestate.LimitReached):
		f.Error = q.TranslateWithLinks("device.full", "n", circlestate.MaxAppPasswords)
		return rerender(f)
	case err != nil:
		return q.RenderFormError(f, err, rerender, "device")
	}
	s := newAppPassword{Label: f.Get("device"), Login: q.UserSession.LoginName, Password: added.Password, IsForThisPhone: f.Get("here") != "", kind: kind}
	s.homeAddress = homeAddress
	s.Device.ID = added.ID
	s.Device.PhoneSystem = phoneSystem(q, s.Device.Status)
	s.Device.DeletesCheckbox = p.newDeletesCheckbox(q, f.Get("deletes") != "")
	q.Redirect("/me/devices/" + q.FlashStore.Put(q.UserSession.Account, s, newPasswordTTL))
	return nil
}

// isRefusedWith reports whether err is a rejection by the circle with the given code.
func isRefusedWith(err error, code circlestate.ResultCode) bool {
	refusal, ok := errors.AsType[*circle.RefusedError](err)
	return ok && refusal.Code == code
}

func (p *Pages) handleNewPasswordPage(q *page.Request) error {
	id := q.R.PathValue("id")
	s, ok := page.GetFlash[newAppPassword](q.FlashStore, q.UserSession.Account, id)
	if !ok {
		q.RedirectFlash("/connect", page.Flash{Text: q.Translate("device.gone"), Details: []string{q.TranslateWithLinks("device.gone.text")}})
		return nil
	}
	if q.R.Method == http.MethodGet {
		q.FlashStore.Delete(id)
	}
	b := p.buildConnectBody(q, s.kind)
	b.NewPassword = &s
	b.Address = cmp.Or(s.homeAddress, b.Address)
	if s.kind == kindPhone {
		link := nextcloudLoginURL(b.Address, s.Login, s.Password)
		code, err := qr.Encode(link)
		if err != nil {
			return err
		}
		s.LoginURL, s.QRCode = template.URL(link), template.HTML(code.SVG())
	}
	return q.Render("connect", page.Page{Title: q.Translate("connect.title"), ActiveTab: "more", ExtraStylesheet: stylesheet, AutoUpdates: s.kind == kindPhone, Body: b})
}

// nextcloudLoginURL returns the URL that logs in the Nextcloud app. The iPhone app reads the three
// values by position, in this order, and does not decode them (NCLogin.swift, dismissQRCode). The
// Android app reads them by name and decodes them. None of our values contains a character that
// decoding would change.
func nextcloudLoginURL(server, login, password string) string {
	return "nc://login/user:" + login + "&password:" + password + "&server:" + server
}

// handleRevokeAppPassword revokes an app password. Submitting the form a second time has no effect.
func (p *Pages) handleRevokeAppPassword(q *page.Request, f *page.Form) error {
	acc, err := p.AccountFinder.Account(q.UserSession.LoginName)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(acc.AppPasswords, func(d circlestate.AppPassword) bool { return d.ID == f.Get("which") })
	if i < 0 {
		q.Redirect(devicesPath)
		return nil
	}
	if err := page.Run(q, boxapi.RemoveAppPassword, boxapi.RemoveAppPasswordRequest{ID: f.Get("which")}); err != nil && !isRefusedWith(err, circlestate.NotFound) {
		return err
	}
	q.RedirectFlash(devicesPath, page.Flash{
		Text:    q.Translate("me.device.removed", "name", acc.AppPasswords[i].Name),
		Details: []string{q.Translate("me.device.removed.browser")}, Link: devicesPath + "/lost", LinkText: q.Translate("me.elsewhere"),
	})
	return nil
}
