package album

import (
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// Search returns the albums of a person whose titles have all words of a text.
func (s Albums) Search(user ident.AccountID, text string) ([]Album, error) {
	list, err := s.ListForUser(user)
	query := collation.ParseQuery(text)
	return slices.DeleteFunc(list, func(a Album) bool { return !query.Matches(a.Title) }), err
}

// Orphans returns the albums whose last person has left the circle. They stay until a keeper has answered.
func (s Albums) Orphans() (list []Album, err error) {
	spaces, err := s.Spaces.OrphanedSpaces()
	for _, sp := range spaces {
		list = append(list, albumFromSpace(sp, ""))
	}
	return list, err
}

// Orphan returns the one of a Name.
func (s Albums) Orphan(name string) (Album, error) {
	sp, err := s.Spaces.LookupOrphan(name)
	return albumFromSpace(sp, ""), err
}

// CountActiveLinks counts the links to an album, or to something in it, whose end has not come.
func (s Albums) CountActiveLinks(a Album, now time.Time) (n int, err error) {
	err = s.Circle.ViewCircleState(func(v circlestate.View) error {
		for _, k := range v.ShareLinks(a.ID) {
			if !k.IsExpired(now.UnixMilli()) {
				n++
			}
		}
		return nil
	})
	return n, err
}
