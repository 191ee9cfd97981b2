package rules

import (
	"fmt"
	"slices"
	"time"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// ReportAndAlerts builds the report and its alerts in the given language. The most severe alerts
// come first.
func (f Facts) ReportAndAlerts(tr *i18n.Translator) (status.Report, []status.Alert) {
	f.Translator = tr
	r, list := buildAlerts(f)
	_, shared := buildAlerts(f.withoutLocalFacts())
	for i, a := range list {
		list[i].LocalOnly = !slices.ContainsFunc(shared, func(b status.Alert) bool { return b.Key == a.Key })
	}
	return r, list
}

// withoutLocalFacts returns a copy of f without the facts that only this box can know.
func (f Facts) withoutLocalFacts() Facts {
	f.DiskSpace, f.Hardware, f.Wifi, f.CardSettingsProblems, f.RepairedStateFiles = facts.DiskSpace{}, facts.Hardware{}, facts.Wifi{}, nil, nil
	f.Release, f.OverduePartners, f.HeldPartners = facts.Release{}, nil, nil
	f.Restore.IsPaused = false
	f.Departure, f.Expulsion, f.SplitBrain, f.RejoinRequests, f.IssuedTickets = nil, nil, nil, nil, nil
	return f
}

// buildAlerts builds the report for f and derives the alerts from its faults.
func buildAlerts(f Facts) (r status.Report, list []status.Alert) {
	s := evaluateFacts(f)
	r = *s.report
	for _, rule := range append(faultRules(), authorFaultRule()) {
		for _, found := range rule.find(s) {
			if a, ok := s.alertFor(rule, found); ok {
				a.DataLossText = status.QualifyNoLossClaim(f.Translator, r.Faults, a.DataLossText)
				list = append(list, a)
			}
		}
	}
	return r, list
}

// alertFor converts found, an occurrence of the fault that the rule r detects, to an alert. It
// returns false if that occurrence raises no alert.
func (c *ruleContext) alertFor(r faultRule, found finding) (a status.Alert, ok bool) {
	a = status.Alert{Fault: r.toFault(c.Translator, c.withAuthors(r.code, found)), GroupKey: status.AlertGroupHouseOutage, Key: string(r.code)}
	switch r.code {
	case status.CodeIsolated, status.CodePartitioned:
	case status.CodeHouseOffline, status.CodeHouseLongOffline:
		a.Key, a.Policy = "away "+found.messageArgs["house"], status.PolicyLongDelay
		a.Since, a.NeedsNoAction = c.houseOfflineSince(found.messageArgs["house"]), found.messageVariant == string(status.RepairDone)
	case status.CodeManyFilesChanged:
		a.GroupKey, a.ForAffectedUsersOnly = fmt.Sprint(r.code, " ", a.AffectedSpaces), true
		a.Key, a.Policy = a.GroupKey+found.alertSubject, status.PolicyImmediate
	case status.CodeDeviceStopped:
		a.Key = fmt.Sprint(r.code, " ", a.AffectedSpaces, " ", found.messageArgs["name"])
		a.GroupKey, a.ForAffectedUsersOnly = a.Key, true
	case status.CodeUnlockApproval:
		a.GroupKey, a.Key, a.Policy = string(r.code), fmt.Sprint(r.code, " ", found.messageArgs["box"]), status.PolicyImmediate
	case status.CodeUpdateAvailable, status.CodeReleaseOld: // only information, but a keeper must learn of it
		a.GroupKey, a.Key = string(r.code), fmt.Sprint(r.code, " ", found.messageArgs["box"], " ", found.messageArgs["release"])
		a.NeedsNoAction = r.code == status.CodeReleaseOld // there may be no newer release, so reminders would not help
	case status.CodeRemovalPetitionPending:
		a.Policy = status.PolicyFollowUp
	case status.CodeSingleHouse:
		a.Policy = status.PolicyFollowUp
		return a, c.report.SafetyVerdict == status.VerdictUnsafe
	case status.CodeReplicasNotVoting, status.CodeReplicasSyncing, status.CodeWritesUnreplicated, status.CodeReplicationUnknown:
		a.Policy = status.PolicyNeverSend
		return a, c.report.SafetyVerdict != status.VerdictSafe
	default:
		a.GroupKey, a.Key = string(r.code), fmt.Sprint(r.code, " ", found.messageArgs["house"], " ", found.messageArgs["box"], " ", a.AffectedSpaces, found.alertSubject)
		a.ForAffectedUsersOnly = a.IsForAuthorsOnly
		a.ForAllUsers = c.report.IsFaultVisible(a.Fault, false)
		return a, r.severity > status.SeverityInfo || r.code == status.CodeDiskErrors
	}
	return a, true
}

// houseOfflineSince returns when the house with the given name went offline. It returns the zero
// time if there is no such house.
func (c *ruleContext) houseOfflineSince(house string) (since time.Time) {
	for _, h := range c.report.Houses {
		if h.Name == house {
			since = c.index.houseOfflineSince(h)
		}
	}
	return since
}
