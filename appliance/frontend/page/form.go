package page

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
)

// Form is what a person filled in, and what is wrong with it, field by field.
type Form struct {
	words  *i18n.Words
	Values map[string]string
	Errors map[string]string
	// Error is wrong with the whole.
	Error string

	blamed error // what Blame was told last
	keep   func(password string) (id string)
	kept   map[string]string // the passwords that are kept for the next try, by field
	wrong  []Field           // in the order of the page, once that was rendered; see Show
	whole  bool              // the page has a place for Error
}

// NewForm returns an empty form.
func (q *Request) NewForm() *Form {
	return q.FormOf(map[string]string{"to": q.R.URL.Query().Get("to")})
}

// FormOf returns a form that is filled in.
func (q *Request) FormOf(values map[string]string) *Form {
	if values == nil {
		values = map[string]string{}
	}
	return &Form{words: q.Words, Values: values, Errors: map[string]string{}, keep: q.keepTyped, kept: map[string]string{}}
}

// bounded is the body of a form; file uploads have bounds of their own.
func (q *Request) bounded() (body readCloser) {
	kind := q.R.Header.Get("Content-Type")
	if strings.HasPrefix(kind, "multipart/form-data") || kind == "application/octet-stream" {
		return q.R.Body
	}
	return http.MaxBytesReader(q.W, q.R.Body, MaxForm)
}

// Form reads a form that was sent.
func (q *Request) Form() (*Form, error) {
	if err := q.R.ParseForm(); err != nil {
		return nil, errors.Join(ErrTooLarge, err)
	}
	values := map[string]string{}
	for name := range q.R.Form {
		values[name] = q.R.Form.Get(name)
	}
	return q.FormOf(q.WithTyped(values)), nil
}

// Get returns a field without spaces at its ends; passwords are taken as they are.
func (f *Form) Get(name string) string {
	v := f.Values[name]
	if strings.Contains(name, "password") {
		return v
	}
	return strings.TrimSpace(v)
}

// Value is what to show in the field again; no password is.
func (f *Form) Value(name string) string {
	if strings.Contains(name, "password") || f == nil {
		return ""
	}
	return f.Values[name]
}

// Wrong notes a sentence beside a field.
func (f *Form) Wrong(name, key string, pairs ...any) { f.Errors[name] = f.words.Say(key, pairs...) }

// Needs notes which of the fields are empty, and reports whether none is.
func (f *Form) Needs(names ...string) bool {
	ok := true
	for _, name := range names {
		if f.Get(name) == "" {
			f.Wrong(name, "need."+name)
			ok = false
		}
	}
	return ok
}

// Blame puts the sentence for err beside the field that it is about: if that is
// not among fields, above the form. False: err is no fault of the person's.
func (f *Form) Blame(err error, fields ...string) bool {
	field, text, ok := Blame(f.words, err)
	if !ok {
		return false
	}
	f.blamed = err
	if _, named := f.Values["login"]; !named && errors.Is(err, account.ErrWrong) {
		text = f.words.Say("error.old-password") // no name was asked
	}
	if slices.Contains(fields, field) {
		f.Errors[field] = text
	} else {
		f.Error = text
	}
	return true
}

// Whole is Error, for the place where it stands on the page.
func (f *Form) Whole() string {
	f.whole = true
	return f.Error
}

// unplaced is what is wrong and has no place on the page that was rendered.
func (f *Form) unplaced() (list []string) {
	if f.Error != "" && !f.whole {
		list = append(list, f.Error)
	}
	for name, text := range f.Errors {
		if !slices.ContainsFunc(f.wrong, func(w Field) bool { return w.Name == name }) {
			list = append(list, text)
		}
	}
	slices.Sort(list)
	return list
}

// Failed reports whether something is wrong with the form. A nil form is right.
func (f *Form) Failed() bool { return f != nil && (f.Error != "" || len(f.Errors) > 0) }

// Wrongs are the fields with something wrong, in the order of the page.
func (f *Form) Wrongs() []Field { return f.wrong }

// Field is one field of a form, ready for its template.
type Field struct {
	Name, Label, Hint, Value, Error string
	Type, Complete, Accept          string
	Optional, Large, Mono           bool
	// Focus: it is the first with something wrong, where the person goes on.
	Focus bool
	// Kept stands for a password that was typed and is right: it need not be typed again.
	Kept string
}

// field describes a field. Options are "type=…", "complete=…" (autocomplete), "accept=…" (of
// files), "label=…" and "hint=…" (keys of words), "value=…", "plain" (no hint), "optional",
// "large" and "mono"; "said=…" is a label as it is, and "value=…" holds until the form was sent.
func field(w *i18n.Words, f *Form, name string, options ...string) (Field, error) {
	d := Field{Name: name, Type: "text", Label: w.Say("field." + name)}
	if w.Has("hint." + name) {
		d.Hint = w.Say("hint." + name)
	}
	for _, o := range options {
		if err := d.set(w, o); err != nil {
			return d, err
		}
	}
	if f != nil {
		if typed, sent := f.Values[name]; sent {
			d.Value = typed
		}
		f.place(&d)
	}
	if d.Type == "password" {
		d.Value = "" // no secret is shown again
	}
	return d, nil
}

func (d *Field) set(w *i18n.Words, option string) error {
	key, value, _ := strings.Cut(option, "=")
	switch key {
	case "type":
		d.Type = value
	case "complete":
		d.Complete = value
	case "accept":
		d.Accept = value
	case "said":
		d.Label = value
	case "label":
		d.Label = w.Say(value)
	case "hint":
		d.Hint = w.Say(value)
	case "value":
		d.Value = value
	case "plain":
		d.Hint = ""
	case "optional":
		d.Optional = true
	case "large":
		d.Large = true
	case "mono":
		d.Mono = true
	default:
		return fmt.Errorf("field %s: unknown option %q", d.Name, option)
	}
	return nil
}

// place gives a field what is wrong with it, or what was typed there.
func (f *Form) place(d *Field) {
	d.Error = f.Errors[d.Name]
	if d.Error == "" {
		if typed := f.Values[d.Name]; d.Type == "password" && d.Complete != "current-password" && typed != "" {
			d.Kept = f.keepOnce(d.Name, typed)
		}
		return
	}
	if !slices.ContainsFunc(f.wrong, func(w Field) bool { return w.Name == d.Name }) {
		f.wrong = append(f.wrong, *d)
	}
	d.Focus = f.Error == "" && f.wrong[0].Name == d.Name
}
