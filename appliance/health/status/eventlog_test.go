package status

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

func TestDescribeEvent_Golden(t *testing.T) {
	at := testNoon.Add(-48 * time.Hour)
	since := strconv.FormatInt(at.Add(-3*time.Hour).UnixMilli(), 10)
	keepers := map[string]string{"box": "Mabel", "house": "Mill Lane", "name": "Ada", "keeper": "Ben"}
	var got []string
	for _, e := range []circlestate.Event{
		{Type: "circle-founded", Attrs: map[string]string{"name": "Riverside"}},
		{Type: "box-admitted", Attrs: map[string]string{"box": "Mabel", "house": "Mill Lane"}},
		{Type: "box-retired", Attrs: map[string]string{"box": "Mabel", "house": "Mill Lane"}},
		{Type: "box-gone", Attrs: map[string]string{"box": "Mabel", "house": "Mill Lane"}},
		{Type: "box-gone", Attrs: map[string]string{"box": "Mabel", "house": "Mill Lane", "replacement": "Nora"}},
		{Type: "box-stolen", Attrs: map[string]string{"box": "Mabel", "house": "Mill Lane"}},
		{Type: "box-parted", Attrs: map[string]string{"box": "Mabel", "house": "Mill Lane"}},
		{Type: "box-handed-on", Attrs: keepers},
		{Type: "box-rekeyed", Attrs: keepers},
		{Type: "heir-named", Attrs: keepers},
		{Type: "heir-dropped", Attrs: keepers},
		{Type: "box-inherited", Attrs: keepers},
		{Type: "box-taken-over", Attrs: map[string]string{"box": "Mabel", "house": "Mill Lane"}},
		{Type: "space-goes-on", Attrs: map[string]string{"space": "ada", "box": "Olive"}},
		{Type: "box-renamed", Attrs: map[string]string{"box": "Mabel", "was": "May"}},
		{Type: "house-renamed", Attrs: map[string]string{"house": "Mill Lane", "was": "Mill"}},
		{Type: "account-added", Attrs: map[string]string{"name": "ada"}},
		{Type: "password-reset", Attrs: map[string]string{"name": "ada", "by": "Ben Carter"}},
		{Type: "passkey-added", Attrs: map[string]string{"name": "ada"}},
		{Type: "visitors-flood", Attrs: map[string]string{"house": "Mill Lane", "box": "Mabel", "n": "200"}},
		{Type: "relay-flood", Attrs: map[string]string{"at": "192.0.2.7:7431", "n": "200"}},
		{Type: "account-removed", Attrs: map[string]string{"name": "ada"}},
		newEvent(eventHouseOffline, "", "house", "Mill Lane", "since", since),
		newEvent(eventHouseBackOnline, "", "house", "Mill Lane", "since", since),
		newEvent(eventReplicasComplete, "", "houses", "3"),
		newEvent(eventDrill, "", "house", "Mill Lane", "by", "Ada", "good", "yes"),
		newEvent(eventDrill, "", "house", "Mill Lane", "by", "Ada", "good", "no"),
		newEvent(eventScrubbed, "", "house", "Mill Lane", "box", "Mabel", "bytes", "52000000000", "bad", "0", "lists", "0", "left", "0"),
		newEvent(eventScrubbed, "", "house", "Mill Lane", "box", "Mabel", "bytes", "52000000000", "bad", "2", "lists", "1", "left", "0"),
		newEvent(eventScrubbed, "", "house", "Mill Lane", "box", "Mabel", "bytes", "52000000000", "bad", "1", "lists", "0", "left", "1"),
	} {
		e.Time = at.UnixMilli()
		line, ok := DescribeEvent(nil, e, testNoon)
		if !ok {
			t.Errorf("%s is not told", e.Type)
		}
		got = append(got, strings.TrimSpace(line.Day+": "+line.Description+" "+line.DataLossText))
	}
	checkGolden(t, "diary.golden", strings.Join(got, "\n")+"\n")
	if _, ok := DescribeEvent(nil, circlestate.Event{Type: "of-tomorrow"}, testNoon); ok {
		t.Error("a row of a newer version is told")
	}
}

// TestEventLog_RecordsEachEventOnce checks that an event is logged once, regardless of which box
// polls and how often.
func TestEventLog_RecordsEachEventOnce(t *testing.T) {
	var eventLog []circlestate.Event // newest first
	record := func(f Facts) (codes []string) {
		for range 2 { // a second poll, or a poll by the next leader
			for _, e := range newEvents(BuildReport(f), eventLog, 2*time.Minute) {
				e.Time = f.Now.UnixMilli()
				eventLog = append([]circlestate.Event{e}, eventLog...)
				codes = append(codes, e.Type)
			}
		}
		return codes
	}
	eventLog = append(eventLog, circlestate.Event{Type: eventBoxAdmitted, Time: testNoon.UnixMilli()})
	for _, step := range []struct {
		name  string
		facts Facts
		want  []string
	}{
		{"copies are being made", factsWithLeaderChange(makeFollowerLag), nil},
		{"complete", healthyFacts(3), []string{eventReplicasComplete}},
		{"away", withOfflineBox(healthyFacts(3), 2), []string{eventHouseOffline}},
		{"still away", withOfflineBox(healthyFacts(3), 2), nil},
		{"back, not complete", factsWithLeaderChange(makeFollowerLag), []string{eventHouseBackOnline}},
		{"complete again", healthyFacts(3), []string{eventReplicasComplete}},
	} {
		if d := cmp.Diff(step.want, record(step.facts)); d != "" {
			t.Errorf("%s: %s", step.name, d)
		}
	}
	shortOutage := withOfflineBox(healthyFacts(3), 2)
	shortOutage.Now = testNoon.Add(-2*time.Hour + time.Minute)
	if got := record(shortOutage); got != nil {
		t.Errorf("a minute's silence is told: %v", got)
	}
}

// makeFollowerLag makes the second replica trail the leader.
func makeFollowerLag(s *raftnode.ShardStatus) { s.Members[1].EntriesBehind = 4 }

func TestRecorder_WritesToCircleState(t *testing.T) {
	c := newFakeNode(t)
	m, err := New(Config{Box: boxID(1), RaftNode: c, Now: func() time.Time { return testNoon }})
	if err != nil {
		t.Fatal(err)
	}
	c.mustApply(t, circlestate.Command{LogEvent: &circlestate.Event{Type: eventHouseOffline, Attrs: map[string]string{"house": "Oak Street", "since": "1"}}})
	for range 3 {
		if err := m.recordOnce(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	lines, err := m.EventLog(nil, 10)
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, l := range lines {
		if strings.HasPrefix(l.Description, "Oak Street is back") {
			n++
		}
	}
	if n != 1 || lines[len(lines)-1].Day != "Today" {
		t.Errorf("told %d times: %+v", n, lines)
	}
	c.statuses[0].Shards[0].IsLeader = false
	before := len(lines)
	c.mustApply(t, circlestate.Command{LogEvent: &circlestate.Event{Type: eventHouseOffline, Attrs: map[string]string{"house": "Oak Street", "since": "2"}}})
	if err := m.recordOnce(t.Context()); err != nil {
		t.Fatal(err)
	}
	if lines, _ = m.EventLog(nil, 10); len(lines) != before+1 {
		t.Error("a box that does not lead writes")
	}
}

// TestEventLog_ShowsTakeoverOnce checks that a takeover is not shown again for each space. A space
// that resumes much later is shown.
func TestEventLog_ShowsTakeoverOnce(t *testing.T) {
	event := func(what string, after time.Duration) circlestate.Event {
		return circlestate.Event{Type: what, Time: testNoon.Add(after).UnixMilli()}
	}
	eventLog := []circlestate.Event{event(eventSpaceResumed, 2*time.Hour), event(eventSpaceResumed, time.Minute), event(eventTakeover, 0), event(eventSpaceResumed, -time.Minute)}
	if d := cmp.Diff([]circlestate.Event{eventLog[0], eventLog[2], eventLog[3]}, dropRedundantResumeEvents(eventLog)); d != "" {
		t.Error(d)
	}
}
