package circlestate

import (
	"errors"

	"redhen/provision/ident"
)

func (b *BoxSettings) checkShares() (err error) {
	if len(b.Refusals) > maxList || len(b.Room) > maxList || len(b.Hides) > maxList {
		return errSize
	}
	for who := range b.Refusals {
		err = errors.Join(err, checkHexID(string(who)))
	}
	for who, room := range b.Room {
		if err = errors.Join(err, checkHexID(string(who))); room < 0 {
			return errSize
		}
	}
	return err
}

func (s *SetBox) apply(t *txn) Code {
	if until := s.Settings.Updating; until > t.cmd.Time {
		switch {
		case until-t.cmd.Time > MaxUpdating:
			return Invalid
		case t.BoxSettings(t.cmd.By).Updating != until && t.AnotherUpdates(t.cmd.By, t.cmd.Time):
			return Changed
		}
	}
	next := s.Settings
	next.Refusals = t.refusals(t.cmd.By, next.Refuses)
	t.put(boxKey(t.cmd.By), next)
	t.raiseFormats(s.Settings.Reads)
	return Done
}

// AnotherUpdates reports whether some other box than this is in the middle of an update
// at a time, in milliseconds. What is farther ahead than MaxUpdating was said by a clock
// that was wrong.
func (v View) AnotherUpdates(than ident.BoxID, at int64) bool {
	for _, b := range v.Roster().Members() {
		if left := v.BoxSettings(b.ID).Updating - at; b.ID != than && left > 0 && left <= MaxUpdating {
			return true
		}
	}
	return false
}

// raiseFormats raises the format level to what every active box has said it reads.
func (t *txn) raiseFormats(mine uint64) {
	level := mine
	for _, b := range t.roster.Members() {
		if b.ID != t.cmd.By {
			level = min(level, t.BoxSettings(b.ID).Reads)
		}
	}
	t.meta.Formats = max(t.meta.Formats, level)
}
