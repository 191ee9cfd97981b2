package status

import (
	"slices"
	"testing"

	"redhen/provision/pair"
)

// outdatedScenarios returns facts that trigger each fault about an outdated release, by fault code.
func outdatedScenarios() map[FaultCode]Facts {
	box, here, back, joiner, gift := healthyFacts(3), healthyFacts(3), healthyFacts(3), healthyFacts(3), healthyFacts(3)
	box.Circle.Boxes[1].FormatLevel, box.Circle.Boxes[1].Outdated = 1, true
	here.Expulsion = &Expulsion{Since: testNoon, Box: "box 2", House: "Mill Lane", NeedsUpdate: true}
	back.RejoinRequests = []RejoinRequest{{Box: "box 4", House: "Quay", Since: testNoon, NeedsUpdate: true}}
	joiner.Tickets = []pair.IssuedTicket{{}, {OutdatedBox: &pair.OutdatedBox{BoxName: "box 4", HouseName: "Quay", LastJoinAttemptAt: testNoon}}}
	gift.Tickets = []pair.IssuedTicket{{OutdatedBox: &pair.OutdatedBox{BoxName: "box 4", HouseName: "Quay", LastJoinAttemptAt: testNoon, IsGift: true}}}
	return map[FaultCode]Facts{CodeBoxOutdated: box, CodeSelfTooOldToRejoin: here, CodeRejoinerOutdated: back, CodeJoinerOutdated: joiner, CodeGiftOutdated: gift}
}

func TestFaults_BoxWithoutLevelIsOutdatedOnlyWhenOffline(t *testing.T) {
	for want, f := range map[bool]Facts{false: healthyFacts(2), true: withOfflineBox(healthyFacts(2), 2)} {
		f.Circle.Boxes[1].Outdated = true
		if got := slices.ContainsFunc(BuildReport(f).Faults, func(f Fault) bool { return f.Code == CodeBoxOutdated }); got != want {
			t.Errorf("away %t: called old %t", want, got)
		}
	}
}
