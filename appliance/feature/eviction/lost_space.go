package eviction

import (
	"context"
	"errors"
	"slices"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/raftnode"
)

// lostSpaceBody is the template data of the page for a space of which no house has a copy.
type lostSpaceBody struct {
	Heading, Cause, PagePath string
	LastCopyEvicted          bool
	// ResetBlockedReason says what must happen before the lost space can be restarted as an empty one. It
	// is empty if that is already possible.
	ResetBlockedReason string
	IsRecoverable      bool // an encrypted backup has the files
}

// findOwnSpace returns the status report and the space that the URL names. It returns
// [space.ErrNotFound] unless the current user owns the space.
func (p *Pages) findOwnSpace(q *page.Request) (status.Report, status.Space, error) {
	r, err := p.StatusReporter.Report(q.R.Context())
	s, _ := r.SpaceByName(q.R.PathValue("space"))
	if err == nil && s.OwnerID != q.UserSession.Account {
		err = space.ErrNotFound
	}
	return r, s, err
}

func (p *Pages) handleLostSpacePage(q *page.Request) error { return p.renderLostSpace(q, "") }

func (p *Pages) renderLostSpace(q *page.Request, blocker string) error {
	r, s, err := p.findOwnSpace(q)
	switch {
	case err != nil:
		return err
	case !s.Lost:
		return q.RedirectWithMessage("/", q.Translate("eviction.anew.not-lost"))
	case blocker == "":
		blocker = describeResetBlocker(q, r, s)
	}
	head := i18n.Capitalize(q.Translate(lostSpaceHeadingKey(s), "spaces", formatSpaceNames(q, r, []string{s.Name})))
	return q.Render("lost-space", page.Page{Title: head, ActiveTab: "photos", Body: lostSpaceBody{head, describeLossCause(q, s), lostSpacePath(s), s.LostToEviction, blocker, s.IsRecoverable}})
}

// describeResetBlocker explains what prevents a space without any copy from being restarted as an
// empty one, as far as the status report shows. It returns an empty string if nothing does.
func describeResetBlocker(q *page.Request, r status.Report, s status.Space) string {
	for _, f := range r.Faults {
		if f.Code == status.CodeBoxOutdated {
			return q.Translate("eviction.anew.old") + " " + f.Description
		}
	}
	if slices.ContainsFunc(r.Houses, func(h status.House) bool { return !slices.Contains(s.UnwillingHouses, h.Name) }) {
		return ""
	}
	return q.Translate("eviction.anew.unwilling", "keepers", q.Translator.JoinList(keeperNames(r, s.UnwillingHouses)))
}

func (p *Pages) handleResetSpace(q *page.Request) error {
	r, s, err := p.findOwnSpace(q)
	if err != nil {
		return err
	}
	switch err := p.Node.ResetLostSpace(q.R.Context(), s.ID); {
	case errors.Is(err, raftnode.ErrOutdatedBox):
		return p.renderLostSpace(q, q.Translate("eviction.anew.old"))
	case errors.Is(err, raftnode.ErrNoEligibleBox) && describeResetBlocker(q, r, s) != "":
		return p.renderLostSpace(q, "")
	case errors.Is(err, raftnode.ErrNoEligibleBox), errors.Is(err, raftnode.ErrSpaceNotLost):
		return p.renderLostSpace(q, q.TranslateWithLinks("eviction.anew.away"))
	case err != nil:
		return err
	}
	q.WaitUntilVisible(func(ctx context.Context) bool {
		r, _ := p.StatusReporter.Report(ctx) // on error, the empty report lacks the space
		current, _ := r.SpaceByName(s.Name)
		return current.ReplicationKnown
	})
	return q.RedirectWithMessage("/", q.Translate("eviction.anew.done"))
}
