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

// CircleSplit is what one side knows of the moment at which a circle became two.
type CircleSplit struct {
	Rev  uint64 `cbor:"1,keyasint"` // number of the roster's change
	Time int64  `cbor:"2,keyasint,omitempty"`
	// OtherSideBoxes are the boxes of the other side.
	OtherSideBoxes []ident.BoxID `cbor:"3,keyasint,omitempty"`
	// StayOnThisSide and StayOnOtherSide are the spaces that were placed on one side alone.
	SpacesOnlyHere  []ident.ShardID `cbor:"4,keyasint,omitempty"`
	SpacesOnlyThere []ident.ShardID `cbor:"5,keyasint,omitempty"`
	// ThisSideLeft says that this is the side that went, and began a circle of its own.
	ThisSideLeft bool `cbor:"6,keyasint,omitempty"`
}

// CircleSplits returns all, the first one first.
func (v View) CircleSplits() []CircleSplit { return allRecords[CircleSplit](v, tableCircleSplits) }

// SplitOffHolders returns the other side of the parting since which this one has had no copy of a space; none where it has, or
// those boxes are back.
func (v View) SplitOffHolders(space ident.ShardID) (boxes []roster.Box) {
	if !v.IsSpaceLost(space) {
		return nil
	}
	for _, p := range v.CircleSplits() {
		for _, id := range p.OtherSideBoxes {
			if b, _ := v.Roster().Box(id); b.Status == roster.StatusSplitOff && slices.Contains(p.SpacesOnlyThere, space) {
				boxes = append(boxes, b)
			}
		}
	}
	return boxes
}

// markSpaceRegained notes that a space which stayed with the other side is on this one, too.
func (t *txn) markSpaceRegained(space ident.ShardID) {
	for _, p := range t.CircleSplits() {
		if i := slices.Index(p.SpacesOnlyThere, space); i >= 0 {
			p.SpacesOnlyThere = slices.Delete(p.SpacesOnlyThere, i, i+1)
			t.put(numberKey(tableCircleSplits, p.Rev), p)
		}
	}
}

// PendingDepartures returns the changes that shut boxes out and have all their signatures. They wait as petitions until those boxes have
// given their votes away, which the leader sees to; then it proposes them as a RosterChange.
func (v View) PendingDepartures() (list []roster.Change) {
	for _, p := range v.Petitions() {
		if k := p.Change.Kind; k != roster.KindSplit && k != roster.KindDeclareStolen {
			continue
		}
		if _, needs, err := v.Roster().MergeSignatures(p.Change); err == nil && needs == 0 {
			list = append(list, p.Change)
		}
	}
	return list
}

// needsVoteTransfer reports whether a change is one of Parts. Every parting is; from level 2 on, so is
// the theft of a box without which the others are no majority, as in a circle of two.
func (t *txn) needsVoteTransfer(c roster.Change) bool {
	if c.Kind != roster.KindDeclareStolen || t.Level() < 2 {
		return c.Kind == roster.KindSplit
	}
	body, _ := c.RemoveBody() // it was gathered
	return t.isActiveBox(body.Box) && !t.quorumRemains(body.Box)
}

// recordSplit is called when the roster has the change, and the placements are still those of before.
func (t *txn) recordSplit(before *roster.State) {
	p := CircleSplit{Rev: uint64(t.roster.Len()), Time: t.cmd.Time, ThisSideLeft: before.Circle() != t.roster.Circle()}
	for _, b := range t.roster.Boxes() {
		if b.Status == roster.StatusSplitOff && b.Rev == p.Rev {
			p.OtherSideBoxes = append(p.OtherSideBoxes, b.ID)
		}
	}
	for shard, placed := range t.Placements() {
		here := slices.ContainsFunc(placed.Replicas, func(r placement.Replica) bool { return t.isActiveBox(r.Box) })
		there := slices.ContainsFunc(placed.Replicas, func(r placement.Replica) bool { return slices.Contains(p.OtherSideBoxes, r.Box) })
		switch {
		case shard == ident.CircleShard:
		case here && !there:
			p.SpacesOnlyHere = append(p.SpacesOnlyHere, shard)
		case there && !here:
			p.SpacesOnlyThere = append(p.SpacesOnlyThere, shard)
		}
	}
	t.put(numberKey(tableCircleSplits, p.Rev), p)
}

// Refound makes the records those of a circle of their own, as the first entry of an era in which one box votes, under
// a number. It is no command: no log ever has it. People, spaces and their members stay. What the others keep goes: the
// public name with all sealed values that are not a person's, links, the domains of sites, and invites.
func (m *StateMachine) Refound(tx kv.Writer, index uint64, c roster.Change, id ident.ReplicaID) error {
	body, err := c.BreakawayBody()
	if err != nil {
		return fmt.Errorf("refound: %w", err)
	}
	t := &txn{View: m.View(tx), cmd: Command{Proposer: body.Box, Time: body.Time}, index: index}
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

func (t *txn) refound(c roster.Change, body roster.BreakawayBody, id ident.ReplicaID) ResultCode {
	before := t.roster
	if p, ok := t.Placement(ident.CircleShard); !ok || id < p.NextReplicaID {
		return Invalid // Invariant: a replica ID never names another replica.
	}
	if len(body.OtherBoxes) > 0 && t.Level() < 2 {
		return CircleLevelTooLow
	}
	if code := t.appendToRoster(c); code != Done {
		return code
	}
	settings := t.BoxSettings(body.Box)
	settings.SupportedLevel, settings.Retiring = max(settings.SupportedLevel, 2), false
	t.put(boxSettingsKey(body.Box), settings)
	t.meta.FormatLevel = max(t.meta.FormatLevel, 2) // its chain has a kind of that level now
	t.recordSplit(before)
	t.dropObsoletePetitions()
	t.dropOldCircleRecords()
	return t.beginCircleEra(body.Box, id)
}

func (t *txn) dropOldCircleRecords() {
	t.delete(pendingMergeKey())
	for _, i := range t.Invites() {
		t.dropInvite(i.Hash, true)
	}
	for _, s := range t.Spaces() {
		for _, l := range t.ShareLinks(s.ID) {
			t.dropLink(s.ID, l.Hash)
			t.recordChange(linkHistoryKey(s.ID, l.Hash), nil)
		}
		if s.Site != nil && len(s.Site.Domains) > 0 {
			t.releaseDomains(s)
			s.Site.Domains = nil
			t.putSpace(s)
		}
	}
	for key := range t.r.Scan([]byte{tableSideChoices}, nil) { // a wish to leave the old circle is none to leave this one
		t.delete(slices.Clone(key))
	}
	n := t.readSealedTotals()
	for _, name := range t.SealedNames("value") {
		if old, _ := t.SealedValue(name); !strings.HasPrefix(name, AccountSealedPrefix("")) {
			n.Values, n.Bytes = n.Values-1, n.Bytes-int64(len(old.Value))
			t.delete(sealedKey(name))
		}
	}
	t.putSealedTotals(n)
}
