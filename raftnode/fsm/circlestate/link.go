package circlestate

import (
	"errors"

	"redhen/provision/ident"
)

// MaxLinks is how many links one space may have.
const MaxLinks = 1024

// Link lets whoever knows the key behind Hash into a space, or to one thing in it.
type Link struct {
	Hash  [32]byte      `cbor:"1,keyasint"`
	Space ident.ShardID `cbor:"2,keyasint"`
	// Node is the catalog's NodeID of a file or folder. Zero means the whole space, which
	// must then be nobody's own.
	Node [16]byte `cbor:"3,keyasint,omitzero"`
	// Look: visitors see what is there. Send: they may add. At least one is set.
	Look bool `cbor:"4,keyasint,omitempty"`
	Send bool `cbor:"5,keyasint,omitempty"`
	// Places: photos keep where they were taken.
	Places bool `cbor:"6,keyasint,omitempty"`
	// Until is its end in Unix milliseconds; zero means none.
	Until int64 `cbor:"7,keyasint,omitempty"`
	// Password is a record of appliance/account, empty for none.
	Password []byte `cbor:"8,keyasint,omitempty"`
	// By made it, and cared for the space then.
	By ident.AccountID `cbor:"9,keyasint"`
	// Created and Version are set by Apply.
	Created int64  `cbor:"10,keyasint,omitempty"`
	Version uint64 `cbor:"11,keyasint,omitempty"`
	// Salt is drawn by chance, and no visitor learns it. With a sealed secret of the circle it gives the key again.
	Salt [16]byte `cbor:"12,keyasint,omitzero"`
}

// PutLink makes a link (If zero) or changes the one whose Version is If. Space, Node and
// By never change.
type PutLink struct {
	Link    Link     `cbor:"1,keyasint"`
	If      uint64   `cbor:"2,keyasint,omitempty"`
	Brought *Brought `cbor:"3,keyasint,omitempty"`
}

// DropLink ends a link: its key never opens that space again. That holds also for a link
// that the circle does not know, since a branch may still bring it.
type DropLink struct {
	Space ident.ShardID `cbor:"1,keyasint"`
	Hash  [32]byte      `cbor:"2,keyasint"`
}

// Over reports whether the link's end has come at a time, in Unix milliseconds.
func (l Link) Over(at int64) bool { return l.Until != 0 && l.Until <= at }

// Link returns a link by the hash of its key, whether it opens or not.
func (v View) Link(hash [32]byte) (l Link, ok bool) {
	var space ident.ShardID
	ok = v.get(linkHashKey(hash), &space) && v.get(linkKey(space, hash), &l)
	return l, ok
}

// OpenLink returns a link that opens at a time: neither it nor its space has ended. The
// caller asks for its password.
func (v View) OpenLink(hash [32]byte, at int64) (Link, bool) {
	l, _ := v.Link(hash)
	if s, ok := v.Space(l.Space); !ok || s.Ended != 0 || l.Over(at) {
		return Link{}, false
	}
	return l, true
}

// Links returns the links into a space, also those that are over, ordered by hash.
func (v View) Links(space ident.ShardID) (list []Link) {
	for key, b := range v.r.Scan(numberKey(tableLinks, uint64(space)), nil) {
		var l Link
		if v.decode(key, b, &l) {
			list = append(list, l)
		}
	}
	return list
}

func linkKey(space ident.ShardID, hash [32]byte) []byte {
	return append(numberKey(tableLinks, uint64(space)), hash[:]...)
}

func linkHashKey(hash [32]byte) []byte { return append([]byte{tableLinkHashes}, hash[:]...) }

func linkTrail(space ident.ShardID, hash [32]byte) []byte {
	return trailKey(space, matterLink, string(hash[:]))
}

func (p *PutLink) check() error {
	l := p.Link
	if l.Hash == ([32]byte{}) || !l.Look && !l.Send || l.Until < 0 {
		return errors.New("a link without a key, a right or a proper end")
	}
	return errors.Join(checkHexID(string(l.By)), checkSizes(l.Password), p.Brought.check())
}

func (d *DropLink) check() error { return nil }

func (p *PutLink) apply(t *txn) Code {
	l := p.Link
	switch old, known := t.Link(l.Hash); {
	case p.If == 0:
		if code := t.takesLink(l); code != Done {
			return code
		}
		l.Created = t.cmd.Time
	case !known:
		return Missing
	case old.Version != p.If:
		return Changed
	case old.Space != l.Space || old.Node != l.Node || old.By != l.By:
		return Invalid
	default:
		l.Created = old.Created
	}
	l.Version = t.index
	t.put(linkKey(l.Space, l.Hash), l)
	t.put(linkHashKey(l.Hash), l.Space)
	return t.mark(linkTrail(l.Space, l.Hash), p.Brought)
}

// takesLink says whether a new link can be made.
func (v View) takesLink(l Link) Code {
	s, ok := v.Space(l.Space)
	switch {
	case !ok, !v.stands(l.By):
		return Missing
	case s.May(l.By) < Care:
		return NotYours
	case l.Node == [16]byte{} && v.IsOwn(s):
		return Invalid
	case v.has(linkHashKey(l.Hash)), v.has(linkTrail(l.Space, l.Hash)):
		return Exists
	case v.count(numberKey(tableLinks, uint64(l.Space))) >= MaxLinks:
		return Full
	}
	return Done
}

func (d *DropLink) apply(t *txn) Code {
	if l, known := t.Link(d.Hash); known && l.Space != d.Space || !t.has(spaceKey(d.Space)) {
		return Missing
	}
	t.dropLink(d.Space, d.Hash)
	return t.mark(linkTrail(d.Space, d.Hash), nil)
}

// dropLink leaves the trail, by which the link is known to be dropped.
func (t *txn) dropLink(space ident.ShardID, hash [32]byte) {
	t.delete(linkKey(space, hash))
	t.delete(linkHashKey(hash))
}

func (t *txn) dropLinksBy(space ident.ShardID, by ident.AccountID) {
	for _, l := range t.Links(space) {
		if l.By == by {
			t.dropLink(space, l.Hash)
		}
	}
}
