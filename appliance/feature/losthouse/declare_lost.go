package losthouse

import (
	"slices"

	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/roster"
)

// declareLostBody is the template data of the page on which a keeper declares a box permanently
// lost.
type declareLostBody struct {
	status.RemovalPreview
	LostBoxID             string   // an ID, because a new box may have the same name as a former one
	SignaturesNeeded      int      // number of keepers of other boxes who must sign that the box is lost
	ReplacementCandidates []string // boxes that can replace the lost one
	TheftConsequences     string   // explains what it means for the data if the box was stolen
	IsFormerMember        bool     // the box has left the circle, so it can be declared stolen but not lost
	IsOwnOfflineBox       bool     // the user keeps the box, and may want to replace it
	// CanSplitOff is true if the box can still be removed by splitting the circle. Unlike declaring
	// the box lost or stolen, a split blames no one.
	CanSplitOff bool
	// SignedSoFarText says which keepers have already signed that the box is lost or stolen. It is
	// empty if no one has signed.
	SignedSoFarText string
	// RequiredSignersText says which keepers have to sign that the box is lost.
	RequiredSignersText     string
	CanSign, NeedsRekey     bool
	TotalSignaturesRequired int // like SignaturesNeeded, but includes the keepers who have signed
	// Proposal is what the keeper is expected to sign. It is nil if no keeper has signed yet and the
	// lost box has no replacement.
	Proposal *removalProposal
	// ShowsShortForm selects the short form, which confirms Proposal with nothing but a password.
	ShowsShortForm bool
}

// removalProposal is the statement about a lost box that the form asks a keeper to confirm: whether
// the box was stolen, and which box replaces it. It comes from what another keeper has already
// signed, or from the lost box's keeper having set up a new box.
type removalProposal struct {
	IsStolen        bool
	ReplacementName string // empty if no box takes the place of the lost one
}

// buildDeclareLostBody returns the template data for the box that the request names. The result ok
// is false if the box was never a member of the circle, or if it is this box.
func (p *Pages) buildDeclareLostBody(q *page.Request) (body declareLostBody, r status.Report, ok bool, err error) {
	box := q.R.FormValue("box")
	found, err := p.Circle.PreviewDeclareLost(box, false)
	if err != nil {
		found, err = p.Circle.PreviewDeclareLost(box, true)
	}
	if err != nil || found.Box.ID == q.BoxID {
		return body, r, false, nil // no such box; the caller redirects to the list of boxes
	}
	if r, err = p.StatusReporter.Report(q.R.Context()); err != nil {
		return body, r, false, err
	}
	body.SignaturesNeeded, body.LostBoxID = found.SignaturesNeeded, string(found.Box.ID)
	body.TotalSignaturesRequired = found.SignaturesNeeded
	if replacement, ok := findReplacement(q.Circle.Roster(), r, found.Box); ok {
		body.Proposal = &removalProposal{ReplacementName: replacement.Name}
	}
	body.CanSplitOff = found.Box.Status == roster.StatusActive || found.Box.Status == roster.StatusLost
	if body.RemovalPreview, ok = r.PreviewRemoval(q.Translator, found.Box.ID); !ok {
		body.RemovalPreview, body.IsFormerMember = status.FormerBoxPreview(q.Translator, found.Box.Name, found.HouseName), true
	}
	body.TheftConsequences = body.RemovalPreview.ForTheft(q.Translator).DataLossText
	if pet, ok := findPetition(r, found.Box.ID); ok {
		body.Proposal = &removalProposal{pet.DeclaresStolen, pet.ReplacementBoxName}
		key := "action-card.gone.said"
		if pet.DeclaresStolen {
			key, body.StatusText = "action-card.stolen.said", body.RemovalPreview.ForTheft(q.Translator).StatusText
		}
		body.SignedSoFarText, body.SignaturesNeeded = q.Translate(key, "by", q.Translator.JoinList(pet.SignedBy), "since", q.FormatTime(pet.Since)), pet.SignaturesNeeded
	}
	me := q.UserSession.Account
	body.IsOwnOfflineBox = found.Box.KeeperID == me && isOffline(r, found.Box)
	body.RequiredSignersText, body.CanSign, body.NeedsRekey = found.EligibleSigners.Describe(q.Translator, me, body.SignaturesNeeded), found.EligibleSigners.CanSign(me), found.EligibleSigners.HasLostKey(me)
	if body.SignedSoFarText == "" { // offer a choice of replacement only to the first keeper who signs
		for _, b := range replacementCandidates(q.Circle.Roster(), r, found.Box) {
			body.ReplacementCandidates = append(body.ReplacementCandidates, b.Name)
		}
	}
	body.ShowsShortForm = body.Proposal != nil && !body.Reachable && q.R.FormValue("options") == ""
	return body, r, true, nil
}

// findPetition returns the pending request to remove a box from the circle, which some keepers have
// signed and others still must sign. It returns false if there is none.
func findPetition(r status.Report, box ident.BoxID) (status.Petition, bool) {
	i := slices.IndexFunc(r.RemovalPetitions, func(p status.Petition) bool { return p.ID == box })
	if i < 0 {
		return status.Petition{}, false
	}
	return r.RemovalPetitions[i], true
}

// handleDeclareLostPage shows the form for declaring a box lost. The form is prefilled with what
// other keepers have already signed, because the signatures for a lost box and for a stolen box do
// not count together.
func (p *Pages) handleDeclareLostPage(q *page.Request) error {
	f := q.NewForm()
	body, _, ok, err := p.buildDeclareLostBody(q)
	if err != nil || !ok {
		return p.renderDeclareLost(q, f) // renderDeclareLost reports the error, or redirects if the box is unknown
	}
	f.Values["fate"] = q.R.FormValue("fate")
	if body.Proposal != nil {
		f.Values["replacement"] = body.Proposal.ReplacementName
		if body.Proposal.IsStolen {
			f.Values["fate"] = "stolen"
		}
	}
	return p.renderDeclareLost(q, f)
}

func (p *Pages) renderDeclareLost(q *page.Request, f *page.Form) error {
	body, r, ok, err := p.buildDeclareLostBody(q)
	switch {
	case err != nil:
		return err
	case !ok:
		q.Redirect("/circle")
		return nil
	case isPartitioned(r) && !body.Reachable && !body.IsFormerMember && q.R.Method == "GET":
		q.Redirect("/circle/takeover") // too few houses are online to commit the removal, so offer to continue without the offline houses
		return nil
	}
	return q.Render("gone", page.Page{Title: q.Translate("gone.title"), ActiveTab: "more", Form: f, Body: body, ExtraStylesheet: "circle.css"})
}

// handleDeclareLost records a keeper's signature that a box is permanently lost.
func (p *Pages) handleDeclareLost(q *page.Request, f *page.Form) error {
	body, _, ok, err := p.buildDeclareLostBody(q)
	if err != nil {
		return err
	}
	rerender := func(f *page.Form) error { return p.renderDeclareLost(q, f) }
	if !ok || !f.Require("confirm", "password") {
		return rerender(f)
	}
	stolen := body.IsFormerMember || f.Get("fate") == "stolen" // a box that was not stolen is lost in another way, such as by fire or a defect
	result, err := page.Do(q, DeclareLost, DeclareLostRequest{
		BoxNameOrID: body.LostBoxID, ReplacementBox: f.Get("replacement"), IsStolen: stolen, Password: f.Get("password"), TypedHouseName: f.Get("confirm"),
	})
	if err != nil {
		return q.RenderFormError(f, err, rerender, "confirm", "password")
	}
	n := page.Flash{Text: q.Translate("gone.done", "box", body.BoxName)}
	switch remaining := result.SignaturesNeeded; {
	case remaining > 0:
		n.Text = q.Translate("replace.count", "done", body.TotalSignaturesRequired-remaining, "all", body.TotalSignaturesRequired)
		n.Details = []string{q.Translate("gone.remaining", "n", remaining)}
	case stolen:
		n.Text = q.Translate("gone.done.stolen", "box", body.BoxName)
	}
	q.RedirectFlash("/circle", n)
	return nil
}
