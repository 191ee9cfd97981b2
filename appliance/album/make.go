package album

import (
	"context"
	"errors"

	"redhen/appliance/joint"
	"redhen/appliance/space"
	"redhen/provision/ident"
	"redhen/raftnode/directory"
)

// Wish describes a new album.
type Wish struct {
	Title string
	// Listed makes it a shared folder.
	Listed bool
	// People are those beside its maker.
	People []directory.Member
	// Key tells this wish from the person's others: made twice, it is one album. Empty: it is another each time.
	Key string
}

// Make makes an album that a person owns; space.ErrOldBox below joint.Level.
func (s Albums) Make(ctx context.Context, who ident.AccountID, w Wish) (Album, error) {
	title, err := joint.CleanTitle(w.Title)
	if err != nil {
		return Album{}, err
	}
	id := joint.NewID("album", who, w.Key)
	sp := directory.Space{ID: id, Name: directory.AlbumName(id), Title: title, Owner: who, Listed: w.Listed}
	if a, err := s.Named(who, sp.Name); err == nil {
		return a, nil
	}
	for _, m := range w.People {
		if m.May != directory.Nothing && sp.May(m.Account) == directory.Nothing {
			sp.Members = append(sp.Members, m)
		}
	}
	if len(sp.Members) > directory.MaxMembers {
		return Album{}, space.ErrTooMany
	}
	if err := s.Create(ctx, sp); err != nil && !errors.Is(err, space.ErrExists) {
		return Album{}, err
	}
	return s.Named(who, sp.Name)
}
