package maintenance

import (
	"context"
	"net/url"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
)

const (
	updateSectionPath = "/box/care#update"
	installLatestPath = "/box/update/latest"
)

// updateChecks is the template data of the page section about newer releases.
type updateChecks struct {
	boxapi.UpdateStatus
	Host, CheckedOn string
}

func newUpdateChecks(q *page.Request, u boxapi.UpdateStatus) updateChecks {
	c := updateChecks{UpdateStatus: u}
	if index, err := url.Parse(u.IndexURL); err == nil {
		c.Host = index.Host
	}
	if !u.CheckedAt.IsZero() {
		c.CheckedOn = q.Translator.FormatDate(u.CheckedAt.In(q.Now().Location()))
	}
	return c
}

// updateCards tells the keeper of this box about a newer release, or that theirs is a year old.
func (p *Pages) updateCards(q *page.Request, r status.Report) (cards []page.ActionCard) {
	if !q.IsKeeperOfThisBox() {
		return nil
	}
	for _, f := range r.Faults {
		switch f.Code {
		case status.CodeUpdateAvailable:
			if u, err := page.Get(q, boxapi.GetUpdateStatus); err == nil && u.AvailableRelease != "" {
				cards = append(cards, availableUpdateCard(q, f, u))
			}
		case status.CodeReleaseOld:
			cards = append(cards, page.ActionCard{
				Key: string(f.Code), Heading: f.Description, Text: q.Translate("update.old.text"),
				ButtonPath: updateSectionPath, ButtonLabel: q.Translate("update.title"), ReplacedFaultCode: f.Code,
			})
		}
	}
	return cards
}

// availableUpdateCard offers to install a release. If the release has notes, it leads to them.
func availableUpdateCard(q *page.Request, f status.Fault, u boxapi.UpdateStatus) page.ActionCard {
	card := page.ActionCard{
		Key:               "update " + u.AvailableRelease,
		Heading:           f.Description,
		Text:              q.Translate("update.available.text"),
		ButtonPath:        updateSectionPath,
		ButtonLabel:       q.Translate("update.notes.open"),
		ReplacedFaultCode: f.Code,
	}
	if u.AvailableNotes == "" {
		card.ButtonPath = installLatestPath
		card.ButtonLabel = q.Translate("update.install")
		card.ButtonPosts = true
	}
	return card
}

// handleCheckForUpdate reads the release index. The page then shows the result, also a failure.
func (p *Pages) handleCheckForUpdate(q *page.Request) error {
	if err := page.Run(q, boxapi.RequestUpdate, boxapi.UpdateRequest{CheckNow: true}); err != nil {
		return q.RedirectWithMessage("/box/care", q.ErrorMessage(err))
	}
	q.Redirect(updateSectionPath)
	return nil
}

// handleInstallLatest installs the release that the index names. It continues if the client
// disconnects. If the release has notes, the form must name it, since another release may have
// appeared after the page was shown.
func (p *Pages) handleInstallLatest(q *page.Request) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(q.R.Context()), updateInstallTimeout)
	defer cancel()
	u, err := boxapi.RequestUpdate.Do(ctx, q.Operations, q.Caller(), boxapi.UpdateRequest{CheckNow: true})
	if err == nil && u.AvailableNotes != "" && q.R.URL.Query().Get("seen") != u.AvailableRelease {
		q.Redirect(updateSectionPath)
		return nil
	}
	if err == nil {
		u, err = boxapi.RequestUpdate.Do(ctx, q.Operations, q.Caller(), boxapi.UpdateRequest{InstallLatest: true})
	}
	if err != nil {
		f := q.NewForm()
		f.FieldErrors["latest"] = q.ErrorMessage(err)
		return p.renderMaintenancePage(q, f, "latest")
	}
	return p.renderUpdateInstalled(q, u.Installed)
}

// handleSetCheckPolicy stores the two settings of the daily check. Turning the check off also ends
// unattended installation.
func (p *Pages) handleSetCheckPolicy(q *page.Request, f *page.Form) error {
	old, err := page.Get(q, boxapi.GetUpdateStatus)
	if err != nil {
		return err
	}
	isUnattended := f.Get("unattended") == "yes"
	isDaily := f.Get("daily") == "yes" || isUnattended && !old.IsUnattended
	isUnattended = isUnattended && isDaily
	if err := page.Run(q, boxapi.RequestUpdate, boxapi.UpdateRequest{CheckDaily: &isDaily, Unattended: &isUnattended}); err != nil {
		return err
	}
	return q.RedirectWithMessage("/box/care", q.Translate("update.saved"))
}
