package web

import (
	"slices"

	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/p2p/localname"
)

// handleRoot is what a person sees first: of a fresh box, of redhen.local, of their circle.
func (q *request) handleRoot() error {
	switch {
	case !q.cfg.Circle.IsClaimed():
		return q.renderSetup()
	case q.cfg.Circle.HasRetired():
		q.Redirect("/box/retire")
		return nil
	case q.User.Account == "" && q.cfg.Circle.IsUnclaimedGift():
		q.Redirect("/receive")
		return nil
	case page.NormalizeHost(q.R.Host) == page.SharedHostName:
		return q.Render("landing", page.Page{Title: q.Translate("landing.title"), Body: landingBody{q.LocalBoxNames(), q.BaseURL(), q.listNearbyBoxes()}})
	case q.User.Account == "":
		q.Redirect("/login")
		return nil
	}
	return q.renderHome()
}

// landingBody is what redhen.local shows: this box, and the others of the house.
type landingBody struct {
	page.BoxNames
	Home        string
	NearbyBoxes []nearbyBoxLink
}

type nearbyBoxLink struct{ Name, URL string }

// listNearbyBoxes lists the other boxes on this network by their own names.
func (q *request) listNearbyBoxes() (list []nearbyBoxLink) {
	r := q.cfg.Circle.Roster()
	for _, id := range q.cfg.NearbyBoxes() {
		b, ok := r.Box(id)
		if labels := localname.LabelsFor(r).BoxLabels(id); ok && len(labels) > 0 {
			list = append(list, nearbyBoxLink{b.Name, "http://" + labels[0] + ".local/"})
		}
	}
	return list
}

// homeBody is the first page of somebody who is logged in. Its two parts are kept up to date
// each by itself, so that the news never waits for the things.
type homeBody struct {
	StatusPanel  homeStatus
	ContentPanel homeContent
}

// homeStatus is the calm line, and what a person has to do.
type homeStatus struct {
	Summary     status.Summary
	ActionCards []actionCard
}

func (q *request) loadHomeStatus() homeStatus {
	r, ok := q.statusReport()
	if !ok {
		return homeStatus{Summary: status.Summary{Safety: status.LevelUncertain, Text: q.Translate("home.unknown")}}
	}
	summary := r.SummaryFor(q.Translator, q.User.LoginName, q.IsKeeper())
	if q.isOutOfCircle() {
		summary = status.Summary{Safety: status.LevelUncertain, Text: r.Summary.Text}
	}
	cards, faults := q.cardsAndFaults(r)
	if slices.ContainsFunc(cards, func(d actionCard) bool {
		return slices.Contains(d.faultSpaces, q.User.LoginName) && summary.LinksToFault(status.Fault{Code: d.faultCode})
	}) {
		summary.Action = status.ActionNone // the note below it has the button
	}
	severe := r.UrgentFaults(slices.DeleteFunc(faults, summary.LinksToFault))
	if len(severe) > 0 { // one note for all: the circle's page has each with its help
		d := actionCard{Key: "faults", Head: severe[0].Description, Text: severe[0].DataLoss, Path: status.FaultsPath, Button: q.Translate("home.do.help")}
		if len(severe) > 1 {
			d.Text += " " + q.Translate("home.more", "n", len(severe)-1)
		}
		cards = append(cards, d)
	}
	return homeStatus{summary, cards}
}

func (q *request) renderHome() error {
	if r, ok := q.statusReport(); ok && q.cfg.Evictions != nil && !q.isOutOfCircle() {
		q.evictionPages.MarkNoticesRead(q.Request, r)
	}
	body := homeBody{q.loadHomeStatus(), q.loadHomeContent(homePageContentTimeout)}
	return q.Render("home", page.Page{Title: q.Translate("nav.home"), ActiveTab: "home", Body: body, AutoUpdates: true, Wide: true, ExtraStylesheet: "home.css"})
}

func (q *request) handleLiveHomeStatus() error {
	return q.ServeLiveFragment(func() (string, <-chan struct{}, error) {
		html, err := q.RenderFragment("home", "live", q.loadHomeStatus())
		return html, nil, err
	})
}

func (q *request) handleLiveHomeContent() error {
	return q.ServeLiveFragment(func() (string, <-chan struct{}, error) {
		html, err := q.RenderFragment("home", "things", q.loadHomeContent(homeLiveContentTimeout))
		return html, nil, err
	})
}
