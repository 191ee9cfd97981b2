package status

import (
	"slices"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// A space that stayed with the other side of a parting is not lost, and none of this circle's to keep safe. It stands
// apart from the others, for its people alone to be told where it is.

// BehindFacts is such a space, and the houses of the other side.
type BehindFacts struct {
	SpaceFacts
	Houses []string
}

// otherSide returns the houses with which a space stayed, none for a space of this circle.
func otherSide(v circlestate.View, space ident.ShardID) (houses []string) {
	for _, b := range v.WithOthers(space) {
		h, _ := v.Roster().House(b.House)
		houses = append(houses, h.Name)
	}
	slices.SortFunc(houses, collation.Compare)
	return slices.Compact(houses)
}

func spacesBehind(f Facts) (list []Space) {
	for _, b := range f.Circle.Behind {
		list = append(list, Space{
			ID: b.ID, Name: b.Name, Title: orElse(b.Called, b.Name), Lost: true, With: b.Houses, Owner: b.Account, people: b.People, called: b.Called,
		})
	}
	return list
}

// calmBehind is the calm line about the space of a name, if that stayed behind.
func (r Report) calmBehind(w *i18n.Words, name string) (Calm, bool) {
	s, _ := r.Space(name)
	return Calm{Egg: DashedEgg, Text: w.Say("behind.calm", "houses", w.List(s.With))}, len(s.With) > 0
}
