package status

import (
	"slices"
	"testing"

	"redhen/appliance/i18n"
)

// Every fault that is more than informational raises an alert, and the alert has the same key in
// all languages.
func TestAlerts_RaisedForEverySevereFault(t *testing.T) {
	conditional := []FaultCode{CodeSingleHouse, CodeReplicasNotVoting, CodeReplicasSyncing, CodeWritesUnreplicated, CodeReplicationUnknown} // these raise an alert only if data is not safe
	for code, f := range faultScenarios() {
		r, english := Observation{f}.ReportAndAlerts(i18n.English())
		_, german := Observation{f}.ReportAndAlerts(i18n.ForLanguage("de"))
		if !slices.EqualFunc(english, german, func(a, b Alert) bool {
			return a.Key == b.Key && a.LocalOnly == b.LocalOnly && a.Description != b.Description
		}) {
			t.Errorf("%s: %+v, and in German %+v", code, english, german)
		}
		severe := slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Code == code && f.Severity > SeverityInfo })
		if severe && !slices.Contains(conditional, code) && !slices.ContainsFunc(english, func(a Alert) bool { return a.Code == code }) {
			t.Errorf("%s raises no alarm", code)
		}
	}
}

func TestAlerts_MarksLocalOnlyFaults(t *testing.T) {
	for code, want := range map[FaultCode]bool{CodeDiskFull: true, CodeExpelled: true, CodeHouseOffline: false, CodeLastCopy: false} {
		_, list := Observation{faultScenarios()[code]}.ReportAndAlerts(i18n.English())
		if i := slices.IndexFunc(list, func(a Alert) bool { return a.Code == code }); i < 0 || list[i].LocalOnly != want {
			t.Errorf("%s: %+v; want own: %v", code, list, want)
		}
	}
}
