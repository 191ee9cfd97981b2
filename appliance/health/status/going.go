package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Going is a copy that a box keeps against its keeper's word, until its notice is over.
type Going struct {
	Box   ident.BoxID `json:"box"`
	House string      `json:"house"`
	// Until is the earliest end of the notice if nobody reads it meanwhile, by the clock of the box that reports; Days are
	// left. Both are zero while no notice can run, since a box of the circle must be updated first.
	Until time.Time `json:"until,omitzero"`
	Days  int       `json:"days,omitempty"`
	// Waits are the houses of those boxes, as far as they are known.
	Waits []string `json:"waits,omitempty"`
	// Read: the owner knows of it. Over: it stays only until another house has everything.
	Read bool `json:"read,omitempty"`
	Over bool `json:"over,omitempty"`
}

// noticeDays is how long a notice lasts once it has begun.
const noticeDays = circlestate.NoticeHours / 24

// safeHouses is how many willing houses must have everything before a refused copy goes without notice.
const safeHouses = 2

// When says when the copy goes.
func (g Going) When(w *i18n.Words) string {
	key := "going.when"
	switch {
	case len(g.Waits) > 0:
		return w.Say("going.when.waits", "n", len(g.Waits), "houses", w.List(g.Waits))
	case g.Until.IsZero():
		key = "going.when.old"
	case g.Over:
		key = "going.when.over"
	case g.Days > noticeDays:
		key = "going.when.unread"
	}
	return w.Say(key, "n", g.Days, "date", w.Date(g.Until))
}

// readPeople returns the login names of those whom a space concerns.
func readPeople(v circlestate.View, s circlestate.Space) (logins []string) {
	for _, m := range append([]circlestate.Member{{Account: s.Owner}}, s.Members...) {
		if a, ok := v.Account(m.Account); ok && !a.Removed && s.Ended == 0 {
			logins = append(logins, a.Name)
		}
	}
	return logins
}

// refusalsOf sums up whom boxes refuse, and which notices have begun or were read.
func refusalsOf(v circlestate.View) (sum string) {
	for _, b := range v.Roster().Members() {
		s := v.BoxSettings(b.ID)
		for _, who := range s.Refuses {
			sum += fmt.Sprint(" ", b.ID.Short(), who, s.Refusals[who].Version)
		}
	}
	return sum
}

// countGoing finds the copies of a space that are under notice. None is while enough willing houses have everything.
func (t *tally) countGoing(s *Space, sf SpaceFacts) {
	h := t.hosts[sf.ID]
	if s.Lost || h.elsewhere || len(without(s.Houses, s.Unwilling)) >= min(safeHouses, sf.Copies) {
		return
	}
	others := 0
	for _, b := range t.f.Circle.Boxes {
		switch {
		case !slices.Contains(sf.Placed, b.ID):
		case b.wants(sf) || !slices.Contains(b.Refuses, sf.Account):
			others++
		default:
			s.Going = append(s.Going, t.going(b, sf))
		}
	}
	slices.SortStableFunc(s.Going, func(a, b Going) int { return a.Until.Compare(b.Until) })
	if s.Ending = others == 0 && len(s.Going) > 0; len(s.Going) > 0 && len(h.placed) > 1 {
		s.Last = ""
	}
}

func (t *tally) going(b BoxFacts, sf SpaceFacts) Going {
	g := Going{Box: b.ID, House: t.houseName(b.House)}
	if n, runs := b.Notices[sf.Account]; runs {
		const day = 24 * time.Hour
		g.Until, g.Days, g.Read, g.Over = t.f.Now.Add(max(n.Left()-time.Hour, 0)), int((n.Left()+day-1)/day), n.Read != 0, n.Over()
	} else {
		g.Waits = t.housesWith(func(b BoxFacts) bool { return b.Behind })
	}
	return g
}

// LastGoing is the copy that goes last; zero when none is under notice.
func (s Space) LastGoing() (g Going) {
	if len(s.Going) > 0 {
		g = s.Going[len(s.Going)-1]
	}
	return g
}

// Concerns reports whether the person of a login name owns the space, or is a member of it.
func (s Space) Concerns(login string) bool { return slices.Contains(s.people, login) }

// Called is the title that the person of a login name knows an album by; empty for whoever is not in it.
func (s Space) Called(login string) string {
	if !s.Concerns(login) {
		return ""
	}
	return s.called
}

// GoingWords says when each of the copies goes; those that go alike share a sentence.
func GoingWords(w *i18n.Words, list []Going) string {
	var whens, sentences []string
	houses := map[string][]string{}
	for _, g := range list {
		when := g.When(w)
		if houses[when] == nil {
			whens = append(whens, when)
		}
		if !slices.Contains(houses[when], g.House) {
			houses[when] = append(houses[when], g.House)
		}
	}
	for _, when := range whens {
		sentences = append(sentences, w.Say("going.copy", "n", len(houses[when]), "houses", w.List(houses[when]), "when", when))
	}
	return strings.Join(sentences, " ")
}

// findGoing tells of copies under notice; ending: of those after which none is left.
func findGoing(ending bool) func(*scene) []finding {
	return func(s *scene) []finding {
		return s.alike(func(sp Space, h hosts) (variant string, pairs []string) {
			if len(sp.Going) == 0 || sp.Ending != ending {
				return "", nil
			}
			switch {
			case ending && sp.LastGoing().Until.IsZero():
				variant = "old"
			case ending && len(h.willing) > 0:
				variant = "full"
			case !ending && len(without(sp.Staying, sp.Full)) >= min(safeHouses, sp.Wanted):
				variant = "moving"
			}
			return variant, []string{"when", GoingWords(s.Words, sp.Going), "houses", s.Words.List(sp.Staying), "keepers", s.keepersAt(h.refusing...)}
		})
	}
}

// goingNote is the note of the calm line about copies under notice; empty where two houses stay.
func (k Kept) goingNote(w *i18n.Words) string {
	switch {
	case k.Going.House == "" || len(k.Staying) >= safeHouses:
		return ""
	case k.Ending:
		return w.Say("calm.unwilling")
	case k.Going.Until.IsZero() || k.Going.Over || k.Going.Days > noticeDays:
		return w.Say("calm.going.later", "house", w.List(k.Staying))
	}
	return w.Say("calm.going", "house", w.List(k.Staying), "date", w.Date(k.Going.Until))
}

// endingLine is the key of the calm line about files whose last copy is to go.
func (k Kept) endingLine() string {
	if k.Going.Days > noticeDays {
		return "calm.ending.later"
	}
	return "calm.ending"
}

// onlyWillingAt returns the spaces that are kept under notice alone once a house is out of the circle.
func (r Report) onlyWillingAt(house string) []Space {
	return slices.DeleteFunc(slices.Clone(r.Spaces), func(sp Space) bool {
		return len(sp.Going) == 0 || !slices.Equal(r.hosts[sp.ID].willing, []string{house})
	})
}

// unwillingAfter is a sentence about them, with a space before it; empty where there are none.
func (r Report) unwillingAfter(w *i18n.Words, house string) string {
	list := r.onlyWillingAt(house)
	if len(list) == 0 {
		return ""
	}
	return " " + w.Say("going.after", "house", house, "spaces", spacesWords(w, list))
}
