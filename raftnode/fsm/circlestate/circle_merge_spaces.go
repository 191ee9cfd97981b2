package circlestate

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/placement"
)

// replicaIDGap is added to a space's next replica ID when a circle merge brings in a space that
// this circle had before. The IDs of its earlier replicas may have been forgotten, and the gap
// keeps them from being reused. It is larger than the random increment that is added to the replica
// IDs whenever the space's Raft group restarts from one surviving replica.
const replicaIDGap = 1 << 48

// mergeSpaces merges the spaces of the joining circle into this circle. Personal spaces come first,
// because each must be named after its owner's login name, which another space could otherwise
// take.
func (t *circleMergeTxn) mergeSpaces() ResultCode {
	for _, isPersonal := range []bool{true, false} {
		for _, s := range t.bundle.Spaces {
			owner, known := t.Account(s.Space.OwnerID)
			if !known {
				return Invalid
			}
			if isPersonal == (owner.PersonalSpace == s.Space.ID && !owner.IsRemoved) {
				t.mergeSpace(s, owner, isPersonal)
			}
		}
	}
	for _, id := range t.bundle.PurgedSpaces {
		if t.has(spaceKey(id)) {
			t.completedMerge.CommonSpaces = append(t.completedMerge.CommonSpaces, id) // the joining circle purged the space, but one of its boxes that was offline may still hold it
		} else {
			t.put(purgedSpaceKey(id), id)
		}
	}
	t.flush()
	return Done
}

func (t *circleMergeTxn) mergeSpace(d MergeBundleSpace, owner Account, isPersonal bool) {
	s, known := t.Space(d.Space.ID)
	unchanged := encode(s)
	switch {
	case known:
		s = t.combineSpaces(s, d.Space)
	case t.isThreeWay:
		s = t.adoptHistories(t.prepareNewSpace(d.Space, isPersonal), isPersonal)
	default:
		s = t.prepareNewSpace(d.Space, isPersonal)
	}
	if isPersonal && t.addedAccounts[s.OwnerID] && s.OwnerID == owner.ID && s.Name != owner.LoginName {
		if known {
			t.delete(spaceNameKey(s.Name))
		}
		s.Name = owner.LoginName
	}
	if !t.isThreeWay || !bytes.Equal(encode(s), unchanged) { // guessByIndex needs the old ModifiedAtIndex
		t.putSpace(s)
	}
	t.putRaw(spaceNameKey(s.Name), binary.BigEndian.AppendUint64(nil, uint64(s.ID)))
	t.mergePlacement(s.ID, d.Placement)
	if t.flush(); t.isThreeWay && known {
		t.forgetLinksDroppedBySplit(d.ShareLinks)
	} else {
		t.mergeLinks(s.ID, d.ShareLinks)
	}
	if !known {
		t.adoptShares(s, d.Shares)
	}
	t.flush()
}

func (t *circleMergeTxn) isSpaceNameTaken(name string, except ident.ShardID) bool {
	s, taken := t.SpaceByName(name)
	return taken && s.ID != except
}

// prepareNewSpace adjusts a space that only the joining circle has so that it can be stored in this
// circle. It makes the name unique, and drops members without an active account and domains that
// are taken.
func (t *circleMergeTxn) prepareNewSpace(s Space, isPersonal bool) Space {
	t.meta.SpaceCount++
	staysRemoved := t.isThreeWay && !t.isActiveAccount(s.OwnerID)
	if !isPersonal && !staysRemoved && slices.ContainsFunc(t.bundle.Accounts, func(a Account) bool { return a.PersonalSpace == s.ID && !a.IsRemoved }) {
		s.Name, s.Title, s.IsSharedFolder = AlbumSpaceName(s.ID), cmp.Or(s.Title, s.Name), true // the owner already has another personal space in this circle, so this one becomes a shared folder
	}
	name := t.uniqueName(s.Name, func(name string) bool { return t.has(spaceNameKey(name)) })
	if name != s.Name && !isPersonal && t.bundle.FormatLevel >= ThreeWayMergeMinFormatLevel {
		t.renamedSpaces = append(t.renamedSpaces, RenamedSpace{s.ID, name})
		s.FormerName = s.formerNameAfterRenaming(name)
		t.logEvent(*FileEvent{Kind: RenamedInMerge, OwnerID: s.OwnerID, FileNames: []string{s.Name + " → " + name}}.ToEvent())
	}
	s.Name = name
	s.Members = slices.DeleteFunc(slices.Clone(s.Members), func(m SpaceMember) bool { return !t.isActiveAccount(m.Account) })
	if s.Site != nil {
		site := Site{SiteAudience: s.Site.SiteAudience, Service: s.Site.Service}
		for _, domain := range s.Site.Domains {
			if !t.isDomainTaken(domain, s.ID) {
				site.Domains = append(site.Domains, domain)
				t.put(domainKey(domain), s.ID)
			}
		}
		s.Site = &site
	}
	return s
}

// combineSpaces merges this circle's record s of a space with the joining circle's record incoming.
// From format level 4 on it leaves most of that to mergeCommonRecords. At lower levels, the space is
// soft-deleted only if it is so in both, and members from the joining circle are added, except for
// users who were in this circle all along and were removed from the space here.
func (t *circleMergeTxn) combineSpaces(s, incoming Space) Space {
	if t.isThreeWay && t.IsPersonalSpace(s) && !t.isActiveAccount(s.OwnerID) {
		return s
	}
	if t.isThreeWay && !t.IsPersonalSpace(s) {
		return t.restoreMembers(s, incoming)
	}
	if s.DeletedAt != 0 && incoming.DeletedAt == 0 {
		s.DeletedAt = 0
		t.recordChange(softDeleteHistoryKey(s.ID), nil)
	}
	if t.IsPersonalSpace(s) {
		return s
	}
	if s.Bucket != nil && !s.IsService() && incoming.IsProtectedBucket() {
		s.Bucket = new(s.Bucket.with(BucketProtection, *incoming.Bucket)) // a bucket stays protected if either circle protects it
	}
	if !t.isActiveAccount(s.OwnerID) && t.isActiveAccount(incoming.OwnerID) {
		s.OwnerID = incoming.OwnerID
		s.setMember(s.OwnerID, PermissionNone)
	}
	for _, m := range incoming.withOwner() {
		key := memberHistoryKey(s.ID, m.Account)
		if t.isActiveAccount(m.Account) && s.PermissionOf(m.Account) == PermissionNone && len(s.Members) < MaxMembers && (t.addedAccounts[m.Account] || !t.has(key)) {
			s.putMember(m)
			t.recordChange(key, nil)
		}
	}
	return s
}

// mergePlacement stores the placement of a merged space, so that its Raft group continues on the
// boxes where it runs. If both circles run a group for the space, this circle's group continues.
func (t *circleMergeTxn) mergePlacement(id ident.ShardID, incoming Placement) {
	p, known := t.Placement(id)
	isInThisCircle := func(r placement.Replica) bool { return t.rosterBefore.IsActive(r.Box) }
	next := max(p.NextReplicaID, incoming.NextReplicaID, 1)
	if slices.ContainsFunc(p.Replicas, isInThisCircle) {
		t.completedMerge.CommonSpaces, t.completedMerge.ReplicaIDFloors[id] = append(t.completedMerge.CommonSpaces, id), next
		p.Replicas = slices.DeleteFunc(p.Replicas, func(r placement.Replica) bool { return slices.Contains(t.completedMerge.JoinedBoxes, r.Box) })
	} else {
		p = incoming
		p.Replicas = slices.DeleteFunc(slices.Clone(p.Replicas), isInThisCircle)
		if known || t.IsSpacePurged(id) {
			next += replicaIDGap
		}
	}
	if len(p.Replicas) > 0 && !slices.ContainsFunc(p.Replicas, func(r placement.Replica) bool { return r.Role == placement.Voter }) {
		p.Replicas[0].Role = placement.Voter
	}
	p.NextReplicaID = next
	t.delete(purgedSpaceKey(id))
	t.putPlacement(id, p)
}

// mergeLinks adds the joining circle's share links for space id during a circle merge. It skips
// links that this circle has or has deleted. Visitors can then open the added links at this
// circle's address.
func (t *circleMergeTxn) mergeLinks(id ident.ShardID, links []ShareLink) {
	freeSlots := MaxLinksPerSpace - t.countKeys(numberKey(tableShareLinks, uint64(id)))
	for _, l := range links {
		if freeSlots == 0 || l.Space != id || t.has(linkHashKey(l.KeyHash)) || !t.isThreeWay && t.has(linkHistoryKey(id, l.KeyHash)) {
			continue
		}
		l.ModifiedAtIndex = t.logIndex
		t.put(linkKey(id, l.KeyHash), l)
		t.put(linkHashKey(l.KeyHash), id)
		t.recordChange(linkHistoryKey(id, l.KeyHash), nil)
		freeSlots--
	}
}
