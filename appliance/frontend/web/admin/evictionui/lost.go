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

// lostBody is the page of a space that no house has.
type lostBody struct {
	Head, Why, Path string
	GivenUp         bool
	// First is what must happen before it can begin anew; empty: nothing.
	First string
}

// lost finds the space that the address names, for its owner alone.
func (p *Pages) lost(q *page.Request) (status.Report, status.Space, error) {
	r, err := p.Status.Report(q.R.Context())
	s, _ := r.Space(q.R.PathValue("space"))
	if err == nil && s.Owner != q.Who.Account {
		err = space.ErrNotFound
	}
	return r, s, err
}

func (p *Pages) lostPage(q *page.Request) error { return p.showLost(q, "") }

func (p *Pages) showLost(q *page.Request, first string) error {
	r, s, err := p.lost(q)
	switch {
	case err != nil:
		return err
	case !s.Lost:
		q.Tell("/", page.Note{Text: q.Say("going.anew.not-lost")})
		return nil
	case first == "":
		first = hindrance(q, r, s)
	}
	head := i18n.Capital(q.Say(lostHead(s), "spaces", names(q, r, []string{s.Name})))
	return q.Show("lost-space", page.Page{Title: head, Tab: "home", Body: lostBody{head, why(q, s), lostPath(s), s.GivenUp, first}})
}

// hindrance says what keeps a lost space from beginning anew, as far as a report knows.
func hindrance(q *page.Request, r status.Report, s status.Space) string {
	for _, f := range r.Faults {
		if f.Code == status.CodeOldBox {
			return q.Say("going.anew.old") + " " + f.What
		}
	}
	if slices.ContainsFunc(r.Houses, func(h status.House) bool { return !slices.Contains(s.Unwilling, h.Name) }) {
		return ""
	}
	return q.Say("going.anew.unwilling", "keepers", q.Words.List(keepers(r, s.Unwilling)))
}

func (p *Pages) beginAnew(q *page.Request) error {
	r, s, err := p.lost(q)
	if err != nil {
		return err
	}
	switch err := p.Node.BeginAnew(q.R.Context(), s.ID); {
	case errors.Is(err, raftnode.ErrOldBox):
		return p.showLost(q, q.Say("going.anew.old"))
	case errors.Is(err, raftnode.ErrNobodyWilling) && hindrance(q, r, s) != "":
		return p.showLost(q, "")
	case errors.Is(err, raftnode.ErrNobodyWilling), errors.Is(err, raftnode.ErrNotLostSpace):
		return p.showLost(q, q.Say("going.anew.away"))
	case err != nil:
		return err
	}
	q.Settle(func(ctx context.Context) bool {
		r, _ := p.Status.Report(ctx) // an empty one does not show it
		now, _ := r.Space(s.Name)
		return now.Known
	})
	q.Tell("/", page.Note{Text: q.Say("going.anew.done")})
	return nil
}
