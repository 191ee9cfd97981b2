package vcard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// NewCard returns a card of version 3.0, which all clients accept.
func NewCard(uid string, f Fields, now time.Time) *contentline.Component {
	card := &contentline.Component{Name: "VCARD"}
	card.SetProperty("VERSION", "3.0")
	card.SetProperty("PRODID", "-//redhen//Contacts//EN")
	card.SetProperty("UID", uid)
	card.SetProperty("N", ";;;;")
	card.SetProperty("FN", "")
	Update(card, f, now)
	if f.GivenName == "" && f.FamilyName == "" && f.Company != "" {
		card.SetProperty("X-ABShowAs", "COMPANY")
	}
	return card
}

// Update changes a card of version 3.0 or 4.0 to the values in f, and reports whether any of them
// differs. It rewrites only the components that differ from [ReadFields], and keeps all other
// properties, parameters and groups.
//
// The entries of a list correspond by position. An empty entry removes its property, further entries
// are added, and a property without a corresponding entry stays.
func Update(card *contentline.Component, f Fields, now time.Time) (isChanged bool) {
	old, before := ReadFields(card), slices.Clone(card.Props)
	setNames(card, old, f)
	for list := range ListCount {
		setEntries(card, list, f.Lists[list])
	}
	if f.Birthday != old.Birthday {
		setBirthday(card, f.Birthday)
	}
	if f.Notes != old.Notes {
		setValue(card, "NOTE", contentline.Escape(f.Notes))
	}
	if slices.Equal(card.Props, before) {
		return false
	}
	if card.FirstProperty("FN").Text() == "" { // FN is required
		setValue(card, "FN", contentline.Escape(ParseCard(card).Name))
	}
	card.SetProperty("REV", now.UTC().Format("20060102T150405Z"))
	return true
}

// setValue gives the first property of a name an escaped value, and keeps its group and parameters.
// An empty value removes the property, unless a card must have it.
func setValue(card *contentline.Component, name, value string) {
	i := slices.IndexFunc(card.Props, func(l contentline.Property) bool { return l.Name == name })
	switch {
	case i < 0 && value != "":
		card.Props = append(card.Props, contentline.Property{Name: name, Value: value})
	case i < 0:
	case value == "" && name != "FN":
		removeProperty(card, i)
	default:
		card.Props[i].Value = value
	}
}

// annotationNames are the properties with which Apple describes another property of their group.
var annotationNames = []string{"X-ABLABEL", "X-ABADR", "X-APPLE-SUBLOCALITY", "X-APPLE-SUBADMINISTRATIVEAREA"}

// removeProperty removes card.Props[i], and its annotations if they describe nothing else.
func removeProperty(card *contentline.Component, i int) {
	group := card.Props[i].Group
	card.Props = slices.Delete(card.Props, i, i+1)
	isInGroup := func(l contentline.Property) bool { return group != "" && strings.EqualFold(l.Group, group) }
	isDescribed := func(l contentline.Property) bool { return isInGroup(l) && !slices.Contains(annotationNames, l.Name) }
	if !slices.ContainsFunc(card.Props, isDescribed) {
		card.Props = slices.DeleteFunc(card.Props, isInGroup)
	}
}

// withComponent returns a structured value of at least length components, with the one at index set
// to text. The others keep their escapes, and thus their lists of values.
func withComponent(value string, length, index int, text string) string {
	var components []string
	start := 0
	for i := 0; i < len(value); i++ {
		switch value[i] {
		case '\\':
			i++
			if i == len(value) { // a final backslash would escape the next separator
				value += `\`
			}
		case ';':
			components = append(components, value[start:i])
			start = i + 1
		}
	}
	components = append(components, value[start:])
	components = append(components, make([]string, max(length-len(components), 0))...)
	components[index] = contentline.Escape(text)
	return strings.Join(components, ";")
}

// setNames writes the names and the company, and the full name (FN) that follows from them.
func setNames(card *contentline.Component, old, f Fields) {
	isCompany := isNamedAfterCompany(card)
	full := card.FirstProperty("FN").Text()
	isCustom := !isCompany && strings.TrimSpace(full) != "" && full != joinName(card)
	if f.Company != old.Company {
		value := withComponent(card.FirstProperty("ORG").Value, 1, 0, f.Company)
		if strings.Trim(value, ";") == "" {
			value = ""
		}
		setValue(card, "ORG", value)
	}
	isRenamed := f.GivenName != old.GivenName || f.FamilyName != old.FamilyName
	if isRenamed {
		setStructuredName(card, f)
	}
	hasName := f.GivenName != "" || f.FamilyName != ""
	gainsName := hasName && old.GivenName == "" && old.FamilyName == ""
	switch {
	case !isRenamed && f.Company == old.Company:
	case !hasName, isCompany && !gainsName && f.Company != "":
		setValue(card, "FN", contentline.Escape(f.Company))
	case isRenamed && isCustom && !gainsName:
		if renamed := renameInFullName(full, old, f); renamed != full {
			setValue(card, "FN", contentline.Escape(renamed))
		}
	case isRenamed, isCompany:
		setValue(card, "FN", contentline.Escape(joinName(card)))
	}
}

// setStructuredName writes the given and the family name to N.
func setStructuredName(card *contentline.Component, f Fields) {
	n := card.FirstProperty("N")
	value, stored := n.Value, n.SplitValue(nameLength)
	if CleanLine(stored[givenNameIndex]) != f.GivenName {
		value = withComponent(value, nameLength, givenNameIndex, f.GivenName)
	}
	if CleanLine(stored[familyNameIndex]) != f.FamilyName {
		value = withComponent(value, nameLength, familyNameIndex, f.FamilyName)
	}
	setValue(card, "N", value)
}

// setEntries makes the properties of a list match entries; see [Update].
func setEntries(card *contentline.Component, list List, entries []Entry) {
	old, indexes := readEntries(card, list)
	var formatted map[int]int
	if list == Addresses {
		formatted = findFormattedAddresses(card)
	}
	for _, e := range entries[min(len(old), len(entries)):] {
		if !e.IsEmpty() {
			l := withEntryValue(contentline.Property{Name: list.propertyName()}, list, Entry{}, e)
			card.Props = append(card.Props, withKind(l, e.Kind))
		}
	}
	var removed []contentline.Property
	var relabelled []string
	for n, e := range entries[:min(len(old), len(entries))] {
		l := &card.Props[indexes[n]]
		if at, ok := formatted[indexes[n]]; ok {
			if e.Parts != old[n].Parts { // clients would show this copy of the old address
				removed = append(removed, card.Props[at])
			} else if e != old[n] {
				card.Props[at] = withKind(card.Props[at], e.Kind)
			}
		}
		switch {
		case e.IsEmpty():
			removed = append(removed, *l)
			continue
		case e.Kind != old[n].Kind || e.Label != old[n].Label:
			*l = withKind(*l, e.Kind)
			relabelled = append(relabelled, strings.ToLower(l.Group))
		}
		*l = withEntryValue(*l, list, old[n], e)
	}
	for _, l := range removed {
		removeProperty(card, slices.Index(card.Props, l))
	}
	card.Props = slices.DeleteFunc(card.Props, func(l contentline.Property) bool {
		return l.Name == "X-ABLABEL" && l.Group != "" && slices.Contains(relabelled, strings.ToLower(l.Group))
	})
}

// withEntryValue returns l with the parts of e that differ from old.
func withEntryValue(l contentline.Property, list List, old, e Entry) contentline.Property {
	if e.Parts == old.Parts {
		return l
	}
	if list != Addresses {
		l.Value = contentline.Escape(e.Parts[0])
		return withoutParam(l, "VALUE") // a number as people type it is text, and not a tel: URI
	}
	for n, part := range e.Parts {
		if part != old.Parts[n] {
			l.Value = withComponent(l.Value, addressLength, streetIndex+n, part)
		}
	}
	return withoutParam(l, "LABEL") // clients would show this formatted copy of the old address
}

// withoutParam removes a parameter. If there is none, the others keep their spelling.
func withoutParam(l contentline.Property, name string) contentline.Property {
	if l.ParamValue(name) == "" {
		return l
	}
	return l.WithoutParams(name)
}

// kindTypes are the TYPE values that say what kind of entry a property is.
var kindTypes = []string{"cell", "iphone", "fax", "home", "work", "other", "main", "pager"}

// withKind returns l with the TYPE for a kind, instead of those for its former kind or custom label.
func withKind(l contentline.Property, kind string) contentline.Property {
	types := strings.FieldsFunc(l.ParamValue("TYPE")+","+l.ParamValue(""), func(r rune) bool { return r == ',' })
	types = slices.DeleteFunc(types, func(name string) bool {
		name = strings.ToLower(name)
		if name == "voice" {
			return kind == "fax"
		}
		return slices.Contains(kindTypes, name) || !contentline.IsValidName(name) || strings.HasPrefix(name, "x-")
	})
	if kind != "" {
		types = append(types, cmp.Or(map[string]string{"mobile": "cell"}[kind], kind))
	}
	return withTypes(l.WithoutParams(""), types)
}

// setBirthday writes a birthday in the form of the card's version, or removes it if b is zero.
func setBirthday(card *contentline.Component, b Birthday) {
	if b == (Birthday{}) {
		setValue(card, "BDAY", "")
		return
	}
	l := card.FirstProperty("BDAY").WithoutParams("VALUE", "X-APPLE-OMIT-YEAR")
	l.Name = "BDAY"
	l.Value = fmt.Sprintf("%04d%02d%02d", b.Year, b.Month, b.Day)
	if b.Year == 0 {
		l.Value = "--" + l.Value[4:]
	}
	if card.FirstProperty("VERSION").Text() != "4.0" {
		l = dateToVersion3(l)
	}
	card.ReplaceProperty(l)
}
