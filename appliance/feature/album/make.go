package album

import (
	"context"
	"errors"

	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Wish describes a new album.
type Wish struct {
	Title string
	// Listed makes it a shared folder.
	Listed bool
	// People are those beside its maker.
	People []circlestate.Member
	// Key tells this wish from the person's others: made twice, it is one album. Empty: it is another each time.
	Key string
}

// Make makes an album that a person owns; space.ErrOldBox below joint.Level.
func (s Albums) Make(ctx context.Context, who ident.AccountID, w Wish) (Album, error) {
	title, err := sharedspace.CleanTitle(w.Title)
	if err != nil {
		return Album{}, err
	}
	id := sharedspace.NewID("album", who, w.Key)
	sp := circlestate.Space{ID: id, Name: circlestate.AlbumName(id), Title: title, Owner: who, Listed: w.Listed}
	if a, err := s.Named(who, sp.Name); err == nil {
		return a, nil
	}
	for _, m := range w.People {
		if m.May != circlestate.Nothing && sp.May(m.Account) == circlestate.Nothing {
			sp.Members = append(sp.Members, m)
		}
	}
	if len(sp.Members) > circlestate.MaxMembers {
		return Album{}, space.ErrTooMany
	}
	if err := s.Create(ctx, sp); err != nil && !errors.Is(err, space.ErrExists) {
		return Album{}, err
	}
	return s.Named(who, sp.Name)
}
