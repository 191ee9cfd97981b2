package circlestate

import (
	"errors"

	"redhen/provision/ident"
)

func (b *BoxSettings) checkLevel2Fields() (err error) {
	if len(b.EvictionNotices) > maxSettingsListLen || len(b.AccountQuotas) > maxSettingsListLen || len(b.HiddenSites) > maxSettingsListLen {
		return errOutOfBounds
	}
	for who := range b.EvictionNotices {
		err = errors.Join(err, checkHexID(string(who)))
	}
	for who, quota := range b.AccountQuotas {
		if err = errors.Join(err, checkHexID(string(who))); quota < 0 {
			return errOutOfBounds
		}
	}
	return err
}

func (s *SetBoxSettings) apply(t *txn) ResultCode {
	if until := s.Settings.UpdatingUntil; until > t.cmd.Time {
		switch {
		case until-t.cmd.Time > MaxSoftwareUpdateDuration:
			return Invalid
		case t.BoxSettings(t.cmd.ProposerBox).UpdatingUntil != until && t.IsOtherBoxUpdating(t.cmd.ProposerBox, t.cmd.Time):
			return VersionConflict
		}
	}
	next := s.Settings
	next.EvictionNotices = t.evictionNoticesToStore(t.cmd.ProposerBox, next.RefusedAccounts)
	t.put(boxSettingsKey(t.cmd.ProposerBox), next)
	t.raiseLevel(s.Settings.SupportedLevel)
	return Done
}

// IsOtherBoxUpdating reports whether a box other than except is in the middle of a software update
// at the given time, in Unix milliseconds. A deadline that is more than MaxSoftwareUpdateDuration
// ahead came from a wrong clock and is ignored.
func (v View) IsOtherBoxUpdating(except ident.BoxID, at int64) bool {
	for _, b := range v.Roster().ActiveBoxes() {
		if left := v.BoxSettings(b.ID).UpdatingUntil - at; b.ID != except && left > 0 && left <= MaxSoftwareUpdateDuration {
			return true
		}
	}
	return false
}

// raiseLevel raises the circle's format level (version of the data formats) to the highest level
// that all active boxes have reported to support. For the box that proposed the current command, it
// uses proposerLevel instead of the stored report.
func (t *txn) raiseLevel(proposerLevel uint64) {
	level := proposerLevel
	for _, b := range t.roster.ActiveBoxes() {
		if b.ID != t.cmd.ProposerBox {
			level = min(level, t.BoxSettings(b.ID).SupportedLevel)
		}
	}
	t.meta.FormatLevel = max(t.meta.FormatLevel, level)
}
