package circlestate

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/storage/kv"
)

// circleMergeTxn holds the state of a MergeCircle command while it is being applied. Unlike other
// commands, it can read its own writes.
type circleMergeTxn struct {
	*txn
	rosterBefore *roster.State
	bundle       MergeBundle
	dryRun       bool // preview only; nothing is signed and nothing is stored
	// isThreeWay is set if the bundle has change histories. The view joining then shows the bundle,
	// and before shows this circle as it was before the command.
	isThreeWay      bool
	joining, before View
	renamedSpaces   []RenamedSpace

	writeLayer              *kv.Layer
	flushedWrites           []pendingWrite
	completedMerge          CompletedMerge
	joiningCircleNamesInUse map[string]bool          // account and space names that the joining circle uses
	addedAccounts           map[ident.AccountID]bool // users who were not in this circle before
}

func newCircleMergeTxn(t *txn, d MergeBundle) *circleMergeTxn {
	layer, layered := kv.NewLayer(t.r), *t
	layered.r, layered.writes = layer, nil
	w := &circleMergeTxn{
		txn: &layered, before: t.View, rosterBefore: t.roster, bundle: d, writeLayer: layer, joiningCircleNamesInUse: map[string]bool{}, addedAccounts: map[ident.AccountID]bool{},
		completedMerge: CompletedMerge{JoinedCircleID: d.JoiningCircleID, JoinedCircleName: d.JoiningCircleName, MergedAt: t.cmd.Time, ReplicaIDFloors: map[ident.ShardID]ident.ReplicaID{}},
	}
	for _, a := range d.Accounts {
		w.joiningCircleNamesInUse[a.LoginName] = true
	}
	for _, s := range d.Spaces {
		w.joiningCircleNamesInUse[s.Space.Name] = true
	}
	return w
}

// flush makes the buffered writes visible to reads.
func (t *circleMergeTxn) flush() {
	for _, x := range t.writes {
		if x.value == nil {
			t.writeLayer.Delete(x.key)
		} else {
			t.writeLayer.Put(x.key, x.value)
		}
	}
	t.flushedWrites, t.writes = append(t.flushedWrites, t.writes...), nil
}

// mergeAll merges all records of the joining circle into this circle, which may have at most
// maxUsers users afterwards.
func (t *circleMergeTxn) mergeAll(maxUsers int) ResultCode {
	if t.isThreeWay = t.bundle.FormatLevel >= ThreeWayMergeMinFormatLevel && !t.dryRun; t.isThreeWay {
		t.joining = t.bundle.view()
	}
	switch {
	case t.bundle.JoiningCircleID == t.roster.Circle():
		return AlreadyExists
	case t.FormatLevel() < max(t.bundle.FormatLevel, 2):
		return CircleLevelTooLow
	}
	for _, step := range []func() ResultCode{t.admitBoxes, t.mergeAccounts, t.mergeSpaces, t.mergeCommonRecords, t.checkConsistency} {
		if code := step(); code != Done {
			return code
		}
	}
	switch {
	case len(t.addedAccounts) > 0 && t.meta.AccountCount > uint64(min(maxUsers, MaxAccounts)):
		return TooManyUsers
	case t.meta.SpaceCount > MaxSpaces:
		return TooManySpaces
	}
	t.recordMerge()
	return Done
}

// admitBoxes admits the boxes of the joining circle. In the circle shard (the Raft group that all
// boxes share), they get replica IDs that neither circle has used. For a while some boxes still run
// the joining circle's Raft group, and Raft messages do not say which circle they belong to, so a
// reused ID would mix up the two groups.
func (t *circleMergeTxn) admitBoxes() ResultCode {
	p, _ := t.Placement(ident.CircleShard)
	p.NextReplicaID = max(p.NextReplicaID, t.bundle.NextReplicaID)
	t.putPlacement(ident.CircleShard, p)
	for _, b := range t.bundle.Boxes {
		t.flush()
		body, _ := b.RosterChange.MergeAdmitBody() // the bundle has already been validated
		if code := t.admitBox(b.RosterChange, body); code != Done {
			return code
		}
		if b.Settings.SupportedLevel < t.FormatLevel() {
			return BoxTooOld
		}
		b.Settings.UpdatingUntil = 0
		t.put(boxSettingsKey(body.JoiningBox), b.Settings)
		if code := t.addCircleShardLearner(body.JoiningBox); code != Done {
			return code
		}
		t.completedMerge.JoinedBoxes = append(t.completedMerge.JoinedBoxes, body.JoiningBox)
		t.recordOldNames(body)
	}
	t.flush()
	return Done
}

// recordOldNames records the previous names of a box and its house if either had to be renamed.
func (t *circleMergeTxn) recordOldNames(body roster.MergeAdmitBody) {
	b, _ := t.roster.Box(body.JoiningBox)
	if h, _ := t.roster.House(b.House); b.Name != body.BoxName || h.Name != body.HouseName {
		t.completedMerge.RenamedBoxOldNames = append(t.completedMerge.RenamedBoxOldNames, JoiningBoxPlan{Box: b.ID, Name: body.BoxName, HouseName: body.HouseName})
	}
}

func (t *circleMergeTxn) admitBox(c roster.Change, body roster.MergeAdmitBody) ResultCode {
	if t.dryRun {
		was, _ := t.roster.Box(body.JoiningBox)
		body.Circle, body.InviterBox, body.BoxRevision = t.roster.Circle(), t.cmd.ProposerBox, was.StatusRevision
	}
	next, err := t.roster.PreviewMergeAdmit(body)
	switch {
	case errors.Is(err, roster.ErrCircleFull):
		return TooManyBoxes
	case errors.Is(err, roster.ErrBoxStolen):
		return StolenBoxBarred
	case t.roster.IsActive(body.JoiningBox):
		return AlreadyExists
	case err != nil || body.InviterBox != t.cmd.ProposerBox:
		return RejectedByRoster
	case t.dryRun:
		t.roster = next
		return Done
	}
	return t.appendToRoster(c)
}

func (t *circleMergeTxn) mergeAccounts() ResultCode {
	for _, a := range t.bundle.Accounts {
		old, known := t.Account(a.ID)
		switch {
		case a.IsRemoved && !known:
			t.putAccount(a)
		case a.IsRemoved: // from format level 4 on, mergeCommonRecords decides; lower levels keep the account
		case t.isThreeWay && old.IsRemoved && !t.survivesRemoval(old, t.before, t.joining):
		case t.isThreeWay && known && !old.IsRemoved:
			t.adoptKeeperKey(a, old)
		case !known || old.IsRemoved:
			t.addAccount(a, old)
		default:
			t.combineAccounts(a, old)
		}
		t.delete(sideChoiceKey(a.ID)) // cancel any pending removal of the account after a split
		t.flush()
		if now, _ := t.Account(a.ID); !a.IsRemoved && now.LoginName != a.LoginName {
			t.completedMerge.RenamedLogins = append(t.completedMerge.RenamedLogins, RenamedLogin{a.ID, a.LoginName, now.LoginName})
		}
	}
	return Done
}

// addAccount adds the account a of the joining circle, whose user is new to this circle or was
// removed from it. In the latter case, old is the removed account. The new account's SessionEpoch
// is at least that of old, so that invalidated sessions stay invalid.
func (t *circleMergeTxn) addAccount(a, old Account) {
	a.LoginName = t.uniqueName(a.LoginName, func(name string) bool {
		return t.has(accountNameKey(name)) || t.isSpaceNameTaken(name, a.PersonalSpace)
	})
	a.SessionEpoch, a.Passkeys = max(a.SessionEpoch, old.SessionEpoch), nil
	t.putAccount(a)
	t.putRaw(accountNameKey(a.LoginName), []byte(a.ID))
	t.meta.AccountCount++
	t.addedAccounts[a.ID] = true
	t.copyPendingKeeperKey(a.ID)
}

func (t *circleMergeTxn) copyPendingKeeperKey(id ident.AccountID) {
	if k, ok := t.bundle.PendingKeeperKeys[id]; ok {
		t.put(pendingKeeperKeyRowKey(id), k)
	}
}

// combineAccounts combines the two accounts of a user who stayed in both circles after a split: a
// comes from the joining circle and old from this one. It applies below format level 4. A keeper
// gets the password from the circle that has their box. Any other user gets the password that was
// changed more often. An app password is kept if both circles have it or if it was created after
// the split.
func (t *circleMergeTxn) combineAccounts(a, old Account) {
	_, wasKeeperHere := t.rosterBefore.KeeperKey(a.ID)
	if !wasKeeperHere && (t.isKeeper(a.ID) || a.SessionEpoch > old.SessionEpoch) {
		old.PasswordRecord, old.KeeperKey, old.SealedKeeperKey, old.SessionEpoch = a.PasswordRecord, a.KeeperKey, a.SealedKeeperKey, max(a.SessionEpoch, old.SessionEpoch)
		t.copyPendingKeeperKey(a.ID)
	}
	splitAt := t.splitTime()
	old.AppPasswords = slices.DeleteFunc(old.AppPasswords, func(d AppPassword) bool { return a.appPasswordIndex(d.ID) < 0 && d.CreatedAt < splitAt })
	for _, d := range a.AppPasswords {
		if old.appPasswordIndex(d.ID) < 0 && d.CreatedAt >= splitAt && len(old.AppPasswords) < MaxAppPasswords {
			old.AppPasswords = append(old.AppPasswords, d)
		}
	}
	t.putAccount(old)
}

// splitTime returns the time at which the first of the joining boxes left this circle, or zero if
// none of them was ever in it.
func (t *circleMergeTxn) splitTime() (at int64) {
	for _, id := range t.completedMerge.JoinedBoxes {
		if b, known := t.rosterBefore.Box(id); known && (at == 0 || b.LeftAt < at) {
			at = b.LeftAt
		}
	}
	return at
}

// uniqueName returns name if it is not taken. Otherwise it returns name with the first numeric
// suffix for which the result is neither taken nor used by the joining circle.
func (t *circleMergeTxn) uniqueName(name string, taken func(string) bool) string {
	candidate := name
	for n := 2; taken(candidate) || candidate != name && t.joiningCircleNamesInUse[candidate]; n++ {
		suffix := strconv.Itoa(n)
		candidate = strings.TrimRight(name[:min(len(name), maxLoginLen-len(suffix))], ".-_") + suffix
	}
	return candidate
}

// checkConsistency checks that, whatever the joining circle sent, the keeper of each joined box has
// an active account with the right key, and the personal space of each added user is theirs alone.
func (t *circleMergeTxn) checkConsistency() ResultCode {
	for _, id := range t.completedMerge.JoinedBoxes {
		b, _ := t.roster.Box(id)
		if a, ok := t.activeAccount(b.KeeperID); !ok || !a.KeeperKey.Equal(b.KeeperKey) {
			return RejectedByRoster
		}
	}
	for id := range t.addedAccounts {
		a, _ := t.Account(id)
		if s, ok := t.Space(a.PersonalSpace); a.PersonalSpace != 0 && (!ok || s.OwnerID != id || s.Name != a.LoginName || s.requiredLevel() > 1) {
			return Invalid // Invariant: a personal space belongs to its user and is not shared.
		}
	}
	return Done
}

// recordMerge stores the record of this circle merge, along with the records of earlier merges into
// the joining circle. Those are still needed because a box from such an earlier circle may not have
// caught up yet, and because users still type the login names that they had there.
func (t *circleMergeTxn) recordMerge() {
	(&DropSealedValue{Name: mergeBundlePrefix(t.bundle.JoiningCircleID)}).apply(t.txn)
	for _, id := range t.completedMerge.JoinedBoxes {
		t.flush()
		if list := t.bundle.LoggedOutSessions[id]; len(list) > 0 && len(list) <= MaxSealedValueSize {
			(&PutSealedValue{Name: logoutListNamePrefix + "/" + string(id), Value: list}).apply(t.txn) // a failure because the limits on sealed values are reached is ignored, since the box later stores its logged-out sessions again
		}
	}
	known := t.CompletedMerges()
	n := uint64(len(known))
	earlier := slices.Clone(t.bundle.CompletedMerges)
	for i := range earlier { // drop the earlier merges' ReplicaIDFloors for the spaces for which this merge sets its own
		earlier[i].ReplicaIDFloors = maps.Clone(earlier[i].ReplicaIDFloors)
		maps.DeleteFunc(earlier[i].ReplicaIDFloors, func(id ident.ShardID, _ ident.ReplicaID) bool { return t.completedMerge.ReplicaIDFloors[id] != 0 })
	}
	for _, m := range append(earlier, t.completedMerge) {
		if m.JoinedCircleID != t.completedMerge.JoinedCircleID && slices.ContainsFunc(known, func(k CompletedMerge) bool { return k.JoinedCircleID == m.JoinedCircleID && k.MergedAt == m.MergedAt }) {
			continue
		}
		m.CommonSpaces = slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.CommonSpaces, t.completedMerge.CommonSpaces))))
		t.put(numberKey(tableCompletedMerges, n), m)
		n++
	}
	for _, l := range t.completedMerge.RenamedLogins {
		t.logEvent(Event{Type: "login-changed", Attrs: map[string]string{"account": string(l.Account), "was": l.OldName, "name": l.NewName}})
	}
	t.logEvent(Event{Type: "circles-joined", Attrs: map[string]string{"was": t.bundle.JoiningCircleName, "name": t.roster.Name()}})
	t.flush()
}
