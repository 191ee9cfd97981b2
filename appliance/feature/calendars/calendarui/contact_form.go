package calendarui

import (
	"net/url"
	"slices"
	"strconv"
	"time"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/vcard"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
)

// spareRows is the number of entries that the form can add to each list before it is saved.
const spareRows = 3

// contactFormBody is the template data of the form that adds or edits a contact.
type contactFormBody struct {
	selectBuilder
	Action, CancelURL string
	DeleteURL         string // empty for a new contact
	Lists             []entryListView
	Days, Months      []option
	// AddressBooks is empty for an existing contact.
	AddressBooks     []option
	LongNotesPreview string // the beginning of notes that are too long to edit here
	// Conflicts are the values that an app has saved for fields that the user has changed too.
	Conflicts []option
}

// entryListView is the part of the form for the phone numbers, email addresses or postal addresses.
type entryListView struct {
	Name, Title, AddText string
	Rows                 []entryRowView
}

type entryRowView struct {
	KindName string
	Kinds    []option
	Inputs   []entryInputView
	// IsSpare hides the row behind the list's "Add" button.
	IsSpare bool
}

type entryInputView struct{ Name, Label, InputMode string }

// contactURL returns the URL of a page or action for a contact.
func contactURL(path string, ref organizer.ContactRef) string {
	return path + "?" + url.Values{"in": {ref.BookName}, "item": {ref.ItemName}}.Encode()
}

// requestedContact returns the contact that the URL names. See [contactURL].
func (or *organizerRequest) requestedContact() organizer.ContactRef {
	return organizer.ContactRef{BookName: or.query.Get("in"), ItemName: or.query.Get("item")}
}

// renderContactForm renders the form for the contact ref, whose version in the form has the fields
// stored. Both are zero for a new contact.
func (or *organizerRequest) renderContactForm(form *page.Form, ref organizer.ContactRef, stored vcard.Fields, conflicts ...option) (err error) {
	b := contactFormBody{Action: "/contacts/new", CancelURL: "/contacts", Conflicts: conflicts}
	title := or.Translate("contact.new")
	if ref.ItemName != "" {
		title = or.Translate("contact.edit")
		b.Action = contactURL("/contacts/edit", ref)
		b.CancelURL = contactURL("/contacts", ref)
		b.DeleteURL = contactURL("/contacts/delete", ref)
	} else if b.AddressBooks, err = or.destinationOptions(organizer.KindAddressBook, ""); err != nil {
		return err
	}
	for list, l := range entryLists {
		b.Lists = append(b.Lists, or.newEntryListView(form, l, stored.Lists[list]))
	}
	b.Days, b.Months = or.birthdayOptions()
	if _, isEdited := form.Values["notes"]; hasLongNotes(stored) && !isEdited {
		b.LongNotesPreview = string([]rune(stored.Notes)[:maxContactNotesChars]) + "…"
	}
	return or.Render("contact", page.Page{Title: title, ActiveTab: "more", ExtraStylesheet: stylesheet, Form: form, Body: b})
}

// newEntryListView returns a row for each stored or typed entry, and some spare rows.
func (or *organizerRequest) newEntryListView(form *page.Form, l entryList, stored []vcard.Entry) entryListView {
	shown := len(stored)
	if shown == 0 && len(l.parts) == 1 { // a postal address takes too much room to show an empty one
		shown = 1
	}
	for row := shown; row < maxContactEntries; row++ {
		if slices.ContainsFunc(l.parts, func(part entryPart) bool { return form.Get(l.inputName(row, part.suffix)) != "" }) {
			shown = row + 1
		}
	}
	view := entryListView{Name: l.name, Title: or.Translate(l.labelKey), AddText: or.Translate(l.addKey)}
	for row := range min(shown+spareRows, maxContactEntries) {
		var e vcard.Entry
		if row < len(stored) {
			e = stored[row]
		}
		r := entryRowView{KindName: l.inputName(row, "-kind"), Kinds: or.kindOptions(l, e), IsSpare: row >= shown}
		if _, isSet := form.Values[r.KindName]; !isSet {
			form.Values[r.KindName] = l.kinds[0]
		}
		for _, part := range l.parts {
			r.Inputs = append(r.Inputs, entryInputView{l.inputName(row, part.suffix), or.Translate(part.labelKey), part.inputMode})
		}
		view.Rows = append(view.Rows, r)
	}
	return view
}

var kindLabelKeys = map[string]string{
	"mobile": "contacts.mobile", "home": "contact.kind.home", "work": "contact.kind.work", "fax": "contacts.fax", "": "contact.kind.other",
}

// kindOptions returns the usual kinds of a list, and the label or kind of e if it is not among them.
func (or *organizerRequest) kindOptions(l entryList, e vcard.Entry) (options []option) {
	for _, kind := range l.kinds {
		options = append(options, option{kind, or.Translate(kindLabelKeys[kind])})
	}
	if e.Label != "" {
		return append(options, option{customKind, e.Label})
	}
	if !hasOption(options, e.Kind) {
		return append(options, option{e.Kind, or.Translate(kindLabelKeys[e.Kind])})
	}
	return options
}

// birthdayOptions returns the choices for the day and the month. The first of each is empty.
func (or *organizerRequest) birthdayOptions() (days, months []option) {
	days = []option{{"", "–"}}
	for day := 1; day <= 31; day++ {
		days = append(days, option{strconv.Itoa(day), strconv.Itoa(day)})
	}
	months = []option{{"", "–"}}
	for month := time.January; month <= time.December; month++ {
		months = append(months, option{strconv.Itoa(int(month)), i18n.Capitalize(or.Translator.MonthName(month))})
	}
	return days, months
}
