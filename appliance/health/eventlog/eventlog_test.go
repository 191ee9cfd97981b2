package eventlog

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/health/healthtest"
	"redhen/appliance/health/rules"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/scrub"
)

func TestDescribeEvent_Golden(t *testing.T) {
	at := healthtest.Noon.Add(-48 * time.Hour)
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
		newEvent(eventScrubFinished, "", "house", "Mill Lane", "box", "Mabel", "bytes", "52000000000", "bad", "0", "lists", "0", "left", "0"),
		newEvent(eventScrubFinished, "", "house", "Mill Lane", "box", "Mabel", "bytes", "52000000000", "bad", "2", "lists", "1", "left", "0"),
		newEvent(eventScrubFinished, "", "house", "Mill Lane", "box", "Mabel", "bytes", "52000000000", "bad", "1", "lists", "0", "left", "1"),
	} {
		e.Time = at.UnixMilli()
		line, ok := DescribeEvent(nil, e, healthtest.Noon)
		if !ok {
			t.Errorf("%s is not told", e.Type)
		}
		got = append(got, strings.TrimSpace(line.DayLabel+": "+line.Description+" "+line.DataLossText))
	}
	healthtest.CheckGolden(t, "diary.golden", strings.Join(got, "\n")+"\n")
	if _, ok := DescribeEvent(nil, circlestate.Event{Type: "of-tomorrow"}, healthtest.Noon); ok {
		t.Error("a row of a newer version is told")
	}
}

// TestEventLog_RecordsEachEventOnce checks that an event is logged once, regardless of which box
// polls and how often.
func TestEventLog_RecordsEachEventOnce(t *testing.T) {
	var eventLog []circlestate.Event // newest first
	record := func(f rules.Facts) (codes []string) {
		for range 2 { // a second poll, or a poll by the next leader
			for _, e := range DeriveNewEvents(rules.BuildReport(f), eventLog, 2*time.Minute) {
				e.Time = f.Now.UnixMilli()
				eventLog = append([]circlestate.Event{e}, eventLog...)
				codes = append(codes, e.Type)
			}
		}
		return codes
	}
	eventLog = append(eventLog, circlestate.Event{Type: eventBoxAdmitted, Time: healthtest.Noon.UnixMilli()})
	for _, step := range []struct {
		name  string
		facts rules.Facts
		want  []string
	}{
		{"copies are being made", healthtest.FactsWithModifiedLeaderStatus(healthtest.MakeFollowerLag), nil},
		{"complete", healthtest.HealthyFacts(3), []string{eventReplicasComplete}},
		{"away", healthtest.WithOfflineBox(healthtest.HealthyFacts(3), 2), []string{eventHouseOffline}},
		{"still away", healthtest.WithOfflineBox(healthtest.HealthyFacts(3), 2), nil},
		{"back, not complete", healthtest.FactsWithModifiedLeaderStatus(healthtest.MakeFollowerLag), []string{eventHouseBackOnline}},
		{"complete again", healthtest.HealthyFacts(3), []string{eventReplicasComplete}},
	} {
		if d := cmp.Diff(step.want, record(step.facts)); d != "" {
			t.Errorf("%s: %s", step.name, d)
		}
	}
	shortOutage := healthtest.WithOfflineBox(healthtest.HealthyFacts(3), 2)
	shortOutage.Now = healthtest.Noon.Add(-2*time.Hour + time.Minute)
	if got := record(shortOutage); got != nil {
		t.Errorf("a minute's silence is told: %v", got)
	}
}

// TestEventLog_ShowsTakeoverOnce checks the event log after a takeover, in which the circle
// continues without its lost houses. The events that say that a single space resumed shortly
// afterwards are hidden, because the takeover event covers them. A space that resumes much later is
// shown.
func TestEventLog_ShowsTakeoverOnce(t *testing.T) {
	event := func(what string, after time.Duration) circlestate.Event {
		return circlestate.Event{Type: what, Time: healthtest.Noon.Add(after).UnixMilli()}
	}
	eventLog := []circlestate.Event{event(eventSpaceResumed, 2*time.Hour), event(eventSpaceResumed, time.Minute), event(eventTakeover, 0), event(eventSpaceResumed, -time.Minute)}
	if d := cmp.Diff([]circlestate.Event{eventLog[0], eventLog[2], eventLog[3]}, dropRedundantResumeEvents(eventLog)); d != "" {
		t.Error(d)
	}
}

// Every completed scrub of every box is logged once. A running scrub is not logged.
func TestEventLog_RecordsEachScrubOnce(t *testing.T) {
	f := healthtest.HealthyFacts(3)
	f.BoxStatuses[1].Maintenance.Scrub.CurrentPass.StartedAt = 7
	var eventLog []circlestate.Event
	record := func() (n int) {
		for _, e := range DeriveNewEvents(rules.BuildReport(f), eventLog, time.Minute) {
			eventLog = append([]circlestate.Event{e}, eventLog...)
			n++
		}
		return n
	}
	if n := record(); n != 0 {
		t.Errorf("%d rows before any check ended", n)
	}
	f.BoxStatuses[1].Maintenance.Scrub.LastPass = scrub.PassStats{StartedAt: 7, FinishedAt: healthtest.Noon.UnixMilli()}
	f.BoxStatuses[2].Maintenance.Scrub.LastPass = scrub.PassStats{StartedAt: 7, FinishedAt: healthtest.Noon.UnixMilli(), CorruptChunkCount: 1}
	if first, second := record(), record(); first != 2 || second != 0 {
		t.Errorf("%d rows, then %d; want 2, then none", first, second)
	}
	f.BoxStatuses[2].Maintenance.Scrub.LastPass.FinishedAt += 1000
	if n := record(); n != 1 {
		t.Errorf("%d rows of the next check, want 1", n)
	}
}

func TestCatalogLoss_NamesFilesOnlyToOwner(t *testing.T) {
	for _, tr := range i18n.Languages() {
		for _, space := range []ident.ShardID{ident.CircleShard, 7} {
			for _, paths := range [][]string{nil, {"tax/2020.pdf"}} {
				loss := circlestate.DataLossEvent{Space: space, RenumberedFilesEvent: circlestate.RenumberedFilesEvent{NewPaths: paths}}
				if line, ok := DescribeEvent(tr, *loss.ToEvent(), time.Now()); !ok || line.DataLossText == "" || strings.Contains(line.Description, "2020") != (paths != nil) {
					t.Errorf("%+v: %+v", loss, line)
				}
			}
		}
		records := []raftnode.QuarantinedJournal{{Space: 7, FileName: "7.loss", LostFileNames: []string{"mine.txt"}}, {Space: 8, FileName: "8.loss", LostFileNames: []string{"hers.txt"}}}
		got := rules.DescribeQuarantined(tr, records, func(id ident.ShardID) bool { return id == 7 })
		if !strings.HasPrefix(got, tr.Translate("loss.text")) || !strings.Contains(got, "mine.txt") || strings.Contains(got, "hers.txt") {
			t.Error(got)
		}
	}
}
