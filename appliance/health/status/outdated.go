package status

import (
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/raftnode/fsm/circlestate"
)

// outdatedBoxIDs returns the boxes that keep the circle from a level that another of its boxes reads.
func outdatedBoxIDs(v circlestate.View) (boxes []ident.BoxID) {
	var newest uint64
	for _, b := range v.Roster().Members() {
		newest = max(newest, v.BoxSettings(b.ID).SupportedLevel)
	}
	for _, b := range v.BoxesBelowLevel(newest) {
		boxes = append(boxes, b.ID)
	}
	return boxes
}

// findOutdatedBoxes tells of the boxes that are behind.
// One that is there and has told none has just joined.
func findOutdatedBoxes(s *ruleContext) (list []finding) {
	for _, b := range s.Circle.Boxes {
		if b.Outdated && (b.FormatLevel > 0 || s.report.IsBoxOffline(b.ID)) {
			list = append(list, s.boxFinding(b.ID))
		}
	}
	return list
}

func findSelfTooOldToRejoin(s *ruleContext) []finding {
	if s.Expulsion == nil || !s.Expulsion.TooOld {
		return nil
	}
	return []finding{s.boxFinding(s.Self)}
}

// findOutdatedJoiners tells of gifts, or of other boxes, that came with a ticket and were too old.
func findOutdatedJoiners(gifts bool) func(*ruleContext) []finding {
	return func(s *ruleContext) (list []finding) {
		for _, t := range s.Tickets {
			if o := t.OutdatedBox; o != nil && o.Gift == gifts {
				f := newFinding("box", o.BoxName, "house", o.HouseName)
				f.since = o.LastAttempt
				list = append(list, f)
			}
		}
		return list
	}
}

// OutdatedJoinerFaults returns what a report says of the boxes that came with these tickets and were too old.
func OutdatedJoinerFaults(tr *i18n.Translator, tickets []pair.IssuedTicket) (list []Fault) {
	for _, r := range faultRules() {
		if r.code != CodeGiftOutdated && r.code != CodeJoinerOutdated {
			continue
		}
		for _, f := range r.find(&ruleContext{Facts: Facts{Tickets: tickets}}) {
			list = append(list, r.toFault(tr, f))
		}
	}
	return list
}
