package evictionui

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

// lostSpaceBody is the page of a space that no house has.
type lostSpaceBody struct {
	Heading, Cause, PagePath string
	LastCopyEvicted          bool
	// ResetBlocker is what must happen before it can begin anew; empty: nothing.
	ResetBlocker string
}

// findOwnSpace finds the space that the address names, for its owner alone.
func (p *Pages) findOwnSpace(q *page.Request) (status.Report, status.Space, error) {
	r, err := p.Status.Report(q.R.Context())
	s, _ := r.SpaceByName(q.R.PathValue("space"))
	if err == nil && s.Owner != q.User.Account {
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
		q.RedirectFlash("/", page.Flash{Text: q.Translate("going.anew.not-lost")})
		return nil
	case blocker == "":
		blocker = describeResetBlocker(q, r, s)
	}
	head := i18n.Capitalize(q.Translate(lostSpaceHeadingKey(s), "spaces", formatSpaceNames(q, r, []string{s.Name})))
	return q.Render("lost-space", page.Page{Title: head, ActiveTab: "home", Body: lostSpaceBody{head, describeLossCause(q, s), lostSpacePath(s), s.LostToEviction, blocker}})
}

// describeResetBlocker says what keeps a lost space from beginning anew, as far as a report knows.
func describeResetBlocker(q *page.Request, r status.Report, s status.Space) string {
	for _, f := range r.Faults {
		if f.Code == status.CodeBoxOutdated {
			return q.Translate("going.anew.old") + " " + f.Description
		}
	}
	if slices.ContainsFunc(r.Houses, func(h status.House) bool { return !slices.Contains(s.UnwillingHouses, h.Name) }) {
		return ""
	}
	return q.Translate("going.anew.unwilling", "keepers", q.Translator.JoinList(keeperNames(r, s.UnwillingHouses)))
}

func (p *Pages) handleResetSpace(q *page.Request) error {
	r, s, err := p.findOwnSpace(q)
	if err != nil {
		return err
	}
	switch err := p.Node.ResetLostSpace(q.R.Context(), s.ID); {
	case errors.Is(err, raftnode.ErrOutdatedBox):
		return p.renderLostSpace(q, q.Translate("going.anew.old"))
	case errors.Is(err, raftnode.ErrNoEligibleBox) && describeResetBlocker(q, r, s) != "":
		return p.renderLostSpace(q, "")
	case errors.Is(err, raftnode.ErrNoEligibleBox), errors.Is(err, raftnode.ErrSpaceNotLost):
		return p.renderLostSpace(q, q.Translate("going.anew.away"))
	case err != nil:
		return err
	}
	q.WaitUntilVisible(func(ctx context.Context) bool {
		r, _ := p.Status.Report(ctx) // an empty one does not show it
		current, _ := r.SpaceByName(s.Name)
		return current.Known
	})
	q.RedirectFlash("/", page.Flash{Text: q.Translate("going.anew.done")})
	return nil
}
