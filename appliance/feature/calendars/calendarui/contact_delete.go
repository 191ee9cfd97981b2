package calendarui

import (
	"errors"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// handleDeleteContact deletes a contact, unless it has changed since the form was shown. A contact
// that is already in the trash counts as deleted, so that a repeated request can be undone too.
func (or *organizerRequest) handleDeleteContact(form *page.Form) error {
	ref, etag := or.requestedContact(), form.Get("etag")
	switch err := or.deleteContact(ref, etag); {
	case errors.Is(err, space.ErrPrecondition):
		or.RedirectFlash(contactURL("/contacts/edit", ref), page.Flash{Text: or.Translate("contact.conflict.delete"), IsError: true})
	case errors.Is(err, space.ErrNotFound):
		return or.redirectContactMissing()
	case err != nil:
		return err
	default:
		done := page.Flash{Text: or.Translate("contact.deleted")}
		done.SetUndo(contactURL("/contacts/restore", ref), or.Translate("undo"), "etag", etag)
		or.RedirectFlash("/contacts", done)
	}
	return nil
}

func (or *organizerRequest) deleteContact(ref organizer.ContactRef, etag string) error {
	ctx := or.R.Context()
	book, err := or.editableBook(ref.BookName)
	if err != nil {
		return err
	}
	c, err := or.Organizer.OpenContact(ctx, book, ref.ItemName)
	if err == nil && c.ETag != etag {
		return space.ErrPrecondition
	}
	if err == nil {
		err = c.Delete(ctx)
	}
	if err != nil && organizer.IsContactDeleted(ctx, book, ref.ItemName, etag) {
		return nil
	}
	return err
}

func (or *organizerRequest) handleRestoreContact(form *page.Form) error {
	ref := or.requestedContact()
	book, err := or.editableBook(ref.BookName)
	if err == nil {
		err = or.Organizer.RestoreContact(or.R.Context(), book, ref.ItemName, form.Get("etag"))
	}
	if errors.Is(err, space.ErrNotFound) {
		or.RedirectFlash("/contacts", page.Flash{Text: or.Translate("contact.error.restore"), IsError: true})
		return nil
	}
	if err != nil {
		return err
	}
	return or.RedirectWithMessage(contactURL("/contacts", ref), or.Translate("contact.restored"))
}
