package vcard

import (
	"cmp"
	"strings"
	"unicode"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// Fields are the parts of a contact that can be edited. Every text is as [CleanLine] returns it, and
// the notes are as [CleanText] returns them.
type Fields struct {
	GivenName, FamilyName string
	// Company is the name of the organisation, without its departments.
	Company string
	// Lists holds the entries of each [List], in the order of the card.
	Lists    [ListCount][]Entry
	Birthday Birthday
	Notes    string
}

// List is a kind of property of which a contact can have several.
type List int

// The lists of a contact.
const (
	Phones List = iota
	Emails
	Addresses
	ListCount
)

func (list List) propertyName() string { return [...]string{"TEL", "EMAIL", "ADR"}[list] }

// Entry is a phone number, an email address or a postal address.
type Entry struct {
	// Kind and Label are those of a [ContactMethod]. An edit cannot add a Label.
	Kind, Label string
	// Parts holds the street, town, region, postal code and country of a postal address. Other
	// entries use only the first element.
	Parts [5]string
}

// IsEmpty reports whether the entry has no value.
func (e Entry) IsEmpty() bool { return e.Parts == Entry{}.Parts }

// The positions of components in the values of N and ADR (RFC 6350 §6.2.2 and §6.3.1).
const (
	familyNameIndex = 0
	givenNameIndex  = 1
	nameLength      = 5
	streetIndex     = 2
	addressLength   = 7
)

// CleanText returns text as valid UTF-8 with plain line breaks, without other control characters
// and surrounding white space. Text that passes through a browser's form keeps this form.
func CleanText(text string) string {
	text = strings.ReplaceAll(strings.ToValidUTF8(text, ""), "\r\n", "\n")
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return -1
		}
		return r
	}, text))
}

// CleanLine is like [CleanText], and also joins the lines with commas.
func CleanLine(text string) string {
	return contentline.JoinNonEmpty(", ", strings.Split(CleanText(text), "\n")...)
}

// ReadFields returns the editable values of a card of version 3.0 or 4.0.
func ReadFields(card *contentline.Component) Fields {
	name := card.FirstProperty("N").SplitValue(nameLength)
	f := Fields{
		GivenName:  CleanLine(name[givenNameIndex]),
		FamilyName: CleanLine(name[familyNameIndex]),
		Company:    CleanLine(card.FirstProperty("ORG").SplitValue(1)[0]),
		Birthday:   parseBirthday(card.FirstProperty("BDAY")),
		Notes:      CleanText(card.FirstProperty("NOTE").Text()),
	}
	if strings.Join(name, "") == "" && !isNamedAfterCompany(card) { // N is optional in vCard 4.0
		f.GivenName = CleanLine(card.FirstProperty("FN").Text())
	}
	for list := range ListCount {
		f.Lists[list], _ = readEntries(card, list)
	}
	return f
}

// isNamedAfterCompany reports whether the full name of a card is that of its organisation.
func isNamedAfterCompany(card *contentline.Component) bool {
	company := card.FirstProperty("ORG").SplitValue(1)[0]
	return company != "" && card.FirstProperty("FN").Text() == company
}

// readEntries returns the entries of a list that have a value, and their indexes in card.Props.
func readEntries(card *contentline.Component, list List) (entries []Entry, indexes []int) {
	labels := groupLabels(card)
	for i, l := range card.Props {
		if l.Name != list.propertyName() {
			continue
		}
		method := newContactMethod(l, "", cmp.Or(labels[strings.ToLower(l.Group)], androidLabel(l)))
		e := Entry{Kind: method.Kind, Label: method.Label}
		switch list {
		case Phones:
			e.Parts[0] = CleanLine(trimScheme(l.Text(), "tel:"))
		case Emails:
			e.Parts[0] = CleanLine(l.Text())
		default:
			for n, part := range l.SplitValue(addressLength)[streetIndex:addressLength] {
				e.Parts[n] = CleanLine(part)
			}
		}
		if !e.IsEmpty() {
			entries = append(entries, e)
			indexes = append(indexes, i)
		}
	}
	return entries, indexes
}
