package circlestate

import (
	"fmt"
	"reflect"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// maxLoginLen is the maximum length of a login name, in bytes.
const maxLoginLen = 32

// BranchMergeCommands returns the commands that merge the users and spaces of a diverged circle
// state (source) back into the state that continues (target). Some commands depend on others, so
// the caller must apply the result and call again until nothing is left. The caller must also fill
// in the Replicas of new spaces.
//
// A change that only one side made takes effect, and so does a deletion. If both sides changed a
// setting, the stricter value wins and an event tells the owner. The commands carry over:
//
//   - new accounts and spaces, under a different name if the name is taken
//   - the removal of accounts, and their names, passwords, credentials and sealed values
//   - invites, the mail server, and the settings of box, which is the box that performs the merge
//   - titles, members, owners, sites, share links and soft deletions, from format level 2 on
//   - buckets, services, access keys and runner tokens, from format level 3 on
//
// If source kept committing changes on its own, anything that it lacks was removed there. That is
// the case after a takeover, in which a minority of the boxes declared that it continues without
// the others, or if source had a quorum of its own all along, which the caller indicates with
// autonomous. Otherwise source may simply not have heard of what it lacks.
//
// Roster changes that await signatures (petitions), other sealed values and the event log are not
// merged. Boxes that were admitted after a takeover must be invited again.
func BranchMergeCommands(source, target View, box ident.BoxID, autonomous bool) []Command {
	if _, wasMerged := target.FindCompletedMerge(source.Roster().Circle(), box); wasMerged {
		return (&branchDiff{source: source, target: target, mergingBox: box, stage: afterReunion}).commandsAfterCircleMerge()
	}
	sourceTakeoverAt, sourceTookOver := takeoverTime(source, target)
	targetTakeoverAt, targetTookOver := takeoverTime(target, source)
	b := &branchDiff{source: source, target: target, mergingBox: box, divergedAt: min(sourceTakeoverAt, targetTakeoverAt), isSourceAutonomous: autonomous || sourceTookOver}
	f, forked := findForkPoint(source, target)
	if b.commonIndex = f.lastCommonIndex; forked && !sourceTookOver && !targetTookOver {
		b.forkPoint, b.isSourceAutonomous = &f, true
	}
	supportsSharing := min(source.FormatLevel(), target.FormatLevel()) >= 2
	if supportsSharing {
		for _, s := range target.Spaces() {
			b.mergeSharing(s)
		}
	}
	for _, a := range source.Accounts() {
		b.mergeAccount(a)
	}
	for _, s := range source.Spaces() {
		b.mergeNewSpace(s, box)
	}
	b.mergeInvites()
	b.mergeSealedValues(mailValuesPrefix, Account{})
	if supportsSharing {
		b.deferAccountRemovals()
	}
	if b.isSourceAutonomous {
		b.mergeBoxSettings(box)
	}
	if b.forkPoint != nil && len(b.commands) == 0 { // a box needs its keeper's account, so merge boxes only when no other commands are left; replicas follow after the boxes
		b.mergeRosterChange()
	}
	if b.forkPoint != nil && len(b.commands) == 0 {
		b.mergeReplicaIDs()
	}
	return b.commands
}

// branchDiff holds the working data of one comparison between a diverged circle state (source) and
// the circle state into which its changes are merged (target).
type branchDiff struct {
	source, target     View
	mergingBox         ident.BoxID
	stage              mergeStage
	commonIndex        uint64     // log index of the last command that both sides applied; zero if unknown
	forkPoint          *forkPoint // where the two histories split; nil unless they diverged without either side forcing a Raft restart (a takeover)
	divergedAt         int64      // Unix milliseconds
	isSourceAutonomous bool       // the diverged side kept committing changes without the other side's boxes
	commands           []Command
}

// mergeStage says on which occasion two circle states are compared.
type mergeStage uint8

const (
	branchMerge   mergeStage = iota // a box has returned, or both sides took over
	duringReunion                   // MergeCircle is being applied; the source is its bundle
	afterReunion                    // the source is the old state of a box whose circle has merged
)

func (b *branchDiff) addCommand(c Command) { b.commands = append(b.commands, c) }

// deferAccountRemovals postpones the removal of accounts until no other commands are left. The
// spaces of a removed account can pass to one of their members, so the members must be merged
// first.
func (b *branchDiff) deferAccountRemovals() {
	rest := slices.DeleteFunc(slices.Clone(b.commands), func(c Command) bool { return c.RemoveAccount != nil })
	if len(rest) > 0 {
		b.commands = rest
	}
}

// targetLacksSpace reports whether the circle state that is being merged into has never had the
// space.
func (b *branchDiff) targetLacksSpace(id ident.ShardID) bool {
	return !b.target.has(spaceKey(id)) && !b.target.IsSpacePurged(id)
}

// level1SpaceSpec returns a SpaceSpec for s without the fields that boxes at format level 1 cannot
// decode.
func level1SpaceSpec(s Space) *SpaceSpec {
	s.Members, s.DeletedAt, s.Site, s.IsSharedFolder, s.Selection, s.Bucket, s.FormerName = nil, 0, nil, false, nil, nil, ""
	return &SpaceSpec{Space: s}
}

// takeoverTime returns the time at which the boxes of one circle state (side) declared that they
// continue without the boxes of another (other). They do so by restarting the circle's Raft group
// without those boxes, or by founding a separate circle. The time is from the clock of the box that
// made the declaration. If there was none, takeoverTime returns a time far in the future and false.
func takeoverTime(side, other View) (at int64, ok bool) {
	for _, c := range side.RosterChanges(uint64(roster.CommonPrefixLen(side.Roster(), other.Roster())), 1) {
		if body, err := c.BreakawayBody(); err == nil {
			return body.Time, true
		}
		if body, err := c.TakeoverBody(); err == nil {
			return body.Time, true
		}
	}
	return 1 << 62, false
}

func (b *branchDiff) mergeAccount(a Account) {
	t, known := b.target.Account(a.ID)
	switch {
	case !known && !a.IsRemoved:
		b.mergeNewAccount(a)
	case !known || t.IsRemoved:
	case a.IsRemoved:
		if _, isKeeper := b.target.Roster().KeeperKey(a.ID); !isKeeper {
			b.addCommand(Command{RemoveAccount: &RemoveAccount{ID: a.ID, IfVersion: t.ModifiedAtIndex}})
		}
	default:
		b.mergeActiveAccount(a, t)
	}
}

func (b *branchDiff) mergeNewAccount(a Account) {
	a.AppPasswords = nil // a later call merges those that the target's format level allows
	a.PasswordOnlyAtHome = a.PasswordOnlyAtHome && b.target.FormatLevel() >= PasswordOnlyAtHomeMinFormatLevel
	put := &PutAccount{Account: a}
	put.Account.LoginName = b.uniqueName(a.LoginName, func(name string) bool { _, taken := b.target.AccountByName(name); return taken })
	if s, ok := b.source.Space(a.PersonalSpace); ok && s.OwnerID == a.ID && b.targetLacksSpace(s.ID) {
		put.Space = level1SpaceSpec(s)
		put.Space.Space.Name = b.uniqueSpaceName(put.Account.LoginName)
	} else {
		put.Account.PersonalSpace = 0
	}
	b.addCommand(Command{PutAccount: put})
}

// mergeNewSpace adds the space s of the diverged circle state to the target, if the target lacks
// it. A personal space is merged with its account instead. If the owner's account was removed, the
// space passes to the member that [Space.NextOwner] names, or else to the keeper of the merging box, so
// that its content is kept.
func (b *branchDiff) mergeNewSpace(s Space, box ident.BoxID) {
	if !b.targetLacksSpace(s.ID) || b.target.bucketNeedsUpgrade(s) {
		return
	}
	sourceOwner, _ := b.source.Account(s.OwnerID)
	targetOwner, known := b.target.Account(s.OwnerID)
	switch {
	case !known && !sourceOwner.IsRemoved:
		return // the owner's account must be merged first; a later call merges the space
	case !known, targetOwner.IsRemoved:
		by, _ := b.target.Roster().Box(box)
		s.OwnerID = by.KeeperID
		s.Members = slices.DeleteFunc(s.Members, func(m SpaceMember) bool { a, _ := b.target.Account(m.Account); return a.IsRemoved })
		if heir, ok := s.NextOwner(); ok {
			if s.OwnerID = heir; !b.target.isActiveAccount(heir) {
				return // the new owner's account must be merged first; a later call merges the space
			}
		}
	}
	spec := level1SpaceSpec(s) // create the space without its sharing settings; a later call of BranchMergeCommands merges them
	if spec.Space.Name = b.uniqueSpaceName(s.Name); b.target.FormatLevel() >= ThreeWayMergeMinFormatLevel {
		spec.Space.FormerName = s.formerNameAfterRenaming(spec.Space.Name)
	}
	if spec.Space.Bucket = s.Bucket; s.Bucket != nil && b.target.FormatLevel() < BucketWebMinFormatLevel {
		spec.Space.Bucket = &Bucket{IsProtected: s.Bucket.IsProtected}
	}
	spec.Space.IsSharedFolder = s.IsSharedFolder && b.target.FormatLevel() >= 2
	if b.target.FormatLevel() >= SelectionMinFormatLevel {
		spec.Space.Selection = s.Selection
	}
	b.addCommand(Command{CreateSpace: spec})
	b.notifyIf(spec.Space.Name != s.Name && (s.Bucket != nil || s.Site != nil), RenamedInMerge, s.OwnerID, s.Name+" → "+spec.Space.Name)
}

func (b *branchDiff) mergeBoxSettings(box ident.BoxID) {
	m, t := b.source.BoxSettings(box), b.target.BoxSettings(box)
	m.SupportedLevel, m.IsRetiring = t.SupportedLevel, t.IsRetiring
	if min(b.source.FormatLevel(), b.target.FormatLevel()) < 2 {
		m.EvictionNotices, m.AccountQuotas, m.HiddenSites, m.IsQuotaConfirmed = t.EvictionNotices, t.AccountQuotas, t.HiddenSites, t.IsQuotaConfirmed
	}
	if min(b.source.FormatLevel(), b.target.FormatLevel()) < TrafficCapMinFormatLevel {
		m.TrafficCap = t.TrafficCap
	}
	t.TrafficCap.Hold = m.TrafficCap.Hold // the box publishes its hold itself
	t.EvictionNotices = m.EvictionNotices // eviction notices are never merged, so exclude them from the comparison
	if !reflect.DeepEqual(m, t) {
		b.addCommand(Command{SetBoxSettings: &SetBoxSettings{Settings: m}})
	}
}

func (b *branchDiff) uniqueSpaceName(name string) string {
	return b.uniqueName(name, func(name string) bool { _, taken := b.target.SpaceByName(name); return taken })
}

// uniqueName returns name if it is not taken, and otherwise name with the first numeric suffix that
// makes it unique.
func (b *branchDiff) uniqueName(name string, taken func(string) bool) string {
	candidate := name
	for i := 2; taken(candidate); i++ {
		suffix := fmt.Sprint("-", i)
		candidate = name[:min(len(name), maxLoginLen-len(suffix))] + suffix
	}
	return candidate
}
