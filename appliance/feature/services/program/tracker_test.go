package program

import (
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/services/hosting"
	"redhen/provision/roster"
)

// phase is a time during which the boxes answer alike. want has a letter for each problem at its end.
type phase struct {
	minutes int
	holder  hosting.BoxStatus // of the box that runs the program; without a state, it does not answer
	other   hosting.BoxStatus // likewise
	want    string
}

func describeProblems(t *tracker) (letters string) {
	p, _ := t.problems("wiki", true)
	for i, isSet := range []bool{p.IsNearlyFull, len(p.FailingContainers) > 0, p.LacksStandby, p.IsBoundToOneHouse} {
		if isSet {
			letters += "FCSO"[i : i+1]
		}
	}
	return letters
}

func runPhases(t *testing.T, name string, boxes []roster.Box, phases []phase) {
	synctest.Test(t, func(t *testing.T) {
		var tr tracker
		for i, p := range phases {
			p.holder.Box = "a"
			p.other.Box = "b"
			var statuses []hosting.BoxStatus
			for _, s := range []hosting.BoxStatus{p.holder, p.other} {
				if s.State != "" {
					statuses = append(statuses, s)
				}
			}
			for range p.minutes {
				time.Sleep(watchInterval)
				tr.observe(boxes, statuses)
			}
			if got := describeProblems(&tr); got != p.want {
				t.Errorf("%s, phase %d: got the problems %q, want %q", name, i, got, p.want)
			}
		}
	})
}

func TestTracker_RaisesLastingProblemsOnly(t *testing.T) {
	using := func(percent int64) hosting.BoxStatus {
		return hosting.BoxStatus{State: hosting.StateRunning, UsedBytes: percent << 20, Allowed: hosting.Limits{DiskMiB: 100}}
	}
	var (
		running    = using(10)
		offline    = hosting.BoxStatus{}
		standby    = hosting.BoxStatus{State: hosting.StateReady}
		preparing  = hosting.BoxStatus{State: hosting.StatePreparing}
		unanswered = hosting.BoxStatus{State: hosting.StateNotAllowed}
		declined   = hosting.BoxStatus{State: hosting.StateDeclined}
		unfit      = hosting.BoxStatus{State: hosting.StateNotAllowed, Problem: hosting.ProblemUnsupported}
		blocked    = hosting.BoxStatus{State: hosting.StateBlocked, Problem: hosting.ProblemBoxDiskFull}
		crashing   = hosting.BoxStatus{State: hosting.StateRunning, FailingContainers: []string{"db"}}
		noInodes   = hosting.BoxStatus{State: hosting.StateFailed, UsedBytes: 1, IsDiskFull: true}
	)
	twoHouses := []roster.Box{{ID: "a", House: "mill"}, {ID: "b", House: "oak"}}
	for name, phases := range map[string][]phase{
		"temporary files":     {{2, using(99), standby, ""}, {1, running, standby, ""}, {2, using(99), standby, ""}},
		"space at the limit":  {{9, using(89), standby, ""}, {3, using(90), standby, "F"}, {9, using(86), standby, "F"}, {1, using(84), standby, ""}},
		"full and restarting": {{3, noInodes, standby, "F"}, {2, using(0), standby, "F"}, {10, offline, standby, ""}},
		"a failing container": {{1, crashing, standby, "C"}, {2, running, standby, "C"}, {1, running, standby, ""}},
		"a new program":       {{60, unanswered, unanswered, ""}, {10, running, unanswered, ""}, {1, running, unanswered, "S"}, {1, running, standby, ""}},
		"a blocked standby":   {{11, running, blocked, "S"}, {5, running, preparing, "S"}, {5, running, offline, "S"}},
		"a slow standby":      {{1, running, standby, ""}, {120, running, preparing, ""}},
		"an offline house":    {{23 * 60, running, offline, ""}, {2 * 60, running, offline, "S"}, {1, running, standby, ""}},
		"nobody to ask":       {{11, running, declined, "O"}, {25 * 60, running, offline, "O"}, {1, running, unfit, "O"}},
	} {
		runPhases(t, name, twoHouses, phases)
	}
	oneHouse := []roster.Box{{ID: "a", House: "mill"}, {ID: "b", House: "mill"}}
	runPhases(t, "one house", oneHouse, []phase{{60, running, unanswered, ""}})
	runPhases(t, "a standby in the same house", append(oneHouse, roster.Box{ID: "c", House: "oak"}), []phase{{25 * 60, running, standby, "S"}})
}
