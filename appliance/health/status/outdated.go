package status

import (
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/raftnode/fsm/circlestate"
)

// outdatedBoxIDs returns the boxes whose software is too old for the newest data format version
// (format level) that another box of the circle supports. They keep the circle from using that
// format.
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

// findOutdatedBoxes reports boxes that run an outdated release. It skips a reachable box that has
// not yet announced which data format version it supports, because such a box has only just joined.
func findOutdatedBoxes(s *ruleContext) (list []finding) {
	for _, b := range s.Circle.Boxes {
		if b.Outdated && (b.FormatLevel > 0 || s.report.IsBoxOffline(b.ID)) {
			list = append(list, s.boxFinding(b.ID))
		}
	}
	return list
}

// findSelfTooOldToRejoin reports that this box must be updated before it can rejoin the circle.
func findSelfTooOldToRejoin(s *ruleContext) []finding {
	if s.Expulsion == nil || !s.Expulsion.NeedsUpdate {
		return nil
	}
	return []finding{s.boxFinding(s.LocalBoxID)}
}

// findOutdatedJoiners returns a fault detector for boxes that tried to join with an invitation (a
// ticket) but ran too old a release. If gifts is set, it reports only the boxes that a member
// prepared as a gift for a friend. Otherwise it reports only the other boxes.
func findOutdatedJoiners(gifts bool) func(*ruleContext) []finding {
	return func(s *ruleContext) (list []finding) {
		for _, t := range s.Tickets {
			if o := t.OutdatedBox; o != nil && o.IsGift == gifts {
				f := newFinding("box", o.BoxName, "house", o.HouseName)
				f.since = o.LastJoinAttemptAt
				list = append(list, f)
			}
		}
		return list
	}
}

// OutdatedJoinerFaults returns the faults that a report would contain for the boxes that tried to
// join with one of the given invitations (tickets) but ran too old a release.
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
