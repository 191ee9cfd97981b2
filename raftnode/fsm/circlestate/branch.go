package circlestate

import (
	"fmt"
	"reflect"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// maxLoginLen is the length of a login name in bytes.
const maxLoginLen = 32

// BranchCommands returns the commands that bring what one side of a circle that parted, mine,
// knows of people and spaces to the other, theirs, as far as the circle is to have it:
// accounts and spaces that were made, with another name where it is taken; accounts and
// device passwords that were ended; passwords that were changed more often here. Box is
// the one that brings it, whose settings come along. Where mine went on by itself, by a takeover or because it
// alone decided all the time (alone), what it lacks was ended there; otherwise it may only not have heard of it.
// The Replicas of spaces are the caller's to fill in. Invites, petitions, sealed values and the diary stay behind; boxes
// that were admitted after a takeover must be invited again. Members, owners, sites, links and ends come where both sides
// have level 2. Some commands wait for others: the caller asks again until nothing is left.
func BranchCommands(source, target View, box ident.BoxID, autonomous bool) []Command {
	if _, wasMerged := target.FindCompletedMerge(source.Roster().Circle(), box); wasMerged {
		return (&branchDiff{source: source, target: target, box: box}).commandsAfterCircleMerge()
	}
	sourceTakeoverAt, sourceTookOver := takeoverTime(source, target)
	targetTakeoverAt, targetTookOver := takeoverTime(target, source)
	b := &branchDiff{source: source, target: target, box: box, divergedAt: min(sourceTakeoverAt, targetTakeoverAt), autonomous: autonomous || sourceTookOver}
	if f, forked := findForkPoint(source, target); forked && !sourceTookOver && !targetTookOver {
		b.fork, b.autonomous = &f, true
	}
	supportsSharing := min(source.Level(), target.Level()) >= 2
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
	if supportsSharing {
		b.deferAccountRemovals()
	}
	if b.autonomous {
		b.mergeBoxSettings(box)
	}
	if b.fork != nil && len(b.commands) == 0 { // a box comes after its keeper, and before its replicas
		b.mergeRosterChange()
	}
	if b.fork != nil && len(b.commands) == 0 {
		b.mergeReplicaIDs()
	}
	return b.commands
}

// branchDiff is one comparison.
type branchDiff struct {
	source, target View
	box            ident.BoxID
	fork           *forkPoint // nil unless they parted within an era
	divergedAt     int64      // when they parted, Unix milliseconds
	autonomous     bool       // mine went on by itself
	commands       []Command
}

func (b *branchDiff) add(c Command) { b.commands = append(b.commands, c) }

// deferAccountRemovals has accounts removed only when their heirs are home.
func (b *branchDiff) deferAccountRemovals() {
	rest := slices.DeleteFunc(slices.Clone(b.commands), func(c Command) bool { return c.RemoveAccount != nil })
	if len(rest) > 0 {
		b.commands = rest
	}
}

// targetLacksSpace reports whether theirs has never had a space.
func (b *branchDiff) targetLacksSpace(id ident.ShardID) bool {
	return !b.target.has(spaceKey(id)) && !b.target.IsSpacePurged(id)
}

// level1SpaceSpec is a space without all that level 1 does not read.
func level1SpaceSpec(s Space) *SpaceSpec {
	s.Members, s.DeletedAt, s.Site, s.IsSharedFolder = nil, 0, nil, false
	return &SpaceSpec{Space: s}
}

// takeoverTime is when a side went on alone, by the clock of whoever said so; late in the future if it never did.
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
	case !known && !a.Removed:
		b.mergeNewAccount(a)
	case !known || t.Removed:
	case a.Removed:
		if _, isKeeper := b.target.Roster().KeeperKey(a.ID); !isKeeper {
			b.add(Command{RemoveAccount: &RemoveAccount{ID: a.ID, IfVersion: t.Version}})
		}
	default:
		b.mergePassword(a, t)
		b.mergeAppPasswords(a, t)
	}
}

func (b *branchDiff) mergeNewAccount(a Account) {
	put := &PutAccount{Account: a}
	put.Account.Name = b.uniqueName(a.Name, func(name string) bool { _, taken := b.target.AccountByName(name); return taken })
	if s, ok := b.source.Space(a.Space); ok && s.Owner == a.ID && b.targetLacksSpace(s.ID) {
		put.Space = level1SpaceSpec(s)
		put.Space.Space.Name = b.uniqueSpaceName(put.Account.Name)
	} else {
		put.Account.Space = 0
	}
	b.add(Command{PutAccount: put})
}

// mergePassword brings a password that was changed on the branch, if it was changed more
// often there. A key that the roster knows a keeper by stays.
func (b *branchDiff) mergePassword(a, t Account) {
	if a.SessionEpoch <= t.SessionEpoch {
		return
	}
	next := t
	next.Password, next.SessionEpoch, next.FullName = a.Password, a.SessionEpoch, a.FullName
	next.SealedKey = nil // the other password opens it
	if _, isKeeper := b.target.Roster().KeeperKey(a.ID); !isKeeper || a.KeeperKey.Equal(t.KeeperKey) {
		next.KeeperKey, next.SealedKey = a.KeeperKey, a.SealedKey
	}
	b.add(Command{PutAccount: &PutAccount{Account: next, IfVersion: t.Version}})
}

func (b *branchDiff) mergeAppPasswords(a, t Account) {
	createdAfter, removedUntil := b.appPasswordCutoffs(a, t)
	for _, d := range a.AppPasswords {
		if t.appPasswordIndex(d.ID) < 0 && d.Created > createdAfter {
			b.add(Command{AddAppPassword: &AddAppPassword{Account: a.ID, AppPassword: d}})
		}
	}
	for _, d := range t.AppPasswords {
		if a.appPasswordIndex(d.ID) < 0 && d.Created <= removedUntil {
			b.add(Command{RemoveAppPassword: &RemoveAppPassword{Account: a.ID, AppPasswordID: d.ID}})
		}
	}
}

// mergeNewSpace brings a space; an account's own comes with the account. Where its owner was removed,
// what they wrote stays, as ever: it is their heir's, else the keeper's whose box brings it.
func (b *branchDiff) mergeNewSpace(s Space, box ident.BoxID) {
	if !b.targetLacksSpace(s.ID) {
		return
	}
	sourceOwner, _ := b.source.Account(s.Owner)
	targetOwner, known := b.target.Account(s.Owner)
	switch {
	case !known && !sourceOwner.Removed:
		return // the account comes first
	case !known, targetOwner.Removed:
		by, _ := b.target.Roster().Box(box)
		s.Owner = by.Keeper
		s.Members = slices.DeleteFunc(s.Members, func(m Member) bool { a, _ := b.target.Account(m.Account); return a.Removed })
		if heir, ok := s.Heir(); ok {
			if s.Owner = heir; !b.target.isActiveAccount(heir) {
				return // that account comes first
			}
		}
	}
	s.Name = b.uniqueSpaceName(s.Name)
	spec := level1SpaceSpec(s) // the rest follows with its trails
	spec.Space.IsSharedFolder = s.IsSharedFolder && b.target.Level() >= 2
	b.add(Command{CreateSpace: spec})
}

func (b *branchDiff) mergeBoxSettings(box ident.BoxID) {
	m, t := b.source.BoxSettings(box), b.target.BoxSettings(box)
	m.SupportedLevel, m.Retiring = t.SupportedLevel, t.Retiring
	if min(b.source.Level(), b.target.Level()) < 2 {
		m.EvictionNotices, m.AccountQuotas, m.HiddenSites, m.QuotaConfirmed = t.EvictionNotices, t.AccountQuotas, t.HiddenSites, t.QuotaConfirmed
	}
	t.EvictionNotices = m.EvictionNotices // dates that the circle knows stay, whatever is brought
	if !reflect.DeepEqual(m, t) {
		b.add(Command{SetBoxSettings: &SetBoxSettings{Settings: m}})
	}
}

func (b *branchDiff) uniqueSpaceName(name string) string {
	return b.uniqueName(name, func(name string) bool { _, taken := b.target.SpaceByName(name); return taken })
}

// uniqueName is a name, or one with a number behind it that nothing has.
func (b *branchDiff) uniqueName(name string, taken func(string) bool) string {
	candidate := name
	for i := 2; taken(candidate); i++ {
		suffix := fmt.Sprint("-", i)
		candidate = name[:min(len(name), maxLoginLen-len(suffix))] + suffix
	}
	return candidate
}
