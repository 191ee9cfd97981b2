package status

import (
	"context"
	"fmt"
	"slices"
	"time"

	"redhen/appliance/i18n"
)

// Alert is a fault for which people may have to be called.
type Alert struct {
	Fault
	// Key is the same as long as it is the same matter, whatever the language and the day. Alarms of
	// one Family are told together, and are over together.
	Key, Family string
	Policy      AlertPolicy
	// LocalOnly: no other box knows of it. Everybody: it is not for keepers alone.
	LocalOnly, ForAllUsers bool
}

// AlertPolicy says when an alarm is worth a message.
type AlertPolicy int

// The urges.
const (
	PolicyPrompt    AlertPolicy = iota // when it has lasted a while
	PolicyDelayed                      // a house is away: when that has lasted long
	PolicyFollowUp                     // as Grave, unless its family was told: then it is no news
	PolicyNeverSend                    // never; but its family is not over
)

// FamilyHouseOutage is the family of all that follows when a house falls silent, until the copies are whole again.
const FamilyHouseOutage = "houses"

// AppliesTo reports whether the alarm is for the person of a login name.
func (a Alert) AppliesTo(login string, keeper bool) bool {
	return keeper || a.ForAllUsers || a.affectsUser(login)
}

// Observation is what a box has seen at one moment.
type Observation struct{ facts Facts }

// Observe returns what the box saw last, if that is not older than fresh; else it looks again.
func (m *Monitor) Observe(ctx context.Context, maxAge time.Duration) (Observation, error) {
	if facts := m.recordedFacts.Load(); facts != nil && m.cfg.Now().Sub(facts.Now).Abs() < maxAge {
		return Observation{*facts}, nil
	}
	facts, err := m.collectFacts(ctx, min(10*maxAge, idleStatusMaxAge))
	return Observation{facts}, err
}

// ReportAndAlerts returns the report and its alarms, the gravest first, in a language.
func (s Observation) ReportAndAlerts(tr *i18n.Translator) (Report, []Alert) {
	s.facts.Translator = tr
	r, list := buildAlerts(s.facts)
	_, shared := buildAlerts(s.facts.withoutLocalFacts())
	for i, a := range list {
		list[i].LocalOnly = !slices.ContainsFunc(shared, func(b Alert) bool { return b.Key == a.Key })
	}
	return r, list
}

// withoutLocalFacts leaves out what only this box can know.
func (f Facts) withoutLocalFacts() Facts {
	f.Disk, f.Hardware, f.Wifi, f.CardProblems, f.RepairedStateFiles = DiskSpace{}, Hardware{}, Wifi{}, nil, nil
	f.Departure, f.Expulsion, f.SplitBrain, f.RejoinRequests, f.Tickets = nil, nil, nil, nil, nil
	return f
}

func buildAlerts(f Facts) (r Report, list []Alert) {
	s := evaluateFacts(f)
	r = *s.report
	for _, rule := range faultRules() {
		for _, found := range rule.find(s) {
			if a, ok := s.alertFor(rule, found); ok {
				a.DataLoss = QualifyNoLossClaim(f.Translator, r.Faults, a.DataLoss)
				list = append(list, a)
			}
		}
	}
	return r, list
}

func (s *ruleContext) alertFor(r faultRule, found finding) (a Alert, ok bool) {
	a = Alert{Fault: r.toFault(s.Translator, found), Family: FamilyHouseOutage, Key: string(r.code)}
	switch r.code {
	case CodeIsolated, CodePartitioned:
	case CodeHouseOffline, CodeHouseLongOffline:
		a.Key, a.Policy = "away "+found.args["house"], PolicyDelayed
		a.Since = s.houseOfflineSince(found.args["house"])
	case CodePetitionPending:
		a.Policy = PolicyFollowUp
	case CodeSingleHouse:
		a.Policy = PolicyFollowUp
		return a, s.report.Safe == VerdictUnsafe
	case CodeReplicasNotVoting, CodeReplicasSyncing, CodeWritesUnreplicated, CodeReplicationUnknown:
		a.Policy = PolicyNeverSend
		return a, s.report.Safe != VerdictSafe
	default:
		a.Family, a.Key = string(r.code), fmt.Sprint(r.code, " ", found.args["house"], " ", found.args["box"], " ", a.Spaces)
		a.ForAllUsers = s.report.isVisible(a.Fault, false)
		return a, r.severity > SeverityInfo || r.code == CodeDiskErrors
	}
	return a, true
}

// offlineSinceFromLog is tally.awaySince for the house of a name.
func (s *ruleContext) houseOfflineSince(house string) (since time.Time) {
	for _, h := range s.report.Houses {
		if h.Name == house {
			since = s.index.offlineSince(h)
		}
	}
	return since
}
