package circlestate

import (
	"crypto/sha256"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// Level returns the level of formats that the circle has agreed to, at least 1.
func (v View) Level() uint64 { return max(v.StoredLevel(), 1) }

// BoxesBelowLevel returns the active boxes that keep the circle below a level, since they have
// not said that they read it.
func (v View) BoxesBelowLevel(level uint64) []roster.Box {
	r := v.Roster()
	if r == nil || level <= v.Level() {
		return nil
	}
	return slices.DeleteFunc(r.Members(), func(b roster.Box) bool { return v.BoxSettings(b.ID).SupportedLevel >= level })
}

// RequiredLevel returns the level that a box must read to decode the command, by its kind and by
// its fields. It must not reach the log of a circle that has a lower one.
func (c *Command) RequiredLevel() uint64 {
	act, _ := c.payload()
	switch a := act.(type) {
	case *CreateCircle:
		return a.Space.requiredLevel()
	case *AdmitBox:
		return max(level2If(a.SupportedLevel != 0), a.Space.requiredLevel())
	case *RosterChange:
		return a.Change.Kind.Level()
	case *SignPetition:
		return max(a.Change.Kind.Level(), level2If(a.ElapsedDueAt != 0))
	case *Takeover:
		return a.Change.Level()
	case *ReviewCredential:
		return CredentialOriginLevel
	case *ResetKeeperPassword, *DropPetition:
		return 2
	case *ChooseSide, *AdvanceLeaveTimer:
		return 2
	case *UpdatePendingMerge, *MergeCircle:
		return 2
	case *AdvanceNotice, *MarkSpaceLost, *ResetLostSpace:
		return 2
	case *PutAccount:
		return a.Space.requiredLevel()
	case *UseInvite:
		return a.Space.requiredLevel()
	case *SpaceSpec:
		return a.requiredLevel()
	case *UpdateSpace:
		return a.Space.requiredLevel()
	case *SetBoxSettings:
		return a.Settings.requiredLevel()
	case *SetMember, *SetOwner, *SoftDeleteSpace, *PurgeSpace, *SetSite, *PutLink, *DropLink, *MarkNoticeRead:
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

func (s *Space) requiredLevel() uint64 {
	return level2If(s != nil && (len(s.Members) > 0 || s.DeletedAt != 0 || s.Site != nil || s.IsSharedFolder))
}

func (n *SpaceSpec) requiredLevel() uint64 {
	if n == nil {
		return 1
	}
	return n.Space.requiredLevel()
}

func (b *BoxSettings) requiredLevel() uint64 {
	return level2If(len(b.EvictionNotices) > 0 || len(b.AccountQuotas) > 0 || len(b.HiddenSites) > 0 || b.QuotaConfirmed)
}

// admitSupportedLevel lets no box in that cannot read the circle, and notes what it reads in the
// place of whatever it said before it left.
func (t *txn) admitSupportedLevel(box ident.BoxID, supportedLevel uint64) ResultCode {
	switch {
	case t.Level() < 2:
		return Done
	case supportedLevel < t.Level():
		return BoxTooOld
	}
	s := t.BoxSettings(box)
	s.SupportedLevel = supportedLevel
	t.put(boxSettingsKey(box), s)
	return Done
}

// CanRaiseLevel reports whether all active boxes read more than the circle has agreed to, as when
// the last old one has left. Any SetBoxSettings raises the level then.
func (v View) CanRaiseLevel() bool {
	return v.Roster() != nil && len(v.BoxesBelowLevel(v.Level()+1)) == 0
}

// LevelResetCommands returns, for each box that was admitted again at level 1, the command that makes
// the circle forget what it read before it left: it may have come back with an older
// program. The box then says it anew. Such a command has its ID from the admission, and
// is not returned while the circle remembers that ID. Time is the caller's to set.
func (v View) LevelResetCommands() (list []Command) {
	if v.Level() > 1 {
		return nil // admitSupportedLevel sees to it
	}
	r := v.Roster()
	for _, c := range v.RosterChanges(0, r.Len()) {
		body, err := c.AdmitBody()
		if err != nil || body.Rev == 0 || !r.IsActive(body.Box) {
			continue
		}
		sum := sha256.Sum256(c.Body)
		if id := [16]byte(sum[:]); !v.has(outcomeKey(id)) {
			s := v.BoxSettings(body.Box)
			s.SupportedLevel = min(s.SupportedLevel, 1)
			list = append(list, Command{ID: id, Proposer: body.Box, SetBoxSettings: &SetBoxSettings{Settings: s}})
		}
	}
	return list
}
