package raftnode

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// Allowance is the room of a person in the circle, in bytes, for all spaces that they own.
type Allowance struct {
	// Takes is files, older versions and what was removed. A file that is in several of their spaces counts once.
	Takes int64
	// May is as much as two houses give them, or the only one that is asked to. It counts where Bounded.
	May     int64
	Bounded bool
	// Keepers are those who could give more.
	Keepers []ident.AccountID
}

// allowed returns an Allowance without what is taken.
func allowed(v circlestate.View, who ident.AccountID) (a Allowance) {
	most := map[ident.HouseID]int64{}
	for _, b := range v.Roster().Members() {
		set := v.BoxSettings(b.ID)
		if set.Leaving || slices.Contains(set.Refuses, who) {
			continue
		}
		room, bounded := set.Room[who]
		if !bounded || b.Keeper == who {
			room = math.MaxInt64
		} else if !slices.Contains(a.Keepers, b.Keeper) {
			a.Keepers = append(a.Keepers, b.Keeper)
		}
		most[b.House] = max(most[b.House], room)
	}
	if len(a.Keepers) == 0 {
		return Allowance{}
	}
	account, _ := v.Account(who)
	own, _ := v.Space(account.Space)
	rooms := slices.Sorted(maps.Values(most))
	if a.May = rooms[len(rooms)-min(2, len(rooms), own.WantedCopies())]; a.May == math.MaxInt64 {
		return Allowance{}
	}
	a.Bounded = true
	return a
}

// takes returns what each of some spaces' owners takes. A replica here knows sooner than its row.
func (rs *rations) takes(spaces []circlestate.Space) map[ident.AccountID]int64 {
	takes, sizes := map[ident.AccountID]int64{}, rs.tallies.Sizes(rs.peers.Others())
	for _, s := range spaces {
		size := sizes[s.ID]
		if rep := rs.replicas.get(s.ID); rep != nil && rep.Applied() > 0 {
			if bytes, err := rep.size(); err == nil {
				size.Bytes = bytes
			}
		}
		takes[s.Owner] += max(0, size.Bytes-size.Shared)
	}
	return takes
}

// Allowances is Node.Allowances.
func (rs *rations) Allowances() map[ident.AccountID]Allowance {
	all := map[ident.AccountID]Allowance{}
	var spaces []circlestate.Space
	_ = rs.circle.Directory(func(v circlestate.View) error { // without a circle there is nobody
		if v.Roster() != nil && v.Formats() >= 2 {
			spaces = v.Spaces()
			named := boundAnywhere(v)
			for _, a := range v.Accounts() {
				if all[a.ID] = (Allowance{}); named[a.ID] {
					all[a.ID] = allowed(v, a.ID)
				}
			}
		}
		return nil
	})
	takes := rs.takes(spaces)
	for who, a := range all {
		a.Takes = takes[who]
		all[who] = a
	}
	return all
}

// boundAnywhere returns those to whom any box gives a room of their own: nobody else has a bound.
func boundAnywhere(v circlestate.View) map[ident.AccountID]bool {
	named := map[ident.AccountID]bool{}
	for _, b := range v.Roster().Members() {
		for who := range v.BoxSettings(b.ID).Room {
			named[who] = true
		}
	}
	return named
}

// PastRoomError says that bytes would take the owner of a space past their Allowance. It is a chunk.ErrFull.
type PastRoomError struct {
	Takes, May int64
	Own        bool     // the author is the owner
	Keepers    []string // who could give more, by their names
}

// Error tells the figures.
func (e *PastRoomError) Error() string {
	return fmt.Sprintf("past the owner's room: %d of %d bytes are taken", e.Takes, e.May)
}

// Unwrap returns chunk.ErrFull.
func (e *PastRoomError) Unwrap() error { return chunk.ErrFull }

// allowance returns that of the space's owner. Nobody's word bounds a keeper at their own box.
func (s *Space) allowance() (owner ident.AccountID, a Allowance) {
	var spaces []circlestate.Space
	_ = s.circle.Directory(func(v circlestate.View) error { // without a circle there is no bound
		space, ok := v.Space(s.id)
		if !ok || v.Formats() < 2 {
			return nil
		}
		if box, _ := v.Roster().Box(s.cfg.Box); box.Keeper != space.Owner {
			owner, a = space.Owner, allowed(v, space.Owner)
		}
		if a.Bounded {
			spaces = slices.DeleteFunc(v.Spaces(), func(o circlestate.Space) bool { return o.Owner != owner })
		}
		return nil
	})
	if a.Bounded {
		a.Takes = s.rations.takes(spaces)[owner]
		a.Takes += s.undecidedBytes()
	}
	return owner, a
}

func (s *Space) pastRoom(a Allowance, own bool) error {
	e := &PastRoomError{Takes: a.Takes, May: a.May, Own: own}
	_ = s.circle.Directory(func(v circlestate.View) error { // the figures are enough
		for _, id := range a.Keepers {
			if keeper, ok := v.Account(id); ok {
				e.Keepers = append(e.Keepers, cmp.Or(keeper.FullName, keeper.Name))
			}
		}
		return nil
	})
	return e
}

// allows returns a PastRoomError when size more bytes are too many for the owner.
func (s *Space) allows(author ident.AccountID, size int64) error {
	if owner, a := s.allowance(); a.Bounded && size > a.May-a.Takes {
		return s.pastRoom(a, author == owner)
	}
	return nil
}

// allowsNamed is allows for a content that somebody else than the owner brings by its name alone, from another space.
// What the owner brings so, they have already.
func (s *Space) allowsNamed(author ident.AccountID, c *manifest.Content) error {
	if c == nil || len(c.Chunks) == 0 || s.uploads.waits(*c) {
		return nil
	}
	if owner, a := s.allowance(); a.Bounded && author != owner && c.Size > a.May-a.Takes {
		return s.pastRoom(a, false)
	}
	return nil
}

// waits reports whether a content was uploaded, and waits for its name.
func (u *uploads) waits(c manifest.Content) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for one := range u.held {
		if one.content != nil && one.content.Equal(c) {
			return true
		}
	}
	return false
}

// claim has size bytes of the owner's allowance be the upload's, beside those of their other uploads here.
func (u *upload) claim(size int64) error {
	if size <= u.claimed.Load() {
		return nil
	}
	owner, a := u.s.allowance()
	// mutant: a person's room bounds no upload
	if !a.Bounded {
		u.claimed.Store(math.MaxInt64)
		return nil
	}
	all := u.s.uploads
	all.mu.Lock()
	for other := range all.held {
		if other != u && other.owner == owner {
			a.Takes += min(other.claimed.Load(), a.May)
		}
	}
	fits := size <= a.May-a.Takes
	if fits {
		u.owner = owner
		u.claimed.Store(max(size, u.claimed.Load()))
	}
	all.mu.Unlock()
	if !fits {
		return u.s.pastRoom(a, u.author == owner)
	}
	return nil
}

// nearlyNone: with less room here, other houses are asked for theirs. Some programs do not try what seems not to fit.
const nearlyNone = 16 << 20

// Free returns for how many more bytes of the space there is room, here or else in other houses.
func (s *Space) Free(ctx context.Context) int64 {
	left := s.rations.left(s.id)
	free := max(0, left.Bytes)
	if free < nearlyNone || left.By.ByWord() {
		free = max(free, s.FreeElsewhere(ctx))
	}
	if _, a := s.allowance(); a.Bounded {
		free = min(free, max(0, a.May-a.Takes))
	}
	return free
}
