package splits

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"
	"time"

	"redhen/appliance/feature/splits/circlesplit"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/text/translit"
)

// newCircleTimeout is how long a page waits for the creation of a new circle, which reads the whole
// Raft log.
const newCircleTimeout = time.Minute

// excludedBody is the template data of the page that a box shows after it has split off from its
// circle or was declared stolen. The page says what happened and offers three options: download the
// files, continue as a new circle, or reset the box.
type excludedBody struct {
	*circlesplit.Exclusion
	Heading, ExclusionText, RemainingHousesText string
	Spaces                                      []spaceRow
	IsBoxKeeper                                 bool
}

// spaceRow describes a user's own files or an album. It has a download URL if this box has a
// replica, and otherwise says which houses have one.
type spaceRow struct{ Title, DownloadURL, LocationText, BucketURL string }

func exclusionHeading(q *page.Request, exclusion *circlesplit.Exclusion) string {
	if exclusion.IsDeclaredStolen {
		return q.Translate("left-circle.head.stolen")
	}
	return q.Translate("left-circle.head", "circle", exclusion.CircleName)
}

// withExclusion returns a handler that calls fn if this box has split off from its circle or was
// declared stolen, and otherwise redirects to the home page.
func (p *Pages) withExclusion(fn func(*page.Request, *page.Form, *circlesplit.Exclusion) error) page.Handler {
	return page.WithForm(func(q *page.Request, f *page.Form) error {
		if exclusion := p.SplitManager.Exclusion(); exclusion != nil {
			return fn(q, f, exclusion)
		}
		q.Redirect("/")
		return nil
	})
}

func (p *Pages) handleExcludedPage(q *page.Request, _ *page.Form, exclusion *circlesplit.Exclusion) error {
	spaces, err := p.SplitManager.UserSpaces(q.R.Context(), q.UserSession.Account)
	if err != nil {
		return err
	}
	body := excludedBody{Exclusion: exclusion, Heading: exclusionHeading(q, exclusion), RemainingHousesText: exclusion.RemainingBoxes.Translate(q.Translator), IsBoxKeeper: q.IsKeeperOfThisBox()}
	if body.ExclusionText = q.Translate("left-circle.since", "since", q.FormatTime(exclusion.Since)); len(exclusion.SignedBy) > 0 {
		body.ExclusionText = q.Translate("left-circle.by", "names", circlesplit.FormatUserNames(q.Translator, exclusion.SignedBy), "since", q.FormatTime(exclusion.Since))
	}
	for _, t := range spaces {
		row := spaceRow{Title: cmp.Or(t.Title, q.Translate("left-circle.own-files")), DownloadURL: "/zip/" + url.PathEscape(t.Name) + "/"}
		if len(t.OtherReplicaBoxes) == 0 {
			t.OtherReplicaBoxes = exclusion.RemainingBoxes
		}
		if !t.HasLocalReplica {
			row.DownloadURL, row.LocationText = "", q.Translate("left-circle.not-here", "houses", t.OtherReplicaBoxes.Translate(q.Translator))
		} else if t.IsBucket {
			row.DownloadURL, row.LocationText = "", q.Translate("problem.bucket-files.do")
			row.BucketURL = "/buckets/" + url.PathEscape(t.Name)
		}
		body.Spaces = append(body.Spaces, row)
	}
	return q.Render("out", page.Page{Title: q.Translate("left-circle.title"), ActiveTab: "more", Body: body})
}

// newCircleBody is the template data of the form with which a box that has been excluded from its
// circle starts a new circle.
type newCircleBody struct {
	SuccessorCircle *circlesplit.SuccessorCircle
	CoDepartedBoxes []boxCheckbox
	MissingDataText string
	SuggestedName   string
}

func (p *Pages) renderNewCirclePage(q *page.Request, f *page.Form, exclusion *circlesplit.Exclusion) error {
	missing, _, err := p.SplitManager.MissingAndSoleCopyOwners(q.R.Context())
	if err != nil {
		return err
	}
	body := newCircleBody{SuccessorCircle: exclusion.SuccessorCircle, SuggestedName: q.LocalBoxNames().House}
	if len(missing) > 0 {
		body.MissingDataText = q.Translate("own-circle.lacks", "names", circlesplit.FormatUserNames(q.Translator, missing), "houses", exclusion.RemainingBoxes.Translate(q.Translator))
	}
	for _, b := range exclusion.CoDepartedBoxes {
		on := q.R.Method == "GET" || slices.Contains(q.R.Form["with"], string(b.ID))
		body.CoDepartedBoxes = append(body.CoDepartedBoxes, boxCheckbox{ID: b.ID, Location: q.Translator.FormatBoxAndHouse(b.BoxName, b.HouseName), Checked: on})
	}
	return q.Render("own", page.Page{Title: q.Translate("left-circle.own"), ActiveTab: "more", Form: f, Body: body})
}

// handleCreateCircle makes this box, which has been excluded from its circle, continue as a new
// circle. If a box that left together with this one has already created a new circle, this box
// joins that circle instead.
func (p *Pages) handleCreateCircle(q *page.Request, f *page.Form, exclusion *circlesplit.Exclusion) error {
	rerender := func(f *page.Form) error { return p.renderNewCirclePage(q, f, exclusion) }
	if !f.Require("circle", "password") {
		return rerender(f)
	}
	var companions []ident.BoxID
	for _, id := range q.R.Form["with"] {
		companions = append(companions, ident.BoxID(id))
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), newCircleTimeout)
	defer cancel()
	q.R = q.R.WithContext(ctx)
	result, err := page.Do(q, RecreateCircle, RecreateCircleRequest{Name: f.Get("circle"), Password: f.Get("password"), ExcludeOtherBoxes: true, KeptBoxes: companions})
	switch {
	case errors.Is(err, roster.ErrInvalidName):
		_, f.FieldErrors["circle"], _ = page.FormErrorMessage(q.Translator, err)
		return rerender(f)
	case err != nil:
		return q.RenderFormError(f, err, rerender, "password")
	case result.JoinsExistingCircle:
		return q.Render("message", page.Page{Title: q.Translate("left-circle.own"), Body: page.Message{
			Title: q.Translate("own-circle.moves", "circle", result.CircleName), Text: q.Translate("own-circle.moves.text"), Link: "/", LinkText: q.Translate("nav.home")}})
	}
	q.RedirectFlash("/", page.Flash{Text: q.Translate("own-circle.done", "circle", q.LocalBoxNames().Circle), Details: []string{q.Translate("own-circle.done.next")}})
	return nil
}

func (p *Pages) renderFactoryResetPage(q *page.Request, f *page.Form, _ *circlesplit.Exclusion) error {
	_, onlyHere, err := p.SplitManager.MissingAndSoleCopyOwners(q.R.Context())
	if err != nil {
		return err
	}
	body := struct{ BoxName, SoleCopyOwners string }{BoxName: q.LocalBoxNames().Box}
	if len(onlyHere) > 0 {
		body.SoleCopyOwners = circlesplit.FormatUserNames(q.Translator, onlyHere)
	}
	return q.Render("out-anew", page.Page{Title: q.Translate("left-circle.anew"), ActiveTab: "more", Form: f, Body: body})
}

func (p *Pages) handleFactoryReset(q *page.Request, f *page.Form, exclusion *circlesplit.Exclusion) error {
	rerender := func(f *page.Form) error { return p.renderFactoryResetPage(q, f, exclusion) }
	if !f.Require("box-name") {
		return rerender(f)
	}
	if !translit.NamesMatch(f.Get("box-name"), q.LocalBoxNames().Box) {
		f.AddError("box-name", "retire.name", "box", q.LocalBoxNames().Box)
		return rerender(f)
	}
	if err := q.Confirm(); err != nil {
		return q.RenderFormError(f, err, rerender, "password")
	}
	return p.FactoryReset(q)
}
