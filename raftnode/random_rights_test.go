package raftnode_test

import (
	"fmt"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

// The model of who may do what. It knows no trails: only what was asked, when, where, and what was answered.

// deed is a command that was answered with yes, or not at all.
type deed struct {
	kind  deedKind
	album ident.ShardID
	who   ident.AccountID
	may   circlestate.Right
	link  [32]byte

	yes          bool
	began, ended time.Time
	side
}

type deedKind int

const (
	setsRight deedKind = iota + 1
	leaves
	makesLink
	dropsLink
)

// side is where a deed was done.
type side struct {
	box   string
	fork  int
	split bool // the circle may have two histories
	alone bool // this box is sure to have one of its own
}

// straggles is how long a command without an answer may still be on its way.
const straggles = time.Minute

// mayFollow reports whether a deed may have been decided in knowledge of another.
func (d deed) mayFollow(o deed) bool {
	if d.alone && o.alone && d.fork == o.fork && d.box != o.box {
		return false
	}
	return !d.ended.Before(o.began) || !d.yes && d.ended.Add(straggles).After(o.began)
}

// replaces reports whether a deed is sure to have been decided in knowledge of another.
func (d deed) replaces(o deed) bool {
	oneHistory := !d.split || d.alone && o.alone && d.side == o.side
	return o.yes && o.ended.Before(d.began) && oneHistory
}

func (s *sharing) those(fits func(deed) bool) []deed {
	return slices.DeleteFunc(slices.Clone(s.deeds), func(d deed) bool { return !fits(d) })
}

// asked reports whether there is such a deed, and one with a yes.
func (s *sharing) asked(fits func(deed) bool) (tried, yes bool) {
	all := s.those(fits)
	return len(all) > 0, slices.ContainsFunc(all, func(d deed) bool { return d.yes })
}

func (s *sharing) left(who ident.AccountID) (tried, yes bool) {
	return s.asked(func(d deed) bool { return d.kind == leaves && d.who == who })
}

func (s *sharing) rights(album ident.ShardID, who ident.AccountID) []deed {
	return s.those(func(d deed) bool { return d.kind == setsRight && d.album == album && d.who == who })
}

// madeOnABranch returns the albums that may have begun twice, each time with the first term: again when they came home.
func (s *sharing) madeOnABranch() (shards []string) {
	for _, a := range s.albums {
		if made := s.rights(a.ID, a.Owner); len(made) > 0 && made[0].split {
			shards = append(shards, a.ID.String())
		}
	}
	return shards
}

// inherited reports whether an album may have gone to an heir, who then cares for it unasked.
func (s *sharing) inherited(album ident.ShardID) bool {
	return slices.ContainsFunc(s.albums, func(a circlestate.Space) bool {
		tried, _ := s.left(a.Owner)
		return a.ID == album && tried
	})
}

// bounds returns the least and the most that a guest may do in an album when all houses are together.
func (s *sharing) bounds(album ident.ShardID, who ident.AccountID) (least, most circlestate.Right) {
	deeds := s.rights(album, who)
	for _, d := range deeds {
		most = max(most, d.may)
	}
	for _, d := range deeds {
		low, high := d.may, d.may
		for _, o := range deeds {
			if o.mayFollow(d) {
				high = max(high, o.may)
			}
			if !d.replaces(o) {
				low = min(low, o.may)
			}
		}
		if d.yes {
			least, most = max(least, low), min(most, high)
		}
	}
	if most > circlestate.Nothing && s.inherited(album) {
		most = circlestate.Care
	}
	switch tried, yes := s.left(who); {
	case yes:
		return circlestate.Nothing, circlestate.Nothing
	case tried:
		return circlestate.Nothing, most
	}
	return least, most
}

// fate says whether a link must open, and whether it must not. It ends when its maker no longer cares for the album.
func (s *sharing) fate(l circlestate.Link) (opens, ended bool) {
	_, made := s.asked(func(d deed) bool { return d.kind == makesLink && d.link == l.Hash })
	dropTried, dropped := s.asked(func(d deed) bool { return d.kind == dropsLink && d.link == l.Hash })
	if gone, _ := s.left(l.By); gone || s.inherited(l.Space) {
		return false, dropped
	}
	lowered := slices.ContainsFunc(s.rights(l.Space, l.By), func(d deed) bool { return d.may < circlestate.Care })
	_, most := s.bounds(l.Space, l.By)
	return made && !dropTried && !lowered, dropped || lowered && most < circlestate.Care
}

// rightsHold guards that nobody reads what was taken from them, that nobody lost what was given, and that
// photos stay when those go who put them in.
func (w *world) rightsHold() {
	home := w.eventually("every branch is home", func() (bool, error) {
		same, err := w.c.Same(ident.CircleShard)
		return same && !slices.ContainsFunc(w.standing(), func(b *raftnodetest.Box) bool { return len(branchesAt(w.T, b)) > 0 }), err
	})
	if !home {
		return
	}
	s := &w.sharing
	w.Logf("%d boxes, %d guests, %d albums, %d links, %d photos, %d deeds, %d of them on a branch", len(w.standing()),
		len(s.guests), 1+len(s.albums), len(s.links), len(s.photos), len(s.deeds), len(s.those(func(d deed) bool { return d.alone })))
	for _, b := range w.standing() {
		if err := b.Node.Directory(w.sharing.holdsIn); err != nil {
			w.Errorf("at %s: %v", b.Name, err)
		}
		for _, p := range w.sharing.photos {
			if p.kept > 1 || len(w.burnt)+len(w.lost) == 0 {
				w.eventually(p.name+" is at "+b.Name, func() (bool, error) {
					got, err := b.Get(w.ctx, p.album, p.name)
					return string(got) == p.name, err
				})
			}
		}
	}
}

func (s *sharing) holdsIn(v circlestate.View) error {
	albums := v.Spaces()
	for _, made := range s.albums {
		if _, ok := v.Space(made.ID); !ok { // then nobody may do anything there
			albums = append(albums, circlestate.Space{ID: made.ID})
		}
	}
	for _, album := range albums {
		for _, who := range s.guests {
			if least, most := s.bounds(album.ID, who); album.May(who) < least || album.May(who) > most {
				acc, _ := v.Account(who)
				return fmt.Errorf("guest %s (removed: %v) has right %d in %+v, want %d to %d after %v", who, acc.Removed, album.May(who), album, least, most,
					s.those(func(d deed) bool { return d.who == who }))
			}
		}
	}
	for _, l := range s.links {
		_, open := v.OpenLink(l.Hash, 1)
		if opens, ended := s.fate(l); open && ended || !open && opens {
			return fmt.Errorf("link %.4x of %s opens: %v, after %v and %v", l.Hash, l.By, open,
				s.those(func(d deed) bool { return d.link == l.Hash }), s.rights(l.Space, l.By))
		}
	}
	return nil
}

func (d deed) String() string {
	return fmt.Sprintf("(%s kind %d right %d yes %v at %+v)", d.began.Format("15:04:05.000"), d.kind, d.may, d.yes, d.side)
}
