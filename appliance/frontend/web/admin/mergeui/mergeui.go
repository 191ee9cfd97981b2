// Package mergeui serves the pages that merge two circles into one. The pages preview the effects,
// collect the consent of all keepers, and show the progress.
package mergeui

import (
	"context"
	"embed"
	"errors"

	"redhen/appliance/circle/circlemerge"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/raftnode/fsm/circlestate"
)

// Templates holds the HTML templates of this package.
//
//go:embed templates
var Templates embed.FS

// MergeCoordinator merges two circles. [circlemerge.Coordinator] implements it and documents its
// methods.
type MergeCoordinator interface {
	JoiningCircleActions
	TargetCircleActions
	MergeStatusReporter
}

// JoiningCircleActions holds the actions that the keepers of a circle take to merge their circle
// into another one.
type JoiningCircleActions interface {
	Preview(ctx context.Context, ticketText string) (circlestate.MergePreview, error)
	Propose(ctx context.Context, ticketText, keeper, password string) error
	Agree(ctx context.Context, into ident.CircleID, keeper, password string) error
	Cancel(ctx context.Context, keeper ident.AccountID) error
}

// TargetCircleActions holds the actions with which a keeper answers other circles that ask to merge
// into the keeper's circle.
type TargetCircleActions interface {
	Applicants() []circlemerge.ApplicantCircle
	ApproveOrRejectApplicant(box ident.BoxID, approve bool) error
}

// MergeStatusReporter reports and describes the status of a merge.
type MergeStatusReporter interface {
	Status() circlemerge.Status
	DescribePreview(w *i18n.Translator, o circlestate.MergePreview, reader ident.AccountID) (circlemerge.PreviewText, error)
	DescribeStatus(w *i18n.Translator, s circlemerge.Status, reader ident.AccountID) (head string, lines []string)
	RecentLoginChange(who ident.AccountID) (circlestate.RenamedLogin, bool)
	NoticeFor(who ident.AccountID) circlemerge.UserNotice
}

var _ MergeCoordinator = (*circlemerge.Coordinator)(nil)

// Pages serves the circle merge pages.
type Pages struct{ Coordinator MergeCoordinator }

// These are the URL paths of the pages for a circle that merges into another circle.
const (
	FormPath          = "/circle/join"
	mergeProgressPath = "/circle/joining"
)

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	return page.Routes{Templates: Templates, Cards: page.Cards{page.CardsCircle: p.actionCards}, Sections: ApplicantsSection.From(p.applicants), Authenticated: map[string]page.Handler{
		"GET " + FormPath:                    requireKeeper(p.handleMergeForm),
		"POST " + FormPath:                   requireKeeper(p.handlePreview),
		"POST " + FormPath + "/ask":          requireKeeper(p.handleProposeMerge),
		"GET " + mergeProgressPath:           p.handleProgressPage,
		"GET /live" + mergeProgressPath:      p.handleLiveProgress,
		"POST " + mergeProgressPath + "/yes": requireKeeper(p.handleConsent),
		"POST " + mergeProgressPath + "/no":  requireKeeper(p.handleCancelMerge),
		"POST /invite/circle/answer":         requireKeeper(p.handleDecideApplicant),
	}}
}

// requireKeeper wraps fn so that only keepers can call it.
func requireKeeper(fn page.Handler) page.Handler {
	return func(q *page.Request) error {
		if !q.IsKeeper() {
			return q.RenderKeepersOnly()
		}
		return fn(q)
	}
}

func (p *Pages) handleMergeForm(q *page.Request) error {
	if p.Coordinator.Status().PendingMerge.IsActive() {
		q.Redirect(mergeProgressPath)
		return nil
	}
	return renderMergeForm(q, q.NewForm())
}

func renderMergeForm(q *page.Request, f *page.Form) error {
	return q.Render("marry", page.Page{Title: q.Translate("marry.title"), ActiveTab: "more", Form: f, Body: q.LocalBoxNames()})
}

// handlePreview shows what would change if this circle merged into the circle whose invitation
// ticket the user entered.
func (p *Pages) handlePreview(q *page.Request) error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if !f.Require("ticket") {
		return renderMergeForm(q, f)
	}
	return p.renderPreview(q, f)
}

func (p *Pages) renderPreview(q *page.Request, f *page.Form) error {
	preview, err := p.Coordinator.Preview(q.R.Context(), f.Get("ticket"))
	if err != nil {
		ticketForm := q.NewFormWithValues(map[string]string{"ticket": f.Get("ticket")})
		return q.RenderFormError(ticketForm, err, func(f *page.Form) error { return renderMergeForm(q, f) }, "ticket")
	}
	previewText, err := p.Coordinator.DescribePreview(q.Translator, preview, q.UserSession.Account)
	if err != nil {
		return err
	}
	return q.Render("marry-brief", page.Page{Title: q.Translate("marry.title"), ActiveTab: "more", Form: f, Body: mergeProgressBody{Preview: &previewText, TargetCircleName: preview.InvitingCircleName}})
}

func (p *Pages) handleProposeMerge(q *page.Request) error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if !f.Require("password") {
		return p.renderPreview(q, f)
	}
	err = p.Coordinator.Propose(q.R.Context(), f.Get("ticket"), q.UserSession.LoginName, f.Get("password"))
	if h, ok := errors.AsType[*circlemerge.RefusedError](err); err == nil || ok && h.ReasonCode == circlemerge.ReasonAlreadyPending { // the form was submitted twice
		q.Redirect(mergeProgressPath)
		return nil
	}
	return q.RenderFormError(f, err, func(f *page.Form) error { return p.renderPreview(q, f) }, "password")
}

// Applicant is a circle that asks to join this one. It is the data of the template "suitor".
type Applicant struct {
	pair.AuthenticatedBox
	Heading          string
	DescriptionLines []string
}

// ApplicantsSection names the section of the invitation page that lists each [Applicant].
const ApplicantsSection page.Section[[]Applicant] = "merge-applicants"

// applicants returns the circles that have asked to merge into this circle and are waiting for a
// keeper's answer.
func (p *Pages) applicants(q *page.Request) (list []Applicant) {
	for _, s := range p.Coordinator.Applicants() {
		head, lines := s.Describe(q.Translator)
		list = append(list, Applicant{s.AuthenticatedBox, head, lines})
	}
	return list
}

// handleDecideApplicant records a keeper's approval or rejection of another circle's request to
// merge into this circle.
func (p *Pages) handleDecideApplicant(q *page.Request) error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	box, approve := ident.BoxID(f.Get("which")), f.Get("say") == "yes"
	switch err := p.Coordinator.ApproveOrRejectApplicant(box, approve); {
	case errors.Is(err, pair.ErrNoPendingJoin):
		q.RedirectFlash("/invite/box", q.JoinNoLongerPendingFlash(box))
	case err != nil:
		q.RedirectFlash("/invite/box", page.Flash{Text: q.ErrorMessage(err), IsError: true})
	case approve:
		q.RedirectFlash("/circle", page.Flash{Text: q.Translate("marry.answer.yes"), Details: []string{q.Translate("marry.answer.yes.text")}})
	default:
		q.RedirectFlash("/invite/box", page.Flash{Text: q.Translate("marry.answer.no")})
	}
	return nil
}
