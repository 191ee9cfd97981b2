package filesui

import (
	"errors"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"path"
	"strings"

	"redhen/appliance/feature/files/textfile"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/appliance/media/commonmark"
	"redhen/appliance/media/filetype"
)

// markdownMemoryFactor relates the memory for rendering Markdown to that for parsing other text of the
// same size. A text can have a node of the syntax tree for nearly each byte.
const markdownMemoryFactor = 8

// errNotFormatted means that a file is too large, too complex or not text, so that it is shown as it is.
var errNotFormatted = errors.New("file is not shown as Markdown")

// markdownBody is the template data of a formatted Markdown file.
type markdownBody struct {
	HTML                         template.HTML
	Node, PageURL, LiveUpdateURL string
	PermissionNote               string // why the user cannot check the file's tasks, or ""
}

func isMarkdownName(name string) bool {
	ext := strings.ToLower(path.Ext(name))
	return ext == ".md" || ext == ".markdown"
}

// readMarkdown returns the text of a version of a Markdown file.
func (p pathRequest) readMarkdown(info space.Info) (textfile.File, error) {
	if info.IsDir || !isMarkdownName(info.Name) || info.Size > commonmark.MaxDocumentBytes {
		return textfile.File{}, errNotFormatted
	}
	ctx := p.R.Context()
	if err := budget.Reserve(ctx, budget.EstimateParseMemory(markdownMemoryFactor*info.Size)); err != nil {
		return textfile.File{}, err
	}
	file, err := p.fs.Open(ctx, info.Path)
	if err != nil {
		return textfile.File{}, err
	}
	defer file.Close()
	if file.Info().VersionID != info.VersionID {
		return textfile.File{}, space.ErrPrecondition
	}
	data, err := io.ReadAll(file)
	if err != nil {
		return textfile.File{}, err
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return text, errNotFormatted
	}
	return text, nil
}

// renderMarkdown formats the current version of a file. info is a recent version.
func (p pathRequest) renderMarkdown(info space.Info) (*markdownBody, error) {
	text, err := p.readMarkdown(info)
	for attempt := 1; errors.Is(err, space.ErrPrecondition) && attempt < maxChangeAttempts; attempt++ {
		if info, err = p.fs.Stat(p.R.Context(), p.path); err == nil {
			text, err = p.readMarkdown(info)
		}
	}
	if err != nil {
		return nil, err
	}
	rendered, err := commonmark.RenderDocument(text.UnixText(), commonmark.DocumentOptions{
		PageURL:    func(target string) string { return p.urlFor("/files", p.linkedPath(target)) },
		ImageURL:   p.linkedImageURL,
		IsReadOnly: !p.canCheckTasks(info),
	})
	if err != nil {
		return nil, errNotFormatted
	}
	body := &markdownBody{
		HTML:          template.HTML(rendered), // RenderDocument has escaped all text
		Node:          info.NodeID.String(),
		PageURL:       p.urlFor("/files", p.path),
		LiveUpdateURL: p.urlFor("/live/files", p.path) + "?markdown=" + info.NodeID.String(),
	}
	if strings.Contains(rendered, `role="checkbox"`) {
		body.PermissionNote = p.taskPermissionNote(info)
	}
	return body, nil
}

// taskPermissionNote says which permission the user lacks to check the tasks of a file, if any.
func (p pathRequest) taskPermissionNote(info space.Info) string {
	switch err := p.checkEditable(info); {
	case p.DegradedReason != nil: // more access would not help
		return ""
	case errors.Is(err, space.ErrNotAuthor):
		return p.Translate("task.needs-edit")
	case errors.Is(err, space.ErrReadOnly):
		return p.Translate("task.view-only")
	}
	return ""
}

func (p pathRequest) canCheckTasks(info space.Info) bool {
	return p.DegradedReason == nil && p.checkEditable(info) == nil
}

// linkedPath returns the path to which a link in this file leads. It never leaves the space.
func (p pathRequest) linkedPath(target string) string {
	if path.IsAbs(target) {
		return path.Clean(target)
	}
	return path.Join(path.Dir(p.path), target)
}

func (p pathRequest) linkedImageURL(target string) string {
	kind, _ := filetype.FromName(path.Base(target))
	if kind.Category != filetype.Image || !kind.CanDisplayInline() {
		return ""
	}
	return p.urlFor("/get", p.linkedPath(target))
}

// findShownFile returns the file that a polling page shows: the one at its path, or else the one with
// its ID. The path comes first, because some programs save by renaming the old file to a backup.
func (r *pageRequest) findShownFile() (p pathRequest, info space.Info, err error) {
	if p, err = r.resolvePath(); err != nil {
		return p, info, err
	}
	info, err = p.fs.Stat(r.R.Context(), p.path)
	if !errors.Is(err, space.ErrNotFound) {
		return p, info, err
	}
	node, err := parseNodeID(r.R.URL.Query().Get("markdown"))
	if err != nil {
		return p, info, err
	}
	info, err = p.fs.Locate(r.R.Context(), node[:])
	return p, info, err
}

// handleLiveMarkdown answers the polls of a page that shows a Markdown file. The file is read only if
// it has changed. If it has moved, the page's script opens the new PageURL.
func (r *pageRequest) handleLiveMarkdown() error {
	p, info, err := r.findShownFile()
	if errors.Is(err, space.ErrNotFound) && r.RedirectScriptPoll("/files") {
		return nil // the page reloads, and says that the file is gone
	}
	if err != nil {
		return err
	}
	hasMoved := info.Path != p.path
	p.path = info.Path
	pageURL := p.urlFor("/files", p.path)
	tag := fmt.Sprintf(`"%s-%t-%s"`, info.VersionID, p.canCheckTasks(info), pageURL)
	if r.R.Header.Get("If-None-Match") == tag {
		r.W.WriteHeader(http.StatusNotModified)
		return nil
	}
	body, err := p.renderMarkdown(info)
	switch {
	case errors.Is(err, errNotFormatted) && hasMoved:
		body = &markdownBody{PageURL: pageURL}
	case errors.Is(err, errNotFormatted):
		r.Redirect(pageURL) // the page reloads, and shows the plain text
		return nil
	case err != nil:
		return err
	}
	fragment, err := r.RenderFragment("file", "markdown", body)
	if err != nil {
		return err
	}
	r.W.Header().Set("ETag", tag)
	r.W.Header().Set("Content-Type", "text/html; charset=utf-8")
	io.WriteString(r.W, fragment) // fails only if the browser disconnected
	return nil
}

// handleTask checks or unchecks one task in the current version of a Markdown file. A browser is sent
// back to the file. The page's script gets 204, or else the reason as plain text.
func (p pathRequest) handleTask(f *page.Form) error {
	id, isChecked := f.Get("check"), true
	if id == "" {
		id, isChecked = f.Get("uncheck"), false
	}
	filePath := p.path
	err := p.changeFile(f.Get("node"), func(current space.Info) error {
		filePath = current.Path
		return p.setTask(current, id, isChecked)
	})
	p.clearCaches()
	refusal, isRefusal := errors.AsType[*i18n.Error](err)
	isScript := p.R.Header.Get("Accept") == "text/plain"
	switch {
	case isScript && err == nil:
		p.W.WriteHeader(http.StatusNoContent)
	case isScript && isRefusal:
		http.Error(p.W, refusal.Translate(p.Translator), http.StatusConflict)
	case isScript:
		explained := space.ExplainErrorIn(p.Translator, err)
		http.Error(p.W, explained.String(), explained.Status)
	case err == nil:
		p.Redirect(p.urlFor("/files", filePath))
	case isRefusal:
		p.RedirectFlash(p.urlFor("/files", filePath), page.Flash{IsError: true, Text: refusal.Translate(p.Translator)})
	default:
		return err
	}
	return nil
}

// setTask writes a version of a file that differs only in the character inside one checkbox.
func (p pathRequest) setTask(current space.Info, id string, isChecked bool) error {
	if err := p.checkEditable(current); err != nil {
		return err
	}
	if current.VersionID.IsZero() {
		return space.ErrNotFound
	}
	text, err := p.readMarkdown(current)
	if errors.Is(err, errNotFormatted) {
		return i18n.NewError("task.changed")
	}
	if err != nil {
		return err
	}
	task, err := commonmark.FindTask(text.UnixText(), id)
	if err != nil {
		return i18n.NewError("task.changed")
	}
	if task.IsChecked == isChecked {
		return nil
	}
	mark := byte(' ')
	if isChecked {
		mark = 'x'
	}
	data, err := text.ReplaceByte(task.Line, task.Column, mark)
	if err != nil {
		return err
	}
	result, err := p.replaceVersion(current, data)
	if err == nil && result.IsConflictCopy {
		return i18n.NewError("task.conflict")
	}
	return err
}
