// Package lostui serves the form "Lost or stolen device". The form ends all sessions of an account, and
// removes the chosen app passwords and passkeys. Its result names what the device may still hold.
//
// Login codes, password reset codes, logins of the redhen command, and the tickets and tokens of sites
// and services end with the sessions. A streaming address ends with its app password. The form uses only
// commands that every format level has.
//
// A keeper can use the form for another user after confirming with their own password.
package lostui

import (
	"context"
	"embed"
	"net/url"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/audit"
	"redhen/appliance/account/cookie"
	"redhen/appliance/circle"
	"redhen/appliance/feature/devices/device"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/section"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

//go:embed templates
var templates embed.FS

const (
	ownPath = "/devices/lost"
	// otherPattern is the route of the form for the user with that login name.
	otherPattern = "/circle/people/{login}/lost-device"
	// permitLifetime is how long a keeper has to fill in the form after entering their password.
	permitLifetime = 10 * time.Minute
	resultLifetime = time.Hour
)

// Pages serves the form. All fields are required.
type Pages struct {
	Circle        *circle.Circle
	CircleState   circlestate.Viewer
	Authenticator *account.Authenticator
	Audit         *audit.Log
	Devices       *device.Tracker
	// CatchUp and OfflineBoxNames are the methods of [core.Core].
	CatchUp         func(context.Context) error
	OfflineBoxNames func() []string
}

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	return page.Routes{
		Templates: templates,
		Settings:  settings,
		Parts:     page.Parts{section.SlotPersonLinks: personLinks},
		Authenticated: map[string]page.Handler{
			"GET " + ownPath:  p.handler((*request).handlePage),
			"POST " + ownPath: p.handler((*request).handleSubmit),
		},
		Keeper: map[string]page.Handler{
			"GET " + otherPattern:  p.handler((*request).handlePage),
			"POST " + otherPattern: p.handler((*request).handleSubmit),
		},
	}
}

// settings lets the search of Settings find the form.
func settings(q *page.Request) []page.Setting {
	return []page.Setting{{
		Section: page.SectionDevices, Order: 30, Path: ownPath,
		Label: q.Translate("me.elsewhere"), KeywordsKey: "keywords.lost-device", IsSearchOnly: true,
	}}
}

func personPath(login string) string { return "/circle/people/" + url.PathEscape(login) }

// formPath returns the path of the form for the user with a login name.
func formPath(q *page.Request, login string) string {
	if login == q.UserSession.LoginName {
		return ownPath
	}
	return personPath(login) + "/lost-device"
}

// personLinks links the page of a user to the form, if the current user may use it for them.
func personLinks(q *page.Request) []page.Part {
	login := q.R.PathValue("login")
	if login != q.UserSession.LoginName && !q.IsKeeper() {
		return nil
	}
	return []page.Part{section.New(q, "lost-device", formPath(q, login))}
}

// request is one request for the form.
type request struct {
	*Pages
	q    *page.Request
	form *page.Form
	// owner is the user who has lost the device.
	owner circlestate.Account
}

func (p *Pages) handler(handle func(*request) error) page.Handler {
	return page.WithForm(func(q *page.Request, f *page.Form) error {
		login := q.R.PathValue("login")
		if login == "" {
			login = q.UserSession.LoginName
		}
		r := &request{Pages: p, q: q, form: f}
		if err := r.loadOwner(login); err != nil {
			return err
		}
		return handle(r)
	})
}

// loadOwner finds the account by its exact login name, because a similar name may be somebody else's.
func (r *request) loadOwner(login string) (err error) {
	r.owner, err = circlestate.ReadChecked(r.CircleState, func(v circlestate.View) circlestate.Account {
		owner, _ := v.AccountByName(login)
		return owner
	})
	if err == nil && r.owner.ID == "" {
		return space.ErrNotFound
	}
	return err
}

func (r *request) isOwn() bool { return r.owner.ID == r.q.UserSession.Account }

func (r *request) path() string { return formPath(r.q, r.owner.LoginName) }

// backURL returns the page from which the form is reached.
func (r *request) backURL() string {
	if r.isOwn() {
		return "/devices"
	}
	return personPath(r.owner.LoginName)
}

// permit records that a keeper has entered their password to use the form for one account. Even the
// names of another user's devices are shown only after that.
type permit struct{ owner ident.AccountID }

// hasPermit reports whether the current user may see and submit the form.
func (r *request) hasPermit() bool {
	if r.isOwn() {
		return true
	}
	found, ok := page.GetFlash[permit](r.q.FlashStore, r.q.UserSession.Account, r.q.R.PostFormValue("permit"))
	return ok && found.owner == r.owner.ID
}

func (r *request) askForPassword() error {
	return r.q.RenderConfirmation(r.form, page.Confirmation{
		Title:     r.q.Translate("me.elsewhere"),
		Text:      r.q.Translate("lost-device.confirm", "name", account.FullName(r.owner)),
		Button:    r.q.Translate("lost-device.continue"),
		CancelURL: r.backURL(),
	})
}

func (r *request) handlePage() error {
	if res, ok := page.GetFlash[result](r.q.FlashStore, r.q.UserSession.Account, r.form.Get("done")); ok {
		return r.render("lost-device-done", res)
	}
	if !r.isOwn() {
		return r.askForPassword()
	}
	return r.renderForm()
}

// handleSubmit handles both the keeper's password and the form itself, which has the field "disconnect".
func (r *request) handleSubmit() error {
	if !r.hasPermit() {
		if r.q.Confirm() != nil {
			return r.askForPassword()
		}
		r.form.Values["permit"] = r.q.FlashStore.Put(r.q.UserSession.Account, permit{r.owner.ID}, permitLifetime)
	}
	if r.form.Get("disconnect") == "" {
		return r.renderForm()
	}
	if err := r.CatchUp(r.q.R.Context()); err != nil {
		return r.q.RenderFormError(r.form, err, func(*page.Form) error { return r.renderForm() })
	}
	if err := r.loadOwner(r.owner.LoginName); err != nil {
		return err
	}
	// This box may only now have learned that the session has ended.
	if _, err := r.Authenticator.VerifySession(r.sessionToken()); err != nil {
		return err
	}
	if r.needsPasswordForPasskeys() && r.q.Confirm() != nil {
		return r.q.ConfirmPasskeyRemoval(r.form, r.path())
	}
	res, err := r.revoke()
	if err != nil {
		return err
	}
	if !r.isOwn() {
		r.q.FlashStore.Delete(r.form.Get("permit"))
	}
	r.q.Redirect(r.path() + "?done=" + r.q.FlashStore.Put(r.q.UserSession.Account, res, resultLifetime))
	return nil
}

func (r *request) sessionToken() string {
	token, _ := cookie.SessionToken(r.q.R) // the session came from this cookie
	return token
}

// needsPasswordForPasskeys reports whether the user must confirm the removal of the chosen passkeys. A
// keeper has entered their password already.
func (r *request) needsPasswordForPasskeys() bool {
	return r.isOwn() && account.NeedsPasswordToRemovePasskey(r.owner) && len(chosen(r.listPasskeys())) > 0
}

func (r *request) render(name string, body any) error {
	return r.q.Render(name, page.Page{Title: r.q.Translate("me.elsewhere"), ActiveTab: "more", Form: r.form, Body: body})
}
