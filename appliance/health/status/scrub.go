package status

import (
	"strconv"
	"strings"
	"time"

	"redhen/appliance/i18n"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/scrub"
)

// ScrubResult is the outcome of a scrub, in which a box rereads and verifies all data that it
// stores. StartedAt is zero until a scrub has finished.
type ScrubResult struct {
	StartedAt time.Time `json:"began,omitzero"`
	EndedAt   time.Time `json:"ended,omitzero"`
	Bytes     int64     `json:"bytes,omitempty"`
	// BadChunks counts the chunks of file content that were corrupt or missing, and BadStateFiles
	// counts the corrupt state files of replicas. UnrepairedChunks counts the bad chunks that could
	// not be repaired because no reachable house had a good copy.
	BadChunks        int `json:"bad,omitempty"`
	BadStateFiles    int `json:"badLists,omitempty"`
	UnrepairedChunks int `json:"left,omitempty"`
	// PercentDone is the progress of the running scrub. It is zero between scrubs.
	PercentDone int `json:"done,omitempty"`
	// Description presents the other fields as translated text.
	Description string `json:"words"`
}

// scrubOverdueAfter is how long a box may go without a complete scrub before a fault is reported.
const scrubOverdueAfter = 45 * 24 * time.Hour

// NewScrubResult converts the scrub status of a box to a result with a translated description.
func NewScrubResult(tr *i18n.Translator, st scrub.Status, now time.Time) ScrubResult {
	last := st.LastPass
	c := ScrubResult{StartedAt: timeFromMillis(last.StartedAt), EndedAt: timeFromMillis(last.FinishedAt), Bytes: last.BytesRead, BadChunks: max(last.CorruptChunks, last.UnrepairedChunks), BadStateFiles: last.CorruptStateFiles, UnrepairedChunks: last.UnrepairedChunks}
	if st.CurrentPass.StartedAt != 0 {
		c.PercentDone = int(100 * min(st.CurrentPass.BytesRead, st.TotalBytes) / max(st.TotalBytes, 1))
	}
	c.Description = tr.Translate("check.not-yet")
	if last.FinishedAt != 0 {
		c.Description = tr.Translate("check.was", "when", tr.FormatRelativeTime(c.EndedAt, now), "found", describeScrubFindings(tr, c))
	}
	if st.CurrentPass.StartedAt != 0 {
		c.Description = tr.Translate("check.now", "was", c.Description, "percent", c.PercentDone)
	}
	return c
}

// describeScrubFindings describes what a scrub found.
func describeScrubFindings(tr *i18n.Translator, c ScrubResult) string {
	switch {
	case c.BadChunks+c.BadStateFiles == 0:
		return tr.Translate("check.good")
	case c.UnrepairedChunks > 0:
		return tr.Translate("check.left", "bad", describeCorruptCounts(tr, c), "left", c.UnrepairedChunks)
	case c.BadStateFiles > 0:
		return tr.Translate("check.lists", "bad", describeCorruptCounts(tr, c))
	}
	return tr.Translate("check.mended", "bad", describeCorruptCounts(tr, c))
}

// describeCorruptCounts lists the numbers of corrupt chunks and state files.
func describeCorruptCounts(tr *i18n.Translator, c ScrubResult) string {
	var parts []string
	if c.BadChunks > 0 {
		parts = append(parts, tr.FormatCount(c.BadChunks, "piece"))
	}
	if c.BadStateFiles > 0 {
		parts = append(parts, tr.FormatCount(c.BadStateFiles, "list"))
	}
	return tr.JoinList(parts)
}

// FullDescription describes the result in full sentences, for the user who requested the scrub.
func (c ScrubResult) FullDescription(tr *i18n.Translator) string {
	read := tr.Translate("check.read", "bytes", tr.FormatBytes(c.Bytes))
	bad := i18n.Capitalize(describeCorruptCounts(tr, c))
	switch {
	case c.BadChunks+c.BadStateFiles == 0:
		return tr.Translate("check.read.good", "read", read)
	case c.UnrepairedChunks > 0:
		return tr.Translate("check.read.left", "read", read, "bad", bad, "left", c.UnrepairedChunks)
	case c.BadStateFiles > 0:
		return tr.Translate("check.read.lists", "read", read, "bad", bad)
	}
	return tr.Translate("check.read.mended", "read", read, "bad", bad)
}

func isStateCorruptError(errText string) bool {
	return strings.Contains(errText, raftnode.ErrStateCorruptNoPeer.Error())
}

func isOtherMaintenanceError(errText string) bool {
	return errText != "" && !isStateCorruptError(errText)
}

// findMaintenanceErrors returns a detector for replicas whose maintenance error satisfies match.
func findMaintenanceErrors(match func(errText string) bool) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) { return sh.HousekeepingError, match(sh.HousekeepingError) })
	}
}

// findOverdueScrubs reports boxes that have not completed a scrub within scrubOverdueAfter.
func findOverdueScrubs(s *ruleContext) (list []finding) {
	for _, st := range s.BoxStatuses {
		last := timeFromMillis(max(st.Maintenance.Scrub.LastPass.FinishedAt, st.Maintenance.Scrub.FirstStartedAt))
		if !last.IsZero() && s.Now.Sub(last) > scrubOverdueAfter {
			list = append(list, s.boxFinding(st.Box, "for", s.Translator.FormatDuration(s.Now.Sub(last))))
		}
	}
	return list
}

// longOutageThreshold is how long a house must be offline before redhen asks whether it is
// permanently lost.
const longOutageThreshold = 7 * 24 * time.Hour

// offlineSinceFromLog returns the start of the outage of each house that the event log records as
// offline, by house name. The log must be ordered newest first.
func offlineSinceFromLog(eventLog []circlestate.Event) map[string]time.Time {
	since, seen := map[string]time.Time{}, map[string]bool{}
	for _, e := range eventLog {
		house := e.Attrs["house"]
		if (e.Type != eventHouseOffline && e.Type != eventHouseBackOnline) || seen[house] {
			continue
		}
		seen[house] = true
		if e.Type == eventHouseOffline {
			since[house] = parseMillisOr(e.Attrs["since"], time.UnixMilli(e.Time))
		}
	}
	return since
}

// longOutage returns when a house went offline, and reports whether it is offline and has been for
// at least longOutageThreshold. The result does not depend on restarts of this box.
func (s *ruleContext) longOutage(h House) (since time.Time, ok bool) {
	since = s.index.offlineSince(h)
	return since, h.Connection.Kind == ConnOffline && s.Now.Sub(since) >= longOutageThreshold
}

// findLongOutages reports houses that have been offline for so long that they may be permanently
// lost.
func findLongOutages(s *ruleContext) (list []finding) {
	for _, h := range s.report.Houses {
		since, ok := s.longOutage(h)
		if !ok {
			continue
		}
		var boxes []string
		for _, b := range h.Boxes {
			boxes = append(boxes, b.Name)
		}
		f := newFinding("house", h.Name, "boxes", s.Translator.JoinList(boxes),
			"days", s.Translator.FormatDuration(s.Now.Sub(since)), "box", boxes[0])
		f.since = since
		list = append(list, f)
	}
	return list
}

// scrubEvent returns the event for the last completed scrub of a box. It returns false if there is
// no such scrub or the log already has the event.
func scrubEvent(h House, b Box, eventLog []circlestate.Event) (circlestate.Event, bool) {
	if b.Scrub == nil || b.Scrub.EndedAt.IsZero() {
		return circlestate.Event{}, false
	}
	key := string(b.ID) + " " + strconv.FormatInt(b.Scrub.EndedAt.UnixMilli(), 10)
	for _, e := range eventLog {
		if e.Type == eventScrubbed && e.Attrs["key"] == key {
			return circlestate.Event{}, false
		}
	}
	return newEvent(eventScrubbed, key, "house", h.Name, "box", b.Name, "bytes", strconv.FormatInt(b.Scrub.Bytes, 10),
		"bad", strconv.Itoa(b.Scrub.BadChunks), "lists", strconv.Itoa(b.Scrub.BadStateFiles), "left", strconv.Itoa(b.Scrub.UnrepairedChunks)), true
}
