package organizer

import (
	"bytes"
	"context"
	"unicode"
	"unicode/utf8"

	"redhen/appliance/feature/calendars/organizer/vcard"
	"redhen/appliance/files/space"
	"redhen/provision/text/collation"
)

// Contact is a vCard in an address book. It is small, because a page needs a list of all contacts.
type Contact struct {
	item *indexedItem
	book *Collection
}

// Card returns the details of the contact. They are shared and must not be modified.
func (c Contact) Card() *vcard.Card { return c.item.summary.card }

// Ref identifies the contact.
func (c Contact) Ref() ContactRef { return ContactRef{c.book.Name, c.item.Name} }

// CanEdit reports whether the user may change the contact.
func (c Contact) CanEdit() bool { return c.book.CanEdit() }

// Initial returns the letter under which the contact is indexed; see [indexLetter].
func (c Contact) Initial() string { return c.item.initial }

// AddressBookTitle returns the title of the contact's address book.
func (c Contact) AddressBookTitle() string { return c.book.Title }

// FilePath returns the path of the contact's file, or "" if another user owns the address book.
func (c Contact) FilePath() string { return c.book.pathInOwnSpace(c.item.Item) }

// Contacts returns the contacts of all address books, sorted by name. It omits groups. The result
// partial is true if no reachable box has the content of some contacts.
func (o *Organizer) Contacts(ctx context.Context, files *space.FS) (all []Contact, partial bool, err error) {
	partial, err = o.forEachView(ctx, files, KindAddressBook, func(c Collection, view *folderView) {
		all = mergeContacts(all, view.contacts, &c)
	})
	return all, partial, err
}

// mergeContacts adds the sorted contacts of a book to a sorted list, after any with the same name.
func mergeContacts(list []Contact, added []*indexedItem, book *Collection) []Contact {
	merged := make([]Contact, 0, len(list)+len(added))
	for _, it := range added {
		for len(list) > 0 && bytes.Compare(list[0].item.sortKey, it.sortKey) <= 0 {
			merged = append(merged, list[0])
			list = list[1:]
		}
		merged = append(merged, Contact{it, book})
	}
	return append(merged, list...)
}

// indexLetter returns the letter under which a name is indexed. It returns "#" if the name does not
// start with a Latin, Greek, Cyrillic, Hebrew or Arabic letter.
func indexLetter(name string) string {
	first, _ := utf8.DecodeRuneInString(collation.FoldForSearch(name))
	if !unicode.In(first, unicode.Latin, unicode.Greek, unicode.Cyrillic, unicode.Hebrew, unicode.Arabic) {
		return "#"
	}
	return string(unicode.ToUpper(first))
}
