package remoteaccess

import (
	"context"
	"html/template"
	"slices"
	"strings"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/reachability"
	"redhen/provision/pair/qr"
)

// reachabilityView is the template data of the section "Can we be reached?", and of the router test
// that takes its place while the circle has no name.
type reachabilityView struct {
	IsTesting                 bool
	Summary                   string
	AdviceHeading, AdviceText string
	Rows                      []reachability.Row
	// PhoneTestQR opens the name. It is empty until there is a certificate, because a phone would
	// only show an error.
	PhoneTestQR template.HTML
}

// relayView is the template data of a relay that has admitted the circle.
type relayView struct {
	Name, UsageText string
	IsNearLimit     bool
	CanLeave        bool // none of the circle's names is in the relay's zone
}

func buildReachabilityView(q *page.Request, n boxapi.DomainStatus, isTesting bool) (reachabilityView, error) {
	v := reachabilityView{
		IsTesting: isTesting,
		Summary:   reachability.Summary(q.Translator, n.Reachability, n.Works),
		Rows:      reachability.Rows(q.Translator, n.Reachability, q.Now()),
	}
	v.AdviceHeading, v.AdviceText = reachability.Advice(q.Translator, n.Reachability)
	if n.CertExpiry.IsZero() {
		return v, nil
	}
	code, err := qr.Encode("https://" + n.WithPort(n.Domain) + "/")
	if err == nil {
		v.PhoneTestQR = template.HTML(code.SVG())
	}
	return v, err
}

func buildRelayViews(q *page.Request, n boxapi.DomainStatus) (views []relayView) {
	for _, r := range n.Relays {
		isInZone := func(name string) bool { return r.Zone != "" && strings.HasSuffix(page.NormalizeHost(name), "."+r.Zone) }
		isNeeded := isInZone(n.Domain) || slices.ContainsFunc(n.FormerNames, func(f boxapi.FormerName) bool { return isInZone(f.Name) })
		views = append(views, relayView{r.Name, reachability.RelayUsage(q.Translator, r), r.IsNearLimit(), !isNeeded})
	}
	return views
}

// handleTestRouters starts the router test, unless it is already running. The page shows the result
// when it arrives.
func (p *Pages) handleTestRouters(q *page.Request) error {
	background := *q
	p.routerTest.Start(q, struct{}{}, func(ctx context.Context, _ func(func(*struct{}))) error {
		background.R = background.R.WithContext(ctx)
		return page.Run(&background, boxapi.TestRouters, api.None{})
	})
	q.Redirect("/circle/name")
	return nil
}

// handleLiveDomainStatus serves live updates of the status part of the page.
func (p *Pages) handleLiveDomainStatus(q *page.Request) error {
	return q.ServeLiveFragment("name", "now", func() (any, <-chan struct{}, error) {
		b, err := p.buildDomainBody(q, "")
		return b, nil, err
	})
}
