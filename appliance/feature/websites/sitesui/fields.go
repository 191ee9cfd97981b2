package sitesui

import (
	"cmp"
	"errors"
	"html/template"
	"net/url"
	"path"
	"strconv"
	"time"

	"redhen/appliance/feature/websites/markdown"
	"redhen/appliance/files/budget"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n/userinput"
)

// pageFieldsData is the template data for editing a Markdown page with fields and formatted text.
type pageFieldsData struct {
	*markdown.EditablePage
	// FormattedBodyHTML is the content of the editing area, which the script shows in place of Body.
	FormattedBodyHTML template.HTML
	Swatches          []colourSwatch
	// CanInheritColour is true if the form offers to use the colour of the site's home page. It is
	// false when the home page itself is edited.
	CanInheritColour     bool
	UploadURL, PhotosURL string
	Images, Pages        []linkTarget
	HasMoreImages        bool // the site has images that Images leaves out
}

// colourSwatch is one choice for the colour of a page.
type colourSwatch struct {
	Value, Label string
	IsSelected   bool
}

// colourLabelKeys returns the message key for the name of each of [markdown.Colours].
func colourLabelKeys() map[string]string {
	return map[string]string{
		"red": "editor.red", "yellow": "editor.yellow", "green": "editor.green", "teal": "editor.teal", "blue": "editor.blue", "purple": "editor.purple", "pink": "editor.pink",
	}
}

// withEditablePage converts source, the Markdown text of file, into an editable page and calls fn
// with that page. It limits the memory that conversions use and how many run at once.
func (q *request) withEditablePage(file, source string, fn func(*markdown.EditablePage) error) error {
	ctx, sem := q.R.Context(), q.markdownEditorSem
	if q.UserSession.Account == "" {
		sem = q.anonymousMarkdownEditorSem
	}
	if err := budget.Reserve(ctx, budget.EstimateParseMemory(int64(len(source)))); err != nil {
		return err
	}
	select {
	case sem <- struct{}{}:
		defer func() { <-sem }()
		return fn(q.markdownEditor.Open(source, path.Base(file)))
	case <-ctx.Done():
		return ctx.Err()
	}
}

// displayedColour returns the colour that is selected when the page file is opened.
func displayedColour(file string, p *markdown.EditablePage) string {
	if isFrontPage(file) {
		return cmp.Or(p.Colour, markdown.Colours()[0])
	}
	return p.Colour
}

// fillPageFields sets b.Fields if the file is a Markdown page that is edited with fields. Like
// newEditFormData, it reads nothing from the site. If the box is too busy, the form shows the
// source text instead, so that typed text is never replaced by an error page.
func (q *request) fillPageFields(b *editFormData) {
	if b.CanEditWithFields = b.IsMarkdown && len(b.Text) <= markdown.MaxEditableBytes; !b.CanEditWithFields || b.ShowsSource {
		return
	}
	_ = q.withEditablePage(b.file, b.Text, func(p *markdown.EditablePage) error {
		formatted := p.BodyHTML(markdown.LinkResolver{BaseURL: q.assetBaseURL(), SourcePath: "/" + b.file})
		b.Fields = &pageFieldsData{EditablePage: p, FormattedBodyHTML: template.HTML(formatted), CanInheritColour: !isFrontPage(b.file), PhotosURL: b.photoPickerURL(), UploadURL: b.URL + "/picture?file=" + url.QueryEscape(b.file)}
		for _, colour := range markdown.Colours() {
			b.Fields.Swatches = append(b.Fields.Swatches, colourSwatch{colour, q.Translate(colourLabelKeys()[colour]), colour == displayedColour(b.file, p)})
		}
		return nil
	})
}

// readEditForm reads the edit form of file up to its image, and returns the file's new text. The
// form either has that text in the field "text", or has the text from which the user started in
// "original", along with the fields that change it.
func (q *request) readEditForm(file string) (p *streamingForm, text string, err error) {
	limit := maxSubmittedTextBytes
	if q.UserSession.Account == "" { // accept a smaller form from a client that is not logged in
		limit = maxTextBytes
	}
	if p, err = q.readFormFields(int64(limit)); err != nil {
		return nil, "", err
	}
	text, hasText := p.fields["text"]
	original, hasOriginal := p.fields["original"]
	switch original = normalizeText(original); {
	case p.hasTruncatedField || !isEditableText(file):
	case hasText:
		return p, normalizeText(text), nil
	case hasOriginal && isMarkdown(file) && len(original) <= markdown.MaxEditableBytes:
		err = q.withEditablePage(file, original, func(opened *markdown.EditablePage) error {
			fields, err := submittedFields(file, opened, p.fields)
			if day, ok := userinput.Date(fields.Date); ok {
				fields.Date = day.Format(time.DateOnly)
			} else if fields.Date != "" && fields.Date != opened.Date {
				fields.Date, p.hasInvalidDate = opened.Date, true
			}
			text = opened.Source(fields, q.Translator)
			return err
		})
		return p, text, err
	}
	return nil, "", page.ErrFormTooLarge
}

// submittedFields returns the fields of the page p with the values of a form. Fields that the form
// lacks stay unchanged. The script sends "formatted", which overrides "body", once the user has
// edited the formatted text.
func submittedFields(file string, p *markdown.EditablePage, form map[string]string) (f markdown.Fields, err error) {
	f = p.Fields
	f.DetailRows = nil
	read := func(name string, into *string) {
		if value, ok := form[name]; ok {
			*into = normalizeText(value)
		}
	}
	read("title", &f.Title)
	read("description", &f.Description)
	read("date", &f.Date)
	read("body", &f.Body)
	if form["colour"] != displayedColour(file, p) {
		read("colour", &f.Colour)
	}
	for i, detail := range p.DetailRows {
		read("detail-"+strconv.Itoa(i), &detail.Value)
		f.DetailRows = append(f.DetailRows, detail)
	}
	if edited := form["formatted"]; edited != "" {
		if f.Body, err = p.BodyFromHTML(normalizeText(edited)); err != nil {
			return f, errors.Join(page.ErrFormTooLarge, err)
		}
	}
	return f, nil
}
