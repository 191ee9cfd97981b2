package album

import (
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// Search returns the albums of a person whose titles have all words of a text.
func (s Albums) Search(who ident.AccountID, text string) ([]Album, error) {
	list, err := s.Of(who)
	wanted := collation.Look(text)
	return slices.DeleteFunc(list, func(a Album) bool { return !wanted.In(a.Title) }), err
}

// Orphans returns the albums whose last person has left the circle. They stay until a keeper has answered.
func (s Albums) Orphans() (list []Album, err error) {
	spaces, err := s.Spaces.Orphans()
	for _, sp := range spaces {
		list = append(list, albumOf(sp, ""))
	}
	return list, err
}

// Orphan returns the one of a Name.
func (s Albums) Orphan(name string) (Album, error) {
	sp, err := s.Spaces.Orphan(name)
	return albumOf(sp, ""), err
}

// OpenLinks counts the links to an album, or to something in it, whose end has not come.
func (s Albums) OpenLinks(a Album, now time.Time) (n int, err error) {
	err = s.Circle.Directory(func(v circlestate.View) error {
		for _, k := range v.Links(a.ID) {
			if !k.Over(now.UnixMilli()) {
				n++
			}
		}
		return nil
	})
	return n, err
}
