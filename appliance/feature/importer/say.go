package importer

import (
	"context"
	"regexp"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/text/collation"
)

// Counted says a text that has a {count}, with its thousands apart.
func Counted(w *i18n.Words, key string, n int, pairs ...any) string {
	digits := strconv.Itoa(n)
	for at := len(digits) - 3; at > 0; at -= 3 {
		digits = digits[:at] + w.Say("bring.thousands") + digits[at:]
	}
	return w.Say(key, append([]any{"n", n, "count", digits}, pairs...)...)
}

// Found says what a source has: "12,400 photos and 310 films, 2009 to 2026, 184 GB."
func (t Tally) Found(w *i18n.Words) string {
	var what []string
	if t.Photos > 0 {
		what = append(what, Counted(w, "bring.photos", t.Photos))
	}
	if t.Films > 0 {
		what = append(what, Counted(w, "bring.films", t.Films))
	}
	pairs := []any{"what", w.List(what), "first", t.First, "last", t.Last, "bytes", w.Bytes(t.Bytes)}
	switch {
	case what == nil:
		return w.Say("bring.found.none")
	case t.First == 0:
		return w.Say("bring.found", pairs...)
	case t.First == t.Last:
		return w.Say("bring.found.year", pairs...)
	}
	return w.Say("bring.found.years", pairs...)
}

type counted struct {
	key string
	n   int
}

func sayAll(w *i18n.Words, all ...counted) (lines []string) {
	for _, c := range all {
		if c.n > 0 {
			lines = append(lines, Counted(w, c.key, c.n))
		}
	}
	return lines
}

// Before says what else somebody should know who is asked whether to bring them in.
func (t Tally) Before(w *i18n.Words) []string {
	lines := append(t.sayPartial(w), sayAll(w, counted{"bring.here", t.Here + t.Came}, counted{"bring.gains", t.Gains}, counted{"bring.twice", t.Twice},
		counted{"bring.unread", t.Unread}, counted{"bring.undated", t.Undated}, counted{"bring.left", t.Left})...)
	switch {
	case t.Lacks > 0:
		return append(lines, w.Say("bring.room.lacks", "bytes", w.Bytes(t.Lacks)))
	case t.Waits > 0:
		return append(lines, w.Say("bring.room"))
	}
	return lines
}

// After says what became of all.
func (t Tally) After(w *i18n.Words) []string {
	return append(t.sayPartial(w), sayAll(w, counted{"bring.came", t.Came}, counted{"bring.were-here", t.Here}, counted{"bring.gained", t.Gained},
		counted{"bring.twice", t.Twice}, counted{"bring.waits", t.Waits}, counted{"bring.unread", t.Unread}, counted{"bring.undated", t.Undated},
		counted{"bring.described", t.Described}, counted{"bring.left", t.Left})...)
}

// sayPartial says what is missing of an export, and what to do.
func (t Tally) sayPartial(w *i18n.Words) (lines []string) {
	if t.Missing > 0 {
		lines = append(lines, w.Say("bring.missing", "n", t.Missing, "parts", t.MissingNames))
	}
	lines = append(lines, sayAll(w, counted{"bring.no-note", t.NoNote}, counted{"bring.no-photo", t.NoPhoto})...)
	switch {
	case t.Missing > 0:
		return append(lines, w.Say("bring.missing.do"))
	case t.Partial():
		return append(lines, w.Say("bring.missing.maybe")+" "+w.Say("bring.missing.do"))
	}
	return nil
}

// Far says how much has come.
func (t Tally) Far(w *i18n.Words) string {
	return Counted(w, "bring.far", t.Came, "all", Counted(w, "bring.count", t.Came+t.Waits), "done", w.Bytes(t.CameBytes), "bytes", w.Bytes(t.CameBytes+t.WaitBytes))
}

// Rest is how long it will still take, when it took so long since an earlier tally; false while that cannot be told.
func (t Tally) Rest(earlier Tally, took time.Duration) (time.Duration, bool) {
	moved := t.CameBytes - earlier.CameBytes
	if moved <= 0 || took < 10*time.Second {
		return 0, false
	}
	return time.Duration(min(float64(took)*float64(t.WaitBytes)/float64(moved), float64(1000*24*time.Hour))), true
}

// Safe reports whether a second house has all of a space, by a report.
func Safe(r status.Report, space string) bool {
	sp, ok := r.Space(space)
	return ok && sp.Known && len(sp.Houses) >= 2 && sp.Waiting == 0 && sp.Moving == 0 && !sp.Apart
}

// Alone reports whether the circle has no second house, by a report.
func Alone(r status.Report) bool { return len(r.Houses) < 2 }

// Erasing says whether the source may be erased; safe says that a second house has all that came.
func (t Tally) Erasing(w *i18n.Words, safe bool) string {
	switch {
	case t.Unread > 0 || t.Work() || t.Partial():
		return w.Say("bring.erase.lacks")
	case !safe:
		return w.Say("bring.erase.not-yet")
	case t.Left > 0:
		return w.Say("bring.erase.photos")
	}
	return w.Say("bring.erase")
}

// Say names it, and says why.
func (m Miss) Say(w *i18n.Words) string { return collation.Shown(m.Path) + ": " + w.Say(m.Why) }

// Report writes what became of all beside the photos, and returns its path; title is what people call the source.
func (p *Plan) Report(ctx context.Context, store Store, w *i18n.Words, title string) (string, error) {
	head := w.Say("bring.report.name", "source", collation.Shown(title))
	lines := append([]string{head, "", p.Found(w)}, p.After(w)...)
	section := func(key string, names []string, all int) {
		if all > 0 {
			lines = append(append(lines, "", w.Say(key)), names...)
		}
		if all > len(names) {
			lines = append(lines, Counted(w, "bring.report.more", all-len(names)))
		}
	}
	section("bring.report.unread", sayMisses(w, p.UnreadNames), p.Unread)
	section("bring.report.undated", p.paths((*item).undated), p.Undated)
	section("bring.report.left", sayMisses(w, p.LeftNames), p.Left)
	section("bring.report.here", p.paths(func(it *item) bool { return it.state == here }), p.Here)
	section("bring.report.came", p.paths(func(it *item) bool { return it.state == came }), p.Came)
	return store.Report(ctx, p.ID, head+".txt", strings.Join(lines, "\r\n")+"\r\n")
}

func sayMisses(w *i18n.Words, all []Miss) (lines []string) {
	for _, m := range all {
		lines = append(lines, m.Say(w))
	}
	return lines
}

// paths tells of the first items that are meant where they lay, and where they are.
func (p *Plan) paths(meant func(*item) bool) (lines []string) {
	for _, it := range p.items {
		if meant(it) && len(lines) < MaxNamed {
			lines = append(lines, collation.Shown(it.Path)+" → "+it.at[1:])
		}
	}
	return lines
}

// Ready says when all will be here.
func Ready(w *i18n.Words, now time.Time, rest time.Duration) string {
	end := now.Add(rest)
	switch {
	case rest < time.Minute:
		return w.Say("bring.ready.soon")
	case rest < time.Hour:
		return w.Say("bring.ready.in", "span", w.Span(rest))
	case rest < 24*time.Hour:
		return w.Say("bring.ready.at", "when", w.When(end.Round(15*time.Minute), now))
	}
	return w.Say("bring.ready.day", "day", w.Date(end))
}

// Say says what was undone.
func (u Undone) Say(w *i18n.Words) []string {
	return append([]string{Counted(w, "bring.undone", u.Removed)}, sayAll(w, counted{"bring.undone.changed", u.Changed})...)
}

var takeout = regexp.MustCompile(`^takeout-(\d{4})(\d\d)(\d\d)T\d{6}Z$`)

var partOf = regexp.MustCompile(`(?i)((-\d+)?-\d{3}| (Part|Teil) \d+ (of|von) \d+)?( ?\(\d+\))?\.(zip|tgz)$`)

// Title is what to call a source by the name of a folder or a zip: the parts of an export have the same.
func Title(name string) string {
	name = strings.ToValidUTF8(name, "")
	if loc := partOf.FindStringSubmatchIndex(name); loc != nil && loc[2] > 0 {
		return takeout.ReplaceAllString(name[:loc[0]], "Google Takeout $1-$2-$3")
	}
	return name
}
