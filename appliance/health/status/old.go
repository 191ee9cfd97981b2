package status

import (
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/raftnode/fsm/circlestate"
)

// oldBoxes returns the boxes that keep the circle from a level that another of its boxes reads.
func oldBoxes(v circlestate.View) (boxes []ident.BoxID) {
	var newest uint64
	for _, b := range v.Roster().Members() {
		newest = max(newest, v.BoxSettings(b.ID).Reads)
	}
	for _, b := range v.Behind(newest) {
		boxes = append(boxes, b.ID)
	}
	return boxes
}

// findOldBoxes tells of the boxes that are behind.
// One that is there and has told none has just joined.
func findOldBoxes(s *scene) (list []finding) {
	for _, b := range s.Circle.Boxes {
		if b.Behind && (b.Reads > 0 || s.report.Silent(b.ID)) {
			list = append(list, s.aboutBox(b.ID))
		}
	}
	return list
}

func findOldHere(s *scene) []finding {
	if s.Outcast == nil || !s.Outcast.TooOld {
		return nil
	}
	return []finding{s.aboutBox(s.Self)}
}

// findOutdated tells of gifts, or of other boxes, that came with a ticket and were too old.
func findOutdated(gifts bool) func(*scene) []finding {
	return func(s *scene) (list []finding) {
		for _, t := range s.Tickets {
			if o := t.Outdated; o != nil && o.Gift == gifts {
				f := about("box", o.Box, "house", o.House)
				f.since = o.At
				list = append(list, f)
			}
		}
		return list
	}
}

// Outdated returns what a report says of the boxes that came with these tickets and were too old.
func Outdated(w *i18n.Words, tickets []pair.Issued) (list []Fault) {
	for _, r := range table() {
		if r.code != CodeOldGift && r.code != CodeOldJoiner {
			continue
		}
		for _, f := range r.find(&scene{Facts: Facts{Tickets: tickets}}) {
			list = append(list, r.tell(w, f))
		}
	}
	return list
}
