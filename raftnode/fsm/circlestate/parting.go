package circlestate

import (
	"fmt"
	"slices"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/storage/kv"
)

// Parting is what one side knows of the moment at which a circle became two.
type Parting struct {
	Rev  uint64 `cbor:"1,keyasint"` // number of the roster's change
	Time int64  `cbor:"2,keyasint,omitempty"`
	// Others are the boxes of the other side.
	Others []ident.BoxID `cbor:"3,keyasint,omitempty"`
	// OnlyHere and OnlyThere are the spaces that were placed on one side alone.
	OnlyHere  []ident.ShardID `cbor:"4,keyasint,omitempty"`
	OnlyThere []ident.ShardID `cbor:"5,keyasint,omitempty"`
	// Went says that this is the side that went, and began a circle of its own.
	Went bool `cbor:"6,keyasint,omitempty"`
}

// Partings returns all, the first one first.
func (v View) Partings() []Parting { return all[Parting](v, tablePartings) }

// WithOthers returns the other side of the parting since which this one has had no copy of a space; none where it has, or
// those boxes are back.
func (v View) WithOthers(space ident.ShardID) (boxes []roster.Box) {
	if !v.Lost(space) {
		return nil
	}
	for _, p := range v.Partings() {
		for _, id := range p.Others {
			if b, _ := v.Roster().Box(id); b.Status == roster.StatusParted && slices.Contains(p.OnlyThere, space) {
				boxes = append(boxes, b)
			}
		}
	}
	return boxes
}

// hasAgain notes that a space which stayed with the other side is on this one, too.
func (t *txn) hasAgain(space ident.ShardID) {
	for _, p := range t.Partings() {
		if i := slices.Index(p.OnlyThere, space); i >= 0 {
			p.OnlyThere = slices.Delete(p.OnlyThere, i, i+1)
			t.put(numberKey(tablePartings, p.Rev), p)
		}
	}
}

// Parts returns the changes that shut boxes out and have all their signatures. They wait as petitions until those boxes have
// given their votes away, which the leader sees to; then it proposes them as a RosterChange.
func (v View) Parts() (list []roster.Change) {
	for _, p := range v.Petitions() {
		if k := p.Change.Kind; k != roster.Part && k != roster.Stolen {
			continue
		}
		if _, needs, err := v.Roster().Gather(p.Change); err == nil && needs == 0 {
			list = append(list, p.Change)
		}
	}
	return list
}

// waitsForVotes reports whether a change is one of Parts. Every parting is; from level 2 on, so is
// the theft of a box without which the others are no majority, as in a circle of two.
func (t *txn) waitsForVotes(c roster.Change) bool {
	if c.Kind != roster.Stolen || t.Level() < 2 {
		return c.Kind == roster.Part
	}
	body, _ := c.GoneBody() // it was gathered
	return t.active(body.Box) && !t.votersStay(body.Box)
}

// noteParting is called when the roster has the change, and the placements are still those of before.
func (t *txn) noteParting(before *roster.State) {
	p := Parting{Rev: uint64(t.roster.Len()), Time: t.cmd.Time, Went: before.Circle() != t.roster.Circle()}
	for _, b := range t.roster.Boxes() {
		if b.Status == roster.StatusParted && b.Rev == p.Rev {
			p.Others = append(p.Others, b.ID)
		}
	}
	for shard, placed := range t.Placements() {
		here := slices.ContainsFunc(placed.Replicas, func(r placement.Replica) bool { return t.active(r.Box) })
		there := slices.ContainsFunc(placed.Replicas, func(r placement.Replica) bool { return slices.Contains(p.Others, r.Box) })
		switch {
		case shard == ident.CircleShard:
		case here && !there:
			p.OnlyHere = append(p.OnlyHere, shard)
		case there && !here:
			p.OnlyThere = append(p.OnlyThere, shard)
		}
	}
	t.put(numberKey(tablePartings, p.Rev), p)
}

// Refound makes the records those of a circle of their own, as the first entry of an era in which one box votes, under
// a number. It is no command: no log ever has it. People, spaces and their members stay. What the others keep goes: the
// public name with all sealed values that are not a person's, links, the domains of sites, and invites.
func (m *Machine) Refound(tx kv.Writer, index uint64, c roster.Change, id ident.ReplicaID) error {
	body, err := c.RefoundBody()
	if err != nil {
		return fmt.Errorf("refound: %w", err)
	}
	t := &txn{View: m.View(tx), cmd: Command{By: body.Box, Time: body.Time}, index: index}
	t.meta, t.roster = t.readMeta(), t.Roster()
	if code := t.refound(c, body, id); code != Done {
		return fmt.Errorf("refound: refused: %s", code)
	}
	if err := t.Err(); err != nil {
		return fmt.Errorf("refound: %w", err)
	}
	t.commit(tx)
	return nil
}

func (t *txn) refound(c roster.Change, body roster.RefoundBody, id ident.ReplicaID) Code {
	before := t.roster
	if p, ok := t.Placement(ident.CircleShard); !ok || id < p.Next {
		return Invalid // Invariant: a replica ID never names another replica.
	}
	if len(body.With) > 0 && t.Level() < 2 {
		return TooNew
	}
	if code := t.extend(c); code != Done {
		return code
	}
	settings := t.BoxSettings(body.Box)
	settings.Reads, settings.Leaving = max(settings.Reads, 2), false
	t.put(boxKey(body.Box), settings)
	t.meta.Formats = max(t.meta.Formats, 2) // its chain has a kind of that level now
	t.noteParting(before)
	t.dropPetitions()
	t.dropWhatOthersKeep()
	return t.beginCircleEra(body.Box, id)
}

func (t *txn) dropWhatOthersKeep() {
	t.delete(engagementKey())
	for _, i := range t.Invites() {
		t.dropInvite(i.Hash, true)
	}
	for _, s := range t.Spaces() {
		for _, l := range t.Links(s.ID) {
			t.dropLink(s.ID, l.Hash)
			t.mark(linkTrail(s.ID, l.Hash), nil)
		}
		if s.Site != nil && len(s.Site.Domains) > 0 {
			t.freeDomains(s)
			s.Site.Domains = nil
			t.putSpace(s)
		}
	}
	for key := range t.r.Scan([]byte{tableSides}, nil) { // a wish to leave the old circle is none to leave this one
		t.delete(slices.Clone(key))
	}
	n := t.tally()
	for _, name := range t.SealedNames("value") {
		if old, _ := t.Sealed(name); !strings.HasPrefix(name, SealedOf("")) {
			n.Values, n.Bytes = n.Values-1, n.Bytes-int64(len(old.Value))
			t.delete(sealedKey(name))
		}
	}
	t.putTally(n)
}
