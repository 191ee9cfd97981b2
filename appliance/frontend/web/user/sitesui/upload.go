package sitesui

import (
	"cmp"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"path"
	"strings"

	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/feature/site/draft"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// uploadFormData is the place on a page where a folder, a ZIP or an app is brought.
type uploadFormData struct {
	ActionURL, IdempotencyKey string
	AsksForTitle              bool // for a title, where no script takes that from above
}

// maxFormFields bounds the fields before the files of a form.
const maxFormFields = 16

// streamingForm is a form with files, which are read as they come. Its fields stand before them.
type streamingForm struct {
	fields    map[string]string
	reader    *multipart.Reader
	firstFile *multipart.Part // of the files; nil when there is none, and once it is taken
}

// readFormFields reads a form up to its first file. Of each field it takes so many bytes, and one more if there are more.
func (q *request) readFormFields(limit int64) (*streamingForm, error) {
	// Only the form's last line is its end: package multipart takes a body that ends within a heading for a whole one.
	q.R.Body = io.NopCloser(io.MultiReader(q.R.Body, strings.NewReader("\r\n"), truncationReader{}))
	reader, err := q.R.MultipartReader()
	if err != nil {
		return nil, errors.Join(space.ErrUploadTruncated, err)
	}
	p := &streamingForm{fields: map[string]string{}, reader: reader}
	for range maxFormFields {
		part, err := reader.NextPart()
		if err == io.EOF { // not one that wraps it: a line that ended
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
		p.fields[part.FormName()], limit = string(value), max(limit-int64(len(value)), page.MaxFormBytes)
	}
	return nil, page.ErrFormTooLarge
}

// partFilePath is the name of a file with the folders that it was in, which Part.FileName drops; empty for a field.
func partFilePath(part *multipart.Part) string {
	_, params, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition")) // else it has no name
	return strings.ReplaceAll(params["filename"], "%22", `"`)
}

// nextFile gives the files one after the other, and then io.EOF.
func (p *streamingForm) nextFile() (draft.UploadedFile, error) {
	part := p.firstFile
	for p.firstFile = nil; part == nil || partFilePath(part) == ""; {
		var err error
		if part, err = p.reader.NextPart(); err == io.EOF {
			return draft.UploadedFile{}, err
		} else if err != nil {
			return draft.UploadedFile{}, space.ErrUploadTruncated
		}
	}
	return draft.UploadedFile{Path: partFilePath(part), Body: filePartReader{part}}, nil
}

// truncationReader is what follows the body of a form.
type truncationReader struct{}

// Read always fails.
func (truncationReader) Read([]byte) (int, error) { return 0, space.ErrUploadTruncated }

// filePartReader is a file of a form, of which it is said when it breaks off.
type filePartReader struct{ io.Reader }

// Read returns space.ErrUploadTruncated for all that is not the end.
func (w filePartReader) Read(b []byte) (int, error) {
	n, err := w.Reader.Read(b)
	if err != nil && err != io.EOF {
		err = space.ErrUploadTruncated
	}
	return n, err
}

// titleFromPath is what a site is called whose first file has a path: as its folder, or as the ZIP.
func titleFromPath(file string) string {
	top, _, inFolder := strings.Cut(strings.TrimLeft(strings.ReplaceAll(file, `\`, "/"), "/"), "/")
	if !inFolder {
		top = strings.TrimSuffix(top, path.Ext(top))
	}
	return sharedspace.TruncateTitle(top)
}

// beginUpload reads the beginning of a drop. Without a file in it, it has led back.
func (q *request) beginUpload(back string) (_ *streamingForm, ok bool, _ error) {
	p, err := q.readFormFields(page.MaxFormBytes)
	if err == nil {
		err = q.Sites.CheckCanCommit() // before the files take their time
	}
	if err != nil {
		return nil, false, q.redirectWithResult(err, back, back, page.Flash{})
	}
	if p.firstFile == nil {
		q.RedirectFlash(back, page.Flash{IsError: true, Text: q.Translate("sites.drop.none")})
	}
	return p, p.firstFile != nil, nil
}

// handleCreateFromUpload makes a site of what is dropped. If that is refused the site is there, empty, and says why.
func (q *request) handleCreateFromUpload() error {
	const back = "/sites/new"
	p, ok, err := q.beginUpload(back)
	if !ok {
		return err
	}
	title := cmp.Or(sharedspace.TruncateTitle(p.fields["title"]), titleFromPath(partFilePath(p.firstFile)), q.Translate("sites.new"))
	siteReq, err := q.createEmptySite(title, p.fields["key"], "")
	if err != nil {
		return q.redirectWithResult(err, back, back, page.Flash{})
	}
	r, err := siteReq.draft.PublishSource(q.R.Context(), draft.FromUpload(p.nextFile))
	return q.redirectWithResult(err, siteReq.overviewURL(), siteReq.overviewURL(), siteReq.publishResultFlash("sites.made", r))
}

func (q *siteRequest) handleUploadVersion() error {
	p, ok, err := q.beginUpload(q.overviewURL())
	if !ok {
		return err
	}
	return q.redirectAfterPublish(q.draft.PublishSource(q.R.Context(), draft.FromUpload(p.nextFile)))
}
