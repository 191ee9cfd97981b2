package album

import (
	"context"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/space"
	"redhen/provision/alphabet"
	"redhen/provision/ident"
	"redhen/raftnode/directory"
)

// People is everybody who has or had an account.
type People struct {
	// Names are what friends call them. Who has left keeps theirs: their hearts and comments stay.
	Names map[ident.AccountID]string
	// Here are those who have not left, by their names.
	Here []ident.AccountID
}

// People returns those of the circle.
func (s Albums) People() (p People, err error) {
	err = s.Circle.Directory(func(v directory.View) error {
		all := v.Accounts()
		p.Names = account.Called(all)
		for _, a := range all {
			if !a.Removed {
				p.Here = append(p.Here, a.ID)
			}
		}
		return nil
	})
	alphabet.Sort(p.Here, func(id ident.AccountID) string { return p.Names[id] })
	return p, err
}

// Search returns the albums of a person whose titles have all words of a text.
func (s Albums) Search(who ident.AccountID, text string) ([]Album, error) {
	list, err := s.Of(who)
	wanted := alphabet.Look(text)
	return slices.DeleteFunc(list, func(a Album) bool { return !wanted.In(a.Title) }), err
}

// Orphans returns the albums whose last person has left the circle. They stay until a keeper has answered.
func (s Albums) Orphans() (list []Album, err error) {
	err = s.Circle.Directory(func(v directory.View) error {
		for _, sp := range v.Orphans() {
			if v.IsAlbum(sp) {
				list = append(list, albumOf(sp, ""))
			}
		}
		return nil
	})
	return list, err
}

// Orphan returns the one of a Name.
func (s Albums) Orphan(name string) (Album, error) {
	list, err := s.Orphans()
	if err != nil {
		return Album{}, err
	}
	if i := slices.IndexFunc(list, func(a Album) bool { return a.Name == name }); i >= 0 {
		return list[i], nil
	}
	return Album{}, space.ErrNotFound
}

// Adopt gives an orphan to a person. The caller has seen to it that a keeper says so.
func (s Albums) Adopt(ctx context.Context, name string, to ident.AccountID) error {
	a, err := s.Orphan(name)
	if err != nil {
		return err
	}
	return s.decide(ctx, directory.Command{SetOwner: &directory.SetOwner{Space: a.ID, Owner: to}})
}

// OpenLinks counts the links to an album, or to something in it, whose end has not come.
func (s Albums) OpenLinks(a Album, now time.Time) (n int, err error) {
	err = s.Circle.Directory(func(v directory.View) error {
		for _, k := range v.Links(a.ID) {
			if !k.Over(now.UnixMilli()) {
				n++
			}
		}
		return nil
	})
	return n, err
}
