package web

import (
	"errors"
	"html/template"
	"net/url"
	"slices"
	"strings"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/pair/qr"
	"redhen/provision/pair/ticket"
)

// inviteBoxBody is the template data of the page from which a keeper invites a friend's box.
type inviteBoxBody struct {
	ValidTickets []validTicketRow
	JoinRequests []joinRequest
	DiskText     string // says how large a disk the new box needs
}

// validTicketRow is the template data for a ticket (an invitation for a box to join the circle)
// that is unused and has not expired.
type validTicketRow struct {
	ID, ExpiresAt string
	House, Person string // whom a gift is for; empty for other tickets
	Diagnosis     status.ConnectivityDiagnosis
}

func (q *request) handleInviteBoxPage() error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	waiting, err := q.listJoinRequests()
	if err != nil {
		return err
	}
	body := inviteBoxBody{JoinRequests: waiting, DiskText: q.cfg.Circle.AdviseDisk(circle.MinKeeperShare).Describe(q.Translator)}
	for _, t := range q.cfg.BoxInviter.Tickets() {
		if t.State == pair.TicketOpen && t.ExpiresAt.After(q.cfg.Now()) {
			house, person := t.GiftNames()
			body.ValidTickets = append(body.ValidTickets, validTicketRow{t.ID, q.FormatTime(t.ExpiresAt), house, person, q.explainTicket(t.ID)})
		}
	}
	return q.Render("invite-box", page.Page{Title: q.Translate("invite.box.title"), ActiveTab: "more", Body: body, AutoUpdates: true})
}

// explainTicket says why no box has connected with a ticket. The result is zero if the ticket is
// not open, or if a box that has presented it is waiting for approval.
func (q *request) explainTicket(id string) (none status.ConnectivityDiagnosis) {
	if q.cfg.Diagnoser == nil || slices.ContainsFunc(q.cfg.BoxInviter.PendingJoins(), func(p pair.PendingJoin) bool { return p.TicketID == id }) {
		return none
	}
	for _, t := range q.cfg.BoxInviter.Tickets() {
		if t.ID == id && t.State == pair.TicketOpen && t.ExpiresAt.After(q.cfg.Now()) {
			house, _ := t.GiftNames()
			return status.ExplainTicket(q.R.Context(), q.Translator, q.cfg.Diagnoser, id, house)
		}
	}
	return none
}

// ticketView is the template data for a ticket that the current user has created, which invites a
// friend's box to join the circle. The ticket is shown as a QR code for a friend who is present, or
// as a link to send to a friend who is at home.
type ticketView struct {
	ID, Link, TicketText, ExpiresAt string
	QR                              template.HTML // empty if the invitation is sent as a link
	InviteMessage                   string        // the text to send: a sentence that contains the link
	RequiredImageText               string        // says which redhen image the new box needs; empty if any will do
}

// ticketLinkTTL is how long an invitation for a box is valid if it is sent as a link. It is longer
// than for a QR code on the screen, because a link is read later and the friend has to plug in the
// box first. A box that presents the invitation still needs a keeper's approval.
const ticketLinkTTL = 24 * time.Hour

// handleInviteBox creates a ticket with which a friend's box can join, and redirects to the page
// that shows it.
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
	view := ticketView{ID: t.ID(), Link: t.Link(), TicketText: t.Text(), ExpiresAt: q.FormatTime(q.cfg.Now().Add(ttl)), RequiredImageText: q.cfg.RequiredImageText(q.Translator)}
	if sendAsLink {
		err = q.addInviteMessage(t, &view)
	} else {
		err = view.addQRCode()
	}
	if err != nil {
		return err
	}
	q.Redirect("/invite/box/" + q.FlashStore.Put(q.UserSession.Account, view, ttl))
	return nil
}

// SMSURL returns a URL that starts a text message with the invitation (RFC 5724).
func (v ticketView) SMSURL() template.URL {
	return template.URL("sms:?&body=" + escapeMessageBody(v.InviteMessage))
}

// MailtoURL returns a URL that starts an email with the invitation (RFC 6068).
func (v ticketView) MailtoURL() template.URL {
	return template.URL("mailto:?body=" + escapeMessageBody(v.InviteMessage))
}

// escapeMessageBody percent-encodes text for an sms: or mailto: URL, where a space must be written
// as %20.
func escapeMessageBody(text string) string {
	return strings.ReplaceAll(url.QueryEscape(text), "+", "%20")
}

func (v *ticketView) addQRCode() error {
	code, err := qr.Encode(v.Link)
	if err == nil {
		v.QR = template.HTML(code.SVG())
	}
	return err
}

// addInviteMessage fills in s with the link and the message that send the invitation t to a friend.
// They say who is inviting, to which circle, and in which house.
func (q *request) addInviteMessage(t ticket.Ticket, s *ticketView) error {
	acc, err := q.cfg.AccountService.Account(q.UserSession.LoginName)
	if err != nil {
		return err
	}
	b := q.LocalBoxNames()
	s.Link = t.LinkWithSender(ticket.Sender{PersonName: page.FullName(acc), Circle: b.Circle, House: b.House})
	s.InviteMessage = q.Translate("ticket.message", "name", page.FullName(acc), "circle", b.Circle, "image", s.RequiredImageText, "link", s.Link)
	s.InviteMessage = strings.Join(strings.Fields(s.InviteMessage), " ") // remove the double space that remains if RequiredImageText is empty
	return nil
}

// ticketBody is the template data of the page that shows an invitation for a new box, and the boxes
// that are waiting for approval to join.
type ticketBody struct {
	ticketView
	Waiting          ticketWaiting
	UnclaimedBoxURLs []string // base URLs of the boxes on this network that have no keeper yet
}

// ticketWaiting is the template data of the part of the invitation's page that updates itself.
type ticketWaiting struct {
	JoinRequests    []joinRequest
	Diagnosis       status.ConnectivityDiagnosis
	MayEnterAddress bool
}

func (q *request) handleTicketPage() error {
	t, ok := page.GetFlash[ticketView](q.FlashStore, q.UserSession.Account, q.R.PathValue("id"))
	if !ok {
		q.Redirect("/invite/box")
		return nil
	}
	waiting, err := q.listJoinRequests()
	if err != nil {
		return err
	}
	return q.Render("ticket", page.Page{Title: q.Translate("invite.box.title"), ActiveTab: "more", Body: ticketBody{t, ticketWaiting{waiting, q.explainTicket(t.ID), q.IsKeeperOfThisBox()}, q.unclaimedBoxURLs()}, AutoUpdates: true})
}

// handleLiveJoinRequests serves live updates of the list of boxes that are waiting for approval.
func (q *request) handleLiveJoinRequests() error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	return q.ServeLiveFragment(func() (string, <-chan struct{}, error) {
		waiting, err := q.listJoinRequests()
		if err != nil {
			return "", nil, err
		}
		html, err := q.RenderFragment("ticket", "waiting", ticketWaiting{waiting, q.explainTicket(q.R.FormValue("ticket")), q.IsKeeperOfThisBox()})
		return html, nil, err
	})
}

// handleJoinDecision approves or rejects a box that is waiting to join.
func (q *request) handleJoinDecision() error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	box := ident.BoxID(f.Get("which"))
	name, declinedKey := string(box), "answer.no"
	for _, p := range q.cfg.BoxInviter.PendingJoins() {
		if p.Box == box {
			if name = p.Application.BoxName; p.Application.IsGift {
				declinedKey = "answer.no.gift"
			}
		}
	}
	if f.Get("say") == "yes" {
		err = q.cfg.BoxInviter.Approve(q.R.Context(), box)
	} else {
		err = q.cfg.BoxInviter.Reject(box)
	}
	if errors.Is(err, pair.ErrNoPendingJoin) {
		q.RedirectFlash("/invite/box", q.JoinNoLongerPendingFlash(box))
		return nil
	}
	if err != nil {
		_, text, ok := page.FormErrorMessage(q.Translator, err)
		if !ok {
			q.cfg.Logger.Error("cannot answer a box's join request", "box", box.Short(), "err", err)
			text = q.Translate("answer.failed")
		}
		q.RedirectFlash("/invite/box", page.Flash{Text: text, IsError: true})
		return nil
	}
	if f.Get("say") == "yes" {
		q.RedirectFlash("/", page.Flash{Text: q.Translate("answer.yes", "box", name)})
		return nil
	}
	q.RedirectFlash("/invite/box", page.Flash{Text: q.Translate(declinedKey, "box", name)})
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
	if err := q.cfg.BoxInviter.RevokeTicket(f.Get("ticket")); err != nil && !errors.Is(err, pair.ErrNoOpenTicket) {
		return err
	}
	q.RedirectFlash("/invite/box", page.Flash{Text: q.Translate("invite.revoked")})
	return nil
}
