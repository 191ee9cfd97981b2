package status

import (
	"slices"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/placement"
)

// Rooms tells how much room people have, and where copies find none; *raftnode.Node does.
type Rooms interface {
	Allowances() map[ident.AccountID]raftnode.Allowance
	Lacks() []placement.Lack
}

var _ Rooms = (*raftnode.Node)(nil)

// Room is the room of the circle's people.
type Room struct {
	// People is empty until the boxes that Waits names are updated: their keepers' figures wait for that, too.
	People map[ident.AccountID]PersonRoom `json:"people,omitempty"`
	Waits  []string                       `json:"waits,omitempty"`
}

// PersonRoom is a raftnode.Allowance; May is nil where there is no bound.
type PersonRoom struct {
	Takes int64  `json:"takes"`
	May   *int64 `json:"may,omitempty"`
}

// Words says what somebody takes, and may; empty where it is not known.
func (r Room) Words(w *i18n.Words, who ident.AccountID) string {
	switch p, known := r.People[who]; {
	case !known:
		return ""
	case p.May == nil:
		return w.Say("room.takes", "takes", w.Bytes(p.Takes))
	case p.Takes >= *p.May:
		return w.Say("room.takes.all", "takes", w.Bytes(p.Takes), "may", w.Bytes(*p.May))
	default:
		return w.Say("room.takes.of", "takes", w.Bytes(p.Takes), "may", w.Bytes(*p.May))
	}
}

// Waiting says whose boxes are to be updated before people can be given room; empty when they can.
func (r Room) Waiting(w *i18n.Words) string {
	switch {
	case len(r.People) > 0:
		return ""
	case len(r.Waits) == 0:
		return w.Say("room.waits.some")
	}
	return w.Say("room.waits", "n", len(r.Waits), "boxes", w.List(r.Waits))
}

func (t *tally) room() (r Room) {
	if len(t.f.Allowances) > 0 {
		r.People = map[ident.AccountID]PersonRoom{}
	}
	for who, a := range t.f.Allowances {
		p := PersonRoom{Takes: a.Takes}
		if a.Bounded {
			p.May = &a.May
		}
		r.People[who] = p
	}
	for _, b := range t.f.Circle.Boxes {
		if b.holdsRoomBack() {
			r.Waits = append(r.Waits, t.f.Words.Place(b.Name, t.houseName(b.House)))
		}
	}
	return r
}

// BoxOf finds a box; the zero value where the circle has none such.
func (r Report) BoxOf(id ident.BoxID) Box {
	for _, h := range r.Houses {
		if i := slices.IndexFunc(h.Boxes, func(b Box) bool { return b.ID == id }); i >= 0 {
			return h.Boxes[i]
		}
	}
	return Box{}
}

// GivenWords says how the room is used that the keeper of a box gives; empty where there is no figure.
func (r Report) GivenWords(w *i18n.Words, id ident.BoxID) string {
	b := r.BoxOf(id)
	say := func(key string) string { return w.Say(key, "others", w.Bytes(b.Others), "given", w.Bytes(b.Given)) }
	switch {
	case b.Given == 0 || !b.Known:
		return ""
	case b.Unconfirmed && len(r.Room.People) == 0:
		return say("room.given.old") + " " + r.Room.Waiting(w)
	case b.Unconfirmed:
		return say("room.given.unconfirmed")
	case b.Others == 0: // a box that is still counting tells the same
		return say("room.given.uncounted")
	case b.Others > b.Given:
		return say("room.given.over")
	}
	return say("room.given.within")
}

// cramped names the houses that would get a copy of a space if they had room.
func (t *tally) cramped(id ident.ShardID) []string {
	return t.housesWith(func(b BoxFacts) bool {
		return slices.ContainsFunc(t.f.Lacks, func(l placement.Lack) bool { return l.Shard == id && l.Box == b.ID })
	})
}

// byWord reports whether a keeper's figure is what leaves a space without room in one of some houses.
func (t *tally) byWord(id ident.ShardID, houses []string) bool {
	return slices.ContainsFunc(t.f.Circle.Boxes, func(b BoxFacts) bool {
		lacks := slices.Contains(t.f.Lacks, placement.Lack{Shard: id, Box: b.ID, ByWord: true})
		return slices.Contains(houses, t.houseName(b.House)) && (lacks || t.shard(b.ID, id).Bound.ByWord())
	})
}

// noRoom says beside the calm line which houses have no room for a copy, and who can help.
func (k Kept) noRoom(w *i18n.Words, c Calm) Calm {
	if len(k.NoRoom) == 0 || c.Do == DoSeeLost {
		return c
	}
	note := w.Say("calm.no-room", "n", len(k.NoRoom), "houses", w.List(k.NoRoom), "keepers", k.Helpers)
	if c.Note != "" {
		note = c.Note + " " + note
	}
	return c.with(note)
}
