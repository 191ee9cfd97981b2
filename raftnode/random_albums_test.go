package raftnode_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

// Once a random story has risen to level 2, somebody shares albums at whatever box is at hand: guests come, get and lose
// rights, make links, add photos and are removed. Only the latest guests are meant, so what became of the others shows
// at the end whatever went wrong in their time. random_rights_test.go judges it.

const (
	maxAlbums    = 3 // with the story's own space: each is a raft group more
	latestGuests = 3
)

// sharing is what was asked for. One goroutine writes it, and the checker reads it when that has ended.
type sharing struct {
	albums []circlestate.Space // as they were made
	guests []ident.AccountID
	past   int // so many of them are meant no more
	links  []circlestate.Link
	deeds  []deed
	photos []photo
}

// photo is a file that a guest put into an album.
type photo struct {
	album ident.ShardID
	name  string
	kept  int
}

// share goes on until people go home. Most is done where two houses go on each by itself, and other guests follow.
func (w *world) share(rng *rand.Rand) {
	for fork := 0; ; {
		select {
		case <-w.stop:
			return
		case <-time.After(time.Duration(rng.IntN(700)) * time.Millisecond):
		}
		b := w.oneOf(rng)
		at := w.sideOf(b)
		if at.fork != fork {
			fork, w.sharing.past = at.fork, len(w.sharing.guests)
		}
		if n, err := b.Running(); err == nil && (at.alone || rng.IntN(4) == 0 && !n.Apart()) {
			w.shareOnce(rng, b, n, at.alone)
		}
	}
}

func (w *world) shareOnce(rng *rand.Rand, b *raftnodetest.Box, n *raftnode.Node, alone bool) {
	s := &w.sharing
	guest, album, ok := w.drawGuest(rng, n)
	k := rng.IntN(20)
	if alone && rng.IntN(3) > 0 { // rights, so that both sides change the same
		k = 20
	}
	switch {
	case ok && !w.risen():
	case !ok || k < 2:
		id := ident.AccountID(fmt.Sprintf("%016x", len(s.guests)+1))
		s.guests = append(s.guests, id)
		w.decide(b, deed{}, circlestate.Command{PutAccount: &circlestate.PutAccount{Account: circlestate.Account{ID: id, Name: fmt.Sprint("guest", len(s.guests)), Password: []byte{1}}}})
	case k < 3:
		w.decide(b, deed{kind: leaves, who: guest.ID}, circlestate.Command{RemoveAccount: &circlestate.RemoveAccount{ID: guest.ID, If: guest.Version}})
	case k < 4 && len(s.albums) < maxAlbums-1:
		w.makeAlbum(b, n, guest.ID)
	case k < 7:
		w.makeLink(b, album, guest.ID)
	case k < 9 && len(s.links) > 0:
		l := s.links[len(s.links)-1-rng.IntN(min(len(s.links), 3))]
		w.decide(b, deed{kind: dropsLink, link: l.Hash}, circlestate.Command{DropLink: &circlestate.DropLink{Space: l.Space, Hash: l.Hash}})
	case k < 12 && album.May(guest.ID) >= circlestate.Add:
		w.addPhoto(b, n, album.ID, guest.ID)
	default:
		may := []circlestate.Right{circlestate.Nothing, circlestate.Nothing, circlestate.Look, circlestate.Add, circlestate.Care}[rng.IntN(5)]
		w.decide(b, deed{kind: setsRight, album: album.ID, who: guest.ID, may: may},
			circlestate.Command{SetMember: &circlestate.SetMember{Space: album.ID, Account: guest.ID, May: may}})
	}
}

// drawGuest draws one of the latest guests that a box knows, and one of its albums.
func (w *world) drawGuest(rng *rand.Rand, n *raftnode.Node) (guest circlestate.Account, album circlestate.Space, ok bool) {
	var known []circlestate.Account
	_ = n.Directory(func(v circlestate.View) error { // without a circle it knows nobody
		for _, id := range slices.Backward(w.sharing.guests[w.sharing.past:]) {
			if a, ok := v.Account(id); ok && !a.Removed && len(known) < latestGuests {
				known = append(known, a)
			}
		}
		if all := v.Spaces(); len(all) > 0 {
			album = all[rng.IntN(len(all))]
		}
		return nil
	})
	if len(known) < latestGuests || album.ID == 0 {
		return guest, album, false
	}
	return known[rng.IntN(len(known))], album, true
}

// makeAlbum makes one in which a keeper looks, so that there is always an heir.
func (w *world) makeAlbum(b *raftnodetest.Box, n *raftnode.Node, owner ident.AccountID) {
	id := raftnodetest.SpaceID(fmt.Sprint("album", len(w.sharing.albums)))
	first, err := n.First(id, owner, 0)
	if err != nil {
		return
	}
	keeper := w.c.All()[0].Account
	album := circlestate.Space{ID: id, Name: circlestate.AlbumName(id), Owner: owner, Members: []circlestate.Member{{Account: keeper, May: circlestate.Look}}}
	w.sharing.albums = append(w.sharing.albums, album)
	w.decide(b, deed{kind: setsRight, album: id, who: owner, may: circlestate.Care}, circlestate.Command{CreateSpace: &circlestate.NewSpace{Space: album, Replicas: first}})
}

// makeLink has a guest make one, or else the owner.
func (w *world) makeLink(b *raftnodetest.Box, album circlestate.Space, by ident.AccountID) {
	if album.May(by) < circlestate.Care {
		by = album.Owner
	}
	l := circlestate.Link{Hash: sha256.Sum256(fmt.Append(nil, len(w.sharing.links))), Space: album.ID, Look: true, By: by}
	w.sharing.links = append(w.sharing.links, l)
	w.decide(b, deed{kind: makesLink, link: l.Hash}, circlestate.Command{PutLink: &circlestate.PutLink{Link: l}})
}

func (w *world) addPhoto(b *raftnodetest.Box, n *raftnode.Node, album ident.ShardID, by ident.AccountID) {
	ctx, end := context.WithTimeout(w.ctx, 15*time.Second)
	defer end()
	name, life := fmt.Sprintf("photo-%s-%d", by, time.Now().UnixMilli()), b.Life()
	op, err := b.PutOp(ctx, album, name, []byte(name))
	if err != nil {
		return
	}
	if out, kept, err := n.Space(album).Write(ctx, by, op, 0); err == nil && out.Status == catalog.Done && b.Life() == life && life%2 == 1 {
		w.sharing.photos = append(w.sharing.photos, photo{album, name, kept})
	}
}

// decide has a box hand a command in, and notes the deed unless it is sure to have changed nothing.
func (w *world) decide(b *raftnodetest.Box, d deed, c circlestate.Command) {
	life, before := b.Life(), w.sideOf(b)
	n, err := b.Running()
	if err != nil {
		return
	}
	ctx, end := context.WithTimeout(w.ctx, 5*time.Second)
	defer end()
	d.began = time.Now()
	out, err := n.Command(ctx, c)
	if err == nil && out.Code != circlestate.Done || errors.Is(err, raftnode.ErrOldBox) {
		return
	}
	d.ended, d.side = time.Now(), w.sideOf(b)
	d.yes = err == nil && b.Life() == life && life%2 == 1
	d.split, d.alone = d.split || before.split, d.alone && d.yes && before == d.side
	w.sharing.deeds = append(w.sharing.deeds, d)
}

// sideOf says where a box stands just now.
func (w *world) sideOf(b *raftnodetest.Box) side {
	w.mu.Lock()
	s := side{box: b.Name, fork: w.forks, split: w.apart || w.cards}
	w.mu.Unlock()
	if n, err := b.Running(); err == nil && s.split && !w.cards {
		_ = n.Directory(func(v circlestate.View) error { // without a circle it decides nothing
			s.alone = len(v.Roster().Members()) == 1
			return nil
		})
	}
	return s
}
