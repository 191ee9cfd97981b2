package rewind

import (
	"slices"
	"strconv"
	"time"

	"redhen/appliance/i18n"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/fsm/catalog"
)

// Line is a sentence about some of the items in a rewind, with the first of their paths.
type Line struct {
	Text  string
	Paths []string
	More  string // says how many paths are not listed; empty if all are
}

func describeGroup(tr *i18n.Translator, key string, g catalog.RewindGroup, args ...any) []Line {
	if g.Count == 0 {
		return nil
	}
	l := Line{Text: tr.Translate(key, append(args, "n", g.Count, "count", FormatCount(tr, g.Count))...), Paths: g.Paths}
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
	lines = append(lines, describeGroup(tr, "rewind.removed", p.Removed)...)
	return append(lines, describeGroup(tr, "rewind.reshared", p.Reshared)...)
}

// DeviceLosses describes what each of the user's devices would lose.
func (p Preview) DeviceLosses(tr *i18n.Translator) (lines []Line) {
	for _, l := range p.OtherDevices {
		switch {
		case l.Device.ID != "":
			lines = append(lines, describeGroup(tr, "rewind.loss.device", l.RewindGroup, "device", l.Device.Label(tr))...)
		case l.Folder != "":
			lines = append(lines, describeGroup(tr, "rewind.loss.folder", l.RewindGroup, "folder", l.Folder)...)
		default:
			lines = append(lines, describeGroup(tr, "rewind.loss.other", l.RewindGroup)...)
		}
	}
	return lines
}

// MayRemovePhotos reports whether the rewind may take away photos that a phone has uploaded.
func (p Preview) MayRemovePhotos() bool {
	if p.Request.Device != "" {
		return p.Device.Kind != "browser" && slices.ContainsFunc(p.Removed.Paths, photometa.IsPhotoOrVideo)
	}
	return slices.ContainsFunc(p.OtherDevices, func(l Loss) bool {
		hasUnlisted := l.Count > len(l.Paths)
		return l.Device.Kind != "browser" && (hasUnlisted || slices.ContainsFunc(l.Paths, photometa.IsPhotoOrVideo))
	})
}

// PeopleLosses describes what other users would lose, and whether they are told.
func (p Preview) PeopleLosses(tr *i18n.Translator) (lines []Line) {
	for _, l := range p.OtherPeople {
		lines = append(lines, describeGroup(tr, "rewind.loss.person", l.RewindGroup, "name", l.Device.Owner)...)
	}
	switch {
	case len(lines) == 0:
		return nil
	case p.TellsPeople:
		return append(lines, Line{Text: tr.Translate("rewind.loss.told")})
	}
	return append(lines, Line{Text: tr.Translate("rewind.loss.untold")})
}

// Withdrawal describes the items on which a rewind keeps one kind of withdrawal.
type Withdrawal struct {
	Kind       string // one of [WithdrawalKinds]
	Lines      []Line
	ReopenText string // offers to undo the withdrawal
}

// Withdrawals describes the withdrawals of access that the rewind keeps.
func (p Preview) Withdrawals(tr *i18n.Translator) (list []Withdrawal) {
	add := func(kind string, g catalog.RewindGroup, key, reopenKey string) {
		if g.Count > 0 {
			list = append(list, Withdrawal{kind, describeGroup(tr, key, g), tr.Translate(reopenKey)})
		}
	}
	add("deleted", p.Withheld.Deleted, "rewind.withheld.deleted", "rewind.reopen.deleted")
	add("moved", p.Withheld.Moved, "rewind.withheld.moved", "rewind.reopen.moved")
	add("hidden", p.Withheld.Hidden, "rewind.withheld.hidden", "rewind.reopen.hidden")
	add("rights", p.Withheld.Rights, "rewind.withheld.rights", "rewind.reopen.rights")
	return list
}

// WithdrawalKinds returns the names of the ways in which access is withdrawn.
func WithdrawalKinds() []string { return []string{"deleted", "moved", "hidden", "rights"} }

// SelectWithdrawals returns the set of the named [WithdrawalKinds]. It ignores other names.
func SelectWithdrawals(kinds []string) catalog.Withdrawals {
	return catalog.Withdrawals{
		Deleted: slices.Contains(kinds, "deleted"),
		Moved:   slices.Contains(kinds, "moved"),
		Hidden:  slices.Contains(kinds, "hidden"),
		Rights:  slices.Contains(kinds, "rights"),
	}
}

// ReopenedKinds returns the names of the withdrawals that the request undoes.
func (r Request) ReopenedKinds() []string {
	isSelected := map[string]bool{"deleted": r.Reopen.Deleted, "moved": r.Reopen.Moved, "hidden": r.Reopen.Hidden, "rights": r.Reopen.Rights}
	return slices.DeleteFunc(WithdrawalKinds(), func(kind string) bool { return !isSelected[kind] })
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

// Exceptions is like [Preview.Exceptions], and also names the files whose earlier content is missing.
func (r Result) Exceptions(tr *i18n.Translator, loc *time.Location) []Line {
	return append(describeGroup(tr, "rewind.damaged", r.Damaged), r.Preview.Exceptions(tr, loc)...)
}

// FormatCount formats a number with separators between its thousands.
func FormatCount(tr *i18n.Translator, n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return FormatCount(tr, n/1000) + tr.Translate("import.thousands") + strconv.Itoa(1000 + n%1000)[1:]
}

// FormatTime formats a time with its date and seconds, because a rewind depends on them.
func FormatTime(tr *i18n.Translator, t time.Time) string {
	return tr.FormatDate(t) + ", " + t.Format(time.TimeOnly)
}
