package filesui

import (
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// nameDialog is the template data of a dialog that asks for a name.
type nameDialog struct {
	ID, Title, Button    string
	Field, Label, Value  string
	Form                 *page.Form // has the typed name and its error; may be nil
	ActionURL, CancelURL string
	IsOpen               bool
}

// newFolderDialog returns the dialog "New folder". It is open if f has an error for it.
func (r *pageRequest) newFolderDialog(f *page.Form, actionURL, cancelURL string) *nameDialog {
	return &nameDialog{
		ID:        "new-folder",
		Title:     r.Translate("field.folder"),
		Button:    r.Translate("files.mkdir"),
		Field:     "folder",
		Label:     r.Translate("files.mkdir.name"),
		Form:      f,
		ActionURL: actionURL,
		CancelURL: cancelURL,
		IsOpen:    f.FieldErrors["folder"] != "",
	}
}

// renameDialog returns the closed dialog "Rename" for p.path. A listing has one for all its rows, and
// the link that opens it supplies the target and the name.
func (p pathRequest) renameDialog() *nameDialog {
	return &nameDialog{
		ID:        "rename",
		Title:     p.Translate("files.rename"),
		Button:    p.Translate("files.rename.save"),
		Field:     "name",
		Label:     p.Translate("field.name"),
		ActionURL: p.urlFor("/files", p.path) + "?do=rename",
		CancelURL: p.urlFor("/files", p.path),
	}
}

// renderRenameDialog shows the folder that contains p.path, with the dialog "Rename" open. A browser
// without scripts gets this page from the menu, and every browser gets it if the name was refused.
func (p pathRequest) renderRenameDialog(f *page.Form) error {
	dir, name := space.Split(p.path)
	dialog := p.renameDialog()
	dialog.IsOpen = true
	dialog.CancelURL = p.urlFor("/files", dir)
	dialog.Form = f
	dialog.Value = name
	p.path = dir
	return p.renderListing(f, dialog)
}
