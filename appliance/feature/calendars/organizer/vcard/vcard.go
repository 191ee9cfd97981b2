// Package vcard interprets vCard data. It extracts the fields of a contact that are displayed to
// users, edits them, and converts cards from old phones (vCard 2.1) to the version that current clients accept
// (3.0, RFC 2426). It also converts between 3.0 and 4.0 (RFC 6350).
package vcard

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// Card holds the fields of a contact that are displayed to users.
type Card struct {
	// Name is the full name. If the card has none, Name is its organisation, email address or phone
	// number. It may be empty.
	Name string
	// Organisation is the name of the organisation followed by its departments, separated by
	// commas.
	Organisation string
	// Phones, Emails and Addresses are in the order of the card. The lines of an address are
	// separated by commas.
	Phones, Emails, Addresses []ContactMethod
	// Birthday is zero if the card has none.
	Birthday Birthday
	// Notes is the start of the card's notes. It ends with an ellipsis if they are longer.
	Notes string
	// IsGroup is true if the card is a list of contacts rather than a contact.
	IsGroup bool
}

// ContactMethod is a phone number, an email address or a postal address.
type ContactMethod struct {
	// Kind is "mobile", "fax", "home", "work" or empty. It is a key for looking up a translated
	// label and is not displayed itself.
	Kind  string
	Value string
	// Label is a custom label, which is displayed instead of Kind. It may be empty.
	Label string
}

// Birthday is a date of birth. Year is 0 if it is unknown.
type Birthday struct {
	Year  int
	Month time.Month
	Day   int
}

// ParseCard extracts the displayed fields from a VCARD of any version.
func ParseCard(p *contentline.Component) Card {
	c := Card{
		Organisation: contentline.JoinNonEmpty(", ", p.FirstProperty("ORG").SplitValue(0)...),
		Phones:       contactMethods(p, "TEL", func(l contentline.Property) string { return trimScheme(l.Text(), "tel:") }),
		Emails:       contactMethods(p, "EMAIL", contentline.Property.Text),
		Addresses:    contactMethods(p, "ADR", formatAddress),
		Birthday:     parseBirthday(p.FirstProperty("BDAY")),
		Notes:        contentline.Truncate(p.FirstProperty("NOTE").Text(), maxNotesBytes),
		IsGroup:      strings.EqualFold(cmp.Or(p.FirstProperty("KIND").Text(), p.FirstProperty("X-ADDRESSBOOKSERVER-KIND").Text()), "group"),
	}
	c.Name = cmp.Or(p.FirstProperty("FN").Text(), joinName(p), p.FirstProperty("NICKNAME").Text(), c.Organisation)
	for _, d := range slices.Concat(c.Emails, c.Phones) {
		c.Name = cmp.Or(c.Name, d.Value)
	}
	return c
}

// joinName returns the components of a card's structured name in their Western order.
func joinName(p *contentline.Component) string {
	n := p.FirstProperty("N").SplitValue(nameLength)
	return contentline.JoinNonEmpty(" ", n[3], n[1], n[2], n[0], n[4])
}

// maxNotesBytes limits the notes of a card, because the cards of an address book are held in memory.
const maxNotesBytes = 500

// MemorySize returns the approximate memory use of the card in bytes.
func (c Card) MemorySize() int {
	n := 200 + len(c.Name) + len(c.Organisation) + len(c.Notes)
	for _, d := range slices.Concat(c.Phones, c.Emails, c.Addresses) {
		n += 66 + len(d.Value) + len(d.Label)
	}
	return n
}

func contactMethods(p *contentline.Component, name string, text func(contentline.Property) string) (all []ContactMethod) {
	labels := groupLabels(p)
	for _, l := range p.AllProperties(name) {
		if value := text(l); value != "" {
			all = append(all, newContactMethod(l, value, cmp.Or(labels[strings.ToLower(l.Group)], androidLabel(l))))
		}
	}
	return all
}

// maxLabelBytes limits the length of a displayed label.
const maxLabelBytes = 100

// newContactMethod turns a label that only names a standard kind into that kind.
func newContactMethod(l contentline.Property, value, label string) ContactMethod {
	m := ContactMethod{Kind: contactMethodKind(l), Value: value}
	label = strings.Clone(strings.ToValidUTF8(label[:min(len(label), maxLabelBytes)], ""))
	switch kind := strings.ToLower(label); kind {
	case "mobile", "home", "work":
		m.Kind = kind
	case "homefax", "workfax", "otherfax":
		m.Kind = "fax"
	case "other":
	default:
		m.Label = label
	}
	return m
}

func contactMethodKind(l contentline.Property) string {
	types := strings.Split(strings.ToLower(l.ParamValue("TYPE")+","+l.ParamValue("")), ",")
	for _, k := range [][2]string{{"cell", "mobile"}, {"iphone", "mobile"}, {"fax", "fax"}, {"home", "home"}, {"work", "work"}} {
		if slices.Contains(types, k[0]) {
			return k[1]
		}
	}
	return ""
}

// formatAddress formats an ADR property with one part per line, because countries differ in how they
// combine the town and the postal code.
func formatAddress(l contentline.Property) string {
	f := l.SplitValue(7)
	return contentline.JoinNonEmpty("\n", strings.Split(contentline.JoinNonEmpty("\n", f[2], f[1], f[0], f[3], f[4], f[5], f[6]), "\n")...)
}

// AddressesForMatching returns the postal addresses of a card, each on one line. The import history
// stores digests of these lines, so their format must not change.
func AddressesForMatching(card *contentline.Component) []ContactMethod {
	return contactMethods(card, "ADR", func(l contentline.Property) string {
		f := l.SplitValue(7)
		lines := contentline.JoinNonEmpty("\n", f[2], f[1], f[0], contentline.JoinNonEmpty(" ", f[5], f[3]), f[4], f[6])
		return contentline.JoinNonEmpty(", ", strings.Split(lines, "\n")...)
	})
}

// parseBirthday parses 1980-04-12, 19800412 and --0412, optionally followed by a time. Apple writes
// 1604 for an unknown year.
func parseBirthday(l contentline.Property) Birthday {
	text, _, _ := strings.Cut(l.Text(), "T")
	if rest, ok := strings.CutPrefix(text, "--"); ok {
		text = "1604" + rest
	} else if omitted := l.ParamValue("X-APPLE-OMIT-YEAR"); len(omitted) == 4 && strings.HasPrefix(text, omitted) {
		text = "1604" + text[4:] // a leap year, unlike some of the years that stand for none
	}
	t, err := time.Parse("20060102", strings.ReplaceAll(text, "-", ""))
	if err != nil {
		return Birthday{}
	}
	b := Birthday{t.Year(), t.Month(), t.Day()}
	if b.Year == 1604 {
		b.Year = 0
	}
	return b
}
