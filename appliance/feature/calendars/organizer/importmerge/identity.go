package importmerge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/feature/calendars/organizer/vcard"
	"redhen/provision/text/collation"
)

// maxIdentityValues limits each list in an Identity.
const maxIdentityValues = 6

// Identity holds hashes of the values by which an event or contact is recognized without its UID.
type Identity struct {
	Content digest `json:"content,omitempty"`
	// Name is the name of a contact, or the type and title of an event.
	Name    digest           `json:"name,omitempty"`
	Contact *contactIdentity `json:"contact,omitempty"`
	Event   *eventIdentity   `json:"event,omitempty"`
}

type contactIdentity struct {
	Given    digest   `json:"given,omitempty"`
	Family   digest   `json:"family,omitempty"`
	Birthday digest   `json:"birthday,omitempty"`
	Emails   []digest `json:"emails,omitempty"`
	Mobiles  []digest `json:"mobiles,omitempty"`
	Phones   []digest `json:"phones,omitempty"` // includes Mobiles
	Places   []digest `json:"places,omitempty"` // the addresses and the employer
}

type eventIdentity struct {
	Start    digest `json:"start,omitempty"` // includes the type of the component
	Day      int64  `json:"day,omitempty"`   // days since 1970
	Location digest `json:"location,omitempty"`
	Notes    digest `json:"notes,omitempty"`
	Sequence int    `json:"sequence,omitempty"`
}

// Identify returns the identity of a VCARD, or of a VCALENDAR with one event.
func Identify(c *contentline.Component, zones *ical.ZoneCache) Identity {
	if c.Name == "VCARD" {
		return identifyContact(c)
	}
	i := slices.IndexFunc(c.Children, ical.IsEntry)
	if i < 0 {
		return Identity{}
	}
	m, event := &merger{series: ical.NewSeries(zones, c)}, c.Children[i]
	start := cmp.Or(event.FirstProperty("DTSTART"), event.FirstProperty("DUE"))
	day, _ := time.Parse("20060102", start.Value[:min(len(start.Value), 8)]) // entries without a date share one day
	text := func(name string) string { return foldText(event.FirstProperty(name).Text()) }
	return Identity{Content: digestOf(event.Name, m.fieldsOf(event).hash()), Name: digestOf(event.Name, text("SUMMARY")), Event: &eventIdentity{
		Start: digestOf(event.Name, m.series.TimeKey(start)), Day: day.Unix() / (24 * 60 * 60),
		Location: digestOf(text("LOCATION")), Notes: digestOf(text("DESCRIPTION")), Sequence: revisionOf(event).sequence,
	}}
}

func identifyContact(c *contentline.Component) Identity {
	card, n := vcard.ParseCard(c), c.FirstProperty("N").SplitValue(5)
	name := card.Name
	if n[0] != "" && n[1] != "" { // programs differ in whether the full name includes a title
		name = strings.Join([]string{n[0], n[1], n[2], n[4]}, " ")
	}
	words := strings.Fields(strings.NewReplacer(",", " ", ".", " ", "-", " ").Replace(foldText(name)))
	slices.Sort(words)
	id := &contactIdentity{Given: digestOf(foldText(n[1]), foldText(n[4])), Family: digestOf(foldText(n[0])), Places: appendDigest(nil, foldText(card.Organisation))}
	if b := card.Birthday; b.Day != 0 {
		id.Birthday = digestOf(fmt.Sprint(b.Month, b.Day))
	}
	for _, email := range card.Emails {
		id.Emails = appendDigest(id.Emails, strings.ToLower(email.Value))
	}
	for _, phone := range card.Phones {
		if id.Phones = appendDigest(id.Phones, phoneKey(phone.Value)); phone.Kind == "mobile" {
			id.Mobiles = appendDigest(id.Mobiles, phoneKey(phone.Value))
		}
	}
	for _, address := range vcard.AddressesForMatching(c) {
		id.Places = appendDigest(id.Places, foldText(address.Value))
	}
	return Identity{Content: digestOf(new(merger).fieldsOf(c).hash()), Name: digestOf(words...), Contact: id}
}

func appendDigest(list []digest, text string) []digest {
	if text == "" || len(list) >= maxIdentityValues {
		return list
	}
	return append(list, digestOf(text))
}

// foldText returns the beginning of a text without differences in case, accents and spacing.
func foldText(text string) string {
	return strings.Join(strings.Fields(collation.FoldForSearch(text[:min(len(text), 1000)])), " ")
}

func digits(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsDigit(r) {
			return r
		}
		return -1
	}, text)
}

// phoneKey returns the last digits of a phone number, which its national and its international
// spelling have in common.
func phoneKey(number string) string {
	all := strings.TrimLeft(digits(number), "0")
	return cmp.Or(all[max(len(all)-8, 0):], number)
}
