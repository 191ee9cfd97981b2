package web

import (
	"slices"

	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/p2p/localname"
)

// handleRoot serves "/". Depending on the state of the box and the request, it responds with the
// setup page of a box that has no keeper, a list of the house's boxes at the shared host name
// redhen.local, a redirect, or the user's home page.
func (q *request) handleRoot() error {
	switch {
	case !q.cfg.Circle.IsClaimed():
		if path := q.featureRoutes.setupPath(); path != "" {
			q.Redirect(path)
			return nil
		}
		return q.renderSetup()
	case q.cfg.Circle.HasRetired():
		q.Redirect("/box/retire")
		return nil
	case q.UserSession.Account == "" && q.cfg.Circle.IsUnclaimedGift():
		q.Redirect("/receive")
		return nil
	case page.NormalizeHost(q.R.Host) == page.SharedLocalHostName:
		return q.Render("landing", page.Page{Title: q.Translate("landing.title"), Body: landingBody{q.LocalBoxNames(), q.BaseURL(), q.listNearbyBoxes(), q.findHomeLink()}})
	case q.UserSession.Account == "":
		q.Redirect("/login")
		return nil
	}
	if q.R.URL.Query().Has("m") { // the flash message reports a change, which the user expects to see
		q.recentPhotos.InvalidateUser(q.UserSession.Account)
	}
	return q.renderHome(nil)
}

// landingBody is the template data of the page at redhen.local. It shows this box and the other
// boxes of the house.
type landingBody struct {
	page.BoxNames
	HomeURL     string
	NearbyBoxes []nearbyBoxLink
	HomeLink    *homeLink
}

// nearbyBoxLink is a link to another box on the same network.
type nearbyBoxLink struct{ Name, URL string }

// listNearbyBoxes lists the other boxes on this network, with URLs that use their own host names.
func (q *request) listNearbyBoxes() (list []nearbyBoxLink) {
	r := q.cfg.Circle.Roster()
	for _, id := range q.cfg.ListNearbyBoxes() {
		b, ok := r.Box(id)
		if labels := localname.LabelsFor(r).BoxLabels(id); ok && len(labels) > 0 {
			list = append(list, nearbyBoxLink{b.Name, "http://" + labels[0] + ".local/"})
		}
	}
	return list
}

// homeBody is the template data of the home page, which is the Photos tab. Its panels are refreshed
// independently, so that the status never waits for the user's photos and files.
type homeBody struct {
	Toolbar      *page.Part // nil if the box shows no photos
	StatusPanel  homeStatus
	ContentPanel homeContent
}

// homeStatus is the status part of the home page: a summary of how safe the user's files are, and
// cards for the tasks that need the user's attention.
type homeStatus struct {
	Summary     status.Summary
	ActionCards []page.ActionCard
	// IsHomeOnly means that the circle cannot be used away from home. IsKeeper means that the user
	// can change that.
	IsHomeOnly, IsKeeper bool
	Phone                page.StatusLine
}

// LinePath returns the page to which the status line leads: the user's devices if the line mentions a
// phone and the files are safe, and otherwise the circle.
func (s homeStatus) LinePath() string {
	if s.Phone.Text != "" && s.Summary.Safety == status.LevelSafe {
		return s.Phone.Path
	}
	return "/circle"
}

// NoticeCount returns the number of messages that are folded behind the status line.
func (s homeStatus) NoticeCount() int {
	if s.Summary.Note != "" || s.Summary.Action != status.ActionNone && s.Summary.Action != status.ActionInvite {
		return len(s.ActionCards) + 1
	}
	return len(s.ActionCards)
}

// ShowsFirstCard reports whether the first card, which is the gravest, stands above the photos on a
// phone. The other cards are folded behind the status line.
func (s homeStatus) ShowsFirstCard() bool {
	if len(s.ActionCards) == 0 || s.ActionCards[0].IsNews() {
		return false
	}
	// A card that can wait must not distract from a status that reports a danger.
	return s.Summary.Safety != status.LevelCritical || s.ActionCards[0].Urgency >= page.UrgencyWaiting
}

func (q *request) loadHomeStatus(r status.Report) homeStatus {
	if r.Time.IsZero() {
		return homeStatus{Summary: status.Summary{Safety: status.LevelUncertain, Text: q.Translate("home.unknown")}}
	}
	summary := r.SummaryFor(q.Translator, q.UserSession.LoginName, q.IsKeeper())
	if q.isOutOfCircle() {
		summary = status.Summary{Safety: status.LevelUncertain, Text: r.Summary.Text}
	}
	cards, faults := q.cardsAndFaults(r)
	if slices.ContainsFunc(cards, func(d page.ActionCard) bool {
		return slices.Contains(d.SpaceNames, q.UserSession.LoginName) && summary.LinksToFault(status.Fault{Code: d.ReplacedFaultCode})
	}) {
		summary.Action = status.ActionNone // omit the button of the status summary, because a card below the summary has a button for the same problem
	}
	severe := r.UrgentFaults(slices.DeleteFunc(faults, summary.LinksToFault))
	if len(severe) > 0 {
		cards = append(cards, q.faultsCard(severe))
		sortByUrgency(cards)
	}
	// Setting up remote access needs a majority of the houses, so it is no remedy for an offline house.
	isHomeOnly := q.lacksRemoteAccess() && !q.isOutOfCircle() && !q.cfg.CircleRecords.Partitioned()
	return homeStatus{q.withDirectAction(r, summary), cards, isHomeOnly, q.IsKeeper(), q.featureRoutes.statusLine(q.Request, r)}
}

// faultsCard returns the one card that stands for all urgent faults, the most severe of which comes
// first. The circle page lists each with its help text.
func (q *request) faultsCard(faults []status.Fault) page.ActionCard {
	card := page.ActionCard{
		Key:         "faults",
		Urgency:     page.UrgencyProblem,
		Heading:     faults[0].Description,
		Text:        faults[0].DataLossText,
		ButtonPath:  status.FaultsPath,
		ButtonLabel: q.Translate("home.do.help"),
	}
	if faults[0].Severity == status.SeverityCritical {
		card.Urgency = page.UrgencyDanger
	}
	if len(faults) > 1 {
		card.Text += " " + q.Translate("home.more", "n", len(faults)-1)
	}
	return card
}

// renderHome renders the home page, which is the Photos tab. If photos is nil, it loads them,
// waiting at most homePageContentTimeout.
func (q *request) renderHome(photos *page.HomePhotos) error {
	r := q.homeReport()
	if !r.Time.IsZero() && !q.isOutOfCircle() {
		for _, routes := range q.featureRoutes {
			if routes.OnHomePage != nil {
				routes.OnHomePage(q.Request, r)
			}
		}
	}
	if slices.ContainsFunc(r.Spaces, func(s status.Space) bool { return len(s.PendingEvictions) > 0 }) {
		r = q.homeReport() // seeing a notice on this page starts its period
	}
	var body homeBody
	if gallery := q.featureRoutes.gallery(); gallery != nil {
		toolbar := gallery.HomeToolbar(q.Request)
		body.Toolbar = &toolbar
	}
	body.StatusPanel = q.loadHomeStatus(r)
	body.ContentPanel = q.loadHomeContent(r, photos, homePageContentTimeout)
	return q.Render("home", page.Page{Title: q.Translate("photos.title"), ActiveTab: "photos", Body: body, AutoUpdates: true, IsWide: true, ExtraStylesheet: "gallery.css"})
}

// handleLiveHomeStatus serves live updates of the status part of the home page.
func (q *request) handleLiveHomeStatus() error {
	return q.ServeLiveFragment("home", "live", func() (any, <-chan struct{}, error) {
		return q.loadHomeStatus(q.homeReport()), nil, nil
	})
}

// handleLiveHomeContent serves live updates of the content part of the home page.
func (q *request) handleLiveHomeContent() error {
	return q.ServeLiveFragment("home", "things", func() (any, <-chan struct{}, error) {
		return q.loadHomeContent(q.homeReport(), nil, homeLiveContentTimeout), nil, nil
	})
}
