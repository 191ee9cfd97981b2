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

// inviteBody is the page from which a friend's box is invited.
type inviteBody struct {
	Open    []openTicket
	Waiting []caller
}

type openTicket struct{ ID, Until string }

func (q *request) inviteBoxPage() error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	waiting, err := q.callers()
	if err != nil {
		return err
	}
	body := inviteBody{Waiting: waiting}
	for _, t := range q.cfg.Desk.Tickets() {
		if t.State == pair.Open && t.Expires.After(q.cfg.Now()) {
			body.Open = append(body.Open, openTicket{t.ID, q.When(t.Expires)})
		}
	}
	return q.Show("invite-box", page.Page{Title: q.Say("invite.box.title"), Tab: "circle", Body: body, Live: true})
}

// shownTicket is an invite that this person made: a code for a friend who is here, or a line
// for one who is at home.
type shownTicket struct {
	ID, Link, Text, Until string
	QR                    template.HTML // empty for a line
	Message               string        // what is sent: a sentence with the line in it
	Image                 string        // which redhen the new box is to have; empty: any
}

// lineLife is how long a line holds: it is read later than a code, and the box has to be
// plugged in first. Whoever comes with it is asked about as with any other invite.
const lineLife = 24 * time.Hour

func (q *request) inviteBox() error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	life, there := pair.ScreenTTL, q.R.FormValue("friend") == "home"
	if there {
		life = lineLife
	}
	t, err := q.cfg.Circle.InviteBox(life)
	if err != nil {
		return err
	}
	shown := shownTicket{ID: t.ID(), Link: t.Link(), Text: t.Text(), Until: q.When(q.cfg.Now().Add(life)), Image: q.cfg.Image(q.Words)}
	if there {
		err = q.asLine(t, &shown)
	} else {
		err = shown.asCode()
	}
	if err != nil {
		return err
	}
	q.Redirect("/invite/box/" + q.Shelf.Put(q.Who.Account, shown, life))
	return nil
}

// SMS begins a text message on this phone (RFC 5724).
func (s shownTicket) SMS() template.URL { return template.URL("sms:?&body=" + escape(s.Message)) }

// Mail begins a mail (RFC 6068).
func (s shownTicket) Mail() template.URL { return template.URL("mailto:?body=" + escape(s.Message)) }

func escape(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

func (s *shownTicket) asCode() error {
	code, err := qr.Draw(s.Link)
	if err == nil {
		s.QR = template.HTML(code.SVG())
	}
	return err
}

// asLine gives the invite the words that go with it: who invites, to what, and where.
func (q *request) asLine(t ticket.Ticket, s *shownTicket) error {
	acc, err := q.cfg.Circle.Account(q.Who.Name)
	if err != nil {
		return err
	}
	b := q.ThisBox()
	s.Link = t.LinkFrom(ticket.From{Person: page.FullName(acc), Circle: b.Circle, House: b.House})
	s.Message = q.Say("ticket.message", "name", page.FullName(acc), "circle", b.Circle, "image", s.Image, "link", s.Link)
	s.Message = strings.Join(strings.Fields(s.Message), " ") // no gap where any image will do
	return nil
}

// ticketBody is an invite with the boxes that wait.
type ticketBody struct {
	shownTicket
	Waiting []caller
	Fresh   []string // pages of boxes here that belong to nobody yet
}

func (q *request) ticketPage() error {
	t, ok := page.Take[shownTicket](q.Shelf, q.Who.Account, q.R.PathValue("id"))
	if !ok {
		q.Redirect("/invite/box")
		return nil
	}
	waiting, err := q.callers()
	if err != nil {
		return err
	}
	return q.Show("ticket", page.Page{Title: q.Say("invite.box.title"), Tab: "circle", Body: ticketBody{t, waiting, q.freshBoxes()}, Live: true})
}

func (q *request) liveWaiting() error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		waiting, err := q.callers()
		if err != nil {
			return "", nil, err
		}
		html, err := q.Part("ticket", "waiting", waiting)
		return html, nil, err
	})
}

// answerBox lets a waiting box in, or does not.
func (q *request) answerBox() error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	box := ident.BoxID(f.Get("which"))
	name := string(box)
	for _, p := range q.cfg.Desk.Pending() {
		if p.Box == box {
			name = p.Application.BoxName
		}
	}
	if f.Get("say") == "yes" {
		err = q.cfg.Desk.Approve(q.R.Context(), box)
	} else {
		err = q.cfg.Desk.Reject(box)
	}
	if errors.Is(err, pair.ErrNotPending) {
		q.Tell("/invite/box", q.Answered(box))
		return nil
	}
	if err != nil {
		_, text, ok := page.Blame(q.Words, err)
		if !ok {
			q.cfg.Logger.Error("answer a box", "box", box.Short(), "err", err)
			text = q.Say("answer.failed")
		}
		q.Tell("/invite/box", page.Note{Text: text, Bad: true})
		return nil
	}
	if f.Get("say") == "yes" {
		q.Tell("/", page.Note{Text: q.Say("answer.yes", "box", name)})
		return nil
	}
	q.Tell("/invite/box", page.Note{Text: q.Say("answer.no", "box", name)})
	return nil
}

func (q *request) revokeTicket() error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	if err := q.cfg.Desk.Revoke(f.Get("ticket")); err != nil && !errors.Is(err, pair.ErrNoTicket) {
		return err
	}
	q.Tell("/invite/box", page.Note{Text: q.Say("invite.revoked")})
	return nil
}
