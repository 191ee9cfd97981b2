package sharedspace

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// What stands in the way of leaving.
var (
	// ErrAlone: nobody is there to have the space, so its owner cannot leave it, only end it.
	ErrAlone = errors.New("nobody else is there to have it")
	// ErrOwner: who owns a space cares for it as long as they are in it.
	ErrOwner = errors.New("that is the owner")
)

// NewID returns the ID for a new space of a kind. A key tells a person's wish from their others: made
// twice, it is one space. Without one it is another each time.
func NewID(kind string, who ident.AccountID, key string) ident.ShardID {
	if key == "" {
		return ident.NewShardID()
	}
	sum := sha256.Sum256([]byte(kind + "\x00" + string(who) + "\x00" + key))
	return max(ident.ShardID(binary.BigEndian.Uint64(sum[:])), ident.CircleShard+1)
}

// Create makes a space; space.ErrExists when it is there, space.ErrSameName when another has its name.
func (s Spaces) Create(ctx context.Context, sp circlestate.Space) error {
	first, err := s.Circle.First(sp.ID, sp.Owner, 0)
	if err != nil {
		return fmt.Errorf("place space: %w", err)
	}
	return s.Decide(ctx, circlestate.Command{CreateSpace: &circlestate.NewSpace{Space: sp, Replicas: first}})
}

// Change decides the command that a function makes of the record as it is now, unless that is nil, for
// somebody who cares for the space. It asks again when another was faster.
func (s Spaces) Change(ctx context.Context, who ident.AccountID, name string, wish func(circlestate.Space) (*circlestate.Command, error)) (err error) {
	for range 3 {
		var sp circlestate.Space
		if sp, err = s.InUse(who, name, circlestate.Care); err != nil {
			return err
		}
		var c *circlestate.Command
		if c, err = wish(sp); c == nil || err != nil {
			return err
		}
		if err = s.Decide(ctx, *c); !errors.Is(err, space.ErrPrecondition) {
			break
		}
	}
	return err
}

// Rename gives a space another title.
func (s Spaces) Rename(ctx context.Context, who ident.AccountID, name, title string) error {
	title, err := CleanTitle(title)
	if err != nil {
		return err
	}
	return s.Change(ctx, who, name, func(sp circlestate.Space) (*circlestate.Command, error) {
		if sp.Title == title {
			return nil, nil
		}
		sp.Title = title
		return &circlestate.Command{PutSpace: &circlestate.PutSpace{Space: sp, If: sp.Version}}, nil
	})
}

// Allow says what a person may in a space; directory.Nothing takes them out. What they put in stays.
func (s Spaces) Allow(ctx context.Context, who ident.AccountID, name string, m circlestate.Member) error {
	sp, err := s.InUse(who, name, circlestate.Care)
	switch {
	case m.May > circlestate.Care:
		return space.ErrNotFound
	case err != nil || sp.May(m.Account) == m.May:
		return err
	case m.Account == sp.Owner:
		return ErrOwner
	}
	return s.Decide(ctx, circlestate.Command{SetMember: &circlestate.SetMember{Space: sp.ID, Account: m.Account, May: m.May}})
}

// Leave takes a person out of a space. That of an owner goes to its heir.
func (s Spaces) Leave(ctx context.Context, who ident.AccountID, name string) error {
	sp, err := s.InUse(who, name, circlestate.Look)
	if err != nil {
		return err
	}
	if sp.Owner == who {
		heir, ok := sp.Heir()
		if !ok {
			return ErrAlone
		}
		if err := s.Decide(ctx, circlestate.Command{SetOwner: &circlestate.SetOwner{Space: sp.ID, Owner: heir}}); err != nil {
			return err
		}
	}
	return s.Decide(ctx, circlestate.Command{SetMember: &circlestate.SetMember{Space: sp.ID, Account: who}})
}

// End hides a space from everybody. For 30 days BringBack undoes that; then it goes for good.
func (s Spaces) End(ctx context.Context, who ident.AccountID, name string) error {
	return s.end(ctx, who, name, false)
}

// BringBack shows an ended space again, as it was.
func (s Spaces) BringBack(ctx context.Context, who ident.AccountID, name string) error {
	return s.end(ctx, who, name, true)
}

func (s Spaces) end(ctx context.Context, who ident.AccountID, name string, undo bool) error {
	sp, err := s.Record(who, name, circlestate.Care)
	if err != nil || undo == (sp.Ended == 0) {
		return err
	}
	return s.Decide(ctx, circlestate.Command{EndSpace: &circlestate.EndSpace{Space: sp.ID, Undo: undo}})
}

// Orphans returns the spaces whose owner has left the circle without an heir. They stay until a keeper has answered.
func (s Spaces) Orphans() (list []circlestate.Space, err error) {
	err = s.Circle.Directory(func(v circlestate.View) error {
		list = slices.DeleteFunc(v.Orphans(), func(sp circlestate.Space) bool { return !s.Are(v, sp) })
		return nil
	})
	return list, err
}

// Orphan returns the one of a name.
func (s Spaces) Orphan(name string) (circlestate.Space, error) {
	list, err := s.Orphans()
	if err != nil {
		return circlestate.Space{}, err
	}
	if i := slices.IndexFunc(list, func(sp circlestate.Space) bool { return sp.Name == name }); i >= 0 {
		return list[i], nil
	}
	return circlestate.Space{}, space.ErrNotFound
}

// Adopt gives an orphan to a person. The caller has seen to it that a keeper says so.
func (s Spaces) Adopt(ctx context.Context, name string, to ident.AccountID) error {
	sp, err := s.Orphan(name)
	if err != nil {
		return err
	}
	return s.Decide(ctx, circlestate.Command{SetOwner: &circlestate.SetOwner{Space: sp.ID, Owner: to}})
}
