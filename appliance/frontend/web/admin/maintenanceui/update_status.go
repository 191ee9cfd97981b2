package maintenanceui

import (
	"strconv"

	"redhen/appliance/frontend/page"
	"redhen/images/layout"
)

// updateStatusBody is what has become of an update so far.
type updateStatusBody struct {
	Number        uint64 // of its release
	Heading, Text string
	Finished      bool // the box stays as it is now
}

// renderUpdateInstalled says that the box restarts, on a page that stays open through that and tells how it went.
func (p *Pages) renderUpdateInstalled(q *page.Request, release layout.ReleaseInfo) error {
	p.pendingRelease.Store(&release)
	body, err := p.updateStatus(q, release.Number)
	if err != nil {
		return err
	}
	return q.Render("trial", page.Page{Title: q.Translate("update.title"), ActiveTab: "me", Body: body})
}

// handleLiveUpdateStatus is asked by the page of the release before this one, too.
func (p *Pages) handleLiveUpdateStatus(q *page.Request) error {
	if !q.IsKeeperOfThisBox() || p.Updater == nil {
		return q.RenderNotYourBox()
	}
	number, _ := strconv.ParseUint(q.R.FormValue("number"), 10, 64) // without one: of what runs
	return q.ServeLiveFragment(func() (string, <-chan struct{}, error) {
		body, err := p.updateStatus(q, number)
		if err != nil {
			return "", nil, err
		}
		html, err := q.RenderFragment("trial", "now", body)
		return html, nil, err
	})
}

// updateStatus tells of the release of a number, which was installed here.
func (p *Pages) updateStatus(q *page.Request, number uint64) (updateStatusBody, error) {
	running, next := p.Updater.Running(), p.pendingRelease.Load()
	onTrial, err := p.Updater.OnTrial()
	switch {
	case next != nil && next.Number > running.Number:
		return updateStatusBody{number, q.Translate("update.done", "release", next.Release), q.Translate("update.restarts"), false}, nil
	case running.Number < number:
		return updateStatusBody{number, q.Translate("update.back", "release", running.Release), q.Translate("update.back.text"), true}, nil
	case onTrial:
		return updateStatusBody{number, q.Translate("update.trial", "release", running.Release), q.Translate("update.trial.text"), false}, err
	}
	return updateStatusBody{number, q.Translate("update.text", "release", running.Release), q.Translate("update.well"), true}, err
}
