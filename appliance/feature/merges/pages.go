package merges

import (
	"embed"
	"errors"
	"net/http"

	"redhen/appliance/feature/merges/circlemerge"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/section"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/pair/ticket"
)

// Templates holds the HTML templates of this package.
//
//go:embed templates fragments
var Templates embed.FS

// Pages serves the circle merge pages.
type Pages struct {
	Coordinator *circlemerge.Coordinator

	backupTicketPath string // the form for the invitation of a backup partner; "" if there is none
}

// These are the URL paths of the pages for a circle that merges into another circle.
const (
	FormPath          = "/circle/join"
	mergeProgressPath = "/circle/joining"
)

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	return page.Routes{Templates: Templates, Settings: settings, Cards: page.Cards{page.CardsCircle: p.actionCards}, Parts: page.Parts{page.SlotJoinRequests: p.applicantParts}, Authenticated: map[string]page.Handler{
		"GET " + mergeProgressPath:      p.handleProgressPage,
		"GET /live" + mergeProgressPath: p.handleLiveProgress,
	}, Keeper: map[string]page.Handler{
		"GET " + FormPath:                    p.handleMergeForm,
		"POST " + FormPath:                   page.WithForm(p.renderPreview),
		"POST " + FormPath + "/ask":          page.WithForm(p.handleProposeMerge),
		"POST " + mergeProgressPath + "/yes": page.WithForm(p.handleConsent),
		"POST " + mergeProgressPath + "/no":  handleCancelMerge,
		"POST /invite/circle/answer":         page.WithForm(handleDecideApplicant),
	}}
}

func (p *Pages) handleMergeForm(q *page.Request) error {
	if p.Coordinator.Status().PendingMerge.IsActive() {
		q.Redirect(mergeProgressPath)
		return nil
	}
	return renderMergeForm(q, q.NewForm())
}

func settings(q *page.Request) []page.Setting {
	if !q.IsKeeper() {
		return nil
	}
	return []page.Setting{{
		Section: page.SectionCircle, Order: 50, Path: FormPath,
		Label: q.Translate("circle.reshape"), KeywordsKey: "keywords.merge",
	}}
}

// mergeFormBody is the template data of the page "Merge or split".
type mergeFormBody struct {
	page.BoxNames
	Sections []page.Part
}

func renderMergeForm(q *page.Request, f *page.Form) error {
	body := mergeFormBody{q.LocalBoxNames(), q.PartsAt(section.SlotMerge)}
	return q.Render("marry", page.Page{Title: q.Translate("circle.reshape"), ActiveTab: "more", Form: f, Body: body})
}

// renderPreview shows what would change if this circle merged into the circle whose invitation
// ticket the user entered.
func (p *Pages) renderPreview(q *page.Request, f *page.Form) error {
	if !f.Require("ticket") {
		return renderMergeForm(q, f)
	}
	if _, err := ticket.Parse(f.Get("ticket")); errors.Is(err, ticket.ErrBackupTicket) && p.backupTicketPath != "" {
		http.Redirect(q.W, q.R, p.backupTicketPath, http.StatusTemporaryRedirect) // repeats the POST
		return nil
	}
	preview, err := page.Do(q, PreviewMerge, MergeRequest{TicketText: f.Get("ticket")})
	if err != nil {
		ticketForm := q.NewFormWithValues(map[string]string{"ticket": f.Get("ticket")})
		return q.RenderFormError(ticketForm, err, func(f *page.Form) error { return renderMergeForm(q, f) }, "ticket")
	}
	return q.Render("marry-brief", page.Page{Title: q.Translate("merge.title"), ActiveTab: "more", Form: f, Body: mergeProgressBody{Preview: &preview, TargetCircleName: preview.TargetCircleName}})
}

func (p *Pages) handleProposeMerge(q *page.Request, f *page.Form) error {
	if !f.Require("ticket", "password") {
		return p.renderPreview(q, f)
	}
	err := page.Run(q, SignMerge, MergeRequest{TicketText: f.Get("ticket"), Password: f.Get("password")})
	if h, ok := errors.AsType[*circlemerge.RefusedError](err); err == nil || ok && h.ReasonCode == circlemerge.ReasonAlreadyPending { // the form was submitted twice
		q.RememberApprovals(page.MergeAction(q.BoxID))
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

// applicantParts shows each [Applicant] on the invitation page.
func (p *Pages) applicantParts(q *page.Request) (list []page.Part) {
	for _, a := range p.applicants(q) {
		list = append(list, page.Part{Page: "marry", Template: "suitor", Data: a})
	}
	return list
}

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
func handleDecideApplicant(q *page.Request, f *page.Form) error {
	box, approve := ident.BoxID(f.Get("which")), f.Get("say") == "yes"
	op := RejectMergeApplicant
	if approve {
		op = ApproveMergeApplicant
	}
	switch err := page.Run(q, op, MergeApplicantRequest{Circle: string(box)}); {
	case q.IsUnconfirmed(err):
		return q.RenderConfirmation(f, page.Confirmation{Title: q.Translate("merge.suitor.yes"), Text: q.Translate("admit.merge"), Button: q.Translate("admit.button"), CancelURL: "/invite/box"})
	case errors.Is(err, pair.ErrNoPendingJoin):
		q.RedirectFlash("/invite/box", q.JoinNoLongerPendingFlash(box))
	case err != nil:
		q.RedirectFlash("/invite/box", page.Flash{Text: q.ErrorMessage(err), IsError: true})
	case approve:
		q.RememberApprovals(page.MergeAction(box))
		q.RedirectFlash("/circle", page.Flash{Text: q.Translate("merge.answer.yes"), Details: []string{q.Translate("merge.answer.yes.text")}})
	default:
		q.RedirectFlash("/invite/box", page.Flash{Text: q.Translate("merge.answer.no")})
	}
	return nil
}
