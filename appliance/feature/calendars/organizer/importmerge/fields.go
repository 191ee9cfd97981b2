package importmerge

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// field is the unit of a merge: a property, properties that belong together, or an alarm. Unlike
// [contentline.Merge], this package knows the common ancestor only by the hashes of its fields,
// because old versions of a file expire long before the next import.
type field struct {
	name       string
	key, value uint32 // hashes that ignore how a client spells the field; never zero
	props      []contentline.Property
	children   []*contentline.Component
}

// fieldList holds fields with distinct keys, in file order.
type fieldList []*field

// fieldHashes maps the key of each field to its value.
type fieldHashes map[uint32]uint32

const encodedFieldBytes = 8

// isMetadata reports whether a property identifies or dates a component and so belongs to no field.
func isMetadata(p contentline.Property) bool {
	return slices.Contains([]string{"UID", "RECURRENCE-ID", "SEQUENCE", "DTSTAMP", "LAST-MODIFIED", "CREATED", "REV", "PRODID", "VERSION"}, p.Name)
}

func (m *merger) fieldsOf(c *contentline.Component) (all fieldList) {
	byKey := map[string]*field{}
	add := func(key, value string) *field {
		if byKey[key] == nil {
			name, _, _ := strings.Cut(key, " ")
			byKey[key] = &field{name: name, key: uint32(digestOf(key)), value: 1}
			all = append(all, byKey[key])
		}
		byKey[key].value += 2 * uint32(digestOf(value)) // a sum does not depend on the order of the lines
		return byKey[key]
	}
	groupKeys := map[string]string{}
	for _, p := range slices.Backward(c.Props) {
		if p.Group != "" && p.Name != "X-ABLABEL" && p.Name != "X-ABADR" {
			groupKeys[strings.ToLower(p.Group)] = m.fieldKey(p)
		}
	}
	for _, line := range c.Props {
		for _, p := range fieldProperties(line) {
			f := add(cmp.Or(groupKeys[strings.ToLower(p.Group)], m.fieldKey(p)), p.Name+":"+m.canonicalValue(p)+canonicalParams(p))
			f.props = append(f.props, p)
		}
	}
	for _, child := range c.Children {
		f := add(child.Name+" "+child.FirstProperty("TRIGGER").Value, child.FirstProperty("ACTION").Value)
		f.children = append(f.children, child)
	}
	return all
}

// maxDatesPerLine limits how many fields one list of dates is split into.
const maxDatesPerLine = 10_000

// fieldProperties returns the parts of a line that take part in a merge.
func fieldProperties(p contentline.Property) (all []contentline.Property) {
	if isMetadata(p) || p.Value == "" && p.Name != "FN" {
		return nil
	}
	if p.Name != "EXDATE" && p.Name != "RDATE" {
		return []contentline.Property{p}
	}
	for _, p.Value = range strings.SplitN(p.Value, ",", maxDatesPerLine) {
		all = append(all, p)
	}
	return all
}

// fieldKey names the field of a property. Each value of a repeatable property is a field of its
// own.
func (m *merger) fieldKey(p contentline.Property) string {
	switch p.Name {
	case "DTSTART", "DTEND", "DURATION", "DUE":
		return "DTSTART"
	case "N", "FN":
		return "FN"
	case "TEL":
		return "TEL " + phoneKey(p.Text())
	case "EMAIL", "ADR", "IMPP", "MEMBER", "RELATED", "ATTENDEE", "EXDATE", "RDATE", "ATTACH", "X-ABDATE", "X-ABRELATEDNAMES",
		"X-ADDRESSBOOKSERVER-MEMBER", "X-SOCIALPROFILE":
		return p.Name + " " + m.canonicalValue(p)
	}
	return p.Name
}

// maxCanonicalBytes is the size above which a value, such as a photo, is hashed in pieces to avoid
// copying it.
const maxCanonicalBytes = 64 << 10

func (m *merger) canonicalValue(p contentline.Property) (value string) {
	if len(p.Value) > maxCanonicalBytes {
		for at := 0; at < len(p.Value); at += maxCanonicalBytes {
			value = contentline.HashLines(value, p.Value[at:min(at+maxCanonicalBytes, len(p.Value))])
		}
		return value
	}
	switch p.Name {
	case "TEL":
		return cmp.Or(digits(p.Value), p.Value)
	case "EMAIL", "ATTENDEE":
		return strings.ToLower(p.Text())
	case "BDAY":
		return strings.ReplaceAll(p.Text(), "-", "")
	case "DTSTART", "DTEND", "DUE", "EXDATE", "RDATE":
		if m.series != nil {
			return m.series.TimeKey(p)
		}
	}
	return strings.TrimRight(p.Text(), ";")
}

// canonicalParams returns the parameters of a property without those that clients add or drop.
func canonicalParams(p contentline.Property) string {
	var all []string
	for _, param := range p.WithoutParams("TZID", "VALUE", "CHARSET", "PREF", "LANGUAGE").Parameters() {
		for value := range strings.SplitSeq(strings.ToLower(strings.ReplaceAll(param.Value, `"`, "")), ",") {
			if value != "pref" && value != "voice" && value != "internet" {
				all = append(all, ";"+param.Name+"="+value)
			}
		}
	}
	slices.Sort(all)
	return strings.Join(all, "")
}

func (l fieldList) hashes() fieldHashes {
	all := fieldHashes{}
	for _, f := range l {
		all[f.key] = f.value
	}
	return all
}

// encodeHashes returns the key and the value of each field as big-endian numbers, sorted by key.
func (l fieldList) encodeHashes() (b []byte) {
	for _, f := range slices.SortedFunc(slices.Values(l), func(a, b *field) int { return cmp.Compare(a.key, b.key) }) {
		b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, f.key), f.value)
	}
	return b
}

func decodeFieldHashes(b []byte) fieldHashes {
	all := fieldHashes{}
	for ; len(b) >= encodedFieldBytes; b = b[encodedFieldBytes:] {
		all[binary.BigEndian.Uint32(b)] = binary.BigEndian.Uint32(b[4:])
	}
	return all
}

func (l fieldList) hash() string { return contentline.HashLines(string(l.encodeHashes())) }

func (l fieldList) contains(other fieldList) bool {
	have := l.hashes()
	return !slices.ContainsFunc(other, func(f *field) bool { return have[f.key] != f.value })
}

// writeTo replaces the fields of c. It renumbers groups, because both sides may have an "item1".
func (l fieldList) writeTo(c *contentline.Component) {
	c.Props, c.Children = slices.DeleteFunc(c.Props, func(p contentline.Property) bool { return !isMetadata(p) }), nil
	groups := map[string]string{}
	for i, f := range l {
		for _, p := range f.props {
			if p.Group != "" {
				old := fmt.Sprint(i, ".", strings.ToLower(p.Group))
				p.Group = cmp.Or(groups[old], fmt.Sprint("item", len(groups)+1))
				groups[old] = p.Group
			}
			c.Props = append(c.Props, p)
		}
		c.Children = append(c.Children, f.children...)
	}
}

// mergePolicy settles the cases that a three-way merge leaves open.
type mergePolicy struct {
	// incomingWins selects the imported value of a field that both sides have changed.
	incomingWins bool
	// absenceDeletes removes the fields that the entry no longer has. Otherwise such a field is
	// removed only if the entry has a replacement, such as a new phone number.
	absenceDeletes bool
}

func mergeFields(base fieldHashes, have, got fieldList, policy mergePolicy) (merged fieldList) {
	stored, incoming, replacements := have.hashes(), map[uint32]*field{}, map[string]int{}
	takes := func(f *field) bool {
		return f.value != stored[f.key] && f.value != base[f.key] && (stored[f.key] == base[f.key] || policy.incomingWins)
	}
	var added fieldList
	for _, f := range got {
		if incoming[f.key] = f; stored[f.key] == 0 && takes(f) {
			added = append(added, f)
			replacements[f.kind()]++
		}
	}
	for _, f := range have {
		switch other := incoming[f.key]; {
		case other != nil && takes(other):
			merged = append(merged, other)
		case other == nil && f.value == base[f.key] && (policy.absenceDeletes || replacements[f.kind()] > 0):
			replacements[f.kind()]--
		default:
			merged = append(merged, f)
		}
	}
	return append(merged, added...)
}

// kind is equal for fields of which one can replace the other, such as two mobile numbers.
func (f *field) kind() string {
	if len(f.props) == 0 {
		return f.name
	}
	return f.name + canonicalParams(f.props[0])
}
