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

// circleMergeTxn is a Marry on its way. Unlike other commands it reads what it has written.
type circleMergeTxn struct {
	*txn
	rosterBefore *roster.State
	bundle       MergeBundle
	dryRun       bool // nothing is signed, and nothing will be kept

	layer         *kv.Layer
	flushedWrites []pendingWrite
	result        CompletedMerge
	bundleNames   map[string]bool          // the names that the dowry has
	addedAccounts map[ident.AccountID]bool // who was not in the circle before
}

func newCircleMergeTxn(t *txn, d MergeBundle) *circleMergeTxn {
	layer, layered := kv.NewLayer(t.r), *t
	layered.r, layered.writes = layer, nil
	w := &circleMergeTxn{
		txn: &layered, rosterBefore: t.roster, bundle: d, layer: layer, bundleNames: map[string]bool{}, addedAccounts: map[ident.AccountID]bool{},
		result: CompletedMerge{From: d.Circle, Name: d.Name, Time: t.cmd.Time, ReplicaIDFloors: map[ident.ShardID]ident.ReplicaID{}},
	}
	for _, a := range d.Accounts {
		w.bundleNames[a.Name] = true
	}
	for _, s := range d.Spaces {
		w.bundleNames[s.Space.Name] = true
	}
	return w
}

// flush makes what was written readable.
func (w *circleMergeTxn) flush() {
	for _, x := range w.writes {
		if x.value == nil {
			w.layer.Delete(x.key)
		} else {
			w.layer.Put(x.key, x.value)
		}
	}
	w.flushedWrites, w.writes = append(w.flushedWrites, w.writes...), nil
}

// mergeAll takes the dowry in, with so many people at most in the circle afterwards.
func (w *circleMergeTxn) mergeAll(maxUsers int) ResultCode {
	switch {
	case w.bundle.Circle == w.roster.Circle():
		return AlreadyExists
	case w.Level() < max(w.bundle.Level, 2):
		return CircleLevelTooLow
	}
	for _, step := range []func() ResultCode{w.admitBoxes, w.mergeAccounts, w.mergeSpaces, w.checkConsistency} {
		if code := step(); code != Done {
			return code
		}
	}
	switch {
	case len(w.addedAccounts) > 0 && w.meta.AccountCount > uint64(min(maxUsers, MaxAccounts)):
		return TooManyUsers
	case w.meta.SpaceCount > MaxSpaces:
		return TooManySpaces
	}
	w.recordMerge()
	return Done
}

// admitBoxes admits them. Their numbers in the circle's shard are none that either circle has given out: for a while
// some boxes still drive the shard of the circle that comes, and raft's messages do not name the circle.
func (w *circleMergeTxn) admitBoxes() ResultCode {
	p, _ := w.Placement(ident.CircleShard)
	p.NextReplicaID = max(p.NextReplicaID, w.bundle.NextReplicaID)
	w.putPlacement(ident.CircleShard, p)
	for _, b := range w.bundle.Boxes {
		w.flush()
		body, _ := b.Change.MergeAdmitBody() // the dowry was checked
		if code := w.admitBox(b.Change, body); code != Done {
			return code
		}
		if b.Settings.SupportedLevel < w.Level() {
			return BoxTooOld
		}
		b.Settings.UpdatingUntil = 0
		w.put(boxSettingsKey(body.Box), b.Settings)
		if code := w.admitReplica(body.Box); code != Done {
			return code
		}
		w.result.Boxes = append(w.result.Boxes, body.Box)
		w.recordOldNames(body)
	}
	w.flush()
	return Done
}

// recordOldNames remembers what a box and its house were called, where that was taken.
func (w *circleMergeTxn) recordOldNames(body roster.MergeAdmitBody) {
	b, _ := w.roster.Box(body.Box)
	if h, _ := w.roster.House(b.House); b.Name != body.BoxName || h.Name != body.HouseName {
		w.result.OldBoxNames = append(w.result.OldBoxNames, PlannedBox{Box: b.ID, Name: body.BoxName, House: body.HouseName})
	}
}

func (w *circleMergeTxn) admitBox(c roster.Change, body roster.MergeAdmitBody) ResultCode {
	if w.dryRun {
		was, _ := w.roster.Box(body.Box)
		body.Circle, body.Inviter, body.Rev = w.roster.Circle(), w.cmd.Proposer, was.Rev
	}
	next, err := w.roster.PreviewMergeAdmit(body)
	switch {
	case errors.Is(err, roster.ErrCircleFull):
		return TooManyBoxes
	case errors.Is(err, roster.ErrBoxStolen):
		return StolenBoxBarred
	case w.roster.IsActive(body.Box):
		return AlreadyExists
	case err != nil || body.Inviter != w.cmd.Proposer:
		return Rejected
	case w.dryRun:
		w.roster = next
		return Done
	}
	return w.appendToRoster(c)
}

func (w *circleMergeTxn) mergeAccounts() ResultCode {
	for _, a := range w.bundle.Accounts {
		old, known := w.Account(a.ID)
		switch {
		case a.Removed && !known:
			w.putAccount(a)
		case a.Removed: // they chose this side
		case !known || old.Removed:
			w.addAccount(a, old)
		default:
			w.combineAccounts(a, old)
		}
		w.delete(sideChoiceKey(a.ID)) // nobody is left to wait for the end of their account on one side
		w.flush()
		if now, _ := w.Account(a.ID); !a.Removed && now.Name != a.Name {
			w.result.RenamedLogins = append(w.result.RenamedLogins, RenamedLogin{a.ID, a.Name, now.Name})
		}
	}
	return Done
}

// addAccount takes somebody in who is new, or was removed here.
func (w *circleMergeTxn) addAccount(a, old Account) {
	a.Name = w.uniqueName(a.Name, func(name string) bool { return w.has(accountNameKey(name)) || w.isSpaceNameTaken(name, a.Space) })
	a.SessionEpoch, a.Passkeys = max(a.SessionEpoch, old.SessionEpoch), nil
	w.putAccount(a)
	w.putRaw(accountNameKey(a.Name), []byte(a.ID))
	w.meta.AccountCount++
	w.addedAccounts[a.ID] = true
	w.copyPendingKey(a.ID)
}

func (w *circleMergeTxn) copyPendingKey(id ident.AccountID) {
	if k, ok := w.bundle.PendingKeys[id]; ok {
		w.put(pendingKeeperKeyKey(id), k)
	}
}

// combineAccounts makes one account of somebody who went on in both circles after they parted. A keeper's password is that
// of the side where their box stands; anybody else's, the one that was changed more often. Of the passwords
// of programs those hold that both sides have, and those that were made since.
func (w *circleMergeTxn) combineAccounts(a, old Account) {
	_, wasKeeperHere := w.rosterBefore.KeeperKey(a.ID)
	if !wasKeeperHere && (w.isKeeper(a.ID) || a.SessionEpoch > old.SessionEpoch) {
		old.Password, old.KeeperKey, old.SealedKey, old.SessionEpoch = a.Password, a.KeeperKey, a.SealedKey, max(a.SessionEpoch, old.SessionEpoch)
		w.copyPendingKey(a.ID)
	}
	splitAt := w.splitTime()
	old.AppPasswords = slices.DeleteFunc(old.AppPasswords, func(d AppPassword) bool { return a.appPasswordIndex(d.ID) < 0 && d.Created < splitAt })
	for _, d := range a.AppPasswords {
		if old.appPasswordIndex(d.ID) < 0 && d.Created >= splitAt && len(old.AppPasswords) < MaxAppPasswords {
			old.AppPasswords = append(old.AppPasswords, d)
		}
	}
	w.putAccount(old)
}

// splitTime is when the first of the boxes that come left this circle; zero if none was ever in it.
func (w *circleMergeTxn) splitTime() (at int64) {
	for _, id := range w.result.Boxes {
		if b, known := w.rosterBefore.Box(id); known && (at == 0 || b.Until < at) {
			at = b.Until
		}
	}
	return at
}

// uniqueName returns a name, or the first with a number behind it that nobody has or brings.
func (w *circleMergeTxn) uniqueName(name string, taken func(string) bool) string {
	candidate := name
	for n := 2; taken(candidate) || candidate != name && w.bundleNames[candidate]; n++ {
		suffix := strconv.Itoa(n)
		candidate = strings.TrimRight(name[:min(len(name), maxLoginLen-len(suffix))], ".-_") + suffix
	}
	return candidate
}

// checkConsistency sees to it that the records fit together, whatever the dowry said.
func (w *circleMergeTxn) checkConsistency() ResultCode {
	for _, id := range w.result.Boxes {
		b, _ := w.roster.Box(id)
		if a, ok := w.activeAccount(b.Keeper); !ok || !a.KeeperKey.Equal(b.KeeperKey) {
			return Rejected
		}
	}
	for id := range w.addedAccounts {
		a, _ := w.Account(id)
		if s, ok := w.Space(a.Space); a.Space != 0 && (!ok || s.Owner != id || s.Name != a.Name || s.requiredLevel() > 1) {
			return Invalid // Invariant: nobody's own files come to lie where others look.
		}
	}
	return Done
}

// recordMerge notes the marriage, with those that the other circle remembered: a box of one of them may
// not have followed yet, and people still type their old names.
func (w *circleMergeTxn) recordMerge() {
	(&DropSealed{Name: mergeBundlePrefix(w.bundle.Circle)}).apply(w.txn)
	for _, id := range w.result.Boxes {
		w.flush()
		if list := w.bundle.Logouts[id]; len(list) > 0 && len(list) <= MaxSealedValueSize {
			(&PutSealed{Name: logoutsPrefix + "/" + string(id), Value: list}).apply(w.txn) // without room, the box says it again
		}
	}
	known := w.CompletedMerges()
	n := uint64(len(known))
	earlier := slices.Clone(w.bundle.CompletedMerges)
	for i := range earlier { // the numbers of a twin are those of this circle
		earlier[i].ReplicaIDFloors = maps.Clone(earlier[i].ReplicaIDFloors)
		maps.DeleteFunc(earlier[i].ReplicaIDFloors, func(id ident.ShardID, _ ident.ReplicaID) bool { return w.result.ReplicaIDFloors[id] != 0 })
	}
	for _, m := range append(earlier, w.result) {
		if m.From != w.result.From && slices.ContainsFunc(known, func(k CompletedMerge) bool { return k.From == m.From && k.Time == m.Time }) {
			continue
		}
		m.CommonSpaces = slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.CommonSpaces, w.result.CommonSpaces))))
		w.put(numberKey(tableCompletedMerges, n), m)
		n++
	}
	for _, l := range w.result.RenamedLogins {
		w.logEvent(Event{Type: "login-changed", Attrs: map[string]string{"account": string(l.Account), "was": l.OldName, "name": l.NewName}})
	}
	w.logEvent(Event{Type: "circles-joined", Attrs: map[string]string{"was": w.bundle.Name, "name": w.roster.Name()}})
	w.flush()
}
