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

// dropForm is the place on a page where a folder, a ZIP or an app is brought.
type dropForm struct {
	Post, Key string
	Asks      bool // for a title, where no script takes that from above
}

// maxFields bounds the fields before the files of a form.
const maxFields = 16

// parts is a form with files, which are read as they come. Its fields stand before them.
type parts struct {
	fields map[string]string
	reader *multipart.Reader
	first  *multipart.Part // of the files; nil when there is none, and once it is taken
}

// parts reads a form up to its first file. Of each field it takes so many bytes, and one more if there are more.
func (q *request) parts(most int64) (*parts, error) {
	// Only the form's last line is its end: package multipart takes a body that ends within a heading for a whole one.
	q.R.Body = io.NopCloser(io.MultiReader(q.R.Body, strings.NewReader("\r\n"), cut{}))
	reader, err := q.R.MultipartReader()
	if err != nil {
		return nil, errors.Join(space.ErrCut, err)
	}
	p := &parts{fields: map[string]string{}, reader: reader}
	for range maxFields {
		part, err := reader.NextPart()
		if err == io.EOF { // not one that wraps it: a line that ended
			return p, nil
		}
		if err != nil {
			return nil, errors.Join(space.ErrCut, err)
		}
		if pathOf(part) != "" {
			p.first = part
			return p, nil
		}
		value, err := io.ReadAll(io.LimitReader(part, most+1))
		if err != nil {
			return nil, errors.Join(space.ErrCut, err)
		}
		p.fields[part.FormName()], most = string(value), max(most-int64(len(value)), page.MaxForm)
	}
	return nil, page.ErrTooLarge
}

// pathOf is the name of a file with the folders that it was in, which Part.FileName drops; empty for a field.
func pathOf(part *multipart.Part) string {
	_, about, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition")) // else it has no name
	return strings.ReplaceAll(about["filename"], "%22", `"`)
}

// next gives the files one after the other, and then io.EOF.
func (p *parts) next() (draft.Dropped, error) {
	part := p.first
	for p.first = nil; part == nil || pathOf(part) == ""; {
		var err error
		if part, err = p.reader.NextPart(); err == io.EOF {
			return draft.Dropped{}, err
		} else if err != nil {
			return draft.Dropped{}, space.ErrCut
		}
	}
	return draft.Dropped{Path: pathOf(part), Body: whole{part}}, nil
}

// cut is what follows the body of a form.
type cut struct{}

// Read always fails.
func (cut) Read([]byte) (int, error) { return 0, space.ErrCut }

// whole is a file of a form, of which it is said when it breaks off.
type whole struct{ io.Reader }

// Read returns space.ErrCut for all that is not the end.
func (w whole) Read(b []byte) (int, error) {
	n, err := w.Reader.Read(b)
	if err != nil && err != io.EOF {
		err = space.ErrCut
	}
	return n, err
}

// titleOf is what a site is called whose first file has a path: as its folder, or as the ZIP.
func titleOf(file string) string {
	top, _, inFolder := strings.Cut(strings.TrimLeft(strings.ReplaceAll(file, `\`, "/"), "/"), "/")
	if !inFolder {
		top = strings.TrimSuffix(top, path.Ext(top))
	}
	return sharedspace.FitTitle(top)
}

// dropped reads the beginning of a drop. Without a file in it, it has led back.
func (q *request) dropped(back string) (_ *parts, ok bool, _ error) {
	p, err := q.parts(page.MaxForm)
	if err == nil {
		err = q.Sites.Ready() // before the files take their time
	}
	if err != nil {
		return nil, false, q.done(err, back, back, page.Note{})
	}
	if p.first == nil {
		q.Tell(back, page.Note{Bad: true, Text: q.Say("sites.drop.none")})
	}
	return p, p.first != nil, nil
}

// makeOfDrop makes a site of what is dropped. If that is refused the site is there, empty, and says why.
func (q *request) makeOfDrop() error {
	const back = "/sites/new"
	p, ok, err := q.dropped(back)
	if !ok {
		return err
	}
	title := cmp.Or(sharedspace.FitTitle(p.fields["title"]), titleOf(pathOf(p.first)), q.Say("sites.new"))
	in, err := q.made(title, p.fields["key"], "")
	if err != nil {
		return q.done(err, back, back, page.Note{})
	}
	r, err := in.draft.Replace(q.R.Context(), draft.Drop(p.next))
	return q.done(err, in.home(), in.home(), in.told("sites.made", r))
}

func (q *inside) newVersion() error {
	p, ok, err := q.dropped(q.home())
	if !ok {
		return err
	}
	return q.published(q.draft.Replace(q.R.Context(), draft.Drop(p.next)))
}
