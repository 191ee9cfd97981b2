package web

import (
	"errors"
	"html/template"
	"net/url"
	"strings"
	"time"

	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/qr"
	"redhen/provision/ticket"
)

// inviteBoxBody is the page from which a friend's box is invited.
type inviteBoxBody struct {
	Open    []validTicketRow
	Waiting []joinRequest
}

type validTicketRow struct{ ID, Until string }

func (q *request) handleInviteBoxPage() error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	waiting, err := q.listJoinRequests()
	if err != nil {
		return err
	}
	body := inviteBoxBody{Waiting: waiting}
	for _, t := range q.cfg.Inviter.Tickets() {
		if t.State == pair.TicketOpen && t.ExpiresAt.After(q.cfg.Now()) {
			body.Open = append(body.Open, validTicketRow{t.ID, q.FormatTime(t.ExpiresAt)})
		}
	}
	return q.Render("invite-box", page.Page{Title: q.Translate("invite.box.title"), ActiveTab: "circle", Body: body, AutoUpdates: true})
}

// ticketView is an invite that this person made: a code for a friend who is here, or a line
// for one who is at home.
type ticketView struct {
	ID, Link, Text, Until string
	QR                    template.HTML // empty for a line
	Message               string        // what is sent: a sentence with the line in it
	Image                 string        // which redhen the new box is to have; empty: any
}

// ticketLinkTTL is how long a line holds: it is read later than a code, and the box has to be
// plugged in first. Whoever comes with it is asked about as with any other invite.
const ticketLinkTTL = 24 * time.Hour

func (q *request) handleInviteBox() error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	ttl, sendAsLink := pair.ScreenTicketTTL, q.R.FormValue("friend") == "home"
	if sendAsLink {
		ttl = ticketLinkTTL
	}
	t, err := q.cfg.Circle.InviteBox(ttl)
	if err != nil {
		return err
	}
	view := ticketView{ID: t.ID(), Link: t.Link(), Text: t.Text(), Until: q.FormatTime(q.cfg.Now().Add(ttl)), Image: q.cfg.RequiredImageText(q.Translator)}
	if sendAsLink {
		err = q.addInviteMessage(t, &view)
	} else {
		err = view.addQRCode()
	}
	if err != nil {
		return err
	}
	q.Redirect("/invite/box/" + q.Flashes.Put(q.User.Account, view, ttl))
	return nil
}

// SMSURL begins a text message on this phone (RFC 5724).
func (s ticketView) SMSURL() template.URL {
	return template.URL("sms:?&body=" + escapeMessageBody(s.Message))
}

// MailtoURL begins a mail (RFC 6068).
func (s ticketView) MailtoURL() template.URL {
	return template.URL("mailto:?body=" + escapeMessageBody(s.Message))
}

func escapeMessageBody(text string) string {
	return strings.ReplaceAll(url.QueryEscape(text), "+", "%20")
}

func (s *ticketView) addQRCode() error {
	code, err := qr.Encode(s.Link)
	if err == nil {
		s.QR = template.HTML(code.SVG())
	}
	return err
}

// addInviteMessage gives the invite the words that go with it: who invites, to what, and where.
func (q *request) addInviteMessage(t ticket.Ticket, s *ticketView) error {
	acc, err := q.cfg.Circle.Account(q.User.LoginName)
	if err != nil {
		return err
	}
	b := q.LocalBoxNames()
	s.Link = t.LinkWithSender(ticket.Sender{Person: page.FullName(acc), Circle: b.Circle, House: b.House})
	s.Message = q.Translate("ticket.message", "name", page.FullName(acc), "circle", b.Circle, "image", s.Image, "link", s.Link)
	s.Message = strings.Join(strings.Fields(s.Message), " ") // no gap where any image will do
	return nil
}

// ticketBody is an invite with the boxes that wait.
type ticketBody struct {
	ticketView
	Waiting          []joinRequest
	UnclaimedBoxURLs []string // pages of boxes here that belong to nobody yet
}

func (q *request) handleTicketPage() error {
	t, ok := page.GetFlash[ticketView](q.Flashes, q.User.Account, q.R.PathValue("id"))
	if !ok {
		q.Redirect("/invite/box")
		return nil
	}
	waiting, err := q.listJoinRequests()
	if err != nil {
		return err
	}
	return q.Render("ticket", page.Page{Title: q.Translate("invite.box.title"), ActiveTab: "circle", Body: ticketBody{t, waiting, q.unclaimedBoxURLs()}, AutoUpdates: true})
}

func (q *request) handleLiveJoinRequests() error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	return q.ServeLiveFragment(func() (string, <-chan struct{}, error) {
		waiting, err := q.listJoinRequests()
		if err != nil {
			return "", nil, err
		}
		html, err := q.RenderFragment("ticket", "waiting", waiting)
		return html, nil, err
	})
}

// handleJoinDecision lets a waiting box in, or does not.
func (q *request) handleJoinDecision() error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	box := ident.BoxID(f.Get("which"))
	name := string(box)
	for _, p := range q.cfg.Inviter.PendingJoins() {
		if p.Box == box {
			name = p.Application.BoxName
		}
	}
	if f.Get("say") == "yes" {
		err = q.cfg.Inviter.Approve(q.R.Context(), box)
	} else {
		err = q.cfg.Inviter.Reject(box)
	}
	if errors.Is(err, pair.ErrNotPending) {
		q.RedirectFlash("/invite/box", q.JoinResolvedFlash(box))
		return nil
	}
	if err != nil {
		_, text, ok := page.FormErrorMessage(q.Translator, err)
		if !ok {
			q.cfg.Logger.Error("answer a box", "box", box.Short(), "err", err)
			text = q.Translate("answer.failed")
		}
		q.RedirectFlash("/invite/box", page.Flash{Text: text, IsError: true})
		return nil
	}
	if f.Get("say") == "yes" {
		q.RedirectFlash("/", page.Flash{Text: q.Translate("answer.yes", "box", name)})
		return nil
	}
	q.RedirectFlash("/invite/box", page.Flash{Text: q.Translate("answer.no", "box", name)})
	return nil
}

func (q *request) handleRevokeTicket() error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if err := q.cfg.Inviter.Revoke(f.Get("ticket")); err != nil && !errors.Is(err, pair.ErrNoTicket) {
		return err
	}
	q.RedirectFlash("/invite/box", page.Flash{Text: q.Translate("invite.revoked")})
	return nil
}
