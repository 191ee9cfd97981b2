package sitesui

import (
	"redhen/appliance/files/budget"

	"errors"
	"io"
	"path"
	"strings"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/provision/text/charset"
)

const (
	// maxText bounds a file that is edited, in bytes.
	maxText = 1_000_000
	// maxTyped bounds what is still shown again when it is too long for that.
	maxTyped = 4 * maxText
)

// errNoText says that a file cannot be edited.
var errNoText = errors.New("no text, or too long")

// text is a file as makers see it now.
type text struct {
	text string
	tag  string // its ETag; empty when it is not there
	// published says that there is no draft yet.
	published bool
}

// base stands for the text. An ETag would not do: a file gets another when a draft is begun.
func (t text) base() string {
	if t.tag == "" {
		return ""
	}
	return idOf(t.text)
}

// plain returns a text as it comes back from a browser in which nobody has typed, with our ends of lines.
func plain(text string) string {
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(strings.ToValidUTF8(text, "\ufffd"))
}

// read returns a file of the draft, or the published one while there is no draft, in whatever coding it is.
func (q *inside) read(file string) (text, error) {
	top, err := q.top(q.R.Context())
	if err != nil {
		return text{}, err
	}
	f, err := q.fs.Open(q.R.Context(), top+"/"+file)
	switch {
	case !isText(file) || errors.Is(err, space.ErrIsDirectory):
		return text{}, errNoText
	case errors.Is(err, space.ErrNotFound):
		return text{}, nil
	case err != nil:
		return text{}, err
	}
	defer f.Close()
	if err := budget.Reserve(q.R.Context(), budget.ForText(min(f.Size(), maxText))); err != nil {
		return text{}, err
	}
	b, err := io.ReadAll(io.LimitReader(f, maxText+1))
	if err != nil {
		return text{}, err
	}
	t := text{plain(charset.Of(b).Read(b)), f.Info().ETag(), top == site.Public}
	if len(b) > maxText || strings.Contains(t.text, "\x00") {
		return text{}, errNoText
	}
	return t, nil
}

// clash says that a file is no longer what a maker began with, and what it is now.
type clash struct{ now text }

// Error says so.
func (*clash) Error() string { return "changed by somebody else" }

// write puts a text into the draft, unless it is there. It never replaces another than that of base: then the error is a *clash.
func (q *inside) write(file, typed, base string) (space.Answer, error) {
	for range 4 { // the draft is begun, and others may be faster
		now, err := q.read(file)
		switch {
		case err != nil:
			return space.Answer{}, err
		case now.tag != "" && now.text == typed:
			return space.Answer{}, nil
		case now.tag != "" && now.base() != base:
			return space.Answer{}, &clash{now}
		case now.published: // its copy has another ETag, and what is refused would lie among the removed
			if err := q.draft.Begin(q.R.Context()); err != nil {
				return space.Answer{}, err
			}
			continue
		}
		opt := space.PutOptions{IfNoneMatch: []string{"*"}}
		if now.tag != "" {
			opt = space.PutOptions{WriteOptions: space.WriteOptions{IfMatch: []string{now.tag}}}
		}
		if a, err := q.put(file, strings.NewReader(typed), opt); !errors.Is(err, space.ErrPrecondition) {
			return a, err
		}
	}
	return space.Answer{}, space.ErrPrecondition
}

// put stores a file in the draft, which is begun if there is none.
func (q *inside) put(file string, r io.Reader, opt space.PutOptions) (space.Answer, error) {
	ctx, at := q.R.Context(), site.Next+"/"+file
	if err := q.draft.Begin(ctx); err != nil {
		return space.Answer{}, err
	}
	dir := path.Dir(at)
	if dir != site.Next {
		if _, err := q.fs.ArriveFolder(ctx, dir); err != nil {
			return space.Answer{}, err
		}
	}
	return q.fs.Put(ctx, at, r, opt)
}
