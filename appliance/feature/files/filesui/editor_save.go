package filesui

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"path"
	"strings"
	"time"

	"redhen/appliance/feature/files/textfile"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/catalog"
)

// maxEditorFormBytes limits the editor's form, which has the edited text and possibly the opened one. A
// browser sends each in UTF-8 and with CRLF, which takes up to three times the size of the file. The
// page's script adds earlier attempts only as far as they fit.
const maxEditorFormBytes = 7 * maxEditableBytes

// saveProblem says why a text was not saved, and what else the user can try.
type saveProblem struct {
	Text        string
	OffersLogin bool
	OffersUTF8  bool // the text has a character that the encoding of the file lacks
	OffersCopy  bool // the text can be saved as a new file in the user's own files
}

// handleSaveText saves the editor's form. Whatever prevents that, the response is the editor with the
// typed text. The route therefore also admits a browser whose login has expired.
func (r *pageRequest) handleSaveText() error {
	form, err := r.parseEditorForm()
	isLoggedOut := r.UserSession.Account == ""
	switch {
	case err != nil && isLoggedOut:
		r.RedirectToLogin()
		return nil
	case err != nil: // there is no text to keep, so an unknown path is refused as on other routes
		_, pathErr := r.resolvePath()
		return cmp.Or(pathErr, err)
	case isLoggedOut:
		return r.renderEditor(form, &saveProblem{Text: r.Translate("edit.logged-out"), OffersLogin: true})
	}
	if err := r.saveText(form); err != nil {
		return r.renderEditor(form, r.describeSaveError(form, err))
	}
	return nil
}

func (r *pageRequest) parseEditorForm() (editorForm, error) {
	size := r.R.ContentLength
	if size > maxEditorFormBytes {
		return editorForm{}, i18n.NewError("edit.large")
	}
	if size < 0 {
		size = maxEditorFormBytes
	}
	if err := budget.Reserve(r.R.Context(), budget.EstimateParseMemory(size)); err != nil {
		return editorForm{}, err
	}
	r.R.Body = http.MaxBytesReader(r.W, r.R.Body, maxEditorFormBytes)
	err := r.R.ParseMultipartForm(maxEditorFormBytes)
	fields := r.R.PostForm
	if err != nil && !errors.Is(err, http.ErrNotMultipart) || !fields.Has("text") {
		return editorForm{}, errors.Join(space.ErrUploadTruncated, err)
	}
	form := editorForm{
		Text:     fields.Get("text"),
		Name:     strings.TrimSpace(fields.Get("name")),
		Node:     fields.Get("node"),
		Base:     fields.Get("base"),
		BaseText: fields.Get("base-text"),
		Format:   textfile.New().Format,
	}
	if json.Unmarshal([]byte(fields.Get("attempts")), &form.Attempts) != nil {
		form.Attempts = earlierAttempts{} // the text can be saved without them
	}
	form.Format.Encoding = cmp.Or(fields.Get("encoding"), textfile.UTF8)
	form.Format.HasBOM = fields.Get("bom") == "true"
	for newline, name := range newlineNames {
		if name == fields.Get("newline") {
			form.Format.Newline = newline
		}
	}
	return form, nil
}

func (r *pageRequest) describeSaveError(form editorForm, err error) *saveProblem {
	if missing, ok := errors.AsType[*textfile.CharacterError](err); ok {
		text := r.Translate("edit.character", "character", string(missing.Character), "line", missing.Line, "encoding", strings.ToUpper(form.Format.Encoding))
		return &saveProblem{Text: text, OffersUTF8: true}
	}
	if errors.Is(err, errOwnerHasConflictCopy) {
		return &saveProblem{Text: r.Translate("edit.conflict.owner"), OffersCopy: true}
	}
	if refusal, ok := errors.AsType[*i18n.Error](err); ok {
		return &saveProblem{Text: r.Translate("edit.failed", "why", refusal.Translate(r.Translator))}
	}
	explained := space.ExplainErrorIn(r.Translator, err)
	if explained.Status == http.StatusInternalServerError {
		r.Logger.Error("saving a text file failed", "err", err)
	}
	return &saveProblem{
		Text:       r.Translate("edit.failed", "why", explained.Problem+" "+explained.Advice),
		OffersCopy: !errors.Is(err, space.ErrBadName) && !errors.Is(err, space.ErrFull),
	}
}

// saveText saves the text and redirects to its file. It writes no response if it fails.
func (r *pageRequest) saveText(form editorForm) error {
	if r.R.PostForm.Get("save") == "copy" {
		own, err := r.resolve(r.UserSession.LoginName, "/")
		if err != nil {
			return err
		}
		if form.Node != "" {
			form.Name = path.Base(r.R.PathValue("path"))
		}
		return own.createTextFile(form)
	}
	p, err := r.resolvePath()
	if err != nil {
		return err
	}
	if form.Node == "" {
		return p.createTextFile(form)
	}
	return p.updateTextFile(form)
}

// encodeText returns the content to save. original is the file as it was opened.
func (p pathRequest) encodeText(original textfile.File, text string) ([]byte, error) {
	if p.R.PostForm.Get("save") == textfile.UTF8 || p.R.PostForm.Get("save") == "copy" && original.Encoding != textfile.UTF8 {
		original.Encoding = textfile.UTF8
		original.HasBOM = true // the programs that wrote the old encoding need it to recognize UTF-8
	}
	data, err := original.Encode(text)
	if errors.Is(err, textfile.ErrEncoding) {
		return nil, catalog.ErrInvalidWrite
	}
	if len(data) > maxEditableBytes {
		return nil, i18n.NewError("edit.large")
	}
	return data, err
}

// createTextFile adds a file to the folder p.path. It never replaces one.
func (p pathRequest) createTextFile(form editorForm) error {
	switch {
	case p.newFileURL() == "":
		return space.ErrReadOnly
	case form.Name == "":
		return i18n.NewError("required.name")
	}
	name := form.Name
	if ext := path.Ext(name); form.Node == "" && (ext == "" || strings.Contains(ext, " ")) {
		name += ".txt"
	}
	if err := space.CheckName(name); err != nil {
		return err
	}
	data, err := p.encodeText(textfile.File{Format: form.Format}, form.Text)
	if err != nil {
		return err
	}
	result, err := p.addFile(name, data)
	if err != nil {
		return err
	}
	flash := p.writeResultMessage("edit.saved", result)
	if result.RequestedPath != "" {
		flash.Details = append(flash.Details, p.Translate("upload.beside", "n", 1, "old", name, "name", result.Info.Name))
	}
	return p.redirectToSavedFile(result.Info.Path, flash)
}

func (p pathRequest) addFile(name string, data []byte) (space.WriteResult, error) {
	ctx := p.R.Context()
	if err := p.fs.CheckFreeSpace(ctx, int64(len(data))); err != nil {
		return space.WriteResult{}, err
	}
	content, err := p.fs.Stage(ctx, bytes.NewReader(data))
	if err != nil {
		return space.WriteResult{}, err
	}
	return p.fs.AddUnique(ctx, space.Join(p.path, name), content, time.Time{})
}

// errOwnerHasConflictCopy means that the text of a file that is shared on its own became a conflict
// copy, which only the owner can see.
var errOwnerHasConflictCopy = errors.New("only the owner sees the conflict copy")

// updateTextFile saves a new version of the file that was opened, wherever that is by now.
func (p pathRequest) updateTextFile(form editorForm) error {
	base, err := catalog.ParseWriteID(form.Base)
	if err != nil || base.IsZero() {
		return catalog.ErrInvalidWrite
	}
	current, exists, err := p.findOpenedFile(form.Node)
	if err != nil {
		return err
	}
	if err := p.checkEditable(current); err != nil {
		return err
	}
	opened, isKnown := p.readVersion(current.Path, base)
	original := textfile.File{Format: form.Format}
	if decoded, err := textfile.Decode(opened); isKnown && err == nil {
		original = decoded
	}
	data, err := p.encodeText(original, form.Text)
	if err != nil {
		return err
	}
	isFirstAttempt := form.Attempts == earlierAttempts{} // a later one may undo a change that was saved
	if isKnown && isFirstAttempt && bytes.Equal(data, opened) {
		return p.redirectToSavedFile(current.Path, page.Flash{Text: p.Translate("file-action.nothing")})
	}
	save := textSave{
		pathRequest: p,
		base:        base,
		baseText:    original.Text,
		edited:      encodedText{form.Text, data},
		attempts:    form.Attempts,
	}
	if !isKnown && current.NodeID.String() == form.Node {
		save.baseText = form.BaseText
	}
	if err := save.run(form.Node); err != nil {
		return err
	}
	return save.report(current, exists)
}

// findOpenedFile returns the file with the given ID, or else the file that has taken its path. If there
// is neither, exists is false, and the result describes a new file at that path.
func (p pathRequest) findOpenedFile(id string) (file space.Info, exists bool, err error) {
	node, err := parseNodeID(id)
	if err != nil {
		return file, false, err
	}
	file, err = p.fs.Locate(p.R.Context(), node[:])
	if errors.Is(err, space.ErrNotFound) {
		file, err = p.fs.Stat(p.R.Context(), p.path)
	}
	if errors.Is(err, space.ErrNotFound) {
		return space.Info{Path: p.path, Author: p.UserSession.Account}, false, nil
	}
	return file, err == nil, err
}

// readVersion returns the content of a version of a file, or false if that is not available.
func (p pathRequest) readVersion(filePath string, version catalog.WriteID) ([]byte, bool) {
	file, err := p.fs.OpenVersion(p.R.Context(), filePath, version)
	if err != nil {
		return nil, false
	}
	defer file.Close()
	data, err := p.readEditable(file)
	return data, err == nil
}

// report redirects to the saved file, and says what has happened to it since it was opened. before is
// the file as it was just before the write, if it existed.
func (s *textSave) report(before space.Info, existed bool) error {
	p, result := s.pathRequest, s.result
	flash := p.writeResultMessage("edit.saved", result)
	if s.isMerged {
		flash.Details = append(flash.Details, p.Translate("edit.merged"))
	}
	switch {
	case result.IsConflictCopy && p.fs.IsSingleFile():
		return errOwnerHasConflictCopy
	case result.IsConflictCopy:
		flash = page.Flash{
			IsError:  true,
			Text:     p.Translate("edit.conflict", "name", path.Base(before.Path)),
			Details:  []string{p.Translate("edit.conflict.copy", "name", result.Info.Name)},
			Link:     p.urlFor("/files", before.Path),
			LinkText: p.Translate("edit.conflict.open"),
		}
	case !existed:
		flash.Details = append(flash.Details, p.Translate("edit.recreated"))
	case before.Path != p.path:
		flash.Details = append(flash.Details, p.Translate("edit.moved"))
	}
	return p.redirectToSavedFile(result.Info.Path, flash)
}

func (p pathRequest) redirectToSavedFile(filePath string, flash page.Flash) error {
	p.clearCaches()
	p.RedirectFlash(p.urlFor("/files", filePath), flash)
	return nil
}
