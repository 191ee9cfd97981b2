package circlestate

import (
	"slices"

	"redhen/provision/ident"
)

// shareMemberHistoryKey returns the key under which the changes of a member's right are recorded.
func shareMemberHistoryKey(s Share, account ident.AccountID) []byte {
	return historyKey(s.Space, settingShareMember, string(s.Folder[:])+string(account))
}

func shareSettings(s Share) settings {
	all := settings{}
	for _, m := range s.Members {
		m.SharedAt = 0
		all.set(shareMemberHistoryKey(s, m.Account), m)
	}
	return all
}

// mergeShares merges the shares of the personal space sp member by member. If both sides changed a
// member's right, the member keeps what both rights allow.
func (b *branchDiff) mergeShares(sp Space) {
	if b.target.FormatLevel() < ShareMinFormatLevel || !b.target.IsPersonalSpace(sp) {
		return
	}
	for _, subject := range b.source.membersOrLinksWithHistory(sp.ID, settingShareMember) {
		var folder [16]byte
		who := ident.AccountID(subject[copy(folder[:], subject):])
		source, target := b.source.storedShare(sp.ID, folder), b.target.storedShare(sp.ID, folder)
		m, t := source.Member(who), target.Member(who)
		m.SharedAt = t.SharedAt
		if b.target.FormatLevel() < FileShareMinFormatLevel {
			if source.IsFile() {
				continue
			}
			m.CanCreateLinks = false
		}
		d := &settingsDiff{b: b, source: shareSettings(source), target: shareSettings(target)}
		next := pick(d.changedSide(shareMemberHistoryKey(source, who), bothSides), m, t, m.intersect(t))
		if next.isResumable() {
			next.Folders = next.Folders.paused(b.target.FormatLevel())
		}
		if b.target.FormatLevel() < LibraryFoldersMinFormatLevel {
			next = next.withoutChosenFolders()
		}
		if b.target.checkShareMember(sp, target, next) == Done { // a new member's account may need a later call
			set := &SetShareMembers{Space: sp.ID, Folder: folder, Members: []ShareMember{next}, Title: source.Title, File: source.File}
			d.addCommand(Command{SetShareMembers: set}, !next.equal(t), sp.OwnerID, shareDisplayName(sp, source, target))
		}
	}
	b.mergeSharedFiles(sp)
}

func shareDisplayName(sp Space, versions ...Share) string {
	if i := slices.IndexFunc(versions, func(s Share) bool { return s.Title != "" }); i >= 0 {
		return versions[i].Title
	}
	return sp.displayName()
}

// adoptShares stores the shares of a personal space that only the joining circle of a merge has.
func (t *circleMergeTxn) adoptShares(sp Space, shares []Share) {
	for _, s := range shares {
		s.Members = slices.DeleteFunc(slices.Clone(s.Members), func(m ShareMember) bool {
			return m.Permission == PermissionNone || m.Account == sp.OwnerID
		})
		if s.Space == sp.ID && len(s.Members) > 0 && t.IsPersonalSpace(sp) && t.FormatLevel() >= s.requiredLevel() {
			t.put(shareKey(s.ID()), s)
		}
	}
}
