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

// ScrubResult is what came of reading everything again that a box keeps. Began is zero
// while that has not come to an end yet.
type ScrubResult struct {
	Began time.Time `json:"began,omitzero"`
	Ended time.Time `json:"ended,omitzero"`
	Bytes int64     `json:"bytes,omitempty"`
	// BadChunks counts the pieces of files that were damaged or missing, BadStateFiles the lists; Left counts
	// the pieces that no house in reach had.
	BadChunks     int `json:"bad,omitempty"`
	BadStateFiles int `json:"badLists,omitempty"`
	Unrepaired    int `json:"left,omitempty"`
	// PercentDone is how much of the next one is done, in percent; zero between two.
	PercentDone int `json:"done,omitempty"`
	// Description says the same.
	Description string `json:"words"`
}

// scrubOverdueAfter is when a box that has not read everything again is told of.
const scrubOverdueAfter = 45 * 24 * time.Hour

// NewScrubResult puts into words what a box says of its last scrub.
func NewScrubResult(tr *i18n.Translator, st scrub.Status, now time.Time) ScrubResult {
	last := st.LastPass
	c := ScrubResult{Began: timeFromMillis(last.StartedAt), Ended: timeFromMillis(last.FinishedAt), Bytes: last.BytesRead, BadChunks: max(last.CorruptChunks, last.UnrepairedChunks), BadStateFiles: last.CorruptStateFiles, Unrepaired: last.UnrepairedChunks}
	if st.CurrentPass.StartedAt != 0 {
		c.PercentDone = int(100 * min(st.CurrentPass.BytesRead, st.TotalBytes) / max(st.TotalBytes, 1))
	}
	c.Description = tr.Translate("check.not-yet")
	if last.FinishedAt != 0 {
		c.Description = tr.Translate("check.was", "when", tr.FormatRelativeTime(c.Ended, now), "found", describeScrubFindings(tr, c))
	}
	if st.CurrentPass.StartedAt != 0 {
		c.Description = tr.Translate("check.now", "was", c.Description, "percent", c.PercentDone)
	}
	return c
}

// describeScrubFindings says what a check found.
func describeScrubFindings(tr *i18n.Translator, c ScrubResult) string {
	switch {
	case c.BadChunks+c.BadStateFiles == 0:
		return tr.Translate("check.good")
	case c.Unrepaired > 0:
		return tr.Translate("check.left", "bad", describeCorruptCounts(tr, c), "left", c.Unrepaired)
	case c.BadStateFiles > 0:
		return tr.Translate("check.lists", "bad", describeCorruptCounts(tr, c))
	}
	return tr.Translate("check.mended", "bad", describeCorruptCounts(tr, c))
}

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

// FullDescription tells the whole, for who asked for the check.
func (c ScrubResult) FullDescription(tr *i18n.Translator) string {
	read := tr.Translate("check.read", "bytes", tr.FormatBytes(c.Bytes))
	bad := i18n.Capitalize(describeCorruptCounts(tr, c))
	switch {
	case c.BadChunks+c.BadStateFiles == 0:
		return tr.Translate("check.read.good", "read", read)
	case c.Unrepaired > 0:
		return tr.Translate("check.read.left", "read", read, "bad", bad, "left", c.Unrepaired)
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

func findMaintenanceErrors(match func(errText string) bool) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) { return sh.HousekeepingError, match(sh.HousekeepingError) })
	}
}

// findOverdueScrubs tells of boxes that have not read everything again for long.
func findOverdueScrubs(s *ruleContext) (list []finding) {
	for _, st := range s.BoxStatuses {
		last := timeFromMillis(max(st.Maintenance.Scrub.LastPass.FinishedAt, st.Maintenance.Scrub.FirstStartedAt))
		if !last.IsZero() && s.Now.Sub(last) > scrubOverdueAfter {
			list = append(list, s.boxFinding(st.Box, "for", s.Translator.FormatDuration(s.Now.Sub(last))))
		}
	}
	return list
}

// longOutageThreshold is when redhen asks whether a house is gone for good.
const longOutageThreshold = 7 * 24 * time.Hour

// offlineSinceFromLog reads from the diary, the newest row first, which houses are away since when.
func offlineSinceFromLog(eventLog []circlestate.Event) map[string]time.Time {
	since, seen := map[string]time.Time{}, map[string]bool{}
	for _, e := range eventLog {
		house := e.Attrs["house"]
		if (e.Type != eventHouseOffline && e.Type != eventHouseOnline) || seen[house] {
			continue
		}
		seen[house] = true
		if e.Type == eventHouseOffline {
			since[house] = parseMillisOr(e.Attrs["since"], time.UnixMilli(e.Time))
		}
	}
	return since
}

// longOutage returns since when a house is away, when that is long; whatever happened
// to this box meanwhile.
func (s *ruleContext) longOutage(h House) (since time.Time, ok bool) {
	since = s.index.offlineSince(h)
	return since, h.Connection.Kind == ConnOffline && s.Now.Sub(since) >= longOutageThreshold
}

// findLongOutages tells of houses that may be gone for good.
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

// scrubEvent tells that a box has read everything again.
func scrubEvent(h House, b Box, eventLog []circlestate.Event) (circlestate.Event, bool) {
	if b.Scrub == nil || b.Scrub.Ended.IsZero() {
		return circlestate.Event{}, false
	}
	key := string(b.ID) + " " + strconv.FormatInt(b.Scrub.Ended.UnixMilli(), 10)
	for _, e := range eventLog {
		if e.Type == eventScrubbed && e.Attrs["key"] == key {
			return circlestate.Event{}, false
		}
	}
	return newEvent(eventScrubbed, key, "house", h.Name, "box", b.Name, "bytes", strconv.FormatInt(b.Scrub.Bytes, 10),
		"bad", strconv.Itoa(b.Scrub.BadChunks), "lists", strconv.Itoa(b.Scrub.BadStateFiles), "left", strconv.Itoa(b.Scrub.Unrepaired)), true
}
