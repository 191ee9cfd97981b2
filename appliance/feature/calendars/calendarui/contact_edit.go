package calendarui

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/vcard"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// errBookViewOnly means that the user has tried to change an address book that they can only view.
var errBookViewOnly = errors.New("calendarui: the address book is view-only")

// withContactForm is like [page.WithForm], with room for all entries of a contact.
func withContactForm(fn func(*organizerRequest, *page.Form) error) func(*organizerRequest) error {
	return func(or *organizerRequest) error {
		or.AllowLongForm()
		return page.WithForm(fn)(or)
	}
}

// editableBook returns the named address book, [space.ErrNotFound] or errBookViewOnly. It never
// creates one.
func (or *organizerRequest) editableBook(name string) (organizer.Collection, error) {
	book, err := or.findCollection(organizer.KindAddressBook, name)
	switch {
	case err != nil:
		return book, err
	case book.IsUnavailable:
		return book, space.ErrUnreachable
	case !book.CanEdit():
		return book, errBookViewOnly
	}
	return book, nil
}

// openContact opens the contact that the URL names. Its errors include those of editableBook.
func (or *organizerRequest) openContact() (*organizer.EditableContact, error) {
	ref := or.requestedContact()
	book, err := or.editableBook(ref.BookName)
	if err != nil {
		return nil, err
	}
	return or.Organizer.OpenContact(or.R.Context(), book, ref.ItemName)
}

func (or *organizerRequest) redirectContactMissing() error {
	or.RedirectFlash("/contacts", page.Flash{Text: or.Translate("contact.missing"), IsError: true})
	return nil
}

func (or *organizerRequest) handleNewContactPage() error {
	form := or.NewFormWithValues(map[string]string{"id": rand.Text(), "book": organizer.DefaultCollectionName})
	return or.renderContactForm(form, organizer.ContactRef{}, vcard.Fields{})
}

func hasName(f vcard.Fields) bool { return cmp.Or(f.GivenName, f.FamilyName, f.Company) != "" }

func (or *organizerRequest) handleCreateContact(form *page.Form) error {
	f := readContactForm(form, vcard.Fields{})
	if !hasName(f) {
		form.AddError("given-name", "contact.error.name")
	}
	books, err := or.destinationOptions(organizer.KindAddressBook, "")
	if err != nil {
		return err
	}
	if !hasOption(books, form.Values["book"]) {
		form.AddError("book", "contact.error.book")
	}
	if form.Failed() {
		return or.renderContactForm(form, organizer.ContactRef{}, vcard.Fields{})
	}
	ref, err := or.createContact(form, f)
	if err != nil {
		form.Error = or.ErrorMessage(err)
		return or.renderContactForm(form, organizer.ContactRef{}, vcard.Fields{})
	}
	return or.RedirectWithMessage(contactURL("/contacts", ref), or.Translate("contact.added"))
}

// createContact derives the UID from the form's random ID and its values, like [newEventUID].
func (or *organizerRequest) createContact(form *page.Form, f vcard.Fields) (organizer.ContactRef, error) {
	book, err := or.ensureCollection(organizer.KindAddressBook, form.Values["book"])
	if err != nil {
		return organizer.ContactRef{}, err
	}
	return or.Organizer.CreateContact(or.R.Context(), book, contentline.HashLines(form.Get("id"), fmt.Sprint(f)), f, or.Now())
}

func (or *organizerRequest) handleContactPage() error {
	c, err := or.openContact()
	if errors.Is(err, space.ErrNotFound) {
		return or.redirectContactMissing()
	}
	if err != nil {
		return err
	}
	return or.renderContactForm(or.newContactForm(c, c.Fields()), c.Ref, c.Fields())
}

// newContactForm returns a form that shows f, and is based on the opened version of c.
func (or *organizerRequest) newContactForm(c *organizer.EditableContact, f vcard.Fields) *page.Form {
	form := or.NewFormWithValues(newContactValues(f))
	form.Values["etag"] = c.ETag
	return form
}

// handleSaveContact saves what the user has changed in the form. If an app has changed the contact
// since the form was shown, both changes are kept. If they concern the same field, nothing is written
// until the user has reviewed them.
func (or *organizerRequest) handleSaveContact(form *page.Form) error {
	c, err := or.openContact()
	if errors.Is(err, space.ErrNotFound) {
		return or.offerAsNewContact(form)
	}
	if err != nil {
		return err
	}
	stored := c.Fields()
	base, isBaseKnown := or.shownContactFields(form, c)
	typed := readContactForm(form, base)
	if hasName(base) && !hasName(typed) {
		form.AddError("given-name", "contact.error.name")
	}
	if form.Failed() {
		return or.renderContactForm(form, c.Ref, base)
	}
	if !isBaseKnown { // everything in the form then counts as the user's change
		base = vcard.Fields{}
	}
	merged, conflicts := vcard.Rebase(base, typed, stored)
	if !isBaseKnown || conflicts != (vcard.Conflicts{}) {
		review := or.newContactForm(c, merged)
		review.Error = or.Translate("contact.conflict")
		return or.renderContactForm(review, c.Ref, stored, or.describeConflicts(conflicts, stored)...)
	}
	err = c.Save(or.R.Context(), merged, or.Now())
	switch {
	case err == nil:
		return or.RedirectWithMessage(contactURL("/contacts", c.Ref), or.Translate("contact.saved"))
	case errors.Is(err, space.ErrPrecondition):
		form.Error = or.Translate("contact.conflict.now")
	case errors.Is(err, organizer.ReasonTooLarge):
		form.Error = or.Translate("contact.error.large")
	default:
		form.Error = or.ErrorMessage(err)
	}
	return or.renderContactForm(form, c.Ref, base)
}

// shownContactFields returns the fields from which a form was rendered. If that version cannot be
// read, it returns the current fields and false.
func (or *organizerRequest) shownContactFields(form *page.Form, c *organizer.EditableContact) (f vcard.Fields, ok bool) {
	if c.ETag == form.Get("etag") {
		return c.Fields(), true
	}
	f, err := c.FieldsAt(or.R.Context(), form.Get("etag"))
	if err != nil {
		return c.Fields(), false
	}
	return f, true
}

// describeConflicts returns the stored values that saving the form would replace.
func (or *organizerRequest) describeConflicts(conflicts vcard.Conflicts, stored vcard.Fields) (values []option) {
	birthday := ""
	if stored.Birthday.Day != 0 {
		birthday = or.formatBirthday(stored.Birthday)
	}
	add := func(isConflict bool, labelKey, value string) {
		if isConflict {
			values = append(values, option{cmp.Or(value, "–"), or.Translate(labelKey)})
		}
	}
	add(conflicts.GivenName, "contact.given-name", stored.GivenName)
	add(conflicts.FamilyName, "contact.family-name", stored.FamilyName)
	add(conflicts.Company, "contact.company", stored.Company)
	add(conflicts.Birthday, "contacts.birthday", birthday)
	add(conflicts.Notes, "event.notes", stored.Notes)
	return values
}

// offerAsNewContact handles an edit of a contact that no longer exists. It shows the form for a new
// contact, filled in with what the user typed.
func (or *organizerRequest) offerAsNewContact(form *page.Form) error {
	for _, l := range entryLists {
		for row := range maxContactEntries {
			name := l.inputName(row, "-kind")
			if kind, isSent := form.Values[name]; isSent && !slices.Contains(l.kinds, kind) {
				form.Values[name] = ""
			}
		}
	}
	form.Values["id"] = rand.Text()
	form.Values["book"] = or.requestedContact().BookName
	form.Error = or.Translate("contact.conflict.deleted")
	return or.renderContactForm(form, organizer.ContactRef{}, vcard.Fields{})
}
