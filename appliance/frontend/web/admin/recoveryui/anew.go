package recoveryui

import (
	"slices"

	"redhen/appliance/frontend/page"
	"redhen/provision/roster"
)

// newBody tells whoever lost their box how to get a new one.
type newBody struct {
	Place   string   // the box that was lost; empty: there is none
	Inside  bool     // the circle still counts on it
	Keepers []string // who can help
	Who     string   // the same in words
}

// newPage says how a new box takes the place of one that is lost.
func (p *Pages) newPage(q *page.Request) error {
	r, body := q.Circle.Roster(), newBody{}
	for _, b := range r.Boxes() {
		if b.Keeper != q.Who.Account || b.ID == q.Box || b.Status != roster.StatusActive && b.Status != roster.StatusGone && b.Status != roster.StatusStolen {
			continue
		}
		if active := b.Status == roster.StatusActive; body.Place == "" || active {
			h, _ := r.House(b.House)
			body.Place, body.Inside = q.Words.Place(b.Name, h.Name), active
		}
	}
	now, err := p.Status.Report(q.R.Context())
	if err != nil {
		return err
	}
	for _, h := range now.Houses {
		for _, b := range h.Boxes {
			if box, _ := r.Box(b.ID); box.Keeper != q.Who.Account && !slices.Contains(body.Keepers, b.Keeper) {
				body.Keepers = append(body.Keepers, b.Keeper)
			}
		}
	}
	body.Who = q.Words.List(body.Keepers)
	return q.Show("new", page.Page{Title: q.Say("new.title"), Tab: "circle", Body: body})
}
