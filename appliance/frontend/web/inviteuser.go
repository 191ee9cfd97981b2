package web

import (
	"cmp"
	"net/http"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/circlestate"
)

func (q *request) handleInviteUserPage() error { return q.renderInviteUser(q.NewForm()) }

func (q *request) renderInviteUser(f *page.Form) error {
	return q.renderInviteUserWithMatches(f, inviteUserBody{})
}

func (q *request) renderInviteUserWithMatches(f *page.Form, b inviteUserBody) error {
	b.IsHomeOnly = q.lacksRemoteAccess()
	return q.Render("invite-person", page.Page{Title: q.Translate("invite.person.title"), ActiveTab: "more", Form: f, Body: b})
}

// handleInviteUser creates an invitation for a new user. If the name matches an account or a
// pending invitation, it first asks the keeper whether this is the same person.
func (q *request) handleInviteUser(f *page.Form) error {
	if !f.Require("person") {
		return q.renderInviteUser(f)
	}
	name := f.Get("person")
	if instead := f.Get("instead"); instead != "" {
		if _, err := q.revokeInvitation(instead); err != nil {
			return q.RenderFormError(f, err, q.renderInviteUser)
		}
	} else if f.Get("another") != name { // the keeper has not yet confirmed that the invitee differs from the users with similar names
		b, err := q.findNameMatches(name)
		if err != nil {
			return err
		}
		if b.HasMatches() {
			return q.renderInviteUserWithMatches(f, b)
		}
	}
	inv, err := page.Do(q.Request, boxapi.InviteUser, boxapi.InviteUserRequest{FullName: name}) // the invited user chooses the login name
	if err != nil {
		return q.RenderFormError(f, err, q.renderInviteUser, "person")
	}
	link, err := q.newLinkHandout(name, "/welcome/"+inv.Code, "invitation.letter", circle.UserInvitationTTL)
	if err != nil {
		return err
	}
	q.Redirect("/invite/person/" + q.FlashStore.Put(q.UserSession.Account, link, circle.UserInvitationTTL))
	return nil
}

// handleInvitationPage shows the QR code and the links that handleInviteUser created.
func (q *request) handleInvitationPage() error {
	inv, ok := page.GetFlash[linkHandout](q.FlashStore, q.UserSession.Account, q.R.PathValue("id"))
	if !ok {
		q.Redirect("/invite/person")
		return nil
	}
	return q.Render("invitation", page.Page{Title: q.Translate("invitation.title", "name", inv.RecipientName), ActiveTab: "more", Body: inv})
}

// acceptInvitationBody is the template data of the page on which an invited user chooses a
// password.
type acceptInvitationBody struct {
	page.BoxNames
	Code, InviterName string
	Name              string // the invited user
	CurrentUser       string // the user who is logged in at this browser
	MayBeSameUser     bool   // the logged-in user may be the invited user
}

// validateInvitation looks up the invitation whose code is in the URL path. If ok is false, it has
// already responded with a page that explains why the invitation is invalid.
func (q *request) validateInvitation() (inv circlestate.Invite, ok bool, err error) {
	code := q.R.PathValue("code")
	inv, ok, isCurrent := q.cfg.CircleRecords.AwaitInvitation(q.R.Context(), code)
	switch {
	case ok:
		return inv, true, nil
	case !circle.IsInvitationCode(code):
		return inv, false, q.renderInvalidInvitation(http.StatusNotFound, "code.part")
	case inv.InvitedBy != "":
		return inv, false, q.renderInvalidInvitation(http.StatusGone, "code.invite-late")
	case !isCurrent:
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
	f.Values["person"], f.Values["login"] = inv.FullName, cmp.Or(inv.LoginName, q.cfg.CircleRecords.SuggestLogin(inv.FullName))
	return q.renderAcceptInvitation(f, inv)
}

func (q *request) renderAcceptInvitation(f *page.Form, inv circlestate.Invite) error {
	body := acceptInvitationBody{BoxNames: q.LocalBoxNames(), Code: q.R.PathValue("code"), Name: cmp.Or(inv.FullName, inv.LoginName), CurrentUser: q.otherLoggedInUser("")}
	body.MayBeSameUser = account.MayBeSamePerson(body.Name, body.CurrentUser)
	if accounts, err := q.cfg.CircleRecords.Accounts(); err == nil {
		for _, a := range accounts {
			if a.ID == inv.InvitedBy {
				body.InviterName = account.FullName(a)
			}
		}
	}
	return q.Render("welcome", page.Page{Title: q.Translate("welcome.title", "circle", body.Circle), Form: f, Body: body})
}

func (q *request) renderInvalidInvitation(status int, key string) error {
	m := page.Message{Title: q.Translate(key), Text: q.Translate(key + ".text"), Link: "/login", LinkText: q.Translate("login.title")}
	if q.UserSession.Account != "" {
		m.Link, m.LinkText = "/", q.Translate("nothing.link")
	}
	return q.renderInvalidLink(status, m)
}

// handleAcceptInvitation creates the account of an invited user, and logs the user in.
func (q *request) handleAcceptInvitation(f *page.Form) error {
	if _, valid := q.cfg.CircleRecords.LookupInvitation(q.R.PathValue("code")); !valid && q.handleResubmittedSetup(f) {
		return nil
	}
	inv, ok, err := q.validateInvitation()
	if !ok {
		return err
	}
	if inv.LoginName != "" {
		f.Values["login"] = inv.LoginName // the inviter chose the login name
	} else if f.Get("login") == "" {
		f.Values["login"] = q.cfg.CircleRecords.SuggestLogin(f.Get("person"))
	}
	p, ok := q.parseUser(f)
	if !ok {
		return q.renderAcceptInvitation(f, inv)
	}
	if _, err := q.cfg.CircleRecords.RedeemInvitation(q.R.Context(), q.R.PathValue("code"), circle.UserDetails(p)); err != nil {
		rerender := func(f *page.Form) error { return q.renderAcceptInvitation(f, inv) }
		return q.RenderFormError(f, err, rerender, "login", "password")
	}
	return q.logInNewUser(p)
}
