package status

import (
	"context"
	"fmt"
	"slices"
	"time"

	"redhen/appliance/i18n"
)

// Alert is a fault that may justify sending a message to users.
type Alert struct {
	Fault
	// Key identifies the underlying problem. It does not change with the language or the date.
	// Alerts with the same Family are sent together and are resolved together.
	Key, Family string
	Policy      AlertPolicy
	// LocalOnly is set if only this box can detect the fault. ForAllUsers is set if the alert goes
	// to all users and not only to keepers.
	LocalOnly, ForAllUsers bool
}

// AlertPolicy determines when an alert causes a message.
type AlertPolicy int

// The alert policies.
const (
	PolicyShortDelay AlertPolicy = iota // send once the fault has lasted a while
	PolicyLongDelay                     // for an offline house: send only after a much longer delay
	PolicyFollowUp                      // like PolicyShortDelay, but not sent if a related alert (same Family) was
	PolicyNeverSend                     // never sent, but while it lasts, related alerts do not count as resolved
)

// AlertFamilyHouseOutage is the [Alert.Family] of all alerts that result from a house going
// offline. Users are not told that these alerts are resolved until all replicas are complete again.
const AlertFamilyHouseOutage = "houses"

// AppliesTo reports whether the alert is meant for the user with the given login name.
func (a Alert) AppliesTo(login string, keeper bool) bool {
	return keeper || a.ForAllUsers || a.affectsUser(login)
}

// Observation is a snapshot of the facts that a box collected at one moment.
type Observation struct{ facts Facts }

// Observe returns a snapshot of the facts about the circle's health. It reuses the facts that
// [Monitor.Run] collected last if they are younger than maxAge. Otherwise it collects new facts.
func (m *Monitor) Observe(ctx context.Context, maxAge time.Duration) (Observation, error) {
	if facts := m.recordedFacts.Load(); facts != nil && m.cfg.Now().Sub(facts.Now).Abs() < maxAge {
		return Observation{*facts}, nil
	}
	facts, err := m.collectFacts(ctx, min(10*maxAge, idleStatusMaxAge))
	return Observation{facts}, err
}

// ReportAndAlerts builds the report and its alerts in the given language. The most severe alerts
// come first.
func (s Observation) ReportAndAlerts(tr *i18n.Translator) (Report, []Alert) {
	s.facts.Translator = tr
	r, list := buildAlerts(s.facts)
	_, shared := buildAlerts(s.facts.withoutLocalFacts())
	for i, a := range list {
		list[i].LocalOnly = !slices.ContainsFunc(shared, func(b Alert) bool { return b.Key == a.Key })
	}
	return r, list
}

// withoutLocalFacts returns a copy of f without the facts that only this box can know.
func (f Facts) withoutLocalFacts() Facts {
	f.Disk, f.Hardware, f.Wifi, f.CardSettingsProblems, f.RepairedStateFiles = DiskSpace{}, Hardware{}, Wifi{}, nil, nil
	f.Departure, f.Expulsion, f.SplitBrain, f.RejoinRequests, f.Tickets = nil, nil, nil, nil, nil
	return f
}

// buildAlerts builds the report for f and derives the alerts from its faults.
func buildAlerts(f Facts) (r Report, list []Alert) {
	s := evaluateFacts(f)
	r = *s.report
	for _, rule := range faultRules() {
		for _, found := range rule.find(s) {
			if a, ok := s.alertFor(rule, found); ok {
				a.DataLossText = QualifyNoLossClaim(f.Translator, r.Faults, a.DataLossText)
				list = append(list, a)
			}
		}
	}
	return r, list
}

// alertFor converts found, an occurrence of the fault that the rule r detects, to an alert. It
// returns false if that occurrence raises no alert.
func (s *ruleContext) alertFor(r faultRule, found finding) (a Alert, ok bool) {
	a = Alert{Fault: r.toFault(s.Translator, found), Family: AlertFamilyHouseOutage, Key: string(r.code)}
	switch r.code {
	case CodeIsolated, CodePartitioned:
	case CodeHouseOffline, CodeHouseLongOffline:
		a.Key, a.Policy = "away "+found.messageArgs["house"], PolicyLongDelay
		a.Since = s.houseOfflineSince(found.messageArgs["house"])
	case CodePetitionPending:
		a.Policy = PolicyFollowUp
	case CodeSingleHouse:
		a.Policy = PolicyFollowUp
		return a, s.report.SafetyVerdict == VerdictUnsafe
	case CodeReplicasNotVoting, CodeReplicasSyncing, CodeWritesUnreplicated, CodeReplicationUnknown:
		a.Policy = PolicyNeverSend
		return a, s.report.SafetyVerdict != VerdictSafe
	default:
		a.Family, a.Key = string(r.code), fmt.Sprint(r.code, " ", found.messageArgs["house"], " ", found.messageArgs["box"], " ", a.AffectedSpaces)
		a.ForAllUsers = s.report.isVisible(a.Fault, false)
		return a, r.severity > SeverityInfo || r.code == CodeDiskErrors
	}
	return a, true
}

// houseOfflineSince returns when the house with the given name went offline. It returns the zero
// time if there is no such house.
func (s *ruleContext) houseOfflineSince(house string) (since time.Time) {
	for _, h := range s.report.Houses {
		if h.Name == house {
			since = s.index.offlineSince(h)
		}
	}
	return since
}
