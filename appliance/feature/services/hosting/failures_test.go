package hosting

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/raftnode/fsm/circlestate"
)

func TestPod_NamesFailingContainers(t *testing.T) {
	const always, never = circlestate.RestartAlways, circlestate.RestartNever
	for name, tc := range map[string]struct {
		side    behaviour
		restart circlestate.RestartPolicy
		want    string // one letter for each five minutes, F if the container counts as failing
	}{
		"runs":                       {behaviour{}, always, "........"},
		"completes":                  {behaviour{exitsAfter: time.Second}, never, "........"},
		"completes again and again":  {behaviour{exitsAfter: time.Second}, always, "........"},
		"fails once and stays so":    {behaviour{exitsAfter: time.Second, exitCode: 1}, never, "FFFFFFFF"},
		"fails at once":              {behaviour{exitsAfter: time.Second, exitCode: 1}, always, "FFFFFFFF"},
		"fails every six minutes":    {behaviour{exitsAfter: 6 * time.Minute, exitCode: 1}, always, "...FFFFF"},
		"fails four times an hour":   {behaviour{exitsAfter: 14 * time.Minute, exitCode: 1}, always, "........"},
		"recovers after ten minutes": {behaviour{exitsAfter: time.Second, exitCode: 1, failsUntil: 10 * time.Minute}, always, "FF......"},
		"becomes healthy late":       {behaviour{healthyAfter: 22 * time.Minute}, always, ".FFF...."},
	} {
		synctest.Test(t, func(t *testing.T) {
			pt := startPod(t, map[string]behaviour{"side": tc.side}, named("side", tc.restart), named("app", always))
			got := ""
			for range len(tc.want) {
				time.Sleep(5 * time.Minute)
				synctest.Wait()
				switch names := fmt.Sprint(slices.Concat(pt.failures.failing(), pt.stuckContainers())); names {
				case "[]":
					got += "."
				case "[side]":
					got += "F"
				default:
					got += names
				}
			}
			if got != tc.want {
				t.Errorf("a container that %s: got %s, want %s", name, got, tc.want)
			}
			pt.kill()
			<-pt.result
		})
	}
}

func TestFailureLog_IgnoresASlowFirstStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l failureLog
		for range 10 {
			l.record("app")
			time.Sleep(10 * time.Second)
		}
		if names := l.failing(); len(names) > 0 {
			t.Errorf("after 100 seconds, %q count as failing", names)
		}
	})
}
