package status

import (
	"testing"
	"time"
)

func TestNotifications_OnlyUrgentFaults(t *testing.T) {
	r := Report{Time: time.Unix(1_700_000_000, 0)}
	ago := func(days time.Duration) time.Time { return r.Time.Add(-days * 24 * time.Hour) }
	for _, c := range []struct {
		fault Fault
		want  int
	}{
		{Fault{Code: CodeHouseOffline, Severity: SeverityInfo, Since: ago(1).Add(time.Minute)}, 0},
		{Fault{Code: CodeHouseOffline, Severity: SeverityInfo, Since: ago(1)}, 1},
		{Fault{Code: CodeHouseOffline, Severity: SeverityWarning, Since: ago(1)}, 1}, // an offline house is a warning if some user's files are then in only one house
		{Fault{Code: CodeDiskErrors, Severity: SeverityInfo}, 1},
		{Fault{Code: CodeDiskWorn, Severity: SeverityWarning}, 1},
		{Fault{Code: CodeChunksRepaired, Severity: SeverityInfo}, 0},
	} {
		if got := r.Notifications([]Fault{c.fault}); len(got) != c.want {
			t.Errorf("%+v: %d notices, want %d", c.fault, len(got), c.want)
		}
	}
	offline := Fault{Code: CodeHouseOffline, Since: ago(8), Description: "Away since Monday.", DataLossText: "Nothing is lost.", SuggestedAction: "Ask."}
	later := offline
	later.Description = "Away for nine days."
	two := r.Notifications([]Fault{offline, offline})
	if two[0].Key == two[1].Key || two[0].Key != r.Notifications([]Fault{later})[0].Key || two[0].Text != "Nothing is lost. Ask." {
		t.Errorf("%+v", two)
	}
}
