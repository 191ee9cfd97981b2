package web

import (
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/system/power"
)

// powerBody is the template data of the page on which a keeper confirms a restart or a shutdown.
type powerBody struct {
	boxapi.PowerPreview
	IsShutdown  bool
	RefusalText string // why the action is not possible; the page then has no form
}

// powerPageHandler returns the handler of the page that asks the keeper to confirm an action.
func powerPageHandler(a power.Action) pageHandler {
	return func(q *request) error { return q.renderPowerPage(a, q.NewForm()) }
}

func (q *request) renderPowerPage(a power.Action, f *page.Form) (err error) {
	title, preview, body := "power.restart.title", boxapi.PreviewRestart, powerBody{IsShutdown: a == power.ShutDown}
	if body.IsShutdown {
		title, preview = "power.shutdown.title", boxapi.PreviewShutdown
	}
	if body.PowerPreview, err = page.Get(q.Request, preview); err != nil {
		body.RefusalText, f = q.ErrorMessage(err), q.NewForm()
	}
	return q.Render("power", page.Page{Title: q.Translate(title), ActiveTab: "more", Form: f, Body: body})
}

func (q *request) handleRestart() error {
	if page.Run(q.Request, boxapi.Restart, api.None{}) != nil {
		return q.renderPowerPage(power.Restart, q.NewForm()) // the page gives the reason
	}
	title := q.Translate("power.restart.done")
	return q.Render("message", page.Page{Title: title, ActiveTab: "more", Body: page.Message{
		Title: title, Text: q.Translate("power.restart.done.text"), Link: "/", LinkText: q.Translate("power.open"), AwaitsRestart: true}})
}

// handleShutDown turns the box off. It asks for the keeper's password, because only someone at the
// box can turn it on again.
func (q *request) handleShutDown(f *page.Form) error {
	if err := page.Run(q.Request, boxapi.ShutDown, api.None{}); err != nil {
		return q.RenderFormError(f, err, func(f *page.Form) error { return q.renderPowerPage(power.ShutDown, f) }, "password")
	}
	title := q.Translate("power.shutdown.done")
	return q.Render("message", page.Page{Title: title, ActiveTab: "more", Body: page.Message{Title: title, Text: q.Translate("power.shutdown.done.text")}})
}
