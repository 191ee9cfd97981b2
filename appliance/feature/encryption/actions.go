package encryption

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/appliance/system/disklock"
	"redhen/provision/ident"
)

// sheetLifetime is how long the page with the recovery code stays available after the keeper has
// entered their password.
const sheetLifetime = 30 * time.Minute

// action is a page with one form, which a keeper confirms with a password.
type action struct {
	Name                         string // the last element of the path
	TitleKey, TextKey, ButtonKey string // message keys; TextKey may be empty
	// run performs the action and, unless it returns an error, responds.
	run func(*page.Request, *page.Form) error
}

func (p *Pages) actions() []action {
	return []action{
		{"on", "lock.offer", "lock.lead", "lock.continue", openSheet(p.Manager.EnsureRecoveryCode)},
		{"code", "lock.code.show", "lock.code.show.text", "lock.continue", openSheet(func(context.Context) (string, error) { return p.Manager.RecoveryCode() })},
		{"new-code", "lock.code.new", "lock.code.new.text", "lock.continue", openSheet(p.Manager.NewRecoveryCode)},
		{"off", "lock.disable", "lock.disable.text", "lock.disable", callOperation(DisableLock, "lock.saved")},
		{"mode", "lock.mode", "", "box.button", callOperation(SetLockMode, "lock.saved")},
		{"approve", "lock.approve", "", "lock.approve", callOperation(ApproveUnlock, "lock.approve.done")},
		{"check", "lock.check", "lock.check.text", "lock.continue", func(q *page.Request, f *page.Form) error {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(q.R.Context()), 3*time.Minute) // on a small board, the key slots outlast the commit timeout
			defer cancel()
			return finish(q, "lock.check.done", p.Manager.CheckSecret(ctx, f.Get("password")))
		}},
	}
}

// callOperation returns an action's run function that calls op.
func callOperation(op api.Op[LockRequest, LockResult], doneKey string) func(*page.Request, *page.Form) error {
	return func(q *page.Request, f *page.Form) error {
		return finish(q, doneKey, page.Run(q, op, LockRequest{BoxNameOrID: f.Get("box"), Mode: f.Get("mode")}))
	}
}

// finish returns err, or redirects to the status page with a message if err is nil.
func finish(q *page.Request, messageKey string, err error) error {
	if err == nil {
		q.RedirectFlash(Path, page.Flash{Text: q.Translate(messageKey)})
	}
	return err
}

// handleAction shows the form of an action, or performs the action if the form was submitted.
func (p *Pages) handleAction(q *page.Request, a action, f *page.Form) (err error) {
	if q.R.Method != http.MethodPost || a.Name == "check" && !f.Require("password") {
		return p.renderAction(q, a, f)
	}
	if a.Name != "check" { // the check verifies the field itself, which may hold the recovery code
		err = q.Confirm()
	}
	if err == nil {
		err = a.run(q, f)
	}
	if err == nil || !f.SetError(err, "password") {
		return err
	}
	return p.renderAction(q, a, f)
}

// actionBody is the template data of the page of an action.
type actionBody struct {
	action
	Paragraphs []string
	Modes      []disklock.Mode
	Mode       disklock.Mode // the selected mode
	Box        ident.BoxID   // the box to approve

	PasswordHint string
}

func (p *Pages) renderAction(q *page.Request, a action, f *page.Form) error {
	body, s := actionBody{action: a}, p.Manager.Status()
	switch a.Name {
	case "on":
		if body.Paragraphs = disklock.Warnings(q.Translator); s.Houses < 2 {
			body.Paragraphs = append(body.Paragraphs, q.Translate("lock.terms.alone"))
		}
	case "mode":
		body.Modes = []disklock.Mode{disklock.ModeFriends, disklock.ModeAlways, disklock.ModeNever}
		body.Mode = cmp.Or(disklock.Mode(f.Get("mode")), p.Manager.BoxStatus(q.BoxID).Mode, disklock.ModeFriends)
	case "check":
		body.PasswordHint = disklock.PasswordHint(q.Translator, p.Manager.KeeperNames())
	case "approve":
		i := slices.IndexFunc(s.Requests, func(r disklock.Request) bool { return string(r.Box) == f.Get("box") })
		if i < 0 {
			return finish(q, "lock.error.no-unlock-request", nil)
		}
		r := s.Requests[i]
		since := q.Translate("lock.approve.since", "since", q.Translator.FormatRelativeTime(r.Since, q.Now()))
		body.Box, body.Paragraphs = r.Box, []string{r.Describe(q.Translator) + " " + since, approvalAdvice(q, r)}
	}
	return q.Render("encryption-action", page.Page{Title: q.Translate(a.TitleKey), ActiveTab: "more", Form: f, Body: body})
}

// approvalAdvice tells a keeper what to verify before approving r.
func approvalAdvice(q *page.Request, r disklock.Request) string {
	if r.KeeperID == q.UserSession.Account {
		return q.Translate("lock.approve.text.own")
	}
	return q.Translate("lock.approve.text", "name", cmp.Or(q.UserNames()[r.KeeperID], q.Translate("keeper-of", "box", r.BoxName)))
}

// sheet is the template data of the printable page with the recovery code.
type sheet struct {
	disklock.Status
	Code, Date string
}

// openSheet returns an action's run function that redirects to the sheet for the code from getCode.
func openSheet(getCode func(context.Context) (string, error)) func(*page.Request, *page.Form) error {
	return func(q *page.Request, _ *page.Form) error {
		code, err := getCode(q.R.Context())
		if err == nil {
			q.Redirect(Path + "/sheet/" + q.FlashStore.Put(q.UserSession.Account, sheet{Code: code, Date: q.Now().Format(time.DateOnly)}, sheetLifetime))
		}
		return err
	}
}

// handleSheet shows the recovery code. When the keeper types its last group back, handleSheet
// confirms the code and turns encryption on.
func (p *Pages) handleSheet(q *page.Request, f *page.Form) error {
	body, ok := page.GetFlash[sheet](q.FlashStore, q.UserSession.Account, q.R.PathValue("id"))
	if current, _ := p.Manager.RecoveryCode(); !ok || current != body.Code {
		q.RedirectFlash(Path, page.Flash{Text: q.Translate("lock.code.expired"), IsError: true})
		return nil
	}
	if body.Status = p.Manager.Status(); q.R.Method == http.MethodPost {
		switch err := p.Manager.Enable(q.R.Context(), q.UserSession.Account, f.Get("group")); {
		case err == nil:
			q.FlashStore.Delete(q.R.PathValue("id"))
			if body.Enabled {
				return finish(q, "lock.code.confirmed", nil)
			}
			return finish(q, "lock.enable.done", nil)
		case errors.Is(err, disklock.ErrWrongSecret):
			f.AddError("group", "lock.code.group.wrong")
		case !f.SetError(err, "password"):
			return err
		}
	}
	return q.Render("encryption-sheet", page.Page{Title: q.Translate("lock.code"), ActiveTab: "more", Form: f, Body: body, ExtraStylesheet: "fridge.css"})
}
