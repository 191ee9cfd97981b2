package status

import (
	"slices"
	"strings"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// Brief is what a person should know before saying that a box, or a house, is lost for good.
type Brief struct {
	Box     string // empty when it is about a whole house
	House   string
	Keeper  string // of the box
	InReach bool
	// LastSeen is when a box in reach heard it last; zero: not since the start.
	LastSeen time.Time
	// Elsewhere names what other houses in reach have completely, Doubtful what none has.
	Elsewhere []string
	Doubtful  []string
	only      []string // of those: no other house in reach has any of it
	unwilling string   // a sentence about what no other house is willing to keep
	// Place is the box with its house, or the house where that has the same name.
	Place string
	// Known and Lost say the same in sentences.
	Known string
	Lost  string
}

// Brief tells what is known of a box, false when it is not in the report.
func (r Report) Brief(w *i18n.Words, box ident.BoxID) (Brief, bool) {
	for _, h := range r.Houses {
		for _, b := range h.Boxes {
			if b.ID == box {
				brief := Brief{Box: b.Name, House: h.Name, Keeper: b.Keeper, LastSeen: b.LastSeen, InReach: b.Reached.How != Away}
				brief.tell(w, r)
				return brief, true
			}
		}
	}
	return Brief{}, false
}

// Former tells of a box that is in the circle no more.
func Former(w *i18n.Words, box, house string) Brief {
	b := Brief{Box: box, House: house, Place: w.Place(box, house), Elsewhere: []string{}}
	b.Known = i18n.Capital(w.Say("brief.former", "place", b.Place))
	return b
}

// Stolen is what to know before saying that the box was stolen: Known and Lost differ.
func (b Brief) Stolen(w *i18n.Words) Brief {
	if b.InReach {
		b.Known = i18n.Capital(w.Say("brief.here.stolen", "place", b.Place))
	}
	b.Lost = w.Say("brief.stolen", "house", b.House) + b.doubt(w)
	return b
}

// Dark tells of each house that is not in reach.
func (r Report) Dark(w *i18n.Words) (list []Brief) {
	for _, h := range r.Houses {
		if h.Reached.How != Away {
			continue
		}
		brief := Brief{House: h.Name}
		for _, b := range h.Boxes {
			if b.LastSeen.After(brief.LastSeen) {
				brief.LastSeen = b.LastSeen
			}
		}
		brief.tell(w, r)
		list = append(list, brief)
	}
	return list
}

// tell puts it into sentences.
func (b *Brief) tell(w *i18n.Words, r Report) {
	b.Elsewhere, b.unwilling = []string{}, r.unwillingAfter(w, b.House)
	for _, sp := range r.onlyAt(b.House) {
		b.only, b.Doubtful = append(b.only, sp.Title), append(b.Doubtful, sp.Title)
	}
	for _, sp := range r.Spaces {
		if slices.ContainsFunc(sp.Houses, func(h string) bool { return h != b.House }) {
			b.Elsewhere = append(b.Elsewhere, sp.Title)
		} else if sp.Known && !sp.Apart { // of others nobody in reach can tell
			b.Doubtful = append(b.Doubtful, sp.Title)
		}
	}
	since := w.Say("brief.start")
	if !b.LastSeen.IsZero() {
		since = w.When(b.LastSeen, r.Time)
	}
	b.Place = w.Place(b.Box, b.House)
	known := w.Say("brief.away", "place", b.Place, "since", since)
	if b.InReach {
		known = w.Say("brief.here", "place", b.Place)
	}
	b.Known = i18n.Capital(known)
	b.Lost = w.Say("brief.lost", "house", b.House)
	if slices.ContainsFunc(r.Spaces, func(sp Space) bool { return !sp.Known }) { // no majority vouches for the rest
		b.Lost = r.Gap(w)
	}
	b.Lost += b.doubt(w)
}

// doubt is a sentence about what no other house in reach has, empty where all is elsewhere.
func (b Brief) doubt(w *i18n.Words) (text string) {
	if rest := without(b.Doubtful, b.only); len(rest) > 0 {
		text = " " + w.Say("brief.doubtful", "spaces", strings.Join(rest, ", "))
	}
	if len(b.only) > 0 {
		text += " " + w.Say("brief.only", "house", b.House, "spaces", w.List(b.only))
	}
	return text + b.unwilling
}

// onlyAt returns the spaces that a house keeps, and no box in reach.
func (r Report) onlyAt(house string) []Space {
	return slices.DeleteFunc(slices.Clone(r.Spaces), func(sp Space) bool {
		h := r.hosts[sp.ID]
		return sp.Lost || !h.elsewhere || !slices.Contains(h.placed, house)
	})
}
