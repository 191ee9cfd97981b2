package circlestate

import (
	"crypto/sha256"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// FormatLevel returns the format level (version of the data formats) that the circle has agreed on, which
// is at least 1.
func (v View) FormatLevel() uint64 { return max(v.StoredFormatLevel(), 1) }

// BoxesBelowLevel returns the active boxes that keep the circle below the given format level
// because they have not reported that they support it.
func (v View) BoxesBelowLevel(level uint64) []roster.Box {
	r := v.Roster()
	if r == nil || level <= v.FormatLevel() {
		return nil
	}
	return slices.DeleteFunc(r.ActiveBoxes(), func(b roster.Box) bool { return v.BoxSettings(b.ID).SupportedLevel >= level })
}

// RequiredLevel returns the format level that a box must support to decode the command, based on
// the command's kind and fields. The command must not reach the log of a circle that has a lower
// level.
func (c *Command) RequiredLevel() uint64 {
	if c.RecordLostChunks != nil || c.ForgetLostChunks != nil {
		return LostChunksMinFormatLevel
	}
	if c.SetShareMembers != nil && slices.ContainsFunc(c.SetShareMembers.Members, ShareMember.isResumable) {
		return ResumableLibraryMinFormatLevel
	}
	if c.Actor != "" {
		return LostAccessMinFormatLevel
	}
	if len(c.MergedHistories) > 0 || c.PutSealedValue != nil && c.PutSealedValue.IsReencrypted ||
		c.UpdatePendingMerge != nil && c.UpdatePendingMerge.Preview != nil && len(c.UpdatePendingMerge.Preview.RenamedSpaces) > 0 {
		return ThreeWayMergeMinFormatLevel
	}
	if c.SetShareMembers != nil && slices.ContainsFunc(c.SetShareMembers.Members, ShareMember.hasChosenFolders) {
		return LibraryFoldersMinFormatLevel
	}
	act, _ := c.payload()
	switch a := act.(type) {
	case *CreateCircle:
		return max(a.Account.requiredLevel(), a.Space.requiredLevel())
	case *AdmitBox:
		return max(level2If(a.SupportedLevel != 0), a.Account.requiredLevel(), a.Space.requiredLevel())
	case *RosterChange:
		return a.Change.ChangeKind.RequiredFormatLevel()
	case *SignPetition:
		return max(a.RosterChange.ChangeKind.RequiredFormatLevel(), level2If(a.AwaitedInheritanceDueAt != 0))
	case *Takeover:
		return a.requiredLevel()
	case *ReviewCredential:
		if a.Ref.Kind == CredClientSecret {
			return SecretOriginMinFormatLevel
		}
		if a.Ref.Kind == CredProgram {
			return ProgramMinFormatLevel
		}
		if a.Ref.Kind == CredPublicBucket {
			return BucketWebMinFormatLevel
		}
		if a.Ref.Kind == CredShare {
			return ShareMinFormatLevel
		}
		return CredentialOriginLevel
	case *SetShareMembers:
		return Share{Members: a.Members, File: a.File}.requiredLevel()
	case *UpdateShare:
		return Share{File: a.File}.requiredLevel()
	case *PutShareLink:
		return a.Link.requiredLevel()
	case *SetMember:
		if a.CanEdit {
			return ShareMinFormatLevel
		}
		return 2
	case *SetBucket:
		if a.Setting != BucketProtection || a.Bucket.hasWebSettings() {
			return BucketWebMinFormatLevel
		}
		return BucketMinFormatLevel
	case *AddAppPassword:
		return a.AppPassword.requiredLevel()
	case *SetSite:
		return (&Space{Site: &a.Site}).requiredLevel()
	case *ResetKeeperPassword, *DropPetition:
		return 2
	case *ChooseSplitSide, *AdvanceLeaveTimer:
		return 2
	case *UpdatePendingMerge, *MergeCircle:
		return 2
	case *AdvanceEvictionNotice, *MarkSpaceLost, *ResetLostSpace:
		return 2
	case *PutAccount:
		return max(a.Account.requiredLevel(), a.Space.requiredLevel())
	case *UseInvite:
		return max(a.Account.requiredLevel(), a.Space.requiredLevel())
	case *SpaceSpec:
		return a.requiredLevel()
	case *UpdateSpace:
		return a.Space.requiredLevel()
	case *SetBoxSettings:
		return a.Settings.requiredLevel()
	case *SetOwner, *SoftDeleteSpace, *PurgeSpace, *DropShareLink, *MarkEvictionNoticeRead:
		return 2
	}
	return 1
}

func level2If(needed bool) uint64 {
	if needed {
		return 2
	}
	return 1
}

func (p AppPassword) requiredLevel() uint64 {
	if p.IsPassword() {
		return 1
	}
	return BucketMinFormatLevel
}

func (a *Account) requiredLevel() uint64 {
	if a != nil && a.PasswordOnlyAtHome {
		return PasswordOnlyAtHomeMinFormatLevel
	}
	if a != nil && slices.ContainsFunc(a.AppPasswords, func(p AppPassword) bool { return !p.IsPassword() }) {
		return BucketMinFormatLevel
	}
	return 1
}

func (s *Space) requiredLevel() uint64 {
	if s.needsComposeProjectLevel() {
		return ComposeProjectMinFormatLevel
	}
	if s.hasServiceIdentity() {
		return ServiceIdentityMinFormatLevel
	}
	if s != nil && s.IsService() && len(s.Site.Service.OpenPaths) > 0 {
		return OpenPathsMinFormatLevel
	}
	if s != nil && s.Program() != nil {
		return s.Program().RequiredLevel()
	}
	if s != nil && s.FormerName != "" {
		return ThreeWayMergeMinFormatLevel
	}
	if s.hasLoginOptions() {
		return LoginOptionsMinFormatLevel
	}
	if s != nil && slices.ContainsFunc(s.Members, func(m SpaceMember) bool { return m.CanEdit }) {
		return ShareMinFormatLevel
	}
	if s != nil && (s.Bucket.hasWebSettings() || len(s.Name) > maxLoginLen) {
		return BucketWebMinFormatLevel
	}
	if s != nil && (s.Bucket != nil || s.IsService()) {
		return BucketMinFormatLevel
	}
	if s != nil && s.Selection != nil {
		return SelectionMinFormatLevel
	}
	return level2If(s != nil && (len(s.Members) > 0 || s.DeletedAt != 0 || s.Site != nil || s.IsSharedFolder))
}

func (s *SpaceSpec) requiredLevel() uint64 {
	if s == nil {
		return 1
	}
	return s.Space.requiredLevel()
}

func (b *BoxSettings) requiredLevel() uint64 {
	if b.TrafficCap != (TrafficCap{}) {
		return TrafficCapMinFormatLevel
	}
	return level2If(len(b.EvictionNotices) > 0 || len(b.AccountQuotas) > 0 || len(b.HiddenSites) > 0 || b.IsQuotaConfirmed)
}

// checkAndRecordJoinerLevel rejects a joining box that does not support the circle's format level
// (version of the data formats). Otherwise it records the level that the box supports, which
// replaces any level that the box reported during an earlier membership. It does nothing while the
// circle is at level 1.
func (t *txn) checkAndRecordJoinerLevel(box ident.BoxID, supportedLevel uint64) ResultCode {
	switch {
	case t.FormatLevel() < 2:
		return Done
	case supportedLevel < t.FormatLevel():
		return BoxTooOld
	}
	s := t.BoxSettings(box)
	s.SupportedLevel = supportedLevel
	t.put(boxSettingsKey(box), s)
	return Done
}

// CanRaiseLevel reports whether all active boxes support a higher format level (version of the data
// formats) than the circle has agreed on, as happens when the last box with old software has left.
// Any SetBoxSettings command then raises the level.
func (v View) CanRaiseLevel() bool {
	return v.Roster() != nil && len(v.BoxesBelowLevel(v.FormatLevel()+1)) == 0
}

// SupportedLevelResetCommands returns a command for each box that left and rejoined while the circle was at
// format level 1. The command makes the circle forget which level the box supported before it left,
// because the box may have returned with older software. The box then reports its level again.
//
// The ID of each command is derived from the membership change that readmitted the box. A command
// is omitted while the circle still stores an outcome for that ID. The caller must set the Time of
// each command.
func (v View) SupportedLevelResetCommands() (list []Command) {
	if v.FormatLevel() > 1 {
		return nil // from format level 2 on, checkAndRecordJoinerLevel replaces the level of a returning box when it is admitted
	}
	r := v.Roster()
	for _, c := range v.RosterChanges(0, r.ChangeCount()) {
		body, err := c.AdmitBody()
		if err != nil || body.BoxRevision == 0 || !r.IsActive(body.JoiningBox) {
			continue
		}
		sum := sha256.Sum256(c.Body)
		if id := [16]byte(sum[:]); !v.has(outcomeKey(id)) {
			s := v.BoxSettings(body.JoiningBox)
			s.SupportedLevel = min(s.SupportedLevel, 1)
			list = append(list, Command{ID: id, ProposerBox: body.JoiningBox, SetBoxSettings: &SetBoxSettings{Settings: s}})
		}
	}
	return list
}
