package calendarui

import (
	"fmt"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"redhen/appliance/feature/calendars/organizer/vcard"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n/userinput"
)

// Limits on what the contact form accepts. What an app has written beyond them is preserved.
const (
	maxContactLineChars  = 250
	maxContactNotesChars = 4000
	// maxContactEntries is the number of phone numbers, of email addresses and of postal addresses.
	maxContactEntries = 100
	minBirthYear      = 1700
)

// customKind is the choice that keeps the label that an app has given to an entry.
const customKind = "custom"

// entryList describes the inputs for one of the lists of a contact.
type entryList struct {
	// name begins the names of the inputs, as in "phone-0" and "phone-0-kind".
	name string
	// kinds are the choices of [vcard.Entry.Kind]. The first is that of a new entry.
	kinds            []string
	parts            []entryPart
	labelKey, addKey string
}

// entryPart describes the input for one element of [vcard.Entry.Parts].
type entryPart struct {
	index                       int
	suffix, labelKey, inputMode string
}

var entryLists = [vcard.ListCount]entryList{
	vcard.Phones: {
		name: "phone", labelKey: "contacts.phone", addKey: "contact.add.phone",
		kinds: []string{"mobile", "home", "work", "fax", ""},
		parts: []entryPart{{labelKey: "contacts.phone", inputMode: "tel"}},
	},
	vcard.Emails: {
		name: "email", labelKey: "contacts.mail", addKey: "contact.add.email",
		kinds: []string{"home", "work", ""},
		parts: []entryPart{{labelKey: "contacts.mail", inputMode: "email"}},
	},
	vcard.Addresses: {
		name: "address", labelKey: "contacts.address", addKey: "contact.add.address",
		kinds: []string{"home", "work", ""},
		parts: []entryPart{
			{index: 0, suffix: "-street", labelKey: "contact.street"},
			{index: 1, suffix: "-town", labelKey: "contact.town"},
			{index: 2, suffix: "-region", labelKey: "contact.region"},
			{index: 3, suffix: "-postcode", labelKey: "contact.postcode"},
			{index: 4, suffix: "-country", labelKey: "contact.country"},
		},
	},
}

func (l entryList) inputName(row int, suffix string) string {
	return fmt.Sprint(l.name, "-", row, suffix)
}

// kindChoice returns the value of the select element that shows the kind of an entry.
func kindChoice(e vcard.Entry) string {
	if e.Label != "" {
		return customKind
	}
	return e.Kind
}

func hasLongNotes(f vcard.Fields) bool { return utf8.RuneCountInString(f.Notes) > maxContactNotesChars }

// newContactValues returns the inputs that show f. It omits notes that are too long for the form.
func newContactValues(f vcard.Fields) map[string]string {
	v := map[string]string{"given-name": f.GivenName, "family-name": f.FamilyName, "company": f.Company}
	if !hasLongNotes(f) {
		v["notes"] = f.Notes
	}
	if f.Birthday.Day != 0 {
		v["birth-day"] = strconv.Itoa(f.Birthday.Day)
		v["birth-month"] = strconv.Itoa(int(f.Birthday.Month))
	}
	if f.Birthday.Year != 0 {
		v["birth-year"] = strconv.Itoa(f.Birthday.Year)
	}
	for list, l := range entryLists {
		for row, e := range f.Lists[list][:min(len(f.Lists[list]), maxContactEntries)] {
			v[l.inputName(row, "-kind")] = kindChoice(e)
			for _, part := range l.parts {
				v[l.inputName(row, part.suffix)] = e.Parts[part.index]
			}
		}
	}
	return v
}

// readContactForm applies the submitted form to old, the fields that the form was rendered from. An
// input that the form lacks changes nothing. It adds an error to the form for each invalid change.
func readContactForm(form *page.Form, old vcard.Fields) vcard.Fields {
	f := old
	readLine(form, "given-name", &f.GivenName)
	readLine(form, "family-name", &f.FamilyName)
	readLine(form, "company", &f.Company)
	for list, l := range entryLists {
		f.Lists[list] = l.readEntries(form, old.Lists[list])
	}
	f.Birthday = readBirthday(form, old.Birthday)
	if typed, isSent := form.Values["notes"]; isSent {
		f.Notes = vcard.CleanText(typed)
		if f.Notes != old.Notes && hasLongNotes(f) {
			form.AddError("notes", "event.error.long", "max", maxContactNotesChars)
		}
	}
	return f
}

func readLine(form *page.Form, name string, value *string) {
	typed, isSent := form.Values[name]
	typed = vcard.CleanLine(typed)
	if !isSent || typed == *value {
		return
	}
	*value = typed
	if utf8.RuneCountInString(typed) > maxContactLineChars {
		form.AddError(name, "event.error.long", "max", maxContactLineChars)
	}
}

// readEntries returns the entries of the form. The first ones correspond to old, and may be empty.
func (l entryList) readEntries(form *page.Form, old []vcard.Entry) []vcard.Entry {
	entries := slices.Clone(old)
	for row := range maxContactEntries {
		var e vcard.Entry
		if row < len(old) {
			e = old[row]
		}
		for _, part := range l.parts {
			readLine(form, l.inputName(row, part.suffix), &e.Parts[part.index])
		}
		if kind, isSent := form.Values[l.inputName(row, "-kind")]; isSent && kind != kindChoice(e) && slices.Contains(l.kinds, kind) {
			e.Kind = kind
			e.Label = ""
		}
		if row < len(old) {
			entries[row] = e
		} else if !e.IsEmpty() {
			entries = append(entries, e)
		}
	}
	return entries
}

// readBirthday reads the day, the month and the optional year.
func readBirthday(form *page.Form, old vcard.Birthday) vcard.Birthday {
	if _, isSent := form.Values["birth-day"]; !isSent {
		return old
	}
	if form.Get("birth-day") == "" && form.Get("birth-month") == "" && form.Get("birth-year") == "" {
		return vcard.Birthday{}
	}
	day, _ := strconv.Atoi(form.Get("birth-day")) // a missing day or month fails the check below
	month, _ := strconv.Atoi(form.Get("birth-month"))
	b := vcard.Birthday{Month: time.Month(month), Day: day}
	if typed := userinput.Normalize(form.Get("birth-year")); typed != "" {
		b.Year, _ = strconv.Atoi(typed) // an invalid year fails the check below
		isUnchanged := b.Year != 0 && b.Year == old.Year
		if !isUnchanged && (b.Year < minBirthYear || b.Year > maxEventYear) {
			form.AddError("birth-year", "contact.error.year")
			return old
		}
	}
	date := time.Date(b.Year, b.Month, b.Day, 0, 0, 0, 0, time.UTC) // year 0 is a leap year
	if date.Day() != b.Day || date.Month() != b.Month {
		form.AddError("birth-day", "contact.error.birthday")
	}
	return b
}
