package calendarui

import (
	"cmp"
	"html/template"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/feature/organizer/vcard"
	"redhen/appliance/frontend/page"
	"redhen/provision/text/collation"
)

const (
	maxCards = 100 // on one page
	fewCards = 3   // so many that are found are shown open
)

// book is a page of the contacts, or of those that were found.
type book struct {
	Query          string
	Cards          []card
	Letters        []letter // lead to where each begins, if there is more than one page
	Range          string
	Previous, Next string // addresses; empty: there is none
	Open           bool
	Partial, Empty bool
}

type letter struct {
	Text, URL string
	Now       bool // it is on this page
}

type card struct {
	Name, Initial, Organisation, File string
	Details                           []detail
}

// detail is one line of a card; its Link may be empty.
type detail struct {
	Label, Text string
	Link        template.URL
}

func (q *request) contactsPage() error {
	asked := q.R.URL.Query()
	b := book{Query: strings.TrimSpace(asked.Get("q"))}
	var all []organizer.Contact
	books, err := q.collections(organizer.Book)
	if len(books) > 0 {
		all, b.Partial, err = q.Organizer.Contacts(q.R.Context(), q.files)
	}
	if err != nil {
		return err
	}
	b.Empty = len(all) == 0 && !b.Partial
	if b.Query != "" {
		all = found(all, b.Query)
	}
	from, _ := strconv.Atoi(asked.Get("from")) // the first one for nonsense
	from = max(0, min(from, len(all)-1))
	to := min(from+maxCards, len(all))
	for _, c := range all[from:to] {
		b.Cards = append(b.Cards, q.card(c))
	}
	b.Open = len(all) <= fewCards
	if to-from < len(all) {
		b.Range = q.Say("files.range", "from", from+1, "to", to, "all", len(all))
		b.turn(all, from, to)
	}
	return q.Show("contacts", page.Page{Title: q.Say("contacts.title"), Tab: "files", Style: style, Wide: true, Body: b})
}

// turn adds the ways to the other pages.
func (b *book) turn(all []organizer.Contact, from, to int) {
	at := func(i int) string {
		v := url.Values{"from": {strconv.Itoa(i)}}
		if b.Query != "" {
			v.Set("q", b.Query)
		}
		return "/contacts?" + v.Encode()
	}
	if from > 0 {
		b.Previous = at(max(0, from-maxCards))
	}
	if to < len(all) {
		b.Next = at(to)
	}
	if b.Query != "" {
		return
	}
	seen, now := map[string]bool{}, initial(all[from].Name)
	for i, c := range all {
		if l := initial(c.Name); !seen[l] {
			seen[l] = true
			b.Letters = append(b.Letters, letter{l, at(i), l == now})
		}
	}
}

// initial is the letter under which a name is looked up; # for what begins with no letter of a short alphabet.
func initial(name string) string {
	first, _ := utf8.DecodeRuneInString(collation.Fold(name))
	if !unicode.In(first, unicode.Latin, unicode.Greek, unicode.Cyrillic, unicode.Hebrew, unicode.Arabic) {
		return "#"
	}
	return string(unicode.ToUpper(first))
}

// found keeps those that have the words anywhere, or the digits in a number however that is written.
func found(all []organizer.Contact, query string) []organizer.Contact {
	wanted, number := collation.Look(query), ""
	if !strings.ContainsFunc(query, unicode.IsLetter) {
		number = strings.TrimLeft(dialled(query), "+0")
	}
	return slices.DeleteFunc(all, func(c organizer.Contact) bool {
		text := []string{c.Name, c.Organisation}
		for _, d := range slices.Concat(c.Mails, c.Addresses) {
			text = append(text, d.Value)
		}
		has := func(d vcard.Detail) bool { return number != "" && strings.Contains(dialled(d.Value), number) }
		return !wanted.In(strings.Join(text, " ")) && !slices.ContainsFunc(c.Phones, has)
	})
}

// dialled is a number as a phone dials it, up to an extension or a remark. It is empty for
// one with * or #, which would be a command to the phone.
func dialled(number string) string {
	if strings.ContainsAny(number, "*#") {
		return ""
	}
	if strings.HasPrefix(number, "+") {
		number = strings.Replace(number, "(0)", "", 1)
	}
	var digits []rune
	for _, r := range number {
		switch {
		case r >= '0' && r <= '9', r == '+' && len(digits) == 0:
			digits = append(digits, r)
		case unicode.IsLetter(r), r == ',', r == ';':
			return string(digits)
		}
	}
	return string(digits)
}

func (q *request) card(c organizer.Contact) card {
	out := card{Name: cmp.Or(collation.Shown(c.Name), q.Say("contacts.nameless")), Initial: initial(c.Name), File: q.fileURL(c.Path)}
	if c.Organisation != c.Name {
		out.Organisation = c.Organisation
	}
	for _, d := range c.Phones {
		line := detail{Label: q.label("contacts.phone", d), Text: d.Value}
		if number := dialled(d.Value); number != "" && d.Kind != "fax" {
			line.Link = template.URL("tel:" + number)
		}
		out.Details = append(out.Details, line)
	}
	for _, d := range c.Mails {
		out.Details = append(out.Details, detail{q.label("contacts.mail", d), d.Value, template.URL("mailto:" + url.PathEscape(d.Value))})
	}
	for _, d := range c.Addresses {
		out.Details = append(out.Details, detail{Label: q.label("contacts.address", d), Text: d.Value})
	}
	if b := c.Birthday; b.Day != 0 {
		out.Details = append(out.Details, detail{Label: q.Say("contacts.birthday"), Text: q.birthday(b)})
	}
	return out
}

func (q *request) label(key string, d vcard.Detail) string {
	switch d.Kind {
	case "mobile":
		return q.Say("contacts.mobile")
	case "fax":
		return q.Say("contacts.fax")
	case "home":
		return q.Say("contacts.home", "what", q.Say(key))
	case "work":
		return q.Say("contacts.work", "what", q.Say(key))
	}
	return q.Say(key)
}

func (q *request) birthday(b vcard.Birthday) string {
	t := time.Date(b.Year, b.Month, b.Day, 0, 0, 0, 0, time.UTC) // the year 0 has a 29 February
	if b.Year == 0 {
		return q.Words.Date(t)
	}
	return q.Words.LongDate(t)
}
