package circlestate

import (
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/datakind"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/storage/kv"
)

// CircleSplit records, from the point of view of one side, that a circle was split into two.
type CircleSplit struct {
	RosterRev uint64 `cbor:"1,keyasint"` // sequence number of the membership change that split the circle
	SplitAt   int64  `cbor:"2,keyasint,omitempty"`
	// OtherSideBoxes lists the boxes that belong to the other circle after the split.
	OtherSideBoxes []ident.BoxID `cbor:"3,keyasint,omitempty"`
	// SpacesOnlyOnThisSide and SpacesOnlyOnOtherSide list the spaces whose replicas were all on one
	// side of the circle split.
	SpacesOnlyOnThisSide  []ident.ShardID `cbor:"4,keyasint,omitempty"`
	SpacesOnlyOnOtherSide []ident.ShardID `cbor:"5,keyasint,omitempty"`
	// HasThisSideLeft reports that this is the side that left and founded a circle of its own.
	HasThisSideLeft bool `cbor:"6,keyasint,omitempty"`
}

// CircleSplits returns all circle splits, oldest first.
func (v View) CircleSplits() []CircleSplit { return allRecords[CircleSplit](v, tableCircleSplits) }

// SpaceHoldersOnOtherSide returns the boxes on the other side of a circle split that took all
// copies of the space with them. It returns nil if this side has a copy, or if those boxes have
// rejoined the circle.
func (v View) SpaceHoldersOnOtherSide(space ident.ShardID) (boxes []roster.Box) {
	if !v.IsSpaceLost(space) {
		return nil
	}
	for _, p := range v.CircleSplits() {
		for _, id := range p.OtherSideBoxes {
			if b, _ := v.Roster().Box(id); b.Status == roster.StatusSplitOff && slices.Contains(p.SpacesOnlyOnOtherSide, space) {
				boxes = append(boxes, b)
			}
		}
	}
	return boxes
}

// markSpaceRegained records that a space which only the other side of a split had exists on this
// side too.
func (t *txn) markSpaceRegained(space ident.ShardID) {
	for _, p := range t.CircleSplits() {
		if i := slices.Index(p.SpacesOnlyOnOtherSide, space); i >= 0 {
			p.SpacesOnlyOnOtherSide = slices.Delete(p.SpacesOnlyOnOtherSide, i, i+1)
			t.put(numberKey(tableCircleSplits, p.RosterRev), p)
		}
	}
}

// PendingBoxRemovals returns the fully signed membership changes that remove boxes from the circle
// because of a split or a theft, but have not been applied yet. Each stays stored as a Petition
// until the departing boxes have stopped being Raft voters. The leader arranges that, and then
// proposes each change as a RosterChange.
func (v View) PendingBoxRemovals() (list []roster.Change) {
	for _, p := range v.Petitions() {
		if k := p.RosterChange.ChangeKind; k != roster.KindSplit && k != roster.KindDeclareStolen {
			continue
		}
		if _, needs, err := v.Roster().MergeSignatures(p.RosterChange); err == nil && needs == 0 {
			list = append(list, p.RosterChange)
		}
	}
	return list
}

// needsVoteTransfer reports whether a membership change must wait (see PendingBoxRemovals) until
// the departing boxes have stopped being Raft voters. Every circle split must wait. From format
// level 2 on, declaring a box stolen must also wait if the other voters are not a majority without
// that box, as in a circle of two boxes.
func (t *txn) needsVoteTransfer(c roster.Change) bool {
	if c.ChangeKind != roster.KindDeclareStolen || t.FormatLevel() < 2 {
		return c.ChangeKind == roster.KindSplit
	}
	body, _ := c.RemoveBody() // the roster has already validated the body
	return t.isActiveBox(body.RemovedBox) && !t.quorumRemains(body.RemovedBox)
}

// recordSplit stores the record of a circle split; before is the roster (the list of member boxes)
// from before the split. It must be called after the split has been applied to the roster and
// before any replicas are reassigned.
func (t *txn) recordSplit(before *roster.State) {
	p := CircleSplit{RosterRev: uint64(t.roster.ChangeCount()), SplitAt: t.cmd.Time, HasThisSideLeft: before.Circle() != t.roster.Circle()}
	for _, b := range t.roster.AllBoxes() {
		if b.Status == roster.StatusSplitOff && b.StatusRevision == p.RosterRev {
			p.OtherSideBoxes = append(p.OtherSideBoxes, b.ID)
		}
	}
	for shard, placed := range t.Placements() {
		here := slices.ContainsFunc(placed.Replicas, func(r placement.Replica) bool { return t.isActiveBox(r.Box) })
		there := slices.ContainsFunc(placed.Replicas, func(r placement.Replica) bool { return slices.Contains(p.OtherSideBoxes, r.Box) })
		switch {
		case shard == ident.CircleShard:
		case here && !there:
			p.SpacesOnlyOnThisSide = append(p.SpacesOnlyOnThisSide, shard)
		case there && !here:
			p.SpacesOnlyOnOtherSide = append(p.SpacesOnlyOnOtherSide, shard)
		}
	}
	t.put(numberKey(tableCircleSplits, p.RosterRev), p)
}

// RefoundAsSeparateCircle turns the circle state into that of a new, separate circle, as described
// by c, the signed membership change with which some boxes leave their circle. The result acts as
// the first entry of a restarted Raft group in which the initiating box is the only voter, with
// replica ID id. The operation is not a command and never appears in a log.
//
// Users, spaces and their members are kept. Whatever stays with the old circle is deleted: the
// public DNS name along with all sealed (encrypted) values that do not belong to a user, share
// links, the domains of sites, and invites.
func (m *StateMachine) RefoundAsSeparateCircle(tx kv.Writer, index uint64, c roster.Change, id ident.ReplicaID) error {
	body, err := c.BreakawayBody()
	if err != nil {
		return fmt.Errorf("found separate circle: %w", err)
	}
	t := &txn{View: m.View(tx), cmd: Command{ProposerBox: body.InitiatingBox, Time: body.Time}, logIndex: index}
	t.meta, t.roster = t.readMeta(), t.Roster()
	if code := t.refoundCircle(c, body, id); code != Done {
		return fmt.Errorf("found separate circle: rejected: %s", code)
	}
	if err := t.Err(); err != nil {
		return fmt.Errorf("found separate circle: %w", err)
	}
	t.commit(tx)
	return nil
}

func (t *txn) refoundCircle(c roster.Change, body roster.BreakawayBody, id ident.ReplicaID) ResultCode {
	before := t.roster
	if p, ok := t.Placement(ident.CircleShard); !ok || id < p.NextReplicaID {
		return Invalid // Invariant: a replica ID is never reused.
	}
	if len(body.OtherBoxes) > 0 && t.FormatLevel() < 2 {
		return CircleLevelTooLow
	}
	if code := t.appendToRoster(c); code != Done {
		return code
	}
	settings := t.BoxSettings(body.InitiatingBox)
	settings.SupportedLevel, settings.IsRetiring = max(settings.SupportedLevel, 2), false
	t.put(boxSettingsKey(body.InitiatingBox), settings)
	t.meta.FormatLevel = max(t.meta.FormatLevel, 2) // the membership change that founds the separate circle exists only from format level 2 on
	t.recordSplit(before)
	t.dropObsoletePetitions()
	t.dropOldCircleRecords()
	return t.beginCircleEra(body.InitiatingBox, id)
}

func (t *txn) dropOldCircleRecords() {
	t.delete(pendingMergeKey())
	for _, i := range t.Invites() {
		t.dropInvite(i.SecretHash, true)
	}
	for _, s := range t.Spaces() {
		for _, l := range t.ShareLinks(s.ID) {
			t.dropLink(s.ID, l.KeyHash)
			t.recordChange(linkHistoryKey(s.ID, l.KeyHash), nil)
		}
		if s.Site != nil && len(s.Site.Domains) > 0 {
			t.releaseDomains(s)
			s.Site.Domains = nil
			t.putSpace(s)
		}
		if s.Program() != nil { // the old circle keeps running it
			t.stopProgram(s)
		}
	}
	for key := range t.r.Scan([]byte{tableSideChoices}, nil) { // a choice to leave the old circle does not apply to this one
		t.delete(slices.Clone(key))
	}
	t.dropSealedValues(slices.DeleteFunc(t.SealedValueNames("value"), func(name string) bool { return datakind.OfSealedValue(name).Split == datakind.Kept }))
}
