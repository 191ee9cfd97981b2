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

// SplitOffSpace is such a space, and the houses of the other side.
type SplitOffSpace struct {
	SpaceFacts
	Houses []string
}

// otherSideHouses returns the houses with which a space stayed, none for a space of this circle.
func otherSideHouses(v circlestate.View, space ident.ShardID) (houses []string) {
	for _, b := range v.SplitOffHolders(space) {
		h, _ := v.Roster().House(b.House)
		houses = append(houses, h.Name)
	}
	slices.SortFunc(houses, collation.Compare)
	return slices.Compact(houses)
}

func splitOffSpaces(f Facts) (list []Space) {
	for _, b := range f.Circle.SplitOffSpaces {
		list = append(list, Space{
			ID: b.ID, Name: b.Name, Title: stringOr(b.PrivateTitle, b.Name), Lost: true, OtherSideHouses: b.Houses, Owner: b.OwnerID, logins: b.Logins, privateTitle: b.PrivateTitle,
		})
	}
	return list
}

// splitOffSummary is the calm line about the space of a name, if that stayed behind.
func (r Report) splitOffSummary(tr *i18n.Translator, name string) (Summary, bool) {
	s, _ := r.SpaceByName(name)
	return Summary{Safety: LevelUncertain, Text: tr.Translate("behind.calm", "houses", tr.JoinList(s.OtherSideHouses))}, len(s.OtherSideHouses) > 0
}
