package status

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// These are the type codes of entries in the circle's event log. This package writes some of them,
// and only reads those that the circle's state machine writes. The codes are stored and never
// change. The trailing comments list the attribute names of each event.
const (
	eventHouseOffline     = "house-away"   // attributes: house, since
	eventHouseBackOnline  = "house-back"   // attributes: house, since
	eventReplicasComplete = "copies-whole" // attribute: houses (the fewest houses that hold any one space)

	eventScrubbed         = "box-checked"     // attributes: house, box, bytes, bad (chunks), lists (bad state files), left (unrepaired)
	eventUpdated          = "box-updated"     // attributes: box, house, release
	eventUpdateRolledBack = "box-update-back" // attributes: box, house, release, pause (hours until the release is fetched again)
	eventKeyRepaired      = "key-mended"      // attributes: box, house
	eventBoxHung          = "box-hung"        // attributes: box, house

	eventBoxAdmitted  = "box-admitted"
	eventBoxRetired   = "box-retired"
	eventBoxLost      = "box-gone"
	eventBoxStolen    = "box-stolen"
	eventBoxSplitOff  = "box-parted"
	eventTakeover     = "box-taken-over"
	eventSpaceResumed = "space-goes-on"
)

// EventLine is one event of the event log, translated for display.
type EventLine struct {
	Time time.Time `json:"time"`
	// Day is "Today", "Yesterday", "Tuesday" or "12 Nov".
	Day string `json:"day"`
	// House names the house that the event concerns. It may be empty.
	House       string `json:"house,omitempty"`
	Description string `json:"what"`
	// DataLossText says whether any data was lost. It is empty for events that cannot involve a loss.
	DataLossText string `json:"lost,omitempty"`
}

// EventLog returns up to limit events that every user may read, newest first.
func (m *Monitor) EventLog(tr *i18n.Translator, limit int) ([]EventLine, error) {
	return m.EventLogFor("", tr, limit)
}

// EventLogFor is like [Monitor.EventLog], but also returns the private events of reader. An event
// is private if it names a user's files.
func (m *Monitor) EventLogFor(reader ident.AccountID, tr *i18n.Translator, limit int) (lines []EventLine, err error) {
	now := m.cfg.Now()
	err = m.cfg.RaftNode.ViewCircleState(func(v circlestate.View) error {
		for _, e := range dropRedundantResumeEvents(v.Events(circlestate.MaxEvents)) {
			if r, ok := e.AsFileEvent(); ok && r.Owner != reader {
				continue
			}
			if l, ok := e.AsDataLossEvent(); ok && l.Owner != reader {
				continue
			}
			if n, ok := e.AsRenumberedFilesEvent(); ok && n.Owner != reader {
				continue
			}
			if line, ok := DescribeEvent(tr, withFullNames(v, e), now); ok && len(lines) < limit {
				lines = append(lines, line)
			}
		}
		return nil
	})
	return lines, err
}

// takeoverWindow is how long after a takeover (some houses declare the others lost and continue
// without them) an event about a single space resuming counts as part of that takeover. The spaces
// resume one by one.
const takeoverWindow = time.Hour

// dropRedundantResumeEvents removes the events that say that a single space resumed operation, if
// an event shortly before them already says that the whole circle resumed after losing houses. The
// log must be ordered newest first.
func dropRedundantResumeEvents(eventLog []circlestate.Event) (list []circlestate.Event) {
	for i, e := range eventLog {
		isCircleResumed := func(older circlestate.Event) bool {
			return (older.Type == eventTakeover || older.Type == "circle-refounded") && e.Time-older.Time < takeoverWindow.Milliseconds()
		}
		if e.Type != eventSpaceResumed || !slices.ContainsFunc(eventLog[i:], isCircleResumed) {
			list = append(list, e)
		}
	}
	return list
}

// withFullNames returns e with each user's login name, which is what events store, replaced by the
// user's full name. A user whose account is gone keeps the login name.
func withFullNames(v circlestate.View, e circlestate.Event) circlestate.Event {
	var userAttrs []string
	switch e.Type {
	case "account-added", "password-reset", "passkey-added", "app-password-revoked", "review-needed":
		userAttrs = []string{"name"}
	case eventSpaceResumed:
		userAttrs = []string{"space"}
		if s, ok := v.SpaceByName(e.Attrs["space"]); ok && v.IsAlbum(s) { // show the owner instead: an album's name is random and its title is private
			owner, _ := v.Account(s.Owner)
			e.Attrs = maps.Clone(e.Attrs)
			e.Attrs["space"] = owner.LoginName
		}
	case "box-kept", "box-handed-on", "box-rekeyed", "box-inherited", "heir-named", "heir-dropped", "review-kept", "review-revoked":
		userAttrs = []string{"keeper", "name"}
	}
	for _, attr := range userAttrs {
		if a, ok := v.AccountByName(e.Attrs[attr]); ok && a.FullName != "" {
			e.Attrs = maps.Clone(e.Attrs)
			e.Attrs[attr] = a.FullName
		}
	}
	return e
}

// DescribeEvent translates an event using the messages "diary.CODE" and "diary.CODE.lost". It
// returns false for an event from a newer release, which has no message.
func DescribeEvent(tr *i18n.Translator, e circlestate.Event, now time.Time) (EventLine, bool) {
	key := "diary." + e.Type
	switch a := e.Attrs; {
	case e.Type == eventBoxLost && a["replacement"] != "":
		key += ".replaced"
	case e.Type == "password-reset" && a["by"] != "":
		key += ".helped"
	case e.Type == eventDrill && a["good"] != "yes":
		key += ".bad"
	case e.Type == eventScrubbed && parseCount(a["left"]) > 0:
		key += ".left"
	case e.Type == eventScrubbed && parseCount(a["lists"]) > 0:
		key += ".lists"
	case e.Type == eventUpdateRolledBack && parseCount(a["pause"]) > 0:
		key += ".again"
	}
	if l, ok := e.AsDataLossEvent(); ok {
		key += lossKeySuffix(l)
	}
	if !tr.HasMessage(key) {
		return EventLine{}, false
	}
	pairs := eventMessageArgs(tr, e, now)
	t := time.UnixMilli(e.Time).In(now.Location())
	line := EventLine{Time: t, Day: tr.FormatRelativeDay(t, now), House: e.Attrs["house"], Description: i18n.Capitalize(tr.Translate(key, pairs...))}
	if lost := key + ".lost"; tr.HasMessage(lost) {
		line.DataLossText = tr.Translate(lost, pairs...)
	}
	return line, true
}

// eventMessageArgs returns the placeholder names and values for the message of an event. They are
// the attributes of the event and values formatted from them.
func eventMessageArgs(tr *i18n.Translator, e circlestate.Event, now time.Time) (pairs []any) {
	if r, ok := e.AsFileEvent(); ok {
		return []any{"names", tr.FormatFileNames(r.FileNames, r.OmittedCount)}
	}
	if l, ok := e.AsDataLossEvent(); ok {
		return []any{"names", tr.FormatFileNames(l.Paths, l.OmittedCount)}
	}
	if n, ok := e.AsRenumberedFilesEvent(); ok {
		return []any{"names", tr.FormatFileNames(n.Paths, n.OmittedCount)}
	}
	a := e.Attrs
	at := time.UnixMilli(e.Time)
	since := parseMillisOr(a["since"], at)
	for k, v := range a {
		switch k {
		case "kind":
			if key := "credential." + v; tr.HasMessage(key) {
				pairs = append(pairs, "credential", tr.Translate(key, "name", a["name"]))
			}
		case "since", "houses", "bytes", "bad", "lists", "left", "pause":
		default:
			pairs = append(pairs, k, v)
		}
	}
	read, _ := strconv.ParseInt(a["bytes"], 10, 64) // an invalid number counts as zero
	found := describeScrubFindings(tr, ScrubResult{BadChunks: parseCount(a["bad"]), BadStateFiles: parseCount(a["lists"]), UnrepairedChunks: parseCount(a["left"])})
	return append(pairs, "since", tr.FormatRelativeTime(since, now), "away", tr.FormatDuration(at.Sub(since)), "houses", tr.FormatCount(parseCount(a["houses"]), "house"),
		"read", tr.FormatBytes(read), "found", found, "pause", tr.FormatDuration(time.Duration(parseCount(a["pause"]))*time.Hour))
}

// parseMillisOr parses s as Unix milliseconds. It returns fallback if s is not a number.
func parseMillisOr(s string, fallback time.Time) time.Time {
	ms, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return fallback
	}
	return time.UnixMilli(ms)
}

func parseCount(s string) int {
	n, _ := strconv.Atoi(s) // an invalid number counts as zero
	return n
}
