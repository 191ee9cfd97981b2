package organizer

import (
	"context"
	"errors"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/vcard"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
)

// ContactRef identifies a contact by the names of its address book and of its item.
type ContactRef struct{ BookName, ItemName string }

// EditableContact is one version of a contact, opened for a single change. Its methods return
// [space.ErrPrecondition] if the contact has changed since it was opened.
type EditableContact struct {
	Ref ContactRef
	// ETag identifies the version that was opened.
	ETag string

	organizer *Organizer
	book      Collection
	file      []byte
	card      *contentline.Component
}

// CreateContact adds a contact to an address book. If the book already has the contact with this UID,
// CreateContact leaves it unchanged and succeeds, so that a request can be repeated.
func (o *Organizer) CreateContact(ctx context.Context, book Collection, uid string, f vcard.Fields, now time.Time) (ContactRef, error) {
	ref := ContactRef{book.Name, uid + KindAddressBook.FileExtension()}
	_, err := o.Put(ctx, book.Files, book, ref.ItemName, vcard.NewCard(uid, f, now).Bytes(), Preconditions{IfNoneMatch: []string{"*"}})
	return ref, ignoreError(err, space.ErrPrecondition)
}

// OpenContact opens the current version of a contact. It returns [space.ErrNotFound] if there is
// none, or if the item is a group.
func (o *Organizer) OpenContact(ctx context.Context, book Collection, name string) (*EditableContact, error) {
	it, file, err := o.Read(ctx, book.Files, book, name)
	if err != nil {
		return nil, err
	}
	if it.summary.card.IsGroup {
		return nil, space.ErrNotFound
	}
	if err := budget.Reserve(ctx, budget.EstimateParseMemory(it.Size)); err != nil {
		return nil, err
	}
	card, err := parseItem(KindAddressBook, file)
	if err != nil {
		return nil, errors.Join(space.ErrNotFound, err)
	}
	return &EditableContact{Ref: ContactRef{book.Name, it.Name}, ETag: it.ETag(), organizer: o, book: book, file: file, card: card}, nil
}

// Fields returns the values that can be edited.
func (c *EditableContact) Fields() vcard.Fields { return vcard.ReadFields(c.card) }

// FieldsAt returns the values that an earlier version of the contact had. It returns
// [space.ErrNotFound] if that version is no longer kept.
func (c *EditableContact) FieldsAt(ctx context.Context, etag string) (vcard.Fields, error) {
	card, err := readVersionByETag(ctx, c.book.Files, KindAddressBook, space.Join(c.book.Path, c.Ref.ItemName), etag)
	if err != nil {
		return vcard.Fields{}, err
	}
	if vcard.IsLegacyVersion(card) { // as in [Organizer.Read]
		vcard.Normalize(card)
	}
	return vcard.ReadFields(card), nil
}

// Save changes the contact to f, as [vcard.Update] describes. It writes nothing if nothing differs.
func (c *EditableContact) Save(ctx context.Context, f vcard.Fields, now time.Time) error {
	if !vcard.Update(c.card, f, now) {
		return nil
	}
	_, err := c.organizer.Put(ctx, c.book.Files, c.book, c.Ref.ItemName, c.card.BytesSpelledAs(c.file), Preconditions{IfMatch: []string{c.ETag}})
	return err
}

// Delete moves the contact to the trash. [RestoreContact] undoes it.
func (c *EditableContact) Delete(ctx context.Context) error {
	_, err := c.organizer.Remove(ctx, c.book.Files, c.book, c.Ref.ItemName, []string{c.ETag})
	return err
}

// IsContactDeleted reports whether the version etag of a contact is in the trash.
func IsContactDeleted(ctx context.Context, book Collection, name, etag string) bool {
	_, err := findInTrash(ctx, book.Files, space.Join(book.Path, name), etag)
	return err == nil
}

// RestoreContact undoes the deletion of a contact, given the ETag that it had. It does nothing if the
// contact exists, and returns [space.ErrNotFound] if it can no longer be restored.
func (o *Organizer) RestoreContact(ctx context.Context, book Collection, name, etag string) error {
	if _, err := o.OpenContact(ctx, book, name); !errors.Is(err, space.ErrNotFound) {
		return err
	}
	trashed, err := findInTrash(ctx, book.Files, space.Join(book.Path, name), etag)
	if err != nil {
		return err
	}
	_, err = book.Files.RestoreFromTrash(ctx, trashed.NodeID, space.WriteOptions{})
	return err
}
