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
	Safety        *circleStatusPanel
	People        []userRow
	Boxes         []boxRow
	FormerBoxes   []formerBoxRow // for keepers
	Keeper        bool
	Open          []pendingInvitation
	CanMerge      bool // the circle can join another one
	CanChooseSide bool // the circle became two, and the person can choose
	// Naming is set where the circle can have a public name, Domain is the one it has.
	Naming bool
	Domain string
	// Count is how many people there are; Most how many there may be, with those invited.
	Count, MaxUsers int
}

type userRow struct {
	Name, Login, KeepsBoxes, InvitedBy string
	StorageUsage                       string // what they take, and may
	You                                bool
}

type boxRow struct {
	ID                  ident.BoxID
	House, Name, Keeper string
	Here                bool // it is this box
	Yours               bool // the person keeps it
	// ConnectionText says how it is; Why and Do explain a detour. Room is known while it answers, Seen while it does not.
	ConnectionText, Why, Do, StorageUsage, LastSeen string
	Offline                                         bool
}

// formerBoxRow is a box that left the circle, and may turn out to be in wrong hands.
type formerBoxRow struct {
	ID                 ident.BoxID
	Name, House, Since string // Name is empty where the box bears that of its house
	SplitOff           bool
}

// listFormerBoxes lists those that left and are not marked as stolen, the last first.
func (q *request) listFormerBoxes() (list []formerBoxRow) {
	r := q.cfg.Circle.Roster()
	left := slices.DeleteFunc(r.Boxes(), func(b roster.Box) bool {
		return b.Status == roster.StatusActive || b.Status == roster.StatusStolen
	})
	slices.SortStableFunc(left, func(a, b roster.Box) int { return cmp.Compare(b.Rev, a.Rev) })
	for _, b := range left {
		h, _ := r.House(b.House)
		f := formerBoxRow{ID: b.ID, House: h.Name, Since: q.FormatTime(time.UnixMilli(b.Until)), SplitOff: b.Status == roster.StatusSplitOff}
		if b.Name != h.Name {
			f.Name = b.Name
		}
		list = append(list, f)
	}
	return list
}

func (q *request) handleCirclePage() error {
	if q.isOutOfCircle() {
		q.Redirect(splitui.ExcludedPagePath)
		return nil
	}
	body, err := q.loadCircleBody()
	if err != nil {
		return err
	}
	return q.Render("circle", page.Page{Title: q.Translate("circle.title"), ActiveTab: "circle", Body: body, AutoUpdates: true, Wide: true, ExtraStylesheet: "circle.css"})
}

func (q *request) handleLiveCircle() error {
	return q.ServeLiveFragment(func() (string, <-chan struct{}, error) {
		body, err := q.loadCircleBody()
		if err != nil {
			return "", nil, err
		}
		html, err := q.RenderFragment("circle", "live", body)
		return html, nil, err
	})
}

func (q *request) loadCircleBody() (body circleBody, err error) {
	accounts, err := q.cfg.Circle.Accounts()
	if err != nil {
		return body, err
	}
	names := page.DisplayNames(accounts)
	body = circleBody{Safety: q.loadCircleStatus(), Keeper: q.IsKeeper(), Count: len(accounts), MaxUsers: circle.MaxUsers}
	body.CanMerge = q.cfg.CircleMerge != nil
	body.CanChooseSide = q.canChooseSplitSide()
	body.Naming, body.Domain = q.cfg.PublicDomain != nil, q.publicDomain()
	if body.Keeper {
		body.FormerBoxes = q.listFormerBoxes()
	}
	boxesByKeeper := map[ident.AccountID][]string{}
	r := q.cfg.Circle.Roster()
	for _, h := range r.Houses() {
		for _, id := range h.Boxes {
			b, _ := r.Box(id)
			row := boxRow{ID: id, House: h.Name, Name: b.Name, Keeper: names[b.Keeper], Here: id == q.cfg.Box, Yours: b.Keeper == q.User.Account}
			if body.Safety != nil {
				q.describeConnection(&row, body.Safety.Report)
			}
			body.Boxes, boxesByKeeper[b.Keeper] = append(body.Boxes, row), append(boxesByKeeper[b.Keeper], b.Name)
		}
	}
	var quotas status.Quotas
	if body.Safety != nil {
		quotas = body.Safety.Quotas
	}
	for _, a := range accounts {
		body.People = append(body.People, userRow{Name: names[a.ID], Login: a.Name, KeepsBoxes: strings.Join(boxesByKeeper[a.ID], ", "),
			InvitedBy: names[a.InvitedBy], You: a.ID == q.User.Account, StorageUsage: quotas.DescribeUsage(q.Translator, a.ID)})
	}
	collation.Sort(body.People, func(p userRow) string { return p.Name })
	body.Open, err = q.listPendingInvitations()
	return body, err
}

// publicDomain is the public name of the circle, empty when it has none.
func (s *Server) publicDomain() string {
	if s.cfg.PublicDomain == nil {
		return ""
	}
	n, err := s.cfg.PublicDomain.PublicName()
	if err != nil {
		s.cfg.Logger.Warn("public name", "err", err)
	}
	return n.Domain
}

func (q *request) handleInviteUserPage() error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	return q.renderInviteUser(q.NewForm())
}

func (q *request) renderInviteUser(f *page.Form) error {
	return q.renderInviteUserWithMatches(f, inviteUserBody{})
}

func (q *request) renderInviteUserWithMatches(f *page.Form, b inviteUserBody) error {
	return q.Render("invite-person", page.Page{Title: q.Translate("invite.person.title"), ActiveTab: "circle", Form: f, Body: b})
}

func (q *request) handleInviteUser() error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if !f.Require("person") {
		return q.renderInviteUser(f)
	}
	name := f.Get("person")
	if instead := f.Get("instead"); instead != "" {
		if err := q.revokeInvitation(instead); err != nil {
			return q.RenderFormError(f, err, q.renderInviteUser)
		}
	} else if f.Get("another") != name { // than those who were shown
		b, err := q.findNameMatches(name)
		if err != nil {
			return err
		}
		if b.Known() {
			return q.renderInviteUserWithMatches(f, b)
		}
	}
	inv, err := q.cfg.Circle.InviteAccount(q.R.Context(), q.User.Account, "", name) // they choose their login name
	if err != nil {
		return q.RenderFormError(f, err, q.renderInviteUser, "person")
	}
	link, err := q.newLinkHandout(name, "/welcome/"+inv.Code, "invitation.letter", circle.InvitationTTL)
	if err != nil {
		return err
	}
	q.Redirect("/invite/person/" + q.Flashes.Put(q.User.Account, link, circle.InvitationTTL))
	return nil
}

func (q *request) handleInvitationPage() error {
	inv, ok := page.GetFlash[linkHandout](q.Flashes, q.User.Account, q.R.PathValue("id"))
	if !ok {
		q.Redirect("/invite/person")
		return nil
	}
	return q.Render("invitation", page.Page{Title: q.Translate("invitation.title", "name", inv.Name), ActiveTab: "circle", Body: inv})
}

// acceptInvitationBody is what an invited person reads before they choose a password.
type acceptInvitationBody struct {
	page.BoxNames
	Code, By      string
	Name          string // who is invited
	CurrentUser   string // who is logged in here
	MayBeSameUser bool   // and may be who is invited
}

// validateInvitation reads the invitation in the address; false: the answer says what became of it.
func (q *request) validateInvitation() (inv circlestate.Invite, ok bool, err error) {
	code := q.R.PathValue("code")
	inv, ok = q.cfg.Circle.LookupInvitation(code)
	switch {
	case ok:
		return inv, true, nil
	case !circle.IsInvitationCode(code):
		return inv, false, q.renderInvalidInvitation(http.StatusNotFound, "code.part")
	case inv.InvitedBy != "":
		return inv, false, q.renderInvalidInvitation(http.StatusGone, "code.invite-late")
	case q.cfg.Circle.Partitioned():
		return inv, false, q.renderInvalidInvitation(http.StatusServiceUnavailable, "code.invite-apart")
	}
	return inv, false, q.renderInvalidInvitation(http.StatusGone, "code.invite-over")
}

func (q *request) handleAcceptInvitationPage() error {
	inv, ok, err := q.validateInvitation()
	if !ok {
		return err
	}
	f := q.NewForm()
	f.Values["person"], f.Values["login"] = inv.FullName, cmp.Or(inv.Name, q.cfg.Circle.SuggestLogin(inv.FullName))
	return q.renderAcceptInvitation(f, inv)
}

func (q *request) renderAcceptInvitation(f *page.Form, inv circlestate.Invite) error {
	body := acceptInvitationBody{BoxNames: q.LocalBoxNames(), Code: q.R.PathValue("code"), Name: cmp.Or(inv.FullName, inv.Name), CurrentUser: q.otherLoggedInUser("")}
	body.MayBeSameUser = account.MayBeSamePerson(body.Name, body.CurrentUser)
	if accounts, err := q.cfg.Circle.Accounts(); err == nil {
		for _, a := range accounts {
			if a.ID == inv.InvitedBy {
				body.By = page.FullName(a)
			}
		}
	}
	return q.Render("welcome", page.Page{Title: q.Translate("welcome.title", "circle", body.Circle), Form: f, Body: body})
}

func (q *request) renderInvalidInvitation(status int, key string) error {
	m := page.Message{Title: q.Translate(key), Text: q.Translate(key + ".text"), Link: "/login", LinkText: q.Translate("login.title")}
	if q.User.Account != "" {
		m.Link, m.LinkText = "/", q.Translate("nothing.link")
	}
	return q.renderInvalidLink(status, m)
}

func (q *request) handleAcceptInvitation() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if _, valid := q.cfg.Circle.LookupInvitation(q.R.PathValue("code")); !valid && q.handleResubmittedSetup(f) {
		return nil
	}
	inv, ok, err := q.validateInvitation()
	if !ok {
		return err
	}
	if inv.Name != "" {
		f.Values["login"] = inv.Name // the inviter chose it
	} else if f.Get("login") == "" {
		f.Values["login"] = q.cfg.Circle.SuggestLogin(f.Get("person"))
	}
	p, ok := q.parseUser(f)
	if !ok {
		return q.renderAcceptInvitation(f, inv)
	}
	if _, err := q.cfg.Circle.RedeemInvitation(q.R.Context(), q.R.PathValue("code"), circle.UserDetails(p)); err != nil {
		rerender := func(f *page.Form) error { return q.renderAcceptInvitation(f, inv) }
		return q.RenderFormError(f, err, rerender, "login", "password")
	}
	return q.logInNewUser(p)
}

// userDisplayNames gives each account its name.
func (q *request) userDisplayNames() map[ident.AccountID]string {
	accounts, err := q.cfg.Circle.Accounts()
	if err != nil {
		return nil // a list without names is still a list
	}
	return page.DisplayNames(accounts)
}
