package circlestate

import (
	"cmp"
	"encoding/binary"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/placement"
)

// leap is added to the next number of a space that had other replicas here once. Their numbers may be
// forgotten by now; this is more than the eras of a space draw.
const leap = 1 << 48

// spaces takes them in, people's own first: those bear their login names.
func (w *wedding) spaces() Code {
	for _, own := range []bool{true, false} {
		for _, s := range w.dowry.Spaces {
			owner, known := w.Account(s.Space.Owner)
			if !known {
				return Invalid
			}
			if own == (owner.Space == s.Space.ID && !owner.Removed) {
				w.space(s, owner, own)
			}
		}
	}
	for _, id := range w.dowry.Removed {
		if w.has(spaceKey(id)) {
			w.marriage.Twins = append(w.marriage.Twins, id) // a box that was away may hold it still
		} else {
			w.put(removedKey(id), id)
		}
	}
	w.flush()
	return Done
}

func (w *wedding) space(d DowrySpace, owner Account, own bool) {
	s, known := w.Space(d.Space.ID)
	if known {
		s = w.uniteSpace(s, d.Space)
	} else {
		s = w.newcomer(d.Space, own)
	}
	if own && w.came[s.Owner] && s.Owner == owner.ID && s.Name != owner.Name {
		if known {
			w.delete(spaceNameKey(s.Name))
		}
		s.Name = owner.Name
	}
	w.putSpace(s)
	w.putRaw(spaceNameKey(s.Name), binary.BigEndian.AppendUint64(nil, uint64(s.ID)))
	w.place(s.ID, d.Placement)
	w.links(s.ID, d.Links)
	w.flush()
}

func (w *wedding) spaceNameTaken(name string, but ident.ShardID) bool {
	s, taken := w.SpaceByName(name)
	return taken && s.ID != but
}

// newcomer returns a space that the circle does not have, as it will be here.
func (w *wedding) newcomer(s Space, own bool) Space {
	w.meta.Spaces++
	if !own && slices.ContainsFunc(w.dowry.Accounts, func(a Account) bool { return a.Space == s.ID && !a.Removed }) {
		s.Name, s.Title, s.Listed = AlbumName(s.ID), cmp.Or(s.Title, s.Name), true // its person has other own files here
	}
	s.Name = w.freeName(s.Name, func(name string) bool { return w.has(spaceNameKey(name)) })
	s.Members = slices.DeleteFunc(slices.Clone(s.Members), func(m Member) bool { return !w.stands(m.Account) })
	if s.Site != nil {
		site := Site{Audience: s.Site.Audience}
		for _, domain := range s.Site.Domains {
			if !w.domainTaken(domain, s.ID) {
				site.Domains = append(site.Domains, domain)
				w.put(domainKey(domain), s.ID)
			}
		}
		s.Site = &site
	}
	return s
}

// uniteSpace returns a space that both circles have. It is ended only if both say so. Who shares it there does so
// here, unless they were in this circle all the time and were taken out of it.
func (w *wedding) uniteSpace(s, theirs Space) Space {
	if s.Ended != 0 && theirs.Ended == 0 {
		s.Ended = 0
		w.mark(endTrail(s.ID), nil)
	}
	if w.IsOwn(s) {
		return s
	}
	if !w.stands(s.Owner) && w.stands(theirs.Owner) {
		s.Owner = theirs.Owner
		s.setMember(s.Owner, Nothing)
	}
	for _, m := range append([]Member{{theirs.Owner, Care}}, theirs.Members...) {
		trail := memberTrail(s.ID, m.Account)
		if w.stands(m.Account) && s.May(m.Account) == Nothing && len(s.Members) < MaxMembers && (w.came[m.Account] || !w.has(trail)) {
			s.setMember(m.Account, m.May)
			w.mark(trail, nil)
		}
	}
	return s
}

// place has the raft group of a space go on where it is. If both circles drive one, that which is here does.
func (w *wedding) place(id ident.ShardID, theirs Placement) {
	p, known := w.Placement(id)
	here := func(r placement.Replica) bool { return w.before.Active(r.Box) }
	next := max(p.Next, theirs.Next, 1)
	if slices.ContainsFunc(p.Replicas, here) {
		w.marriage.Twins, w.marriage.Below[id] = append(w.marriage.Twins, id), next
		p.Replicas = slices.DeleteFunc(p.Replicas, func(r placement.Replica) bool { return slices.Contains(w.marriage.Boxes, r.Box) })
	} else {
		p = theirs
		p.Replicas = slices.DeleteFunc(slices.Clone(p.Replicas), here)
		if known || w.Removed(id) {
			next += leap
		}
	}
	if len(p.Replicas) > 0 && !slices.ContainsFunc(p.Replicas, func(r placement.Replica) bool { return r.Role == placement.Voter }) {
		p.Replicas[0].Role = placement.Voter
	}
	p.Next = next
	w.delete(removedKey(id))
	w.putPlacement(id, p)
}

// links brings those that the circle has never known. Their keys open at this circle's address.
func (w *wedding) links(id ident.ShardID, links []Link) {
	room := MaxLinks - w.count(numberKey(tableLinks, uint64(id)))
	for _, l := range links {
		if room == 0 || l.Space != id || w.has(linkHashKey(l.Hash)) || w.has(linkTrail(id, l.Hash)) {
			continue
		}
		l.Version = w.index
		w.put(linkKey(id, l.Hash), l)
		w.put(linkHashKey(l.Hash), id)
		w.mark(linkTrail(id, l.Hash), nil)
		room--
	}
}
