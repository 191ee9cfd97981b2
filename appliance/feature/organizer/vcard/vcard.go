// Package vcard knows what the lines of a vCard mean: what people read of a contact, and how a card of
// an old phone (vCard 2.1) becomes one that today's apps take (3.0, RFC 2426).
package vcard

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/organizer/contentline"
)

// Card is what people read of a contact.
type Card struct {
	// Name is the full name; for a card without one its organisation, mail or phone. It may be empty.
	Name string
	// Organisation has its departments behind it, with commas.
	Organisation string
	// Phones, Mails and Addresses are in the order of the card; an address has its lines with commas between them.
	Phones, Mails, Addresses []Detail
	// Birthday is zero when there is none.
	Birthday Birthday
	// Group says that it is no contact, but a list of them.
	Group bool
}

// Detail is one way to reach somebody.
type Detail struct {
	// Kind is "mobile", "fax", "home", "work" or empty: a key, not a word for people.
	Kind  string
	Value string
}

// Birthday is a day of the year; Year is 0 when it is not known.
type Birthday struct {
	Year  int
	Month time.Month
	Day   int
}

// Read returns what a VCARD of any version says.
func Read(p *contentline.Part) Card {
	c := Card{
		Organisation: join(", ", p.Get("ORG").Fields(0)...),
		Phones:       details(p, "TEL", func(l contentline.Prop) string { return strings.TrimPrefix(l.Text(), "tel:") }),
		Mails:        details(p, "EMAIL", contentline.Prop.Text),
		Addresses:    details(p, "ADR", address),
		Birthday:     birthday(p.Get("BDAY")),
		Group:        strings.EqualFold(cmp.Or(p.Get("KIND").Text(), p.Get("X-ADDRESSBOOKSERVER-KIND").Text()), "group"),
	}
	n := p.Get("N").Fields(5)
	c.Name = cmp.Or(p.Get("FN").Text(), join(" ", n[3], n[1], n[2], n[0], n[4]), p.Get("NICKNAME").Text(), c.Organisation)
	for _, d := range slices.Concat(c.Mails, c.Phones) {
		c.Name = cmp.Or(c.Name, d.Value)
	}
	return c
}

// Weight is about how many bytes of memory the card takes.
func (c Card) Weight() int {
	n := 200 + len(c.Name) + len(c.Organisation)
	for _, d := range slices.Concat(c.Phones, c.Mails, c.Addresses) {
		n += 50 + len(d.Value)
	}
	return n
}

func join(between string, texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(s string) bool { return s == "" }), between)
}

func details(p *contentline.Part, name string, text func(contentline.Prop) string) (all []Detail) {
	for _, l := range p.All(name) {
		if value := text(l); value != "" {
			all = append(all, Detail{kindOf(l), value})
		}
	}
	return all
}

func kindOf(l contentline.Prop) string {
	types := strings.Split(strings.ToLower(l.Param("TYPE")+","+l.Param("")), ",")
	for _, k := range [][2]string{{"cell", "mobile"}, {"iphone", "mobile"}, {"fax", "fax"}, {"home", "home"}, {"work", "work"}} {
		if slices.Contains(types, k[0]) {
			return k[1]
		}
	}
	return ""
}

// address puts the street first and the postal code before the town; no order is right in all countries.
func address(l contentline.Prop) string {
	f := l.Fields(7)
	return join(", ", strings.Split(join("\n", f[2], f[1], f[0], join(" ", f[5], f[3]), f[4], f[6]), "\n")...)
}

// birthday reads 1980-04-12, 19800412 and --0412, also with a time. Apple writes 1604 for a year that is not known.
func birthday(l contentline.Prop) Birthday {
	text, _, _ := strings.Cut(l.Text(), "T")
	if rest, ok := strings.CutPrefix(text, "--"); ok {
		text = "1604" + rest
	}
	t, err := time.Parse("20060102", strings.ReplaceAll(text, "-", ""))
	if err != nil {
		return Birthday{}
	}
	b := Birthday{t.Year(), t.Month(), t.Day()}
	if b.Year == 1604 || strconv.Itoa(b.Year) == l.Param("X-APPLE-OMIT-YEAR") {
		b.Year = 0
	}
	return b
}
