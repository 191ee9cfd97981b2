package maintenance

import (
	"strconv"

	"redhen/appliance/frontend/page"
	"redhen/images/layout"
)

// updateStatusBody is the template data of the page that shows the status of an installed update.
type updateStatusBody struct {
	Number        uint64 // number of the update's release
	Heading, Text string
	IsFinished    bool // the update has been confirmed or rolled back
}

// renderUpdateInstalled responds with a page that announces the restart. The page stays open during
// the restart and then shows whether the update succeeded.
func (p *Pages) renderUpdateInstalled(q *page.Request, release layout.ReleaseInfo) error {
	p.pendingRelease.Store(&release)
	body, err := p.updateStatus(q, release.ReleaseNumber)
	if err != nil {
		return err
	}
	return q.Render("trial", page.Page{Title: q.Translate("update.title"), ActiveTab: "more", Body: body})
}

// handleLiveUpdateStatus serves the live status of a system update. The status page stays open
// while the box restarts into the new release, so this route is also requested by a page that the
// previous release rendered.
func (p *Pages) handleLiveUpdateStatus(q *page.Request) error {
	number, _ := strconv.ParseUint(q.R.FormValue("number"), 10, 64) // without a number, report on the running release
	return q.ServeLiveFragment("trial", "now", func() (any, <-chan struct{}, error) {
		body, err := p.updateStatus(q, number)
		return body, nil, err
	})
}

// updateStatus returns the status of the release with the given number, which was installed on this
// box.
func (p *Pages) updateStatus(q *page.Request, number uint64) (updateStatusBody, error) {
	running, next := p.Updater.RunningRelease(), p.pendingRelease.Load()
	onTrial, err := p.Updater.OnTrial()
	switch {
	case next != nil && next.ReleaseNumber > running.ReleaseNumber:
		return updateStatusBody{number, q.Translate("update.done", "release", next.ReleaseName), q.Translate("update.restarts"), false}, nil
	case running.ReleaseNumber < number:
		return updateStatusBody{number, q.Translate("update.back", "release", running.ReleaseName), q.Translate("update.back.text"), true}, nil
	case onTrial:
		return updateStatusBody{number, q.Translate("update.trial", "release", running.ReleaseName), q.Translate("update.trial.text"), false}, err
	}
	return updateStatusBody{number, q.Translate("update.text", "release", running.ReleaseName), q.Translate("update.well"), true}, err
}
