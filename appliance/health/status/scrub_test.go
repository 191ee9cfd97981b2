package status

import (
	"testing"
	"time"

	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/scrub"
)

func TestScrubResult_Descriptions(t *testing.T) {
	ended := testNoon.Add(-26 * time.Hour).UnixMilli()
	for _, tc := range []struct {
		st                    scrub.Status
		description, sentence string
	}{
		{scrub.Status{}, "not checked yet", ""},
		{
			scrub.Status{LastPass: scrub.PassStats{StartedAt: 1, FinishedAt: ended, BytesRead: 3e9}},
			"checked yesterday 10:00, all good", "Read everything again that this box keeps, 3.0 GB. All is good.",
		},
		{
			scrub.Status{LastPass: scrub.PassStats{StartedAt: 1, FinishedAt: ended, BytesRead: 3e9, CorruptChunks: 2, CorruptStateFiles: 1}, CurrentPass: scrub.PassStats{StartedAt: 5, BytesRead: 30}, TotalBytes: 100},
			"checked yesterday 10:00, 2 pieces and 1 list bad; being checked now, 30 % done",
			"Read everything again that this box keeps, 3.0 GB. 2 pieces and 1 list had gone bad. The box mends that by itself; the page “Circle” says whether anything is lost. If this comes back often, replace the card or disk of this box.",
		},
		{
			scrub.Status{LastPass: scrub.PassStats{StartedAt: 1, FinishedAt: ended, CorruptChunks: 3, UnrepairedChunks: 2}},
			"checked yesterday 10:00, 3 pieces bad, 2 of them not to be had elsewhere yet",
			"Read everything again that this box keeps, 0 bytes. 3 pieces had gone bad, and 2 of them no house in reach has. If a house that is away has them, they come by themselves; the page “Circle” says whether anything is lost. Replace the card or disk of this box.",
		},
	} {
		c := NewScrubResult(nil, tc.st, testNoon)
		if c.Description != tc.description {
			t.Errorf("got %q, want %q", c.Description, tc.description)
		}
		if got := c.FullDescription(nil); tc.sentence != "" && got != tc.sentence {
			t.Errorf("got %q, want %q", got, tc.sentence)
		}
	}
}

// Every completed scrub of every box is logged once. A running scrub is not logged.
func TestEventLog_RecordsEachScrubOnce(t *testing.T) {
	f := healthyFacts(3)
	f.BoxStatuses[1].Maintenance.Scrub.CurrentPass.StartedAt = 7
	var eventLog []circlestate.Event
	record := func() (n int) {
		for _, e := range newEvents(BuildReport(f), eventLog, time.Minute) {
			eventLog = append([]circlestate.Event{e}, eventLog...)
			n++
		}
		return n
	}
	if n := record(); n != 0 {
		t.Errorf("%d rows before any check ended", n)
	}
	f.BoxStatuses[1].Maintenance.Scrub.LastPass = scrub.PassStats{StartedAt: 7, FinishedAt: testNoon.UnixMilli()}
	f.BoxStatuses[2].Maintenance.Scrub.LastPass = scrub.PassStats{StartedAt: 7, FinishedAt: testNoon.UnixMilli(), CorruptChunks: 1}
	if first, second := record(), record(); first != 2 || second != 0 {
		t.Errorf("%d rows, then %d; want 2, then none", first, second)
	}
	f.BoxStatuses[2].Maintenance.Scrub.LastPass.FinishedAt += 1000
	if n := record(); n != 1 {
		t.Errorf("%d rows of the next check, want 1", n)
	}
}
