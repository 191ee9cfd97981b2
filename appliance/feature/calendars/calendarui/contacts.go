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

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/vcard"
	"redhen/appliance/frontend/page"
	"redhen/provision/text/collation"
)

const (
	contactsPerPage     = 100
	maxExpandedContacts = 3 // up to this many results are shown expanded
)

// contactsBody is the template data of one page of contacts or of search results.
type contactsBody struct {
	Query                       string
	Contacts                    []contactCard
	LetterLinks                 []letterLink // links to each initial, if there is more than one page
	RangeText                   string
	PreviousURL, NextURL        string // empty if there is no such page
	AddressBooks                collectionList
	ExpandCards                 bool
	IsIncomplete, HasNoContacts bool
	IsFiltered                  bool // the page shows search results or a single contact
}

type letterLink struct {
	Text, URL string
	IsCurrent bool // the page starts with this initial
}

type contactCard struct {
	Name, Initial, Organisation, FileURL string
	AddressBookTitle                     string
	EditURL                              string // empty if the user can only view the contact
	Details                              []contactDetail
}

// contactDetail is one line of a contact card. Link may be empty.
type contactDetail struct {
	Label, Text string
	Link        template.URL
}

func (or *organizerRequest) handleContactsPage() error {
	params := or.R.URL.Query()
	b := contactsBody{Query: strings.TrimSpace(params.Get("q"))}
	var all []organizer.Contact
	books, err := or.listCollections(organizer.KindAddressBook)
	if len(books) > 0 {
		all, b.IsIncomplete, err = or.Organizer.Contacts(or.R.Context(), or.userFiles)
	}
	if err != nil {
		return err
	}
	b.AddressBooks = or.newCollectionList(contactsSection, books)
	b.HasNoContacts = len(all) == 0 && !b.IsIncomplete
	if b.Query != "" {
		all = filterContacts(all, b.Query)
	}
	b.IsFiltered = b.Query != ""
	if ref := or.requestedContact(); ref.ItemName != "" {
		if i := slices.IndexFunc(all, func(c organizer.Contact) bool { return c.Ref() == ref }); i >= 0 {
			all = all[i : i+1]
			b.IsFiltered = true
		}
	}
	from, _ := strconv.Atoi(params.Get("from")) // an invalid number selects the first page
	from = max(0, min(from, len(all)-1))
	to := min(from+contactsPerPage, len(all))
	for _, c := range all[from:to] {
		b.Contacts = append(b.Contacts, or.newContactCard(c))
	}
	b.ExpandCards = len(all) <= maxExpandedContacts
	if to-from < len(all) {
		b.RangeText = or.Translate("files.range", "from", from+1, "to", to, "all", len(all))
		b.addPagination(all, from, to)
	}
	return or.Render("contacts", page.Page{Title: or.Translate("contacts.title"), ActiveTab: "more", ExtraStylesheet: stylesheet, IsWide: true, Body: b})
}

// addPagination adds the links to the other pages of contacts. The current page shows all[from:to].
func (b *contactsBody) addPagination(all []organizer.Contact, from, to int) {
	pageURL := func(i int) string {
		v := url.Values{"from": {strconv.Itoa(i)}}
		if b.Query != "" {
			v.Set("q", b.Query)
		}
		return "/contacts?" + v.Encode()
	}
	if from > 0 {
		b.PreviousURL = pageURL(max(0, from-contactsPerPage))
	}
	if to < len(all) {
		b.NextURL = pageURL(to)
	}
	if b.Query != "" {
		return
	}
	seen, current := map[string]bool{}, all[from].Initial()
	for i, c := range all {
		if l := c.Initial(); !seen[l] {
			seen[l] = true
			b.LetterLinks = append(b.LetterLinks, letterLink{l, pageURL(i), l == current})
		}
	}
}

// filterContacts returns the contacts that match query. A contact matches if its text contains the
// query's words, or if one of its phone numbers contains the query's digits, regardless of
// formatting.
func filterContacts(all []organizer.Contact, query string) []organizer.Contact {
	wanted, number := collation.ParseQuery(query), ""
	if !strings.ContainsFunc(query, unicode.IsLetter) {
		number = strings.TrimLeft(dialableNumber(query), "+0")
	}
	return slices.DeleteFunc(all, func(contact organizer.Contact) bool {
		c := contact.Card()
		text := []string{c.Name, c.Organisation}
		for _, d := range slices.Concat(c.Emails, c.Addresses) {
			text = append(text, d.Value)
		}
		matchesNumber := func(d vcard.ContactMethod) bool {
			return number != "" && strings.Contains(dialableNumber(d.Value), number)
		}
		return !wanted.Matches(strings.Join(text, " ")) && !slices.ContainsFunc(c.Phones, matchesNumber)
	})
}

// dialableNumber returns a phone number as a phone would dial it, cut off before any extension or
// remark. It returns an empty string for a number that contains * or #, because a phone would run
// that as a command.
func dialableNumber(number string) string {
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

func (or *organizerRequest) contactName(contact organizer.Contact) string {
	return cmp.Or(collation.DisplayName(contact.Card().Name), or.Translate("contacts.nameless"))
}

func (or *organizerRequest) newContactCard(contact organizer.Contact) contactCard {
	c := contact.Card()
	out := contactCard{Name: or.contactName(contact), Initial: contact.Initial(), FileURL: or.filePageURL(contact.FilePath())}
	out.AddressBookTitle = or.displayTitle(contact.AddressBookTitle())
	if contact.CanEdit() {
		out.EditURL = contactURL("/contacts/edit", contact.Ref())
	}
	if c.Organisation != c.Name {
		out.Organisation = c.Organisation
	}
	for _, d := range c.Phones {
		line := contactDetail{Label: or.detailLabel("contacts.phone", d), Text: d.Value}
		if number := dialableNumber(d.Value); number != "" && d.Kind != "fax" {
			line.Link = template.URL("tel:" + number)
		}
		out.Details = append(out.Details, line)
	}
	for _, d := range c.Emails {
		out.Details = append(out.Details, contactDetail{or.detailLabel("contacts.mail", d), d.Value, template.URL("mailto:" + url.PathEscape(d.Value))})
	}
	for _, d := range c.Addresses {
		out.Details = append(out.Details, contactDetail{Label: or.detailLabel("contacts.address", d), Text: d.Value})
	}
	if b := c.Birthday; b.Day != 0 {
		out.Details = append(out.Details, contactDetail{Label: or.Translate("contacts.birthday"), Text: or.formatBirthday(b)})
	}
	if c.Notes != "" {
		out.Details = append(out.Details, contactDetail{Label: or.Translate("event.notes"), Text: c.Notes})
	}
	return out
}

func (or *organizerRequest) detailLabel(key string, d vcard.ContactMethod) string {
	if d.Label != "" {
		return d.Label
	}
	switch d.Kind {
	case "mobile":
		return or.Translate("contacts.mobile")
	case "fax":
		return or.Translate("contacts.fax")
	case "home":
		return or.Translate("contacts.home", "what", or.Translate(key))
	case "work":
		return or.Translate("contacts.work", "what", or.Translate(key))
	}
	return or.Translate(key)
}

func (or *organizerRequest) formatBirthday(b vcard.Birthday) string {
	t := time.Date(b.Year, b.Month, b.Day, 0, 0, 0, 0, time.UTC) // year 0 is a leap year, so February 29 is valid
	if b.Year == 0 {
		return or.Translator.FormatDate(t)
	}
	return or.Translator.FormatLongDate(t)
}
