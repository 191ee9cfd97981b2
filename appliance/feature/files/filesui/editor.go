package filesui

import (
	"errors"
	"io"
	"net/url"
	"path"
	"strings"

	"redhen/appliance/feature/files/textfile"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/appliance/media/filetype"
	"redhen/provision/text/collation"
)

// maxEditableBytes is the size of the largest file that the text editor opens or saves.
const maxEditableBytes = 1_000_000

// editorBody is the template data of the text editor. It reads nothing from the space, so that the
// typed text can be shown again whatever has gone wrong.
type editorBody struct {
	editorForm
	Title, ActionURL, CancelURL string
	DraftKey                    string // identifies the unsaved text in the browser's session storage
	MaxBytes                    int
	ChecklistHint               string // empty for an existing file that is not Markdown
	Problem                     *saveProblem
}

// editorForm holds the fields of the editor's form.
type editorForm struct {
	Text   string
	Name   string // the name of a new file
	Node   string // the ID of the file that was opened, or "" for a new file
	Base   string // the ID of the version that was opened
	Format textfile.Format
	// BaseText is the text of Base, in a shared folder or album. A merge needs it, and a member may not
	// read a version that somebody else has replaced.
	BaseText string
	Attempts earlierAttempts // set by the page's script

	OtherVersions []entryRow // the files that were in conflict with this one when it was opened
}

// newlineNames holds the values of the form field "newline". A browser would change the line endings
// themselves.
var newlineNames = map[string]string{"\n": "lf", "\r\n": "crlf", "\r": "cr"}

// NewlineName returns the value of the form field "newline".
func (f editorForm) NewlineName() string { return newlineNames[f.Format.Newline] }

// isTextType reports whether files of a type are meant to be edited as text.
func isTextType(t filetype.Type) bool {
	return t.Category == filetype.Text || strings.HasPrefix(t.MediaType, "text/") || t.MediaType == "application/json"
}

// editURL returns the URL of the editor for a file of the given type, or "" if the user cannot edit it.
func (p pathRequest) editURL(file space.Info, t filetype.Type) string {
	if !isTextType(t) || !p.fs.CanModify(file.Author) || p.isBelowCalendarData(file.Path) {
		return ""
	}
	return p.urlFor("/edit", file.Path)
}

// newFileURL returns the URL of the editor for a new file in this folder, or "" if there can be none.
func (p pathRequest) newFileURL() string {
	if p.fs.ReadOnly() || p.fs.IsSingleFile() || p.isBelowCalendarData(p.path) {
		return ""
	}
	return p.urlFor("/edit", p.path)
}

// handleEditorPage shows the editor for a file, or for a new file if the URL names a folder.
func (r *pageRequest) handleEditorPage() error {
	p, err := r.resolvePath()
	if err != nil {
		return err
	}
	info, err := p.fs.Stat(r.R.Context(), p.path)
	if err != nil {
		return err
	}
	if info.IsDir {
		if p.newFileURL() == "" {
			return space.ErrReadOnly
		}
		return r.renderEditor(editorForm{Format: textfile.New().Format}, nil)
	}
	if err := p.checkEditable(info); err != nil {
		return err
	}
	form, err := p.loadEditorForm()
	if refusal, ok := errors.AsType[*i18n.Error](err); ok {
		r.RedirectFlash(p.urlFor("/files", p.path), page.Flash{IsError: true, Text: refusal.Translate(r.Translator)})
		return nil
	}
	if err != nil {
		return err
	}
	form.OtherVersions = p.listOtherVersions(info)
	if p.album != nil {
		form.BaseText = form.Text
	}
	return r.renderEditor(form, nil)
}

// checkEditable returns an error if the user may not change the file with the editor.
func (p pathRequest) checkEditable(file space.Info) error {
	switch {
	case p.fs.ReadOnly():
		return space.ErrReadOnly
	case !p.fs.CanModify(file.Author):
		return space.ErrNotAuthor
	case p.isBelowCalendarData(file.Path):
		return i18n.NewError("edit.calendar")
	}
	return nil
}

// loadEditorForm returns the form for the current version of the file. The error is an [i18n.Error]
// if the file is unsuitable for the editor.
func (p pathRequest) loadEditorForm() (editorForm, error) {
	file, err := p.fs.Open(p.R.Context(), p.path)
	if err != nil {
		return editorForm{}, err
	}
	defer file.Close()
	data, err := p.readEditable(file)
	if err != nil {
		return editorForm{}, err
	}
	info := file.Info()
	text, err := textfile.Decode(data)
	switch {
	case errors.Is(err, textfile.ErrBinary), len(data) > 0 && !isTextType(filetype.Detect(info.Name, data)):
		return editorForm{}, i18n.NewError("edit.binary")
	case err != nil:
		return editorForm{}, i18n.NewError("edit.encoding", "encoding", strings.ToUpper(text.Encoding))
	}
	return editorForm{Text: text.Text, Node: info.NodeID.String(), Base: info.VersionID.String(), Format: text.Format}, nil
}

// readEditable reads a whole file. It refuses one that is too large without reading it.
func (p pathRequest) readEditable(file *space.File) ([]byte, error) {
	size := file.Info().Size
	if size > maxEditableBytes {
		return nil, i18n.NewError("edit.large")
	}
	if err := budget.Reserve(p.R.Context(), budget.EstimateParseMemory(size)); err != nil {
		return nil, err
	}
	return io.ReadAll(file)
}

func (r *pageRequest) renderEditor(form editorForm, problem *saveProblem) error {
	at := path.Join(r.R.PathValue("space"), r.R.PathValue("path"))
	body := editorBody{
		editorForm: form,
		Title:      collation.DisplayName(path.Base(at)),
		ActionURL:  r.R.URL.EscapedPath(),
		CancelURL:  (&url.URL{Path: "/files/" + at}).EscapedPath(),
		DraftKey:   string(r.UserSession.Account) + " " + at,
		MaxBytes:   maxEditableBytes,
		Problem:    problem,
	}
	if form.Node == "" {
		body.Title = r.Translate("edit.new")
		body.ChecklistHint = r.Translate("edit.checklist.new")
	} else if isMarkdownName(at) {
		body.ChecklistHint = r.Translate("edit.checklist")
	}
	f := r.NewForm()
	if problem != nil {
		f.Error = problem.Text
	}
	return r.Render("text-editor", page.Page{Title: body.Title, ActiveTab: "files", Form: f, Body: body, IsWide: true, ExtraStylesheet: "files.css"})
}
