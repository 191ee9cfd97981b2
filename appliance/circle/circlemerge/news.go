package circlemerge

import (
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// News is what the marriages of late mean for one person, beside a NewLogin.
type News struct {
	// Again says that they have files which both sides of a parting had, and which were put together.
	Again bool
	// Namesakes came with this person's login name.
	Namesakes []Namesake
}

// Namesake is somebody whose login name was taken, and the circle with which they came.
type Namesake struct {
	circlestate.Login
	Circle string
}

// News returns that, at a box of either circle.
func (r *Registry) News(who ident.AccountID) (n News) {
	_ = r.look(func(v circlestate.View) error { // without a circle there is none
		for _, m := range v.Marriages() {
			if !r.recent(m.Time) {
				continue
			}
			twin := func(s circlestate.Space) bool { return slices.Contains(m.Twins, s.ID) }
			n.Again = n.Again || slices.ContainsFunc(v.SpacesOf(who), twin)
			person, _ := v.Account(who)
			for _, l := range m.Logins {
				if l.Was == person.Name && l.Account != who {
					n.Namesakes = append(n.Namesakes, Namesake{l, m.Name})
				}
			}
		}
		return nil
	})
	return n
}
