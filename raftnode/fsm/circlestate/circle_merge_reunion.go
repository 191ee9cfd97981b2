package circlestate

import (
	"bytes"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/storage/kv"
)

// In a reunion, the two sides of a circle split merge again. From format level 4 on, MergeCircle
// merges the records that both sides have by the rules of [BranchMergeCommands], in the same step in
// which it admits the boxes. Those rules are therefore part of the format.

// maxReunionRounds limits how often one MergeCircle command compares the two sides. A record needs
// fewer rounds. The limit only ends the comparison if a command is rejected every time.
const maxReunionRounds = 12

// discardedPasswordMinFormatLevel is the format level from which no session of a password stays valid
// that a reunion discards or the review of a theft revokes.
const discardedPasswordMinFormatLevel = 5

// view returns the records of the bundle as a circle state without a roster.
func (mb MergeBundle) view() View {
	rows := kv.NewLayer(kv.EmptyReader{})
	rows.Put(metaKey(), encode(stateMeta{FormatLevel: mb.FormatLevel}))
	for _, a := range mb.Accounts {
		rows.Put(accountKey(a.ID), encode(a))
	}
	for _, s := range mb.Spaces {
		rows.Put(spaceKey(s.Space.ID), encode(s.Space))
		for _, l := range s.ShareLinks {
			rows.Put(linkKey(s.Space.ID, l.KeyHash), encode(l))
		}
		for _, share := range s.Shares {
			rows.Put(shareKey(share.ID()), encode(share))
		}
	}
	for _, id := range mb.PurgedSpaces {
		rows.Put(purgedSpaceKey(id), encode(id))
	}
	for _, h := range mb.Histories {
		rows.Put(h.Key, encode(h.History.ChangeIDs))
	}
	for _, name := range mb.UserValueNames {
		rows.Put(sealedValueKey(name), encode(SealedValue{}))
	}
	for _, id := range mb.StayingUsers {
		rows.Put(sideChoiceKey(id), encode(SideChoice{Account: id, ChosenSide: StayOnThisSide}))
	}
	return new(StateMachine).View(rows)
}

// addHistories adds what a three-way merge needs to know about the circle's past.
func (mb *MergeBundle) addHistories(v View) {
	for key, h := range scanTable[ChangeHistory](v, tableChangeHistories) {
		mb.Histories = append(mb.Histories, MergedHistory{append([]byte{tableChangeHistories}, key...), BranchHistory{ChangeIDs: h}})
	}
	mb.UserValueNames = v.SealedValueNames(userValuesPrefix)
	for _, c := range v.SideChoices() {
		if c.ChosenSide == StayOnThisSide {
			mb.StayingUsers = append(mb.StayingUsers, c.Account)
		}
	}
}

// survivesRemoval reports whether a user whom one side of a split has removed stays in the merged
// circle. That is so for a keeper and for a user who chose the other side. The side that such a
// user leaves purges the personal space without a soft deletion, which no other removal does.
func (t *circleMergeTxn) survivesRemoval(a Account, removing, other View) bool {
	choice, _ := other.SideChoice(a.ID)
	hasLeft := removing.IsSpacePurged(a.PersonalSpace) && !removing.has(softDeleteHistoryKey(a.PersonalSpace))
	return t.isKeeper(a.ID) || hasLeft || choice.ChosenSide == StayOnThisSide
}

// adoptKeeperKey gives the keeper of a joining box the key by which the roster knows them, with
// its password. The account is a in the joining circle and old in this one.
func (t *circleMergeTxn) adoptKeeperKey(a, old Account) {
	key, isKeeper := t.roster.KeeperKey(a.ID)
	if !isKeeper || key.Equal(old.KeeperKey) {
		return
	}
	if t.FormatLevel() >= discardedPasswordMinFormatLevel {
		old.SessionEpoch++ // ends the sessions of the password that is given up
	}
	old.PasswordRecord = a.PasswordRecord
	old.KeeperKey = a.KeeperKey
	old.SealedKeeperKey = a.SealedKeeperKey
	old.SessionEpoch = max(a.SessionEpoch, old.SessionEpoch)
	t.putAccount(old)
}

// restoreMembers gives the users who return to this circle their places in the space s again. Their
// removal from the circle has left no trace in the histories of the space.
func (t *circleMergeTxn) restoreMembers(s, incoming Space) Space {
	for _, m := range incoming.withOwner() {
		key := memberHistoryKey(s.ID, m.Account)
		if t.addedAccounts[m.Account] && s.PermissionOf(m.Account) == PermissionNone && len(s.Members) < MaxMembers && t.joining.changeHistory(key).hasSeen(t.changeHistory(key)) {
			s.putMember(m)
		}
	}
	return s
}

// adoptHistories stores the histories of a space that this circle lacks. If a user has deleted and
// purged the space here, it arrives soft-deleted, so that its content can still be rescued.
func (t *circleMergeTxn) adoptHistories(s Space, isPersonal bool) Space {
	deletion := softDeleteHistoryKey(s.ID)
	staysDeleted := !isPersonal && t.IsSpacePurged(s.ID) && !t.joining.changeHistory(deletion).hasSeen(t.changeHistory(deletion))
	for key, value := range t.joining.r.Scan(numberKey(tableChangeHistories, uint64(s.ID)), nil) {
		t.putRaw(bytes.Clone(key), bytes.Clone(value))
	}
	if staysDeleted && s.DeletedAt == 0 {
		s.DeletedAt = max(t.cmd.Time, 1)
		t.appendChange(deletion, slices.Concat(t.changeHistory(deletion), t.joining.changeHistory(deletion)))
		t.logEvent(*FileEvent{Kind: DeletedInMerge, OwnerID: s.OwnerID, FileNames: []string{s.displayName()}}.ToEvent())
	}
	return s
}

// forgetLinksDroppedBySplit makes the links that this circle dropped when it left the joining
// circle count as new ones, because no user has deleted them.
func (t *circleMergeTxn) forgetLinksDroppedBySplit(links []ShareLink) {
	for _, l := range links {
		if key := linkHistoryKey(l.Space, l.KeyHash); t.changeHistory(key).lastChangeID() == splitChangeID() {
			t.delete(key)
		}
	}
}

// mergeCommonRecords merges the accounts and spaces that both circles had.
func (t *circleMergeTxn) mergeCommonRecords() ResultCode {
	if !t.isThreeWay {
		return Done
	}
	t.put(metaKey(), t.meta) // the comparison must see the roster with the joined boxes
	t.flush()
	for range maxReunionRounds {
		commands := t.reunionCommands()
		for _, c := range commands {
			// mutant: keep the inviting circle's settings in a reunion
			t.applyNested(c)
		}
		if len(commands) == 0 {
			break
		}
	}
	for _, a := range t.bundle.Accounts {
		t.finishAccount(a)
	}
	t.flush()
	return Done
}

func (t *circleMergeTxn) reunionCommands() []Command {
	b := &branchDiff{source: t.joining, target: t.View, stage: duringReunion, divergedAt: t.splitTime() - 1, isSourceAutonomous: true}
	for _, s := range t.Spaces() {
		if t.before.has(spaceKey(s.ID)) || !t.isActiveAccount(s.OwnerID) {
			b.mergeSharing(s)
		}
	}
	for _, a := range t.bundle.Accounts {
		if t.before.isActiveAccount(a.ID) && !(a.IsRemoved && t.survivesRemoval(a, t.joining, t.before)) {
			b.mergeAccount(a)
		}
	}
	b.deferAccountRemovals()
	return b.commands
}

// applyNested applies c as part of the MergeCircle command. A rejected command changes nothing.
func (t *circleMergeTxn) applyNested(c Command) {
	meta := t.meta
	if act, err := c.payload(); err != nil || act.check() != nil || t.applyWithHistories(&c, act) != Done {
		t.writes, t.meta = nil, meta
	}
	t.flush()
}

// finishAccount carries over the pending key that belongs to the password that an account has got.
// It also records that the arriving access keys are newer than this circle's thefts and splits.
func (t *circleMergeTxn) finishAccount(a Account) {
	old, _ := t.before.Account(a.ID)
	now, _ := t.Account(a.ID)
	if len(now.PasswordRecord) > 0 && bytes.Equal(now.PasswordRecord, a.PasswordRecord) {
		t.copyPendingKeeperKey(a.ID)
	}
	for _, p := range now.AppPasswords {
		if p.AccessKey != nil && old.appPasswordIndex(p.ID) < 0 {
			t.recordOriginAt(CredentialRef{CredAppPassword, a.ID, []byte(p.ID)}, ident.BoxID(""))
		}
	}
}
