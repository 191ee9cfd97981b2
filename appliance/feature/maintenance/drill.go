package maintenance

import (
	"slices"

	"redhen/appliance/feature/maintenance/drill"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
)

// drillState is the state of a running or finished drill, a test in which one house simulates an
// outage.
type drillState struct {
	HouseName  string
	Stage      string
	BoxResults []DrillBoxResult
	Report     *DrillReport
}

// StepIndex returns the step that the drill has reached: 0 while the selected house is being asked
// to simulate an outage, 1 while it is offline, and 2 when it is back.
func (d drillState) StepIndex() int {
	switch {
	case d.Report != nil || d.Stage == drill.StageRecovered:
		return 2
	case d.Stage == drill.StageOffline || d.Stage == drill.StageProbed:
		return 1
	}
	return 0
}

// drillBody is the template data of the page for drills, which are tests in which one house
// simulates an outage.
type drillBody struct {
	CandidateHouses     []string // houses that can simulate an outage: all but this one
	LastDrill           *DrillReport
	LastDrillTime       string
	IsBoxKeeper         bool // the user is the keeper of this box
	BoxConsentsToDrills bool
	BoxName             string
	Progress            drillProgress
}

// drillProgress is the template data of the live section that shows the progress of a drill, in
// which one house simulates an outage.
type drillProgress struct {
	page.JobState[drillState]
	ResultText string // the outcome of the simulated outage
	Passed     bool
}

func (p *Pages) handleDrillPage(q *page.Request) error { return p.renderDrillPage(q, q.NewForm()) }

func (p *Pages) renderDrillPage(q *page.Request, f *page.Form) error {
	r, err := p.StatusReporter.Report(q.R.Context())
	if err != nil {
		return err
	}
	body := drillBody{CandidateHouses: drillCandidates(r), IsBoxKeeper: q.IsKeeperOfThisBox(), BoxConsentsToDrills: p.consentsToDrills(), BoxName: q.LocalBoxNames().Box}
	body.Progress, _ = p.currentDrillProgress(q)
	if last, err := page.Get(q, GetDrillReport); err == nil && !body.Progress.Started {
		body.LastDrill, body.LastDrillTime = &last, q.FormatTime(last.EndedAt)
	}
	return q.Render("drill", page.Page{Title: q.Translate("drill.title"), ActiveTab: "more", Form: f, Body: body, AutoUpdates: body.Progress.Running})
}

// drillCandidates returns the names of all other houses, with the online ones first.
func drillCandidates(r status.Report) (names []string) {
	var offline []string
	for _, h := range r.Houses {
		switch {
		case h.IsLocal:
		case h.Connection.Kind == status.ConnOffline:
			offline = append(offline, h.Name)
		default:
			names = append(names, h.Name)
		}
	}
	return append(names, offline...)
}

// currentDrillProgress returns the progress or outcome of the current drill (a simulated outage of
// one house), and a channel that is closed at its next change.
func (p *Pages) currentDrillProgress(q *page.Request) (progress drillProgress, changed <-chan struct{}) {
	progress.JobState, changed = p.drillJob.Snapshot()
	switch {
	case progress.Running || !progress.Started:
	case progress.Err != nil:
		progress.ResultText = q.ErrorMessage(progress.Err)
	default:
		report := progress.Progress.Report
		if stored, _ := page.Get(q, GetDrillReport); stored.SignedReport == report.SignedReport {
			report = &stored // in the language of this user, who may not have started the drill
		}
		progress.ResultText, progress.Passed = report.Message, report.Passed
	}
	return progress, changed
}

// handleStartDrill starts a drill in which the selected house simulates an outage.
func (p *Pages) handleStartDrill(q *page.Request, f *page.Form) error {
	if !f.Require("house", "password") {
		return p.renderDrillPage(q, f)
	}
	in := DrillRequest{HouseName: f.Get("house"), Password: f.Get("password")}
	err := page.StartStream(q, RunDrill, in, &p.drillJob, drillState{HouseName: in.HouseName}, func(d *drillState, line DrillProgress) {
		if d.Stage, d.Report = line.Stage, line.Report; line.BoxResult != nil {
			d.BoxResults = append(slices.Clip(d.BoxResults), *line.BoxResult)
		}
	})
	if err != nil {
		return err
	}
	q.Redirect("/circle/drill")
	return nil
}

func (p *Pages) handleLiveDrill(q *page.Request) error {
	return q.ServeLiveFragment("drill", "now", func() (any, <-chan struct{}, error) {
		progress, changed := p.currentDrillProgress(q)
		return progress, changed, nil
	})
}

// handleSetDrillConsent sets whether this box takes part in drills, in which one house simulates an
// outage.
func (p *Pages) handleSetDrillConsent(q *page.Request, f *page.Form) error {
	consents, messageKey := f.Get("part") == "yes", "drill.consent.no"
	if consents {
		messageKey = "drill.consent.yes"
	}
	if err := page.Run(q, SetDrillConsent, DrillConsentRequest{Consents: consents}); err != nil {
		return err
	}
	return q.RedirectWithMessage("/circle/drill", q.Translate(messageKey, "box", q.LocalBoxNames().Box))
}

// consentsToDrills reports whether this box takes part in drills, in which one house simulates
// an outage.
func (p *Pages) consentsToDrills() bool {
	settings, err := p.Circle.BoxSettings()
	return err == nil && !settings.NoFireDrills
}
