package rules

import (
	"cmp"
	"slices"

	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/pair"
)

func findPendingRemovalPetitions(s *ruleContext) (list []finding) {
	for _, p := range s.Circle.RemovalPetitions {
		replacement := ""
		if p.ReplacementBoxName != "" {
			replacement = " " + s.Translator.Translate("and-takes-place", "box", p.ReplacementBoxName)
		}
		fate := s.Translator.Translate("fate-gone")
		if p.DeclaresStolen {
			fate = s.Translator.Translate("fate-stolen")
		}
		var asked []string
		for _, a := range p.PendingSigners {
			asked = append(asked, a.Name)
		}
		f := newFinding("box", p.BoxName, "house", p.HouseName, "by", s.Translator.JoinList(p.SignedBy), "asked", s.Translator.JoinList(asked), "fate", fate, "replacement", replacement,
			"needs", s.Translator.Translate("more-keepers", "n", p.SignaturesNeeded, "number", i18n.Capitalize(s.Translator.Number(p.SignaturesNeeded))),
			"since", s.Translator.FormatShortDate(p.Since.In(s.Now.Location())))
		f.messageVariant = s.repairVariant(s.report.BoxByID(p.ID))
		if only := s.report.SpacesOnlyAt(p.HouseName); len(only) > 0 {
			f.messageVariant, f.messageArgs["spaces"] = "last", status.ListSpaceTitles(s.Translator, only)
		}
		f.since = p.Since
		list = append(list, f)
	}
	return list
}

// findStolenBoxes reports recently stolen boxes. The message says what the thief can do and what
// the users still have to do.
func findStolenBoxes(s *ruleContext) (list []finding) {
	for _, t := range s.Circle.StolenBoxes {
		if s.Now.Sub(t.DeclaredAt) >= status.TheftDisplayPeriod {
			continue
		}
		f := newFinding("place", s.Translator.FormatBoxAndHouse(t.BoxName, t.HouseName), "since", s.Translator.FormatShortDate(t.DeclaredAt.In(s.Now.Location())))
		if f.messageArgs["exposure"] = s.Translator.Translate("lock.stolen.readable"); t.WasLocked {
			f.messageArgs["exposure"] = s.Translator.Translate("lock.stolen.locked")
		}
		if f.since = t.DeclaredAt; s.SecretsExposed {
			f.messageVariant = "pending"
		}
		list = append(list, f)
	}
	return list
}

// findUnlockRequests reports the locked boxes that wait for a keeper's approval.
func findUnlockRequests(s *ruleContext) (list []finding) {
	for _, r := range s.UnlockRequests {
		request := s.Translator.Translate("lock.request."+r.Cause, "place", s.Translator.FormatBoxAndHouse(r.BoxName, r.HouseName))
		keeper := cmp.Or(s.index.boxes[r.Box].KeeperName, s.Translator.Translate("keeper-of", "box", r.BoxName))
		f := newFinding("box", r.BoxName, "request", request, "name", keeper)
		f.since = r.Since
		list = append(list, f)
	}
	return list
}

func findUnprotectedBoxes(s *ruleContext) []finding {
	if len(s.UnprotectedBoxes) == 0 {
		return nil
	}
	return singleFinding("boxes", s.Translator.JoinList(s.UnprotectedBoxes))
}

func findExpulsion(s *ruleContext) []finding {
	if s.Expulsion == nil {
		return nil
	}
	f := s.boxFinding(s.LocalBoxID, "since", s.Translator.FormatDate(s.Expulsion.Since.In(s.Now.Location())), "at", s.Translator.FormatBoxAndHouse(s.Expulsion.ReadmitAtBoxName, s.Expulsion.ReadmitAtHouseName))
	f.since = s.Expulsion.Since
	return []finding{f}
}

// findSplitBrain returns a fault detector for a split brain, in which two groups of houses each
// continued the circle without the other. If chosen is set, the detector fires only after a user
// has chosen which group continues. Otherwise it fires only before that choice.
func findSplitBrain(chosen bool) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		p := s.SplitBrain
		if p == nil || chosen != (p.ChosenHouse != "") {
			return nil
		}
		f := newFinding("here", s.Translator.JoinList(p.ThisSideHouses), "there", s.Translator.JoinList(p.OtherSideHouses), "since", s.Translator.FormatRelativeTime(p.Since, s.Now), "picked", p.ChosenHouse,
			"one", slices.Concat(p.ThisSideHouses, []string{"HOUSE"})[0])
		f.since = p.Since
		return []finding{f}
	}
}

// findRejoinRequests returns a fault detector for removed boxes that ask to rejoin the circle. If
// tooOld is set, it reports those that need a software update first. Otherwise it reports those
// that can rejoin as they are.
func findRejoinRequests(tooOld bool) func(*ruleContext) []finding {
	return func(s *ruleContext) (list []finding) {
		for _, r := range s.RejoinRequests {
			if r.NeedsUpdate != tooOld {
				continue
			}
			f := newFinding("box", r.BoxName, "house", r.HouseName, "since", s.Translator.FormatRelativeTime(r.Since, s.Now))
			f.since = r.Since
			list = append(list, f)
		}
		return list
	}
}

// findSuspectedSameHouseBoxes reports boxes that seem to be in this house although they are registered in
// another.
func findSuspectedSameHouseBoxes(s *ruleContext) (list []finding) {
	for _, b := range s.SuspectedSameHouseBoxes() {
		list = append(list, newFinding("box", b.Name, "house", s.index.houseName(b.HouseID), "here", cmp.Or(s.report.House, s.Translator.Translate("reached.here")), "mine", cmp.Or(s.report.BoxName, s.Translator.Translate("this-box"))))
	}
	return list
}

func findDeparture(s *ruleContext) []finding {
	if s.Departure == nil {
		return nil
	}
	f := finding{since: s.Departure.Since, messageArgs: map[string]string{"circle": s.Circle.Name, "since": s.Translator.FormatRelativeTime(s.Departure.Since, s.Now)}}
	if s.Departure.DeclaredStolen {
		f.messageVariant = "stolen"
	}
	return []finding{f}
}

// findOutdatedBoxes reports boxes that run an outdated release. It skips a reachable box that has
// not yet announced which data format version it supports, because such a box has only just joined.
func findOutdatedBoxes(s *ruleContext) (list []finding) {
	for _, b := range s.Circle.Boxes {
		if b.HasOutdatedSoftware && (b.FormatLevel > 0 || s.report.IsBoxOffline(b.ID)) {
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
		for _, t := range s.IssuedTickets {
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
func OutdatedJoinerFaults(tr *i18n.Translator, tickets []pair.IssuedTicket) (list []status.Fault) {
	for _, r := range faultRules() {
		if r.code != status.CodeGiftBoxOutdated && r.code != status.CodeJoinerOutdated {
			continue
		}
		for _, f := range r.find(&ruleContext{Facts: Facts{IssuedTickets: tickets}}) {
			list = append(list, r.toFault(tr, f))
		}
	}
	return list
}
