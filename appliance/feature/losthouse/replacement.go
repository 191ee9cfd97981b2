package losthouse

import (
	"net/url"
	"slices"
	"time"

	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/roster"
)

// ReplacementPath is the URL path of the page that leads a keeper through replacing their lost box.
const ReplacementPath = "/circle/new"

// maxReplacementBoxAge is how long after joining a box counts as new, and may replace an older box of the same
// keeper.
const maxReplacementBoxAge = 30 * 24 * time.Hour

// replacementCandidates returns the new boxes that may take the place of old. These joined after
// old was last seen, or joined recently and have the same keeper.
func replacementCandidates(members *roster.State, r status.Report, old roster.Box) []roster.Box {
	lastSeen := r.BoxByID(old.ID).LastSeen
	return slices.DeleteFunc(slices.Clone(members.ActiveBoxes()), func(b roster.Box) bool {
		joined := time.UnixMilli(b.AdmittedAt)
		sinceLoss := isOffline(r, old) && !lastSeen.IsZero() && joined.After(lastSeen)
		ownAndRecent := b.KeeperID == old.KeeperID && r.Time.Sub(joined) < maxReplacementBoxAge
		return b.StatusRevision <= old.StatusRevision || !sinceLoss && !ownAndRecent
	})
}

// findReplacement returns the box that the keeper of old has set up since old went offline. It
// returns false if there is none, or if old is online or has left the circle.
func findReplacement(members *roster.State, r status.Report, old roster.Box) (roster.Box, bool) {
	if !isOffline(r, old) {
		return roster.Box{}, false
	}
	for _, b := range replacementCandidates(members, r, old) {
		if b.KeeperID == old.KeeperID && !b.IsUnclaimedGift && !isOffline(r, b) && time.UnixMilli(b.AdmittedAt).After(r.BoxByID(old.ID).LastSeen) {
			return b, true
		}
	}
	return roster.Box{}, false
}

// isOffline reports whether b is a member of the circle that cannot be reached and is not joining.
func isOffline(r status.Report, b roster.Box) bool {
	return r.BoxByID(b.ID).Connection.IsOutage()
}

// describeBox returns the name of a box together with the name of its house.
func describeBox(q *page.Request, b roster.Box) string {
	h, _ := q.Circle.Roster().House(b.House)
	return q.Translator.FormatBoxAndHouse(b.Name, h.Name)
}

func declareLostPath(b roster.Box) string { return "/circle/gone?box=" + url.QueryEscape(string(b.ID)) }

// lossConfirmationProgress says how far the keepers have got with confirming that a box is lost.
type lossConfirmationProgress struct {
	ConfirmationCountText string // such as "1 of 2 confirmed"
	WaitingText           string // names the keepers who can still confirm
	UserCanSign           bool
	HasStarted            bool // a keeper has confirmed
}

// lossConfirmationProgressOf returns the progress of declaring old lost. It returns false if old is no longer a
// member of the circle.
func (p *Pages) lossConfirmationProgressOf(q *page.Request, r status.Report, old roster.Box) (lossConfirmationProgress, bool) {
	preview, err := p.Circle.PreviewDeclareLost(string(old.ID), false)
	if err != nil {
		return lossConfirmationProgress{}, false
	}
	done, names := 0, slices.Concat(preview.EligibleSigners.PendingSignerNames(true), preview.EligibleSigners.PendingSignerNames(false))
	petition, started := findPetition(r, old.ID)
	if started {
		done, names = len(petition.SignedBy), nil
		for _, signer := range petition.PendingSigners {
			names = append(names, signer.Name)
		}
	}
	waitingKey := "replace.waiting"
	if len(names) > preview.SignaturesNeeded-done {
		waitingKey = "replace.waiting.some"
	}
	return lossConfirmationProgress{
		ConfirmationCountText: q.Translate("replace.count", "done", done, "all", preview.SignaturesNeeded),
		WaitingText:           q.Translate(waitingKey, "names", q.Translator.JoinList(names), "count", preview.SignaturesNeeded-done),
		UserCanSign:           preview.EligibleSigners.CanSign(q.UserSession.Account), HasStarted: started,
	}, true
}

// replacementCards returns a home page card for each offline box whose keeper has set up a new box.
// That keeper sees who still has to confirm the loss, and the other keepers are asked to confirm.
func (p *Pages) replacementCards(q *page.Request, r status.Report) (list []page.ActionCard) {
	members := q.Circle.Roster()
	for _, old := range members.ActiveBoxes() {
		if _, ok := findReplacement(members, r, old); !ok {
			continue
		}
		key := "replace " + string(old.ID)
		switch progress, ok := p.lossConfirmationProgressOf(q, r, old); {
		case !ok:
		case progress.UserCanSign && !progress.HasStarted: // once a keeper has signed, the home page shows a separate card that asks for the other signatures
			head := i18n.Capitalize(q.Translate("action-card.gone", "place", describeBox(q, old)))
			list = append(list, page.ActionCard{Urgency: page.UrgencyWaiting, Key: key, Heading: head, Text: q.Translate("replace.card.friend", "keeper", r.BoxByID(old.ID).KeeperName), ButtonPath: declareLostPath(old), ButtonLabel: q.Translate("action-card.answer")})
		case old.KeeperID == q.UserSession.Account:
			list = append(list, page.ActionCard{Urgency: page.UrgencyWaiting, Key: key, Heading: q.Translate("replace.card"), Text: progress.ConfirmationCountText + ". " + progress.WaitingText, ButtonPath: ReplacementPath, ButtonLabel: q.Translate("replace.card.button")})
		}
	}
	return list
}

// replacementBody is the template data of the page that tells a user how to replace their lost box.
type replacementBody struct {
	Login           string
	LostBoxLocation string                    // the lost box and its house; empty if there is none
	Progress        *lossConfirmationProgress // nil unless the lost box is still a member of the circle
	DeclareLostPath string
	NewBoxName      string // empty until the new box has joined
	CanInvite       bool   // the user can invite the new box without help
}

// IsLostBoxRemoved reports whether the user's lost box has already been removed from the circle.
func (b replacementBody) IsLostBoxRemoved() bool {
	return b.LostBoxLocation != "" && b.Progress == nil
}

// findLostBox returns the user's box that needs replacing: an offline member, or else the box that
// was most recently declared lost or stolen.
func findLostBox(q *page.Request, r status.Report) (lost roster.Box, ok bool) {
	for _, b := range q.Circle.Roster().AllBoxes() {
		switch {
		case b.KeeperID != q.UserSession.Account:
		case isOffline(r, b):
			return b, true
		case (b.Status == roster.StatusLost || b.Status == roster.StatusStolen) && b.StatusRevision > lost.StatusRevision:
			lost, ok = b, true
		}
	}
	return lost, ok
}

func (p *Pages) loadReplacementBody(q *page.Request) (replacementBody, error) {
	body := replacementBody{Login: q.UserSession.LoginName}
	r, err := p.StatusReporter.Report(q.R.Context())
	if err != nil {
		return body, err
	}
	body.CanInvite = q.IsKeeper() && !isPartitioned(r)
	old, ok := findLostBox(q, r)
	if !ok {
		return body, nil
	}
	body.LostBoxLocation, body.DeclareLostPath = describeBox(q, old), declareLostPath(old)
	members := q.Circle.Roster()
	if progress, ok := p.lossConfirmationProgressOf(q, r, old); ok {
		replacement, _ := findReplacement(members, r, old)
		body.Progress, body.NewBoxName = &progress, replacement.Name
		return body, nil
	}
	body.NewBoxName = successorName(members, old)
	return body, nil
}

// successorName returns the name of the box that has taken the place of the removed box old, or "".
// An unclaimed gift does not count, although the giver is its keeper.
func successorName(members *roster.State, old roster.Box) (name string) {
	for _, b := range members.ActiveBoxes() {
		isNewer := b.AdmittedAt > old.AdmittedAt || b.StatusRevision > old.StatusRevision
		if b.KeeperID == old.KeeperID && !b.IsUnclaimedGift && (b.ID == old.ReplacedBy || isNewer) {
			name = b.Name
		}
	}
	return name
}

// findUnreplacedBox returns the current user's own box if it is offline or has been removed as lost,
// and the user has not set up a new box yet.
func findUnreplacedBox(q *page.Request, r status.Report) (roster.Box, bool) {
	members := q.Circle.Roster()
	old, ok := findLostBox(q, r)
	if !ok || old.IsUnclaimedGift {
		return roster.Box{}, false
	}
	if members.IsActive(old.ID) {
		_, isReplaced := findReplacement(members, r, old)
		return old, !isReplaced
	}
	return old, successorName(members, old) == ""
}

// nextStepAfterTakeover tells the current user who replaces the lost box.
func nextStepAfterTakeover(q *page.Request) string {
	if _, ok := findUnreplacedBox(q, status.Report{}); ok { // without a report, only removed boxes count
		return q.TranslateWithLinks("takeover.next.own")
	}
	return q.Translate("takeover.next")
}

// handleReplacementPage shows the steps of replacing a lost box, and which of them are done.
func (p *Pages) handleReplacementPage(q *page.Request) error {
	body, err := p.loadReplacementBody(q)
	if err != nil {
		return err
	}
	return q.Render("new", page.Page{Title: q.Translate("new.title"), ActiveTab: "more", Body: body, AutoUpdates: true, ExtraStylesheet: "circle.css"})
}

func (p *Pages) handleLiveReplacement(q *page.Request) error {
	return q.ServeLiveFragment("new", "live", func() (any, <-chan struct{}, error) {
		body, err := p.loadReplacementBody(q)
		return body, nil, err
	})
}
