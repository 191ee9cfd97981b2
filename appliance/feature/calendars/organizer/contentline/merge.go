package contentline

import (
	"slices"
	"strconv"
	"strings"
)

// Merge performs a three-way merge of two edits of one calendar or card. The argument base is their
// common ancestor, or nil if that is unknown. A field that only one edit changed takes that change.
// If both edits changed a field in different ways, preferred wins and conflict is true. A change
// always wins over a deletion.
//
// The result shares properties and components with the inputs, and depends only on the inputs.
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
		if len(lines) > 0 && lines[0].Group != "" { // renumber, because both edits may use a name like "item1" for different groups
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

// componentSortRank returns a sort key that puts time zones before the events that use them.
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
	n, _ := strconv.Atoi(f.FirstProperty("SEQUENCE").Text()) // an invalid number counts as zero
	return n
}

// mergeField merges one field (the properties or the child component that [Merge] treats as a
// unit), given its versions in the common ancestor and in the two edits. An argument is nil if that
// version lacks the field. If the edits conflict, mine wins.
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

// fieldHash returns a hash of a field's content that ignores group names.
func fieldHash(f *Component) string {
	if f == nil {
		return ""
	}
	var all []string
	for _, l := range f.Props {
		params := strings.Split(strings.ToUpper(strings.ReplaceAll(l.RawParams, `"`, "")), ";") // clients reorder and requote parameters
		slices.Sort(params)
		all = append(all, l.Name+strings.Join(params, ";")+":"+l.Value)
	}
	for _, p := range f.Children {
		all = append(all, p.Name+fieldHash(p))
	}
	slices.Sort(all)
	return HashLines(all...)
}

// fieldSet holds the fields of a component in file order. A field is the unit that [Merge]
// compares, and is represented as an unnamed Component.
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
	for _, name := range groups.keys { // a property group, such as a phone number with its label, is one field
		*f.ensureField("group " + fieldHash(groups.byKey[name])) = *groups.byKey[name]
	}
	for _, inner := range p.Children {
		key := inner.Name + " " + inner.FirstProperty("RECURRENCE-ID").Value + inner.FirstProperty("TZID").Value
		if inner.Name == "VALARM" {
			key += fieldHash(inner)
		}
		f.ensureField(key).Children = []*Component{inner}
	}
	return f
}

// splitDateList splits an EXDATE or RDATE list into one property per date.
func splitDateList(l Property) (lines []Property) {
	if l.Name != "EXDATE" && l.Name != "RDATE" {
		return []Property{l}
	}
	for value := range strings.SplitSeq(l.Value, ",") {
		lines = append(lines, Property{Name: l.Name, RawParams: l.RawParams, Value: value})
	}
	return lines
}

// fieldKey returns the key of the field to which a property belongs. A field is the unit that
// [Merge] compares. Properties that only make sense together form one field. For properties that
// may occur several times, each value is a separate field, so that both of the merged edits can add
// values without a conflict.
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

// isAutoUpdatedField reports whether key names a property or component that calendar and contact
// clients change without the user's involvement, such as DTSTAMP.
func isAutoUpdatedField(key string) bool {
	return slices.Contains([]string{"DTSTAMP", "LAST-MODIFIED", "CREATED", "SEQUENCE", "REV", "PRODID", "VERSION"}, key) ||
		slices.ContainsFunc([]string{"VTIMEZONE", "X-MOZ-", "X-APPLE-", "X-MICROSOFT-", "X-EVOLUTION-"}, func(p string) bool { return strings.HasPrefix(key, p) })
}
