package circlestate

import (
	"bytes"
	"math"
	"slices"

	"redhen/provision/ident"
)

// passwordChangesMinFormatLevel is the format level from which the changes of a password decide a
// conflict, instead of the SessionEpoch.
const passwordChangesMinFormatLevel = 5

// mergeActiveAccount merges an account that is active on both sides. It is a in the diverged circle
// state and t in the target.
func (b *branchDiff) mergeActiveAccount(a, t Account) {
	b.mergePasswordAndName(a, t) // must come first, because the other commands change the account's ModifiedAtIndex
	source, target := accountSettings(a), accountSettings(t)
	createdAfter, removedUntil := b.credentialCutoffs(a.ModifiedAtIndex, t.ModifiedAtIndex)
	merger := credentialMerger{b, source, target, createdAfter, removedUntil}

	var passwords, passkeys []credential
	for _, p := range slices.Concat(t.AppPasswords, a.AppPasswords) {
		c := credential{key: circleHistoryKey(settingAppPassword, string(a.ID), p.ID), createdAt: p.CreatedAt, remove: Command{RemoveAppPassword: &RemoveAppPassword{a.ID, p.ID}}}
		if b.stage == branchMerge { // a merge bundle has marked the exposed keys already
			p = b.source.withExposure(a.ID, p)
		}
		if p.requiredLevel() <= b.target.FormatLevel() {
			c.add = &Command{AddAppPassword: &AddAppPassword{a.ID, p}}
		}
		passwords = append(passwords, c)
	}
	merger.merge(circleHistoryKey(settingAppPassword, string(a.ID)), passwords, MaxAppPasswords-len(t.AppPasswords))
	for _, p := range slices.Concat(t.Passkeys, a.Passkeys) {
		c := credential{key: circleHistoryKey(settingPasskey, string(a.ID), string(p.ID)), createdAt: p.CreatedAt, remove: Command{RemovePasskey: &RemovePasskey{a.ID, p.ID}}}
		if b.stage == branchMerge { // a passkey is bound to the public name, which the joining circle gives up
			c.add = &Command{AddPasskey: &AddPasskey{a.ID, p}}
		}
		passkeys = append(passkeys, c)
	}
	merger.merge(circleHistoryKey(settingPasskey, string(a.ID)), passkeys, MaxPasskeys-len(t.Passkeys))
	b.mergeSealedValues(AccountSealedPrefix(a.ID), t)
}

// mergePasswordAndName merges the password, the sessions and the full name of an account. If both
// sides changed the password, a revocation wins, and otherwise the side that changed it more often.
// The KeeperKey of a keeper is never replaced, because the roster identifies the keeper by it.
// PasswordOnlyAtHome is merged too, and is on if the sides disagree and both have changed it.
func (b *branchDiff) mergePasswordAndName(a, t Account) {
	d, next := &settingsDiff{b: b, source: accountSettings(a), target: accountSettings(t)}, t
	_, isKeeper := b.target.Roster().KeeperKey(a.ID)
	keepsKey, isNewer := isKeeper && !a.KeeperKey.Equal(t.KeeperKey), a.SessionEpoch > t.SessionEpoch
	passwordKey := circleHistoryKey(settingPassword, string(a.ID))
	side := d.changedSide(passwordKey, sourceSideIf(isNewer))
	hasMoreChanges := isNewer // the epoch also counts logouts, and can jump
	if b.target.FormatLevel() >= passwordChangesMinFormatLevel {
		hasMoreChanges = d.isChangedMoreOftenInSource(passwordKey)
	}
	takesPassword := pick(side, true, false, len(a.PasswordRecord) == 0 || hasMoreChanges && len(t.PasswordRecord) > 0)
	takesPassword = takesPassword && !bytes.Equal(a.PasswordRecord, t.PasswordRecord) && !(keepsKey && b.stage == duringReunion)
	if takesPassword {
		next.PasswordRecord, next.SealedKeeperKey = a.PasswordRecord, nil // the new password cannot unlock the existing private key
		if !keepsKey {
			next.KeeperKey, next.SealedKeeperKey = a.KeeperKey, a.SealedKeeperKey
		}
	}
	next.SessionEpoch = max(a.SessionEpoch, t.SessionEpoch)
	if takesPassword && !isNewer || d.hasConflict || !bytes.Equal(a.PasswordRecord, next.PasswordRecord) && a.SessionEpoch == next.SessionEpoch {
		next.SessionEpoch++ // ends the sessions of the password that is given up
	}
	side = d.changedSide(circleHistoryKey(settingFullName, string(a.ID)), max(sourceSideIf(isNewer), b.guessByIndex(a.ModifiedAtIndex, t.ModifiedAtIndex)))
	next.FullName = pick(side, a.FullName, t.FullName, t.FullName)
	if min(b.source.FormatLevel(), b.target.FormatLevel()) >= PasswordOnlyAtHomeMinFormatLevel {
		side = d.changedSide(circleHistoryKey(settingOnlyAtHome, string(a.ID)), sourceSideIf(a.PasswordOnlyAtHome && !t.PasswordOnlyAtHome))
		next.PasswordOnlyAtHome = pick(side, a.PasswordOnlyAtHome, t.PasswordOnlyAtHome, a.PasswordOnlyAtHome || t.PasswordOnlyAtHome)
	}
	d.addCommand(Command{PutAccount: &PutAccount{Account: next, IfVersion: t.ModifiedAtIndex}}, !bytes.Equal(encode(next), encode(t)), t.ID, t.LoginName)
}

// credential is an app password, a passkey or an invite that at least one side has.
type credential struct {
	key       []byte // of its history
	createdAt int64
	add       *Command // nil if the credential cannot be carried over
	remove    Command
}

// credentialMerger merges records that are only ever added and removed. The two times decide for a
// credential without a history; see credentialCutoffs.
type credentialMerger struct {
	b                          *branchDiff
	source, target             settings
	createdAfter, removedUntil int64
}

// merge merges the credentials whose history keys have the given prefix, and adds at most room of
// them. It also merges the histories of those that the source has both added and removed.
func (m credentialMerger) merge(prefix []byte, list []credential, room int) {
	for key := range m.b.source.r.Scan(prefix, nil) {
		list = append(list, credential{key: bytes.Clone(key), createdAt: math.MaxInt64})
	}
	seen := map[string]bool{}
	for _, c := range list {
		if seen[string(c.key)] {
			continue
		}
		seen[string(c.key)] = true
		inSource, inTarget := m.source[string(c.key)] != nil, m.target[string(c.key)] != nil
		d := &settingsDiff{b: m.b, source: m.source, target: m.target}
		side := d.changedSide(c.key, sourceSideIf(inSource && !inTarget && c.createdAt > m.createdAfter || inTarget && !inSource && c.createdAt <= m.removedUntil))
		d.hasConflict = false // a removal is final, so nothing is left for the user to decide
		switch stays := pick(side, inSource, inTarget, inSource && inTarget); {
		case inTarget || !stays:
			d.addCommand(c.remove, inTarget && !stays, "", "")
		case c.add != nil && room > 0:
			d.addCommand(*c.add, true, "", "")
			room--
		}
	}
}

// mergeInvites merges the invites, so that one that either side has used or withdrawn is void.
func (b *branchDiff) mergeInvites() {
	m := credentialMerger{b: b, source: settings{}, target: settings{}}
	m.createdAfter, m.removedUntil = b.credentialCutoffs(math.MaxUint64, math.MaxUint64)
	inviter, _ := b.target.Roster().Box(b.mergingBox)
	var list []credential
	for _, i := range slices.Concat(b.target.Invites(), b.source.Invites()) {
		c := credential{key: circleHistoryKey(settingInvite, string(i.SecretHash[:])), createdAt: i.CreatedAt}
		c.remove.Invite = &Invite{SecretHash: i.SecretHash, InvitedBy: inviter.KeeperID}                    // an expiry in the past withdraws an invite
		if b.target.isActiveAccount(i.InvitedBy) && b.target.FormatLevel() >= ThreeWayMergeMinFormatLevel { // lower levels would reject an expired invite for ever
			c.add = &Command{Invite: &i}
		}
		if b.source.has(inviteKey(i.SecretHash)) {
			m.source.set(c.key, true)
		}
		if b.target.has(inviteKey(i.SecretHash)) {
			m.target.set(c.key, true)
		}
		list = append(list, c)
	}
	if inviter.KeeperID != "" && b.source.Roster().Circle() == b.target.Roster().Circle() { // a separate circle drops all invites
		m.merge(circleHistoryKey(settingInvite), list, MaxInvites-int(b.target.readMeta().InviteCount))
	}
}

// mergeSealedValues merges the sealed values below a name. The argument user is their owner, if
// they have one. A value that the target could not decrypt is not carried over, but a user's value
// that it has replaced is deleted. In a reunion, the inviting box encrypts such values again; see
// [View.AcceptsSealedValue].
func (b *branchDiff) mergeSealedValues(below string, user Account) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(b.source.SealedValueNames(below), b.target.SealedValueNames(below))))) {
		m, inSource := b.source.SealedValue(name)
		t, inTarget := b.target.SealedValue(name)
		d, side := b.compareSealedValue(name, targetSide)
		switch drop := (Command{DropSealedValue: &DropSealedValue{Name: name}}); {
		case side == targetSide, inSource && b.stage == duringReunion:
		case user.ID == "" && b.source.Roster().Circle() != b.target.Roster().Circle():
		case !inSource || side == bothSides:
			d.hasConflict = user.ID != "" && side == bothSides
			d.addCommand(drop, !inSource && inTarget, user.ID, user.LoginName)
		case b.hasSameVaultSecrets():
			put := Command{PutSealedValue: &PutSealedValue{Name: name, Value: m.Value, Conditional: true, IfVersion: t.ModifiedAtIndex}}
			d.addCommand(put, !bytes.Equal(m.Value, t.Value) && b.accepts(put), "", "")
		default:
			d.hasConflict = user.ID != ""
			d.addCommand(drop, d.hasConflict && inTarget, user.ID, user.LoginName)
		}
	}
}

func (b *branchDiff) compareSealedValue(name string, guess changedSide) (*settingsDiff, changedSide) {
	key, row := circleHistoryKey(settingSealedValue, name), sealedValueKey(name)
	d := &settingsDiff{b: b, source: presenceSetting(key, b.source.has(row)), target: presenceSetting(key, b.target.has(row))}
	return d, d.changedSide(key, guess)
}

// hasSameVaultSecrets reports whether the target has all the key rings of the source.
func (b *branchDiff) hasSameVaultSecrets() bool {
	return !slices.ContainsFunc(b.source.SealedValueNames(keyRingsPrefix), func(name string) bool {
		_, side := b.compareSealedValue(name, sourceSide)
		return side != targetSide || !b.target.has(sealedValueKey(name))
	})
}

// AcceptsSealedValue reports whether this circle, which has merged the bundle d, is to store the
// joining circle's version of the vault's value with the given name. That is so if the value is new,
// or if it belongs to a user and only the joining circle changed it.
func (v View) AcceptsSealedValue(d MergeBundle, user ident.AccountID, name string) bool {
	name = "value/" + name
	isMissing := !v.has(sealedValueKey(name))
	switch {
	case user != "" && !v.isActiveAccount(user):
		return false
	case user == "" || d.FormatLevel < ThreeWayMergeMinFormatLevel:
		return isMissing
	}
	_, side := (&branchDiff{source: d.view(), target: v}).compareSealedValue(name, sourceSideIf(isMissing))
	return side == sourceSide
}
