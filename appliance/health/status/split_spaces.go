package status

import (
	"slices"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// When a circle splits in two, a space may stay with the houses on the other side. Such a space is
// not lost, but this circle is not responsible for it. It is listed separately, so that its owner
// and members, and nobody else, can be told where it is.

// SplitOffSpace describes a space that stayed with the other side of a circle split. Houses names
// the houses of that side.
type SplitOffSpace struct {
	SpaceFacts
	Houses []string
}

// otherSideHouses returns the sorted names of the houses that kept a space after a circle split. It
// returns nil for a space of this circle.
func otherSideHouses(v circlestate.View, space ident.ShardID) (houses []string) {
	for _, b := range v.SpaceHoldersOnOtherSide(space) {
		h, _ := v.Roster().House(b.House)
		houses = append(houses, h.Name)
	}
	slices.SortFunc(houses, collation.Compare)
	return slices.Compact(houses)
}

// splitOffSpaces returns the report entries for the spaces that stayed with the other side of a
// circle split.
func splitOffSpaces(f Facts) (list []Space) {
	for _, b := range f.Circle.SplitOffSpaces {
		list = append(list, Space{
			ID: b.ID, Name: b.Name, Title: stringOr(b.PrivateTitle, b.Name), Lost: true, OtherSideHouses: b.Houses, Owner: b.OwnerID, logins: b.MemberLogins, privateTitle: b.PrivateTitle,
		})
	}
	return list
}

// splitOffSummary returns a status summary that tells the user which houses kept the named space
// when the circle split in two. It returns false if the space did not stay with the other side of
// such a split.
func (r Report) splitOffSummary(tr *i18n.Translator, name string) (Summary, bool) {
	s, _ := r.SpaceByName(name)
	return Summary{Safety: LevelUncertain, Text: tr.Translate("behind.calm", "houses", tr.JoinList(s.OtherSideHouses))}, len(s.OtherSideHouses) > 0
}
