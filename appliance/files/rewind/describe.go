package rewind

import (
	"strconv"
	"time"

	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/catalog"
)

// Line is a sentence about some of the items in a rewind, with the first of their paths.
type Line struct {
	Text  string
	Paths []string
	More  string // says how many paths are not listed; empty if all are
}

func describeGroup(tr *i18n.Translator, key string, g catalog.RewindGroup) []Line {
	if g.Count == 0 {
		return nil
	}
	l := Line{Text: tr.Translate(key, "n", g.Count, "count", FormatCount(tr, g.Count)), Paths: g.Paths}
	if more := g.Count - len(g.Paths); more > 0 {
		l.More = tr.Translate("rewind.more", "count", FormatCount(tr, more))
	}
	return []Line{l}
}

// Changes describes what the rewind would change.
func (p Preview) Changes(tr *i18n.Translator) []Line {
	lines := describeGroup(tr, "rewind.restored", p.Restored)
	lines = append(lines, describeGroup(tr, "rewind.reverted", p.Reverted)...)
	lines = append(lines, describeGroup(tr, "rewind.moved", p.Moved)...)
	lines = append(lines, describeGroup(tr, "rewind.updated", p.Updated)...)
	return append(lines, describeGroup(tr, "rewind.removed", p.Removed)...)
}

// Exceptions describes what the rewind leaves as it is. It gives times in the zone loc.
func (p Preview) Exceptions(tr *i18n.Translator, loc *time.Location) []Line {
	lines := append(describeGroup(tr, "rewind.skipped", p.Skipped), describeGroup(tr, "rewind.unavailable", p.Unavailable)...)
	if p.Request.PreviewedAt.Sub(p.Request.To).Milliseconds() > catalog.ProtectionPeriod {
		lines = append(lines, Line{Text: tr.Translate("rewind.purged")})
	}
	switch {
	case p.KnowsNames:
	case p.NamesKnownSince.IsZero():
		lines = append(lines, Line{Text: tr.Translate("rewind.names.outdated")})
	default:
		lines = append(lines, Line{Text: tr.Translate("rewind.names.since", "time", FormatTime(tr, p.NamesKnownSince.In(loc)))})
	}
	return lines
}

// FormatCount formats a number with separators between its thousands.
func FormatCount(tr *i18n.Translator, n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return FormatCount(tr, n/1000) + tr.Translate("bring.thousands") + strconv.Itoa(1000 + n%1000)[1:]
}

// FormatTime formats a time with its date and seconds, because a rewind depends on them.
func FormatTime(tr *i18n.Translator, t time.Time) string {
	return tr.FormatDate(t) + ", " + t.Format(time.TimeOnly)
}
