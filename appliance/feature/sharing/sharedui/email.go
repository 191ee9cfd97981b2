package sharedui

import (
	"errors"

	"redhen/appliance/feature/sharing/activity/dailymail"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/mail"
)

// emailBody is the template data of the settings of the daily email.
type emailBody struct {
	dailymail.Status
	IsKeeper bool
}

func (p *Pages) handleEmailPage(q *page.Request) error { return p.renderEmailPage(q, q.NewForm()) }

func (p *Pages) renderEmailPage(q *page.Request, f *page.Form) error {
	status, err := p.DailyMail.Status(q.UserSession.Account)
	if err != nil {
		return err
	}
	return q.Render("shared-email", page.Page{Title: q.Translate("activity.email"), ActiveTab: "shared", Form: f, Body: emailBody{status, q.IsKeeper()}, ExtraStylesheet: "shared.css"})
}

// handleEmailChange turns the daily email off if the form has the field "off", and otherwise turns
// it on for the address in the field "mail".
func (p *Pages) handleEmailChange(q *page.Request, f *page.Form) (err error) {
	ctx, done := q.R.Context(), q.Translate("activity.email.saved")
	if f.Get("off") != "" {
		done, err = q.Translate("activity.email.stopped"), p.DailyMail.Unsubscribe(ctx, q.UserSession.Account)
	} else {
		err = p.DailyMail.Subscribe(ctx, q.UserSession.Account, f.Get("mail"), q.Now())
	}
	switch {
	case err == nil:
		return q.RedirectWithMessage("/shared/email", done)
	case errors.Is(err, mail.ErrInvalidAddress):
		f.AddError("mail", "alerts.wrong.address")
	case errors.Is(err, space.ErrBoxOutdated):
		f.Error = q.Translate("activity.email.outdated")
	case !f.SetError(err):
		return err
	}
	return p.renderEmailPage(q, f)
}
