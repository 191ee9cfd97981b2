package web

import (
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/system/power"
)

// powerBody is the template data of the page on which a keeper confirms a restart or a shutdown.
type powerBody struct {
	IsShutdown              bool
	Description, OutageText string
	RefusalText             string // why the action is not possible; the page then has no form
}

// powerPageHandler returns the handler of the page that asks the keeper to confirm an action.
func powerPageHandler(a power.Action) pageHandler {
	return func(q *request) error { return q.renderPowerPage(a, q.NewForm()) }
}

func (q *request) renderPowerPage(a power.Action, f *page.Form) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	title, body := q.Translate("power.restart.title"), powerBody{IsShutdown: a == power.ShutDown}
	if body.IsShutdown {
		title = q.Translate("power.shutdown.title")
	}
	if err := q.cfg.Power.Check(a); err != nil {
		body.RefusalText = q.ErrorMessage(err)
	} else {
		var r status.Report
		if q.cfg.ReadOnlyReason == nil { // a box that has lost its key has no contact with other boxes
			r, _ = q.cfg.StatusReporter.Report(q.R.Context()) // on error, the page says that the status is unknown
		}
		body.Description, body.OutageText = q.cfg.Power.Describe(q.Translator, a), power.DescribeOutage(q.Translator, r)
	}
	return q.Render("power", page.Page{Title: title, ActiveTab: "more", Form: f, Body: body})
}

func (q *request) handleRestart() error {
	if !q.IsKeeperOfThisBox() || q.cfg.Power.Request(power.Restart) != nil {
		return q.renderPowerPage(power.Restart, q.NewForm()) // the page gives the reason
	}
	title := q.Translate("power.restart.done")
	return q.Render("message", page.Page{Title: title, ActiveTab: "more", Body: page.Message{
		Title: title, Text: q.Translate("power.restart.done.text"), Link: "/", LinkText: q.Translate("power.open"), AwaitsRestart: true}})
}

// handleShutDown turns the box off. It asks for the keeper's password, because only someone at the
// box can turn it on again.
func (q *request) handleShutDown() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	rerender := func(f *page.Form) error { return q.renderPowerPage(power.ShutDown, f) }
	if !q.IsKeeperOfThisBox() || q.cfg.Power.Check(power.ShutDown) != nil || !f.Require("password") {
		return rerender(f)
	}
	if err := q.confirmPassword(f); err != nil {
		return q.RenderFormError(f, err, rerender, "password")
	}
	if q.cfg.Power.Request(power.ShutDown) != nil {
		return rerender(f)
	}
	title := q.Translate("power.shutdown.done")
	return q.Render("message", page.Page{Title: title, ActiveTab: "more", Body: page.Message{Title: title, Text: q.Translate("power.shutdown.done.text")}})
}
