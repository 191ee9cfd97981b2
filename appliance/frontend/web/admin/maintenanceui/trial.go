package maintenanceui

import (
	"strconv"

	"redhen/appliance/frontend/page"
	"redhen/images/layout"
)

// trialBody is what has become of an update so far.
type trialBody struct {
	Number     uint64 // of its release
	Head, Text string
	Over       bool // the box stays as it is now
}

// installed says that the box restarts, on a page that stays open through that and tells how it went.
func (p *Pages) installed(q *page.Request, fresh layout.About) error {
	p.next.Store(&fresh)
	body, err := p.trial(q, fresh.Number)
	if err != nil {
		return err
	}
	return q.Show("trial", page.Page{Title: q.Say("update.title"), Tab: "me", Body: body})
}

// liveTrial is asked by the page of the release before this one, too.
func (p *Pages) liveTrial(q *page.Request) error {
	if !q.KeepsThis() || p.Updates == nil {
		return q.NotYourBox()
	}
	number, _ := strconv.ParseUint(q.R.FormValue("number"), 10, 64) // without one: of what runs
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		body, err := p.trial(q, number)
		if err != nil {
			return "", nil, err
		}
		html, err := q.Part("trial", "now", body)
		return html, nil, err
	})
}

// trial tells of the release of a number, which was installed here.
func (p *Pages) trial(q *page.Request, number uint64) (trialBody, error) {
	runs, next := p.Updates.Running(), p.next.Load()
	onTrial, err := p.Updates.OnTrial()
	switch {
	case next != nil && next.Number > runs.Number:
		return trialBody{number, q.Say("update.done", "release", next.Release), q.Say("update.restarts"), false}, nil
	case runs.Number < number:
		return trialBody{number, q.Say("update.back", "release", runs.Release), q.Say("update.back.text"), true}, nil
	case onTrial:
		return trialBody{number, q.Say("update.trial", "release", runs.Release), q.Say("update.trial.text"), false}, err
	}
	return trialBody{number, q.Say("update.text", "release", runs.Release), q.Say("update.well"), true}, err
}
