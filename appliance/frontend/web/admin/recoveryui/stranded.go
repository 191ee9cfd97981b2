package recoveryui

import (
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// strandedPath is the page on which users dismiss the warning about their changes that were still
// waiting at an offline or removed box.
const strandedPath = "/circle/missing"

func (p *Pages) handleStrandedPage(q *page.Request) error {
	r, err := p.StatusReporter.Report(q.R.Context())
	if err != nil {
		return err
	}
	var lines []string
	spaces, _ := r.StrandedSpacesOf(q.UserSession.Account)
	for _, s := range spaces {
		lines = append(lines, i18n.Capitalize(s.Title)+":"+status.DescribeBacklogs(q.Translator, s.Backlogs))
	}
	return q.Render("stranded", page.Page{Title: q.Translate("stranded.title"), ActiveTab: "more", Body: lines})
}

// handleDismissStranded dismisses the warning for the spaces that the user owns.
func (p *Pages) handleDismissStranded(q *page.Request) error {
	r, err := p.StatusReporter.Report(q.R.Context())
	if err != nil {
		return err
	}
	spaces, _ := r.StrandedSpacesOf(q.UserSession.Account)
	if len(spaces) == 0 {
		return p.handleStrandedPage(q)
	}
	if err := page.Run(q, api.DismissStrandedWrites, api.StrandedWritesRequest{Space: spaces[0].Name}); err != nil {
		return err
	}
	return q.RedirectWithMessage("/circle", q.Translate("stranded.done"))
}
