package web

import (
	"errors"
	"html/template"
	"net/url"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/pair/qr"
	"redhen/provision/pair/ticket"
)

// inviteBoxBody is the template data of the page from which a keeper invites a friend's box, and
// of the part of an invitation's page that updates itself.
type inviteBoxBody struct {
	ValidTickets []validTicketRow
	JoinRequests []joinRequest
	// Diagnosis says why no box has connected with the ticket on the page, if there is one.
	Diagnosis       status.ConnectivityDiagnosis
	MayEnterAddress bool
	DiskText        string // says how large a disk the new box needs
	IsPartitioned   bool   // no box can be approved, because the circle has no majority
	// IsForOwnBox means that the user replaces their own box, or on the first page that they may want to.
	IsForOwnBox bool
}

// IsOwnBoxWaiting reports whether the user's own new box is the only one that asks to join.
func (b inviteBoxBody) IsOwnBoxWaiting() bool {
	return len(b.JoinRequests) == 1 && b.JoinRequests[0].IsOwnBox
}

// validTicketRow is the template data for a ticket (an invitation for a box to join the circle)
// that is unused and has not expired.
type validTicketRow struct {
	boxapi.IssuedTicket
	ExpiresAt string
}

// loadInvites returns the open tickets and the waiting boxes. ticketID may be empty.
func (q *request) loadInvites(ticketID string) (body inviteBoxBody, err error) {
	list, err := page.Get(q.Request, boxapi.ListInvites)
	if err != nil {
		return body, err
	}
	for _, t := range list.Tickets {
		if t.State == "open" {
			body.ValidTickets = append(body.ValidTickets, validTicketRow{t, q.FormatTime(t.Expires)})
		}
		if t.ID == ticketID {
			body.Diagnosis = t.Diagnosis
		}
	}
	body.MayEnterAddress = q.IsKeeperOfThisBox()
	body.IsPartitioned = q.cfg.CircleRecords.Partitioned()
	body.JoinRequests, err = q.listJoinRequests(list.OutdatedBoxes)
	return body, err
}

func (q *request) handleInviteBoxPage() error {
	body, err := q.loadInvites("")
	if err != nil {
		return err
	}
	body.DiskText = q.cfg.Circle.AdviseDisk(circle.MinKeeperShare).Describe(q.Translator)
	report, _ := q.statusReport() // without a report, no box counts as offline
	_, body.IsForOwnBox = q.featureRoutes.findUnreplacedBox(q.Request, report)
	title := q.Translate("invite.box.title")
	if body.IsOwnBoxWaiting() {
		title = q.Translate("invite.own.approve")
	}
	return q.Render("invite-box", page.Page{Title: title, ActiveTab: "more", Body: body, AutoUpdates: true})
}

// ticketView is the template data for a ticket that the current user has created, which invites a
// friend's box to join the circle. The ticket is shown as a QR code for a friend who is present, or
// as a link to send to a friend who is at home.
type ticketView struct {
	ID, Link, TicketText, ExpiresAt string
	QR                              template.HTML // empty if the invitation is sent as a link
	InviteMessage                   string        // the text to send: a sentence that contains the link
	RequiredImageText               string        // says which redhen image the new box needs; empty if any will do
	IsForOwnBox                     bool          // the user opens the link at their own new box
}

// ticketLinkTTL is how long an invitation for a box is valid if it is sent as a link. It is longer
// than for a QR code on the screen, because a link is read later and the friend has to plug in the
// box first. A box that presents the invitation still needs a keeper's approval.
const ticketLinkTTL = 24 * time.Hour

// handleInviteBox creates a ticket with which a friend's box or the user's own new box can join, and
// redirects to the page that shows it.
func (q *request) handleInviteBox() error {
	ttl, sendAsLink := pair.ScreenTicketTTL, q.R.FormValue("friend") == "home"
	isForOwnBox := q.R.FormValue("friend") == "own"
	if sendAsLink || isForOwnBox {
		ttl = ticketLinkTTL
	}
	t, err := page.Do(q.Request, boxapi.InviteBox, boxapi.InviteBoxRequest{LifetimeSeconds: int64(ttl.Seconds())})
	if err != nil {
		return err
	}
	view := ticketView{ID: t.ID, Link: t.Link, TicketText: t.Text, ExpiresAt: q.FormatTime(q.cfg.Now().Add(ttl)), RequiredImageText: t.RequiredVersionHint}
	switch {
	case isForOwnBox:
		view.IsForOwnBox = true
		view.Link = replacementLink(t.Link)
	case sendAsLink:
		err = q.addInviteMessage(&view)
	default:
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

// addInviteMessage fills in s with the link and the message that send the invitation to a friend.
// They say who is inviting, to which circle, and in which house.
func (q *request) addInviteMessage(s *ticketView) error {
	acc, err := q.cfg.CircleRecords.Account(q.UserSession.LoginName)
	if err != nil {
		return err
	}
	t, err := ticket.Parse(s.TicketText)
	if err != nil {
		return err
	}
	b := q.LocalBoxNames()
	s.Link = t.LinkWithSender(ticket.Sender{PersonName: account.FullName(acc), Circle: b.Circle, House: b.House})
	s.InviteMessage = q.Translate("box-invitation.message", "name", account.FullName(acc), "circle", b.Circle, "image", s.RequiredImageText, "link", s.Link)
	s.InviteMessage = strings.Join(strings.Fields(s.InviteMessage), " ") // remove the double space that remains if RequiredImageText is empty
	return nil
}

// ticketBody is the template data of the page that shows an invitation for a new box, and the boxes
// that are waiting for approval to join.
type ticketBody struct {
	ticketView
	Waiting          inviteBoxBody
	UnclaimedBoxURLs []string // base URLs of the boxes on this network that have no keeper yet
}

func (q *request) handleTicketPage() error {
	t, ok := page.GetFlash[ticketView](q.FlashStore, q.UserSession.Account, q.R.PathValue("id"))
	if !ok {
		q.Redirect("/invite/box")
		return nil
	}
	waiting, err := q.loadInvites(t.ID)
	if err != nil {
		return err
	}
	waiting.IsForOwnBox = t.IsForOwnBox
	title := q.Translate("invite.box.title")
	if t.IsForOwnBox {
		title = q.Translate("new.get.invite")
	}
	return q.Render("ticket", page.Page{Title: title, ActiveTab: "more", Body: ticketBody{t, waiting, q.unclaimedBoxURLs()}, AutoUpdates: true})
}

// handleLiveJoinRequests serves live updates of the list of boxes that are waiting for approval.
func (q *request) handleLiveJoinRequests() error {
	return q.ServeLiveFragment("ticket", "waiting", func() (any, <-chan struct{}, error) {
		waiting, err := q.loadInvites(q.R.FormValue("ticket"))
		waiting.IsForOwnBox = q.R.FormValue("own") != ""
		return waiting, nil, err
	})
}

// handleJoinDecision approves or rejects a box that is waiting to join.
func (q *request) handleJoinDecision(f *page.Form) error {
	box, waiting := ident.BoxID(f.Get("which")), q.cfg.BoxInviter.PendingJoins()
	i := slices.IndexFunc(waiting, func(p pair.PendingJoin) bool { return p.Box == box })
	if i < 0 {
		q.RedirectFlash("/invite/box", q.JoinNoLongerPendingFlash(box))
		return nil
	}
	name, op, next, key := waiting[i].Application.BoxName, boxapi.RejectBox, "/invite/box", "answer.no"
	if f.Get("say") == "yes" {
		op, next, key = boxapi.ApproveBox, "/", "answer.yes"
	} else if waiting[i].Application.IsGift {
		key = "answer.no.gift"
	}
	switch err := page.Run(q.Request, op, boxapi.PendingBoxRequest{Box: string(box)}); {
	case q.IsUnconfirmed(err):
		return q.ConfirmAdmission(f, name, "/invite/box")
	case errors.Is(err, pair.ErrNoPendingJoin):
		q.RedirectFlash("/invite/box", q.JoinNoLongerPendingFlash(box))
	case err != nil:
		q.RedirectFlash("/invite/box", page.Flash{Text: q.ErrorMessage(err), IsError: true})
	default:
		if f.Get("say") == "yes" {
			q.RememberApprovals(page.KeeperAction(box, waiting[i].Application.KeeperID))
		}
		q.RedirectFlash(next, page.Flash{Text: q.Translate(key, "box", name)})
	}
	return nil
}

func (q *request) handleRevokeTicket(f *page.Form) error {
	err := page.Run(q.Request, boxapi.RevokeTicket, boxapi.TicketRequest{Ticket: f.Get("ticket")})
	if errors.Is(err, pair.ErrNoOpenTicket) {
		return q.RedirectWithMessage("/invite/box", q.Translate("invite.not-open"))
	}
	if err != nil {
		return err
	}
	return q.RedirectWithMessage("/invite/box", q.Translate("invite.revoked"))
}
