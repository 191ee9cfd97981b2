package contentline

import (
	"slices"
	"strconv"
	"strings"
)

// Merge combines two edits of one calendar or card. base is what both began with, or nil if that is
// not known. A field that only one edit changed takes that change. Where both changed a field in
// different ways, preferred wins and conflict is true. A change always wins over a removal.
//
// The result shares lines and parts with its inputs, and depends on nothing else.
func Merge(base, preferred, other *Component) (merged *Component, conflict bool) {
	if base == nil {
		base = &Component{}
	}
	ancestor, mine, theirs := collectFields(base), collectFields(preferred), collectFields(other)
	merged = &Component{Name: preferred.Name}
	groups := 0
	for _, key := range mine.unionKeys(theirs) {
		f, clash := mergeField(ancestor.byKey[key], mine.byKey[key], theirs.byKey[key])
		conflict = conflict || clash && !isAutoUpdatedField(key)
		if f == nil {
			continue
		}
		if key == "SEQUENCE" && sequenceNumber(theirs.byKey[key]) > sequenceNumber(f) {
			f = theirs.byKey[key]
		}
		lines := slices.Clone(f.Props)
		if len(lines) > 0 && lines[0].Group != "" { // both edits may have used one name for different groups
			groups++
			for i := range lines {
				lines[i].Group = "item" + strconv.Itoa(groups)
			}
		}
		merged.Props, merged.Children = append(merged.Props, lines...), append(merged.Children, f.Children...)
	}
	slices.SortStableFunc(merged.Children, func(a, b *Component) int { return componentSortRank(a) - componentSortRank(b) })
	return merged, conflict
}

// componentSortRank puts time zones before the events that use them.
func componentSortRank(p *Component) int {
	if p.Name == "VTIMEZONE" {
		return 0
	}
	return 1
}

func sequenceNumber(f *Component) int {
	if f == nil {
		return 0
	}
	n, _ := strconv.Atoi(f.Get("SEQUENCE").Text()) // what is no number counts as zero
	return n
}

// mergeField merges one field, of which each version may be absent.
func mergeField(ancestor, mine, theirs *Component) (_ *Component, conflict bool) {
	switch {
	case fieldHash(mine) == fieldHash(theirs), fieldHash(theirs) == fieldHash(ancestor):
		return mine, false
	case fieldHash(mine) == fieldHash(ancestor), mine == nil:
		return theirs, false
	case theirs == nil:
		return mine, false
	case len(mine.Children) == 1 && len(theirs.Children) == 1 && mine.Children[0].Name != "VTIMEZONE":
		var base *Component
		if ancestor != nil {
			base = ancestor.Children[0]
		}
		inner, conflict := Merge(base, mine.Children[0], theirs.Children[0])
		return &Component{Children: []*Component{inner}}, conflict
	}
	return mine, true
}

// fieldHash identifies the content of a field, whatever its groups are called.
func fieldHash(f *Component) string {
	if f == nil {
		return ""
	}
	var all []string
	for _, l := range f.Props {
		params := strings.Split(strings.ToUpper(strings.ReplaceAll(l.RawParams, `"`, "")), ";") // apps reorder and requote them
		slices.Sort(params)
		all = append(all, l.Name+strings.Join(params, ";")+":"+l.Value)
	}
	for _, p := range f.Children {
		all = append(all, p.Name+fieldHash(p))
	}
	slices.Sort(all)
	return HashLines(all...)
}

// fieldSet has the units that Merge decides on, each as a nameless Part, in the order of the file.
type fieldSet struct {
	keys  []string
	byKey map[string]*Component
}

func (f *fieldSet) ensureField(key string) *Component {
	if f.byKey[key] == nil {
		f.keys, f.byKey[key] = append(f.keys, key), &Component{}
	}
	return f.byKey[key]
}

func (f fieldSet) unionKeys(other fieldSet) []string {
	return append(slices.Clone(f.keys), slices.DeleteFunc(slices.Clone(other.keys), func(key string) bool { return f.byKey[key] != nil })...)
}

func collectFields(p *Component) fieldSet {
	f, groups := fieldSet{byKey: map[string]*Component{}}, fieldSet{byKey: map[string]*Component{}}
	for _, l := range p.Props {
		if l.Group != "" {
			g := groups.ensureField(strings.ToLower(l.Group))
			g.Props = append(g.Props, l)
			continue
		}
		for _, one := range splitDateList(l) {
			field := f.ensureField(fieldKey(one))
			field.Props = append(field.Props, one)
		}
	}
	for _, name := range groups.keys { // such as a phone number with its label
		*f.ensureField("group " + fieldHash(groups.byKey[name])) = *groups.byKey[name]
	}
	for _, inner := range p.Children {
		key := inner.Name + " " + inner.Get("RECURRENCE-ID").Value + inner.Get("TZID").Value
		if inner.Name == "VALARM" {
			key += fieldHash(inner)
		}
		f.ensureField(key).Children = []*Component{inner}
	}
	return f
}

// splitDateList returns a list of dates as one line each.
func splitDateList(l Property) (lines []Property) {
	if l.Name != "EXDATE" && l.Name != "RDATE" {
		return []Property{l}
	}
	for value := range strings.SplitSeq(l.Value, ",") {
		lines = append(lines, Property{Name: l.Name, RawParams: l.RawParams, Value: value})
	}
	return lines
}

// fieldKey names the field of a line. Lines that make sense only together are one field. Of those that
// may occur several times each value is a field, so that both edits can add some.
func fieldKey(l Property) string {
	switch l.Name {
	case "DTSTART", "DTEND", "DURATION", "DUE":
		return "time"
	case "N", "FN":
		return "name"
	case "ATTENDEE", "EMAIL":
		return l.Name + " " + strings.ToLower(l.Value)
	case "EXDATE", "RDATE", "ATTACH", "CATEGORIES", "COMMENT", "RELATED-TO", "TEL", "ADR", "IMPP", "MEMBER", "RELATED",
		"X-ADDRESSBOOKSERVER-MEMBER", "X-SOCIALPROFILE":
		return l.Name + " " + HashLines(l.Value)
	}
	return l.Name
}

// isAutoUpdatedField reports whether a field is one that programs change by themselves.
func isAutoUpdatedField(key string) bool {
	return slices.Contains([]string{"DTSTAMP", "LAST-MODIFIED", "CREATED", "SEQUENCE", "REV", "PRODID", "VERSION"}, key) ||
		slices.ContainsFunc([]string{"VTIMEZONE", "X-MOZ-", "X-APPLE-", "X-MICROSOFT-", "X-EVOLUTION-"}, func(p string) bool { return strings.HasPrefix(key, p) })
}
