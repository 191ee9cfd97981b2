package merges

import (
	"fmt"
	"net/url"
	"slices"

	"redhen/appliance/feature/merges/circlemerge"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/roster"
)

// mergeProgressBody is the template data of the page that shows a user how far the merge of their
// circle into another circle has progressed.
type mergeProgressBody struct {
	Heading           string
	StatusLines       []string
	VerificationWords []pair.VerificationWord // words that the keepers of both circles compare; nil once compared, or if another box handles the merge
	LiveUpdateURL     string                  // URL for live updates of the fields above
	Preview           *circlemerge.PreviewText
	TargetCircleName  string
	TargetCircleID    ident.CircleID

	NeedsConsent, CanCancel, IsMerged, IsCancelled bool
}

// needsConsentFrom reports whether the circle merge with status s is waiting for the consent of
// user, as the keeper of a box.
func needsConsentFrom(s circlemerge.Status, user ident.AccountID) bool {
	return slices.ContainsFunc(s.BoxesAwaitingConsent, func(b roster.Box) bool { return b.KeeperID == user })
}

func (p *Pages) buildProgressBody(q *page.Request) (mergeProgressBody, circlemerge.Status) {
	s := p.Coordinator.Status()
	b := mergeProgressBody{
		TargetCircleName: s.PendingMerge.Preview.InvitingCircleName, TargetCircleID: s.PendingMerge.Preview.InvitingCircleID, NeedsConsent: needsConsentFrom(s, q.UserSession.Account),
		IsMerged: s.Stage == circlemerge.StageMerged, IsCancelled: s.Stage == circlemerge.StageCancelled,
		CanCancel: q.IsKeeper() && s.PendingRejoin == nil && (s.Stage == circlemerge.StageAwaitingInviterApproval || s.Stage == circlemerge.StageAwaitingOwnKeepersConsent || s.IsTransferStalled),
	}
	b.Heading, b.StatusLines = p.Coordinator.DescribeStatus(q.Translator, s, q.UserSession.Account)
	if s.Stage == circlemerge.StageAwaitingInviterApproval && q.IsKeeper() {
		b.VerificationWords = s.VerificationWords
	}
	b.LiveUpdateURL = "/live" + mergeProgressPath + "?as=" + url.QueryEscape(b.pageReloadKey())
	return b, s
}

// pageReloadKey returns a value that changes whenever the page changes outside the section that updates
// automatically. The browser must then reload the whole page.
func (b mergeProgressBody) pageReloadKey() string {
	return fmt.Sprint(b.NeedsConsent, b.CanCancel, b.IsMerged, b.IsCancelled, b.Heading == "")
}

func (p *Pages) handleProgressPage(q *page.Request) error {
	return p.renderProgressPage(q, q.NewForm())
}

func (p *Pages) renderProgressPage(q *page.Request, f *page.Form) error {
	b, s := p.buildProgressBody(q)
	if b.Heading == "" {
		if l, ok := p.Coordinator.RecentLoginChange(q.UserSession.Account); ok { // a merge renamed the user's login, and this box was already in the target circle
			return q.RedirectWithMessage("/me", q.Translate("merge.yours.text", "was", l.OldName, "now", l.NewName))
		}
		q.Redirect("/circle")
		return nil
	}
	if s.PendingMerge.IsActive() && s.Stage != circlemerge.StageTransferring && (b.NeedsConsent || !q.IsKeeper()) {
		previewText, err := p.Coordinator.DescribePreview(q.Translator, s.PendingMerge.Preview, q.UserSession.Account)
		if err != nil {
			return err
		}
		b.Preview, previewText.OtherApproversSentence = &previewText, "" // the status lines already say who else must approve
	}
	return q.Render("marry-joining", page.Page{Title: q.Translate("merge.title"), ActiveTab: "more", Form: f, Body: b, AutoUpdates: !b.NeedsConsent && !b.IsMerged && !b.IsCancelled})
}

func (p *Pages) handleLiveProgress(q *page.Request) error {
	if b, _ := p.buildProgressBody(q); b.pageReloadKey() != q.R.FormValue("as") && q.RedirectScriptPoll(mergeProgressPath) {
		return nil
	}
	return q.ServeLiveFragment("marry-joining", "live", func() (any, <-chan struct{}, error) {
		b, _ := p.buildProgressBody(q)
		return b, nil, nil
	})
}

func (p *Pages) handleConsent(q *page.Request, f *page.Form) error {
	rerender := func(f *page.Form) error { return p.renderProgressPage(q, f) }
	if !f.Require("password") {
		return rerender(f)
	}
	if err := page.Run(q, SignMerge, MergeRequest{TargetCircle: ident.CircleID(f.Get("into")), Password: f.Get("password")}); err != nil {
		return q.RenderFormError(f, err, rerender, "password")
	}
	q.RememberApprovals(page.MergeAction(q.BoxID))
	return q.RedirectWithMessage(mergeProgressPath, q.Translate("merge.agreed"))
}

func handleCancelMerge(q *page.Request) error {
	if _, err := page.Get(q, CancelMerge); err != nil {
		q.RedirectFlash(mergeProgressPath, page.Flash{Text: q.ErrorMessage(err), IsError: true})
	} else {
		q.Redirect(mergeProgressPath)
	}
	return nil
}

// actionCards returns the cards for what the current user must decide or know about a circle merge.
func (p *Pages) actionCards(q *page.Request, _ status.Report) (list []page.ActionCard) {
	viewLabel := q.Translate("home.waiting.link")
	if q.IsKeeper() {
		for _, s := range p.applicants(q) {
			list = append(list, page.ActionCard{Urgency: page.UrgencyWaiting, Key: "suitor " + string(s.Box), Heading: s.Heading, Text: s.DescriptionLines[0], ButtonPath: "/invite/box", ButtonLabel: viewLabel})
		}
	}
	if s := p.Coordinator.Status(); s.PendingMerge.IsActive() || s.PendingRejoin != nil {
		head, lines := p.Coordinator.DescribeStatus(q.Translator, s, q.UserSession.Account)
		card := page.ActionCard{Key: fmt.Sprint("engaged ", s.PendingMerge.StartedAt, s.PendingRejoin != nil), Heading: head, Text: lines[0], ButtonPath: mergeProgressPath, ButtonLabel: viewLabel}
		if needsConsentFrom(s, q.UserSession.Account) && s.PendingRejoin == nil {
			card.Text, card.ButtonLabel = q.Translate("merge.call"), q.Translate("action-card.answer")
			card.Urgency = page.UrgencyWaiting
		}
		list = append(list, card)
	}
	if l, ok := p.Coordinator.RecentLoginChange(q.UserSession.Account); ok {
		list = append(list, page.ActionCard{Key: "login " + l.NewName, Heading: q.Translate("merge.yours", "now", l.NewName), Text: q.Translate("merge.yours.text", "was", l.OldName, "now", l.NewName), ButtonPath: "/me", ButtonLabel: q.Translate("merge.yours.link")})
	}
	return append(list, postMergeCards(q, p.Coordinator.NoticeFor(q.UserSession.Account))...)
}

// postMergeCards returns the cards that tell a user about the effects of a completed merge.
func postMergeCards(q *page.Request, n circlemerge.UserNotice) (list []page.ActionCard) {
	for _, o := range n.LoginConflicts {
		names := []any{"was", o.OldName, "now", o.NewName, "theirs", o.CircleName}
		list = append(list, page.ActionCard{Urgency: page.UrgencyProblem, Key: "namesake " + o.NewName, Heading: q.Translate("merge.namesake", names...), Text: q.Translate("merge.namesake.text", names...), ButtonPath: "/me#password", ButtonLabel: q.Translate("me.password")})
	}
	if n.FilesReunited {
		list = append(list, page.ActionCard{Key: "one again", Heading: q.Translate("merge.again"), Text: q.Translate("merge.again.text"), ButtonPath: "/removed/" + url.PathEscape(q.UserSession.LoginName), ButtonLabel: q.Translate("removed.title")})
	}
	return list
}
