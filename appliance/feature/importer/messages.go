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

// TranslateCount says a text that has a {count}, with its thousands apart.
func TranslateCount(tr *i18n.Translator, key string, n int, pairs ...any) string {
	digits := strconv.Itoa(n)
	for at := len(digits) - 3; at > 0; at -= 3 {
		digits = digits[:at] + tr.Translate("bring.thousands") + digits[at:]
	}
	return tr.Translate(key, append([]any{"n", n, "count", digits}, pairs...)...)
}

// ContentsMessage says what a source has: "12,400 photos and 310 films, 2009 to 2026, 184 GB."
func (t Stats) ContentsMessage(tr *i18n.Translator) string {
	var what []string
	if t.Photos > 0 {
		what = append(what, TranslateCount(tr, "bring.photos", t.Photos))
	}
	if t.Videos > 0 {
		what = append(what, TranslateCount(tr, "bring.films", t.Videos))
	}
	pairs := []any{"what", tr.JoinList(what), "first", t.FirstYear, "last", t.LastYear, "bytes", tr.FormatBytes(t.TotalBytes)}
	switch {
	case what == nil:
		return tr.Translate("bring.found.none")
	case t.FirstYear == 0:
		return tr.Translate("bring.found", pairs...)
	case t.FirstYear == t.LastYear:
		return tr.Translate("bring.found.year", pairs...)
	}
	return tr.Translate("bring.found.years", pairs...)
}

type countMessage struct {
	key string
	n   int
}

func translateCounts(tr *i18n.Translator, all ...countMessage) (lines []string) {
	for _, c := range all {
		if c.n > 0 {
			lines = append(lines, TranslateCount(tr, c.key, c.n))
		}
	}
	return lines
}

// PreviewMessages says what else somebody should know who is asked whether to bring them in.
func (t Stats) PreviewMessages(tr *i18n.Translator) []string {
	lines := append(t.incompleteExportMessages(tr), translateCounts(tr, countMessage{"bring.here", t.Existing + t.Imported}, countMessage{"bring.gains", t.MetadataPending}, countMessage{"bring.twice", t.Duplicates},
		countMessage{"bring.unread", t.Unreadable}, countMessage{"bring.undated", t.Undated}, countMessage{"bring.left", t.Skipped})...)
	switch {
	case t.ShortfallBytes > 0:
		return append(lines, tr.Translate("bring.room.lacks", "bytes", tr.FormatBytes(t.ShortfallBytes)))
	case t.Pending > 0:
		return append(lines, tr.Translate("bring.room"))
	}
	return lines
}

// ResultMessages says what became of all.
func (t Stats) ResultMessages(tr *i18n.Translator) []string {
	return append(t.incompleteExportMessages(tr), translateCounts(tr, countMessage{"bring.came", t.Imported}, countMessage{"bring.were-here", t.Existing}, countMessage{"bring.gained", t.MetadataUpdated},
		countMessage{"bring.twice", t.Duplicates}, countMessage{"bring.waits", t.Pending}, countMessage{"bring.unread", t.Unreadable}, countMessage{"bring.undated", t.Undated},
		countMessage{"bring.described", t.WithAlbumOrCaption}, countMessage{"bring.left", t.Skipped})...)
}

// incompleteExportMessages says what is missing of an export, and what to do.
func (t Stats) incompleteExportMessages(tr *i18n.Translator) (lines []string) {
	if t.MissingParts > 0 {
		lines = append(lines, tr.Translate("bring.missing", "n", t.MissingParts, "parts", t.MissingPartNumbers))
	}
	lines = append(lines, translateCounts(tr, countMessage{"bring.no-note", t.MissingSidecars}, countMessage{"bring.no-photo", t.OrphanSidecars})...)
	switch {
	case t.MissingParts > 0:
		return append(lines, tr.Translate("bring.missing.do"))
	case t.IsExportIncomplete():
		return append(lines, tr.Translate("bring.missing.maybe")+" "+tr.Translate("bring.missing.do"))
	}
	return nil
}

// ProgressMessage says how much has come.
func (t Stats) ProgressMessage(tr *i18n.Translator) string {
	return TranslateCount(tr, "bring.far", t.Imported, "all", TranslateCount(tr, "bring.count", t.Imported+t.Pending), "done", tr.FormatBytes(t.ImportedBytes), "bytes", tr.FormatBytes(t.ImportedBytes+t.PendingBytes))
}

// EstimateRemaining is how long it will still take, when it took so long since an earlier tally; false while that cannot be told.
func (t Stats) EstimateRemaining(earlier Stats, elapsed time.Duration) (time.Duration, bool) {
	moved := t.ImportedBytes - earlier.ImportedBytes
	if moved <= 0 || elapsed < 10*time.Second {
		return 0, false
	}
	return time.Duration(min(float64(elapsed)*float64(t.PendingBytes)/float64(moved), float64(1000*24*time.Hour))), true
}

// IsReplicated reports whether a second house has all of a space, by a report.
func IsReplicated(r status.Report, space string) bool {
	sp, ok := r.SpaceByName(space)
	return ok && sp.Known && len(sp.Houses) >= 2 && sp.UnreplicatedWrites == 0 && sp.InFlightWrites == 0 && !sp.Partitioned
}

// IsSingleHouse reports whether the circle has no second house, by a report.
func IsSingleHouse(r status.Report) bool { return len(r.Houses) < 2 }

// EraseAdvice says whether the source may be erased; safe says that a second house has all that came.
func (t Stats) EraseAdvice(tr *i18n.Translator, replicated bool) string {
	switch {
	case t.Unreadable > 0 || t.HasWork() || t.IsExportIncomplete():
		return tr.Translate("bring.erase.lacks")
	case !replicated:
		return tr.Translate("bring.erase.not-yet")
	case t.Skipped > 0:
		return tr.Translate("bring.erase.photos")
	}
	return tr.Translate("bring.erase")
}

// Describe names it, and says why.
func (m SkippedFile) Describe(tr *i18n.Translator) string {
	return collation.DisplayName(m.Path) + ": " + tr.Translate(m.ReasonKey)
}

// SaveReport writes what became of all beside the photos, and returns its path; title is what people call the source.
func (p *Plan) SaveReport(ctx context.Context, store Store, tr *i18n.Translator, title string) (string, error) {
	head := tr.Translate("bring.report.name", "source", collation.DisplayName(title))
	lines := append([]string{head, "", p.ContentsMessage(tr)}, p.ResultMessages(tr)...)
	section := func(key string, names []string, all int) {
		if all > 0 {
			lines = append(append(lines, "", tr.Translate(key)), names...)
		}
		if all > len(names) {
			lines = append(lines, TranslateCount(tr, "bring.report.more", all-len(names)))
		}
	}
	section("bring.report.unread", describeSkipped(tr, p.UnreadableFiles), p.Unreadable)
	section("bring.report.undated", p.reportLines((*mediaItem).isUndated), p.Undated)
	section("bring.report.left", describeSkipped(tr, p.SkippedFiles), p.Skipped)
	section("bring.report.here", p.reportLines(func(it *mediaItem) bool { return it.state == stateExisting }), p.Existing)
	section("bring.report.came", p.reportLines(func(it *mediaItem) bool { return it.state == stateImported }), p.Imported)
	return store.WriteReport(ctx, p.ID, head+".txt", strings.Join(lines, "\r\n")+"\r\n")
}

func describeSkipped(tr *i18n.Translator, all []SkippedFile) (lines []string) {
	for _, m := range all {
		lines = append(lines, m.Describe(tr))
	}
	return lines
}

// reportLines tells of the first items that are meant where they lay, and where they are.
func (p *Plan) reportLines(match func(*mediaItem) bool) (lines []string) {
	for _, it := range p.items {
		if match(it) && len(lines) < MaxListedFiles {
			lines = append(lines, collation.DisplayName(it.Path)+" → "+it.destPath[1:])
		}
	}
	return lines
}

// FinishTimeMessage says when all will be here.
func FinishTimeMessage(tr *i18n.Translator, now time.Time, remaining time.Duration) string {
	end := now.Add(remaining)
	switch {
	case remaining < time.Minute:
		return tr.Translate("bring.ready.soon")
	case remaining < time.Hour:
		return tr.Translate("bring.ready.in", "span", tr.FormatDuration(remaining))
	case remaining < 24*time.Hour:
		return tr.Translate("bring.ready.at", "when", tr.FormatRelativeTime(end.Round(15*time.Minute), now))
	}
	return tr.Translate("bring.ready.day", "day", tr.FormatDate(end))
}

// Describe says what was undone.
func (u UndoResult) Describe(tr *i18n.Translator) []string {
	return append([]string{TranslateCount(tr, "bring.undone", u.Removed)}, translateCounts(tr, countMessage{"bring.undone.changed", u.Changed})...)
}

var takeoutNamePattern = regexp.MustCompile(`^takeout-(\d{4})(\d\d)(\d\d)T\d{6}Z$`)

var partSuffixPattern = regexp.MustCompile(`(?i)((-\d+)?-\d{3}| (Part|Teil) \d+ (of|von) \d+)?( ?\(\d+\))?\.(zip|tgz)$`)

// SourceTitle is what to call a source by the name of a folder or a zip: the parts of an export have the same.
func SourceTitle(name string) string {
	name = strings.ToValidUTF8(name, "")
	if loc := partSuffixPattern.FindStringSubmatchIndex(name); loc != nil && loc[2] > 0 {
		return takeoutNamePattern.ReplaceAllString(name[:loc[0]], "Google Takeout $1-$2-$3")
	}
	return name
}
