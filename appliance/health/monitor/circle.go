package monitor

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/health/eventlog"
	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// circleFactsKey is the key under which the result of readCircle is derived.
type circleFactsKey struct{}

// peekCircle returns what a report needs from the circle state. All reports of one state share the
// result, so nobody may modify its slices and maps.
func peekCircle(v circlestate.View) (facts.Circle, error) {
	if v.Roster() == nil {
		return facts.Circle{}, errors.New("status: this box is in no circle")
	}
	c := circlestate.Derive(v, circleFactsKey{}, readCircle)
	return c, v.Err()
}

func readCircle(v circlestate.View) facts.Circle {
	r := v.Roster()
	c := facts.Circle{ID: r.Circle(), Name: r.Name(), Spaces: []facts.Space{{ID: ident.CircleShard, WantedCopies: circleStateCopies}}}
	for _, h := range r.ActiveHouses() {
		c.Houses = append(c.Houses, facts.House{ID: h.ID, Name: h.Name})
	}
	names, outdated, absences := account.DisplayNames(v.Accounts()), outdatedBoxIDs(v), v.Absences()
	for _, b := range r.ActiveBoxes() {
		c.Boxes = append(c.Boxes, facts.Box{
			ID: b.ID, Name: b.Name, HouseID: b.House, KeeperName: names[b.KeeperID], QuotaBytes: v.BoxSettings(b.ID).CircleQuota, LANBoxesInOtherHouses: v.BoxSettings(b.ID).NearbyBoxesInOtherHouses,
			FormatLevel: v.BoxSettings(b.ID).SupportedLevel, HasOutdatedSoftware: slices.Contains(outdated, b.ID), RefusedUsers: v.BoxSettings(b.ID).RefusedAccounts, IsLeaving: v.BoxSettings(b.ID).IsRetiring,
			TrafficCap:      v.BoxSettings(b.ID).TrafficCap,
			IsSilent:        absences[b.ID].State == circlestate.BoxSilent,
			EvictionNotices: v.EvictionNotices(b.ID), JoinedThroughSplit: slices.ContainsFunc(v.CircleSplits(), func(p circlestate.CircleSplit) bool { return p.HasThisSideLeft && p.RosterRev == b.StatusRevision }),
		})
	}
	for _, s := range v.Spaces() {
		if houses := housesKeepingSpaceAfterSplit(v, s.ID); len(houses) > 0 {
			c.SplitOffSpaces = append(c.SplitOffSpaces, facts.SplitOffSpace{Space: readSpace(v, s, names), HouseNames: houses})
		} else if sf := readSpace(v, s, names); sf.LossRecord == nil || len(sf.MemberLogins) > 0 { // omit a space that no box has any more, unless it still has an owner or members
			c.Spaces = append(c.Spaces, sf)
		}
	}
	for _, p := range v.DistinctPetitions() {
		if petition, ok := readPetition(v, p, names); ok {
			c.RemovalPetitions = append(c.RemovalPetitions, petition)
		}
	}
	c.Logins = map[ident.AccountID]string{}
	for _, a := range v.Accounts() {
		if !a.IsRemoved {
			c.Logins[a.ID] = a.LoginName
		}
	}
	c.LostBoxes = map[ident.BoxID]facts.LostBox{}
	for _, b := range r.AllBoxes() {
		h, _ := r.House(b.House)
		if b.Status == roster.StatusLost || b.Status == roster.StatusStolen {
			c.LostBoxes[b.ID] = facts.LostBox{BoxName: b.Name, HouseName: h.Name, ReportedAt: time.UnixMilli(b.LeftAt), IsReplaced: isReplaced(r, b)}
		} else if b.Status == roster.StatusRetired {
			c.LostBoxes[b.ID] = facts.LostBox{BoxName: b.Name, HouseName: h.Name}
		}
		if b.Status == roster.StatusStolen {
			c.StolenBoxes = append(c.StolenBoxes, facts.Theft{Box: b.ID, BoxName: b.Name, HouseName: h.Name, DeclaredAt: time.UnixMilli(b.LeftAt)})
		}
	}
	eventLog := v.Events(circlestate.MaxEvents)
	c.LastDrill, c.HouseOfflineSince = eventlog.LastDrill(eventLog), eventlog.OfflineSinceByHouse(eventLog)
	return c
}

// isReplaced reports whether another box has taken the place of a lost box. That is the box that the
// report of the loss named, or one with the same house or keeper that has joined since. A restore
// admits the new box just before it removes the old ones, through a key that then retires.
func isReplaced(r *roster.State, lost roster.Box) bool {
	lostHouse, _ := r.House(lost.House)
	return lost.ReplacedBy != "" || slices.ContainsFunc(r.ActiveBoxes(), func(b roster.Box) bool {
		house, _ := r.House(b.House)
		isRestored := b.InviterBox != "" && !r.IsActive(b.InviterBox) && time.UnixMilli(b.AdmittedAt).Sub(time.UnixMilli(lost.LeftAt)).Abs() < time.Minute
		isNew := b.StatusRevision > lost.StatusRevision || isRestored
		hasSameKeeper := b.KeeperID == lost.KeeperID && !b.IsUnclaimedGift && !lost.IsUnclaimedGift // a gift counts as the giver's
		return isNew && (house.Name == lostHouse.Name || hasSameKeeper)
	})
}

// circleStateCopies is the number of houses that must hold the circle state.
const circleStateCopies = 3

// readSpace extracts the facts about one space from the circle state. The map names holds the
// display name of each account.
func readSpace(v circlestate.View, s circlestate.Space, names map[ident.AccountID]string) facts.Space {
	f := facts.Space{ID: s.ID, Name: s.Name, Title: s.Title, WantedCopies: s.WantedCopies(), OwnerID: s.OwnerID}
	if owner, _ := v.Account(s.OwnerID); owner.PersonalSpace == s.ID {
		f.OwnerName = names[s.OwnerID]
	} else if s.Name == circlestate.AlbumSpaceName(s.ID) {
		f.Title, f.AlbumOwnerName = "", names[s.OwnerID]
	} else if s.Bucket != nil {
		f.Title, f.IsBucket = "", true
	} else if s.Site != nil {
		f.Title, f.IsSite = "", true
	}
	r := v.Roster()
	p, _ := v.Placement(s.ID)
	f.LossRecord, f.MemberLogins, f.PrivateTitle = p.LossRecord, memberLogins(v, s), s.Title
	f.CreatedAt = time.UnixMilli(s.CreatedAt)
	f.PossibleAuthors = v.PossibleAuthors(s)
	for _, replica := range p.Replicas {
		f.PlacementBoxes = append(f.PlacementBoxes, replica.Box)
	}
	moved := int(p.NextReplicaID) > len(p.Replicas)+1 // more replica IDs were assigned than are in use, so a replica was dropped
	f.MayHaveLostReplica = slices.ContainsFunc(r.AllBoxes(), func(b roster.Box) bool {
		return !r.IsActive(b.ID) && (moved || slices.Contains(f.PlacementBoxes, b.ID))
	})
	return f
}

// readPetition converts p, a membership change that awaits the signatures of keepers, to its form
// in a report. It returns false unless p asks to remove a box and can still succeed.
func readPetition(v circlestate.View, p circlestate.Petition, names map[ident.AccountID]string) (status.Petition, bool) {
	r := v.Roster()
	body, err := p.RosterChange.RemoveBody()
	if err != nil {
		return status.Petition{}, false
	}
	signed, missing, err := r.MergeSignatures(p.RosterChange)
	if err != nil {
		return status.Petition{}, false // the petition can no longer succeed
	}
	lost, _ := r.Box(body.RemovedBox)
	replacement, _ := r.Box(body.ReplacementBox)
	house, _ := r.House(lost.House)
	petition := status.Petition{ID: lost.ID, BoxName: lost.Name, HouseName: house.Name, DeclaresStolen: p.RosterChange.ChangeKind == roster.KindDeclareStolen, ReplacementBoxName: replacement.Name, SignaturesNeeded: missing, Since: time.UnixMilli(p.OpenedAt)}
	seen := map[ident.AccountID]bool{}
	for _, b := range r.ActiveBoxes() {
		if seen[b.KeeperID] || !r.CanSignRemoval(b.KeeperKey, lost.ID) {
			continue
		}
		seen[b.KeeperID] = true
		if slices.ContainsFunc(signed.Sigs, func(s roster.Signature) bool { return s.SignerKey.Equal(b.KeeperKey) }) {
			petition.SignedBy = append(petition.SignedBy, names[b.KeeperID])
		} else {
			petition.PendingSigners = append(petition.PendingSigners, status.User{ID: b.KeeperID, Name: names[b.KeeperID]})
		}
	}
	return petition, true
}

// memberLogins returns the login names of the owner and the members of a space.
func memberLogins(v circlestate.View, s circlestate.Space) (logins []string) {
	for _, m := range append([]circlestate.SpaceMember{{Account: s.OwnerID}}, s.Members...) {
		if a, ok := v.Account(m.Account); ok && !a.IsRemoved && s.DeletedAt == 0 {
			logins = append(logins, a.LoginName)
		}
	}
	return logins
}

// storageRefusalsFingerprint returns a string that changes whenever a keeper changes whose files a box
// refuses to store, or when a notice that tells such a user about the removal is issued or read.
func storageRefusalsFingerprint(v circlestate.View) (sum string) {
	for _, b := range v.Roster().ActiveBoxes() {
		s := v.BoxSettings(b.ID)
		for _, who := range s.RefusedAccounts {
			sum += fmt.Sprint(" ", b.ID.Short(), who, s.EvictionNotices[who].IssuedOrReadAtIndex)
		}
	}
	return sum
}

// outdatedBoxIDs returns the boxes whose software is too old for the newest data format version
// (format level) that another box of the circle supports. They keep the circle from using that
// format.
func outdatedBoxIDs(v circlestate.View) (boxes []ident.BoxID) {
	var newest uint64
	for _, b := range v.Roster().ActiveBoxes() {
		newest = max(newest, v.BoxSettings(b.ID).SupportedLevel)
	}
	for _, b := range v.BoxesBelowLevel(newest) {
		boxes = append(boxes, b.ID)
	}
	return boxes
}

// housesKeepingSpaceAfterSplit returns the sorted names of the houses that kept a space after a circle split. It
// returns nil for a space of this circle.
func housesKeepingSpaceAfterSplit(v circlestate.View, space ident.ShardID) (houses []string) {
	for _, b := range v.SpaceHoldersOnOtherSide(space) {
		h, _ := v.Roster().House(b.House)
		houses = append(houses, h.Name)
	}
	slices.SortFunc(houses, collation.Compare)
	return slices.Compact(houses)
}
