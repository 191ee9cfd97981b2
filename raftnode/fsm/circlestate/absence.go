package circlestate

import (
	"encoding/json"
	"maps"

	"redhen/provision/ident"
)

// Absences are stored as one unencrypted sealed value, which older releases ignore. A record of
// format level 4 would not do, because a box that went silent before it was updated keeps the
// circle at its old level.
const absencesValueName = "absences"

// SilenceMinFormatLevel is the format level that every reachable box must support before a box is
// marked as silent. An older leader would undo the repair.
const SilenceMinFormatLevel = 4

const (
	// HoursUntilSilent is for how many hours of the circle's running time no box must have heard
	// from a box before its copies are restored elsewhere.
	HoursUntilSilent = 72
	// hoursUntilStable is for how many hours a box that was silent must be back before it counts
	// like any other. Until then, one hour offline makes it silent again.
	hoursUntilStable = 24
)

// AbsenceState says how far the absence of a box has progressed. The values are stored.
type AbsenceState uint8

// The states of an absence.
const (
	BoxPresent  AbsenceState = iota
	BoxOffline               // offline for at least an hour
	BoxSilent                // its replicas do not count as copies
	BoxReturned              // silent before, and not yet stable
)

// Absence records that a box is or recently was out of contact. The zero value means present.
type Absence struct {
	State AbsenceState `json:"state"`
	// Hours counts the hours offline in the state BoxOffline, and the hours online in BoxReturned.
	Hours int `json:"hours,omitempty"`
}

// AfterOutage returns the absence after the box has been out of contact for the given further
// hours, which may be zero. isReported says whether a keeper has reported the box lost or stolen,
// or has replaced it.
func (a Absence) AfterOutage(hours int, isReported bool) Absence {
	switch {
	case a.State == BoxSilent, a.State == BoxReturned && hours == 0:
		return a
	case a.State == BoxReturned, isReported, a.Hours+hours >= HoursUntilSilent:
		return Absence{State: BoxSilent}
	case hours > 0:
		return Absence{BoxOffline, a.Hours + hours}
	}
	return a
}

// AfterContact returns the absence after the box has been in contact for the given further hours,
// which may be zero. A report cannot be withdrawn, so a reported box stays in the state
// BoxReturned. Otherwise each of its restarts would make it silent at once.
func (a Absence) AfterContact(hours int, isReported bool) Absence {
	switch {
	case a.State == BoxSilent:
		return Absence{State: BoxReturned}
	case a.State == BoxReturned && (isReported || a.Hours+hours < hoursUntilStable):
		return Absence{BoxReturned, min(a.Hours+hours, hoursUntilStable)}
	}
	return Absence{}
}

// storedAbsence ties an absence to one membership of its box, so that readmission ends it.
type storedAbsence struct {
	Absence
	BoxRevision uint64 `json:"revision"`
}

// Absences returns the absences of the active boxes. The caller may modify the map.
func (v View) Absences() map[ident.BoxID]Absence {
	value, ok := v.SealedValue(absencesValueName)
	var stored map[ident.BoxID]storedAbsence
	all := map[ident.BoxID]Absence{}
	if !ok || json.Unmarshal(value.Value, &stored) != nil || v.Roster() == nil {
		return all // an unreadable value only makes the count start again
	}
	for _, b := range v.Roster().ActiveBoxes() {
		if a := stored[b.ID]; a.State != BoxPresent && a.BoxRevision == b.StatusRevision {
			all[b.ID] = a.Absence
		}
	}
	return all
}

// SetAbsencesCommand returns the command that replaces the absences, provided that they are still
// those of v. It returns false if nothing would change.
func (v View) SetAbsencesCommand(all map[ident.BoxID]Absence) (Command, bool) {
	stored := map[ident.BoxID]storedAbsence{}
	for id, a := range all {
		if b, _ := v.Roster().Box(id); a.State != BoxPresent {
			stored[id] = storedAbsence{a, b.StatusRevision}
		}
	}
	old, _ := v.SealedValue(absencesValueName)
	value, _ := json.Marshal(stored) // these types cannot fail to encode
	put := &PutSealedValue{Name: absencesValueName, Value: value, Conditional: true, IfVersion: old.ModifiedAtIndex}
	return Command{PutSealedValue: put}, !maps.EqualFunc(stored, v.Absences(), func(s storedAbsence, a Absence) bool { return s.Absence == a })
}

// ReportedBox returns the box that the petition reports as lost or stolen, or "" for another kind
// of petition.
func (p Petition) ReportedBox() ident.BoxID {
	body, _ := p.RosterChange.RemoveBody() // the body is zero for another kind
	return body.RemovedBox
}
