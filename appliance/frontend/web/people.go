package web

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/admin/splitui"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// circleBody is the page of a circle: how safe everything is, its boxes and its people.
type circleBody struct {
	Safety  *safety
	People  []person
	Boxes   []boxLine
	Left    []formerBox // for keepers
	Keeper  bool
	Open    []openInvitation
	Marries bool // the circle can join another one
	Sides   bool // the circle became two, and the person can choose
	// Naming is set where the circle can have a public name, Domain is the one it has.
	Naming bool
	Domain string
	// Count is how many people there are; Most how many there may be, with those invited.
	Count, Most int
}

type person struct {
	Name, Login, Keeps, InvitedBy string
	Room                          string // what they take, and may
	You                           bool
}

type boxLine struct {
	ID                  ident.BoxID
	House, Name, Keeper string
	Here                bool // it is this box
	Yours               bool // the person keeps it
	// Reached says how it is; Why and Do explain a detour. Room is known while it answers, Seen while it does not.
	Reached, Why, Do, Room, Seen string
	Away                         bool
}

// formerBox is a box that left the circle, and may turn out to be in wrong hands.
type formerBox struct {
	ID                 ident.BoxID
	Name, House, Since string // Name is empty where the box bears that of its house
	Parted             bool
}

// formerBoxes lists those that left and are not marked as stolen, the last first.
func (q *request) formerBoxes() (list []formerBox) {
	r := q.cfg.Circle.Roster()
	left := slices.DeleteFunc(r.Boxes(), func(b roster.Box) bool {
		return b.Status == roster.StatusActive || b.Status == roster.StatusStolen
	})
	slices.SortStableFunc(left, func(a, b roster.Box) int { return cmp.Compare(b.Rev, a.Rev) })
	for _, b := range left {
		h, _ := r.House(b.House)
		f := formerBox{ID: b.ID, House: h.Name, Since: q.When(time.UnixMilli(b.Until)), Parted: b.Status == roster.StatusParted}
		if b.Name != h.Name {
			f.Name = b.Name
		}
		list = append(list, f)
	}
	return list
}

func (q *request) circlePage() error {
	if q.isOut() {
		q.Redirect(splitui.OutPath)
		return nil
	}
	body, err := q.circle()
	if err != nil {
		return err
	}
	return q.Show("circle", page.Page{Title: q.Say("circle.title"), Tab: "circle", Body: body, Live: true, Wide: true, Style: "circle.css"})
}

func (q *request) liveCircle() error {
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		body, err := q.circle()
		if err != nil {
			return "", nil, err
		}
		html, err := q.Part("circle", "live", body)
		return html, nil, err
	})
}

func (q *request) circle() (body circleBody, err error) {
	accounts, err := q.cfg.Circle.Accounts()
	if err != nil {
		return body, err
	}
	names := page.People(accounts)
	body = circleBody{Safety: q.safety(), Keeper: q.IsKeeper(), Count: len(accounts), Most: circle.MaxPeople}
	body.Marries = q.cfg.Marriage != nil
	body.Sides = q.hasSides()
	body.Naming, body.Domain = q.cfg.Naming != nil, q.domain()
	if body.Keeper {
		body.Left = q.formerBoxes()
	}
	keeps := map[ident.AccountID][]string{}
	r := q.cfg.Circle.Roster()
	for _, h := range r.Houses() {
		for _, id := range h.Boxes {
			b, _ := r.Box(id)
			line := boxLine{ID: id, House: h.Name, Name: b.Name, Keeper: names[b.Keeper], Here: id == q.cfg.Box, Yours: b.Keeper == q.Who.Account}
			if body.Safety != nil {
				q.reach(&line, body.Safety.Report)
			}
			body.Boxes, keeps[b.Keeper] = append(body.Boxes, line), append(keeps[b.Keeper], b.Name)
		}
	}
	var room status.Room
	if body.Safety != nil {
		room = body.Safety.Room
	}
	for _, a := range accounts {
		body.People = append(body.People, person{Name: names[a.ID], Login: a.Name, Keeps: strings.Join(keeps[a.ID], ", "),
			InvitedBy: names[a.InvitedBy], You: a.ID == q.Who.Account, Room: room.Words(q.Words, a.ID)})
	}
	collation.Sort(body.People, func(p person) string { return p.Name })
	body.Open, err = q.openInvitations()
	return body, err
}

// domain is the public name of the circle, empty when it has none.
func (s *Server) domain() string {
	if s.cfg.Naming == nil {
		return ""
	}
	n, err := s.cfg.Naming.Name()
	if err != nil {
		s.cfg.Logger.Warn("public name", "err", err)
	}
	return n.Domain
}

func (q *request) invitePersonPage() error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	return q.showInvitePerson(q.NewForm())
}

func (q *request) showInvitePerson(f *page.Form) error { return q.showInvitee(f, inviteePage{}) }

func (q *request) showInvitee(f *page.Form, b inviteePage) error {
	return q.Show("invite-person", page.Page{Title: q.Say("invite.person.title"), Tab: "circle", Form: f, Body: b})
}

func (q *request) invitePerson() error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	if !f.Needs("person") {
		return q.showInvitePerson(f)
	}
	name := f.Get("person")
	if instead := f.Get("instead"); instead != "" {
		if err := q.takeBack(instead); err != nil {
			return q.Blamed(f, err, q.showInvitePerson)
		}
	} else if f.Get("another") != name { // than those who were shown
		b, err := q.namesakes(name)
		if err != nil {
			return err
		}
		if b.Known() {
			return q.showInvitee(f, b)
		}
	}
	inv, err := q.cfg.Circle.InviteAccount(q.R.Context(), q.Who.Account, "", name) // they choose their login name
	if err != nil {
		return q.Blamed(f, err, q.showInvitePerson, "person")
	}
	shown, err := q.handout(name, "/welcome/"+inv.Code, "invitation.letter", circle.InviteLife)
	if err != nil {
		return err
	}
	q.Redirect("/invite/person/" + q.Shelf.Put(q.Who.Account, shown, circle.InviteLife))
	return nil
}

func (q *request) invitationPage() error {
	inv, ok := page.Take[handout](q.Shelf, q.Who.Account, q.R.PathValue("id"))
	if !ok {
		q.Redirect("/invite/person")
		return nil
	}
	return q.Show("invitation", page.Page{Title: q.Say("invitation.title", "name", inv.Name), Tab: "circle", Body: inv})
}

// welcomeBody is what an invited person reads before they choose a password.
type welcomeBody struct {
	page.ThisBox
	Code, By string
	Name     string // who is invited
	Else     string // who is logged in here
	Same     bool   // and may be who is invited
}

// invited reads the invitation in the address; false: the answer says what became of it.
func (q *request) invited() (inv circlestate.Invite, ok bool, err error) {
	code := q.R.PathValue("code")
	inv, ok = q.cfg.Circle.Invited(code)
	switch {
	case ok:
		return inv, true, nil
	case !circle.IsInvite(code):
		return inv, false, q.inviteOver(http.StatusNotFound, "code.part")
	case inv.By != "":
		return inv, false, q.inviteOver(http.StatusGone, "code.invite-late")
	case q.cfg.Circle.Apart():
		return inv, false, q.inviteOver(http.StatusServiceUnavailable, "code.invite-apart")
	}
	return inv, false, q.inviteOver(http.StatusGone, "code.invite-over")
}

func (q *request) welcomePage() error {
	inv, ok, err := q.invited()
	if !ok {
		return err
	}
	f := q.NewForm()
	f.Values["person"], f.Values["login"] = inv.FullName, cmp.Or(inv.Name, q.cfg.Circle.FreeLogin(inv.FullName))
	return q.showWelcome(f, inv)
}

func (q *request) showWelcome(f *page.Form, inv circlestate.Invite) error {
	body := welcomeBody{ThisBox: q.ThisBox(), Code: q.R.PathValue("code"), Name: cmp.Or(inv.FullName, inv.Name), Else: q.somebodyElse("")}
	body.Same = account.MayBe(body.Name, body.Else)
	if accounts, err := q.cfg.Circle.Accounts(); err == nil {
		for _, a := range accounts {
			if a.ID == inv.By {
				body.By = page.FullName(a)
			}
		}
	}
	return q.Show("welcome", page.Page{Title: q.Say("welcome.title", "circle", body.Circle), Form: f, Body: body})
}

func (q *request) inviteOver(status int, key string) error {
	m := page.Message{Title: q.Say(key), Text: q.Say(key + ".text"), Link: "/login", LinkText: q.Say("login.title")}
	if q.Who.Account != "" {
		m.Link, m.LinkText = "/", q.Say("nothing.link")
	}
	return q.over(status, m)
}

func (q *request) welcome() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if _, holds := q.cfg.Circle.Invited(q.R.PathValue("code")); !holds && q.arrivedBefore(f) {
		return nil
	}
	inv, ok, err := q.invited()
	if !ok {
		return err
	}
	if inv.Name != "" {
		f.Values["login"] = inv.Name // the inviter chose it
	} else if f.Get("login") == "" {
		f.Values["login"] = q.cfg.Circle.FreeLogin(f.Get("person"))
	}
	p, ok := q.person(f)
	if !ok {
		return q.showWelcome(f, inv)
	}
	if _, err := q.cfg.Circle.UseInvite(q.R.Context(), q.R.PathValue("code"), circle.Person(p)); err != nil {
		again := func(f *page.Form) error { return q.showWelcome(f, inv) }
		return q.Blamed(f, err, again, "login", "password")
	}
	return q.arrive(p)
}

// people gives each account its name.
func (q *request) people() map[ident.AccountID]string {
	accounts, err := q.cfg.Circle.Accounts()
	if err != nil {
		return nil // a list without names is still a list
	}
	return page.People(accounts)
}
