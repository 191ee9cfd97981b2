package maintenanceui

import (
	"net"
	"net/netip"

	"redhen/appliance/frontend/page"
)

// showLeft is the page of a box that has left its circle.
func (p *Pages) showLeft(q *page.Request, f *page.Form) error {
	b := retireBody{Box: q.ThisBox().Box, Form: f, NeedsCode: p.Claim.NeedsCode(q.From())}
	return q.Show("retire", page.Page{Title: q.Say("retire.title"), Tab: "me", Body: b})
}

// beginAnew has the box be as after its first start. At one that has left, whoever could
// claim a fresh box may say so; at one that is alone in its circle, its keeper.
func (p *Pages) beginAnew(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if !p.Leaving.Left() {
		return p.eraseAll(q, f)
	}
	if err := p.Claim.Check(q.From(), f.Get("code")); err != nil {
		return q.Blamed(f, err, func(f *page.Form) error { return p.showLeft(q, f) }, "code")
	}
	return p.Erase(q)
}

// eraseAll is beginAnew at a box with files that nobody else has.
func (p *Pages) eraseAll(q *page.Request, f *page.Form) error {
	if q.Who.Account == "" {
		q.LogIn()
		return nil
	}
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	again := func(f *page.Form) error { return p.showBox(q, f, "anew") }
	if !f.Needs("box-name", "password") {
		return again(f)
	}
	if f.Get("box-name") != q.ThisBox().Box {
		f.Wrong("box-name", "retire.name", "box", q.ThisBox().Box)
		return again(f)
	}
	if err := q.Who.Confirm(q.R.Context(), p.Sessions.Login, f.Get("password")); err != nil {
		return q.Blamed(f, err, again, "password")
	}
	return p.Erase(q)
}

// Erase has the box begin anew, for somebody who has shown that they may.
func (p *Pages) Erase(q *page.Request) error {
	if err := p.Anew.BeginAnew(); err != nil {
		return err
	}
	return q.Show("message", page.Page{Title: q.Say("anew.done"), Body: page.Message{
		Title: q.Say("anew.done"), Text: q.Say("anew.done.text"), Link: freshAt(q.R.Host), LinkText: q.Say("anew.done.link")}})
}

// freshAt is where the pages are once the box has no name of its own any more.
func freshAt(hostport string) string {
	if _, err := netip.ParseAddr(page.HostOf(hostport)); err == nil || page.HostOf(hostport) == "localhost" {
		return "/"
	}
	if _, port, err := net.SplitHostPort(hostport); err == nil {
		return "http://" + net.JoinHostPort(page.CommonName, port) + "/"
	}
	return "http://" + page.CommonName + "/"
}
