package sitesui

import (
	"cmp"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"path"
	"strings"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// uploadFormData is the template data for the area of a page where the user uploads a folder, a zip
// archive or an app.
type uploadFormData struct {
	ActionURL, IdempotencyKey string
	AsksForTitle              bool // show a title field, unless a script copies the title from another form on the page
}

// maxFormFields is the maximum number of fields that may precede the files in a form.
const maxFormFields = 24

// streamingForm is a multipart form whose files are read as they arrive. Its ordinary fields must
// precede the files.
type streamingForm struct {
	fields    map[string]string
	reader    *multipart.Reader
	firstFile *multipart.Part // the first file; nil if there is none or it has been consumed
	// hasTruncatedField reports that a field was longer than its limit, and is incomplete.
	hasTruncatedField bool
	hasInvalidDate    bool // the edit form has a new date that cannot be read
}

// readFormFields reads the ordinary fields of a multipart form, up to its first file. It reads at
// most limit+1 bytes of a field, so that the caller can detect a field that is too long. After each
// field, limit is reduced by that field's size, but not below [page.MaxFormBytes].
func (q *request) readFormFields(limit int64) (*streamingForm, error) {
	// Only the closing boundary may end the form. Package multipart treats a body that ends inside
	// the headers of a part as complete, so a reader that always fails is appended to the body.
	q.R.Body = io.NopCloser(io.MultiReader(q.R.Body, strings.NewReader("\r\n"), truncatedUploadErrorReader{}))
	reader, err := q.R.MultipartReader()
	if err != nil {
		return nil, errors.Join(space.ErrUploadTruncated, err)
	}
	p := &streamingForm{fields: map[string]string{}, reader: reader}
	for range maxFormFields {
		part, err := reader.NextPart()
		if err == io.EOF { // not errors.Is: a wrapped EOF means a broken connection
			return p, nil
		}
		if err != nil {
			return nil, errors.Join(space.ErrUploadTruncated, err)
		}
		if partFilePath(part) != "" {
			p.firstFile = part
			return p, nil
		}
		value, err := io.ReadAll(io.LimitReader(part, limit+1))
		if err != nil {
			return nil, errors.Join(space.ErrUploadTruncated, err)
		}
		p.hasTruncatedField = p.hasTruncatedField || int64(len(value)) > limit
		p.fields[part.FormName()], limit = string(value), max(limit-int64(len(value)), page.MaxFormBytes)
	}
	return nil, page.ErrFormTooLarge
}

// partFilePath returns the file name of part including its folders, which [multipart.Part.FileName]
// drops. It returns "" for an ordinary field.
func partFilePath(part *multipart.Part) string {
	_, params, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition")) // on error, the part has no file name
	return strings.ReplaceAll(params["filename"], "%22", `"`)
}

// nextFile returns the next file of the form, or [io.EOF] after the last file.
func (f *streamingForm) nextFile() (draft.UploadedFile, error) {
	part := f.firstFile
	for f.firstFile = nil; part == nil || partFilePath(part) == ""; {
		var err error
		if part, err = f.reader.NextPart(); err == io.EOF {
			return draft.UploadedFile{}, err
		} else if err != nil {
			return draft.UploadedFile{}, space.ErrUploadTruncated
		}
	}
	return draft.UploadedFile{Path: partFilePath(part), Body: filePartReader{part}}, nil
}

// truncatedUploadErrorReader is appended to the body of a form so that reading past the end fails.
type truncatedUploadErrorReader struct{}

// Read always returns [space.ErrUploadTruncated].
func (truncatedUploadErrorReader) Read([]byte) (int, error) { return 0, space.ErrUploadTruncated }

// filePartReader reads one file of a form and reports a read failure as a truncated upload.
type filePartReader struct{ io.Reader }

// Read replaces every error other than [io.EOF] with [space.ErrUploadTruncated].
func (r filePartReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	if err != nil && err != io.EOF {
		err = space.ErrUploadTruncated
	}
	return n, err
}

// titleFromPath derives a site title from the path of the first uploaded file. The title is the
// name of the top folder, or else the name of the zip archive without its extension.
func titleFromPath(file string) string {
	top, _, inFolder := strings.Cut(strings.TrimLeft(strings.ReplaceAll(file, `\`, "/"), "/"), "/")
	if !inFolder {
		top = strings.TrimSuffix(top, path.Ext(top))
	}
	return sharedspace.TruncateTitle(top)
}

// readUploadFormFields reads an upload form up to its first file. If the form has no file or cannot be
// accepted, ok is false and the calling handler must return. In that case readUploadFormFields either
// returns an error or has redirected the browser to the URL back.
func (q *request) readUploadFormFields(back string) (_ *streamingForm, ok bool, _ error) {
	p, err := q.readFormFields(page.MaxFormBytes)
	if err == nil {
		err = q.Sites.CheckCanCommit() // fail early, before the browser uploads the files
	}
	if err != nil {
		return nil, false, q.redirectWithResult(err, back, back, page.Flash{})
	}
	if p.firstFile == nil {
		q.RedirectFlash(back, page.Flash{IsError: true, Text: q.Translate("sites.drop.none")})
	}
	return p, p.firstFile != nil, nil
}

// handleCreateFromUpload creates a site from the uploaded files. If the files are rejected, the
// site remains, empty, and its page shows the reason.
func (q *request) handleCreateFromUpload() error {
	const back = "/sites/new"
	p, ok, err := q.readUploadFormFields(back)
	if !ok {
		return err
	}
	title := cmp.Or(sharedspace.TruncateTitle(p.fields["title"]), titleFromPath(partFilePath(p.firstFile)), q.Translate("sites.new"))
	siteReq, err := q.createEmptySite(title, p.fields["key"], "")
	if err != nil {
		return q.redirectWithResult(err, back, back, page.Flash{})
	}
	r, err := siteReq.draftPublisher.PublishSource(q.R.Context(), draft.FromUpload(p.nextFile))
	return q.redirectWithResult(err, siteReq.overviewURL(), siteReq.overviewURL(), siteReq.publishResultFlash("sites.made", r))
}

// handleUploadVersion replaces the site's content with the uploaded files and publishes them.
func (s *siteRequest) handleUploadVersion() error {
	p, ok, err := s.readUploadFormFields(s.overviewURL())
	if !ok {
		return err
	}
	return s.redirectAfterPublish(s.draftPublisher.PublishSource(s.R.Context(), draft.FromUpload(p.nextFile)))
}
