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
func Merge(base, preferred, other *Part) (merged *Part, conflict bool) {
	if base == nil {
		base = &Part{}
	}
	was, mine, theirs := fieldsOf(base), fieldsOf(preferred), fieldsOf(other)
	merged = &Part{Name: preferred.Name}
	groups := 0
	for _, key := range mine.keysWith(theirs) {
		f, clash := mergeField(was.by[key], mine.by[key], theirs.by[key])
		conflict = conflict || clash && !isBookkeeping(key)
		if f == nil {
			continue
		}
		if key == "SEQUENCE" && sequenceOf(theirs.by[key]) > sequenceOf(f) {
			f = theirs.by[key]
		}
		lines := slices.Clone(f.Props)
		if len(lines) > 0 && lines[0].Group != "" { // both edits may have used one name for different groups
			groups++
			for i := range lines {
				lines[i].Group = "item" + strconv.Itoa(groups)
			}
		}
		merged.Props, merged.Parts = append(merged.Props, lines...), append(merged.Parts, f.Parts...)
	}
	slices.SortStableFunc(merged.Parts, func(a, b *Part) int { return rankOf(a) - rankOf(b) })
	return merged, conflict
}

// rankOf puts time zones before the events that use them.
func rankOf(p *Part) int {
	if p.Name == "VTIMEZONE" {
		return 0
	}
	return 1
}

func sequenceOf(f *Part) int {
	if f == nil {
		return 0
	}
	n, _ := strconv.Atoi(f.Get("SEQUENCE").Text()) // what is no number counts as zero
	return n
}

// mergeField merges one field, of which each version may be absent.
func mergeField(was, mine, theirs *Part) (_ *Part, conflict bool) {
	switch {
	case sumOf(mine) == sumOf(theirs), sumOf(theirs) == sumOf(was):
		return mine, false
	case sumOf(mine) == sumOf(was), mine == nil:
		return theirs, false
	case theirs == nil:
		return mine, false
	case len(mine.Parts) == 1 && len(theirs.Parts) == 1 && mine.Parts[0].Name != "VTIMEZONE":
		var base *Part
		if was != nil {
			base = was.Parts[0]
		}
		inner, conflict := Merge(base, mine.Parts[0], theirs.Parts[0])
		return &Part{Parts: []*Part{inner}}, conflict
	}
	return mine, true
}

// sumOf identifies the content of a field, whatever its groups are called.
func sumOf(f *Part) string {
	if f == nil {
		return ""
	}
	var all []string
	for _, l := range f.Props {
		params := strings.Split(strings.ToUpper(strings.ReplaceAll(l.Params, `"`, "")), ";") // apps reorder and requote them
		slices.Sort(params)
		all = append(all, l.Name+strings.Join(params, ";")+":"+l.Value)
	}
	for _, p := range f.Parts {
		all = append(all, p.Name+sumOf(p))
	}
	slices.Sort(all)
	return Hash(all...)
}

// fieldSet has the units that Merge decides on, each as a nameless Part, in the order of the file.
type fieldSet struct {
	keys []string
	by   map[string]*Part
}

func (f *fieldSet) field(key string) *Part {
	if f.by[key] == nil {
		f.keys, f.by[key] = append(f.keys, key), &Part{}
	}
	return f.by[key]
}

func (f fieldSet) keysWith(other fieldSet) []string {
	return append(slices.Clone(f.keys), slices.DeleteFunc(slices.Clone(other.keys), func(key string) bool { return f.by[key] != nil })...)
}

func fieldsOf(p *Part) fieldSet {
	f, groups := fieldSet{by: map[string]*Part{}}, fieldSet{by: map[string]*Part{}}
	for _, l := range p.Props {
		if l.Group != "" {
			g := groups.field(strings.ToLower(l.Group))
			g.Props = append(g.Props, l)
			continue
		}
		for _, one := range separate(l) {
			field := f.field(keyOf(one))
			field.Props = append(field.Props, one)
		}
	}
	for _, name := range groups.keys { // such as a phone number with its label
		*f.field("group " + sumOf(groups.by[name])) = *groups.by[name]
	}
	for _, inner := range p.Parts {
		key := inner.Name + " " + inner.Get("RECURRENCE-ID").Value + inner.Get("TZID").Value
		if inner.Name == "VALARM" {
			key += sumOf(inner)
		}
		f.field(key).Parts = []*Part{inner}
	}
	return f
}

// separate returns a list of dates as one line each.
func separate(l Prop) (lines []Prop) {
	if l.Name != "EXDATE" && l.Name != "RDATE" {
		return []Prop{l}
	}
	for value := range strings.SplitSeq(l.Value, ",") {
		lines = append(lines, Prop{Name: l.Name, Params: l.Params, Value: value})
	}
	return lines
}

// keyOf names the field of a line. Lines that make sense only together are one field. Of those that
// may occur several times each value is a field, so that both edits can add some.
func keyOf(l Prop) string {
	switch l.Name {
	case "DTSTART", "DTEND", "DURATION", "DUE":
		return "time"
	case "N", "FN":
		return "name"
	case "ATTENDEE", "EMAIL":
		return l.Name + " " + strings.ToLower(l.Value)
	case "EXDATE", "RDATE", "ATTACH", "CATEGORIES", "COMMENT", "RELATED-TO", "TEL", "ADR", "IMPP", "MEMBER", "RELATED",
		"X-ADDRESSBOOKSERVER-MEMBER", "X-SOCIALPROFILE":
		return l.Name + " " + Hash(l.Value)
	}
	return l.Name
}

// isBookkeeping reports whether a field is one that programs change by themselves.
func isBookkeeping(key string) bool {
	return slices.Contains([]string{"DTSTAMP", "LAST-MODIFIED", "CREATED", "SEQUENCE", "REV", "PRODID", "VERSION"}, key) ||
		slices.ContainsFunc([]string{"VTIMEZONE", "X-MOZ-", "X-APPLE-", "X-MICROSOFT-", "X-EVOLUTION-"}, func(p string) bool { return strings.HasPrefix(key, p) })
}
