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
	translator *i18n.Translator
	Values     map[string]string
	Errors     map[string]string
	// Error is wrong with the whole.
	Error string

	lastErr          error // what Blame was told last
	savePassword     func(password string) (id string)
	savedPasswordIDs map[string]string // the passwords that are kept for the next try, by field
	invalidFields    []Field           // in the order of the page, once that was rendered; see Show
	formErrorShown   bool              // the page has a place for Error
}

// NewForm returns an empty form.
func (q *Request) NewForm() *Form {
	return q.NewFormWithValues(map[string]string{"to": q.R.URL.Query().Get("to")})
}

// NewFormWithValues returns a form that is filled in.
func (q *Request) NewFormWithValues(values map[string]string) *Form {
	if values == nil {
		values = map[string]string{}
	}
	return &Form{translator: q.Translator, Values: values, Errors: map[string]string{}, savePassword: q.savePassword, savedPasswordIDs: map[string]string{}}
}

// limitedBody is the body of a form; file uploads have bounds of their own.
func (q *Request) limitedBody() (body readCloser) {
	contentType := q.R.Header.Get("Content-Type")
	if strings.HasPrefix(contentType, "multipart/form-data") || contentType == "application/octet-stream" {
		return q.R.Body
	}
	return http.MaxBytesReader(q.W, q.R.Body, MaxFormBytes)
}

// ParseForm reads a form that was sent.
func (q *Request) ParseForm() (*Form, error) {
	if err := q.R.ParseForm(); err != nil {
		return nil, errors.Join(ErrFormTooLarge, err)
	}
	values := map[string]string{}
	for name := range q.R.Form {
		values[name] = q.R.Form.Get(name)
	}
	return q.NewFormWithValues(q.RestoreSavedPasswords(values)), nil
}

// Get returns a field without spaces at its ends; passwords are taken as they are.
func (f *Form) Get(name string) string {
	v := f.Values[name]
	if strings.Contains(name, "password") {
		return v
	}
	return strings.TrimSpace(v)
}

// DisplayValue is what to show in the field again; no password is.
func (f *Form) DisplayValue(name string) string {
	if strings.Contains(name, "password") || f == nil {
		return ""
	}
	return f.Values[name]
}

// AddError notes a sentence beside a field.
func (f *Form) AddError(name, key string, args ...any) {
	f.Errors[name] = f.translator.Translate(key, args...)
}

// Require notes which of the fields are empty, and reports whether none is.
func (f *Form) Require(names ...string) bool {
	ok := true
	for _, name := range names {
		if f.Get(name) == "" {
			f.AddError(name, "need."+name)
			ok = false
		}
	}
	return ok
}

// SetError puts the sentence for err beside the field that it is about: if that is
// not among fields, above the form. False: err is no fault of the person's.
func (f *Form) SetError(err error, fields ...string) bool {
	field, text, ok := FormErrorMessage(f.translator, err)
	if !ok {
		return false
	}
	f.lastErr = err
	if _, hasLogin := f.Values["login"]; !hasLogin && errors.Is(err, account.ErrWrongCredentials) {
		text = f.translator.Translate("error.old-password") // no name was asked
	}
	if slices.Contains(fields, field) {
		f.Errors[field] = text
	} else {
		f.Error = text
	}
	return true
}

// DisplayError is Error, for the place where it stands on the page.
func (f *Form) DisplayError() string {
	f.formErrorShown = true
	return f.Error
}

// undisplayedErrors is what is wrong and has no place on the page that was rendered.
func (f *Form) undisplayedErrors() (list []string) {
	if f.Error != "" && !f.formErrorShown {
		list = append(list, f.Error)
	}
	for name, text := range f.Errors {
		if !slices.ContainsFunc(f.invalidFields, func(w Field) bool { return w.Name == name }) {
			list = append(list, text)
		}
	}
	slices.Sort(list)
	return list
}

// Failed reports whether something is wrong with the form. A nil form is right.
func (f *Form) Failed() bool { return f != nil && (f.Error != "" || len(f.Errors) > 0) }

// InvalidFields are the fields with something wrong, in the order of the page.
func (f *Form) InvalidFields() []Field { return f.invalidFields }

// Field is one field of a form, ready for its template.
type Field struct {
	Name, Label, Hint, Value, Error string
	Type, Autocomplete, Accept      string
	Optional, Multiline, Verbatim   bool
	// Autofocus: it is the first with something wrong, where the person goes on.
	Autofocus bool
	// SavedPasswordID stands for a password that was typed and is right: it need not be typed again.
	SavedPasswordID string
}

// newField describes a field. Options are "type=…", "complete=…" (autocomplete), "accept=…" (of
// files), "label=…" and "hint=…" (keys of words), "value=…", "plain" (no hint), "optional",
// "large" and "mono"; "said=…" is a label as it is, and "value=…" holds until the form was sent.
func newField(w *i18n.Translator, f *Form, name string, options ...string) (Field, error) {
	d := Field{Name: name, Type: "text", Label: w.Translate("field." + name)}
	if w.HasMessage("hint." + name) {
		d.Hint = w.Translate("hint." + name)
	}
	for _, o := range options {
		if err := d.applyOption(w, o); err != nil {
			return d, err
		}
	}
	if f != nil {
		if typed, sent := f.Values[name]; sent {
			d.Value = typed
		}
		f.bindField(&d)
	}
	if d.Type == "password" {
		d.Value = "" // no secret is shown again
	}
	return d, nil
}

func (d *Field) applyOption(w *i18n.Translator, option string) error {
	key, value, _ := strings.Cut(option, "=")
	switch key {
	case "type":
		d.Type = value
	case "complete":
		d.Autocomplete = value
	case "accept":
		d.Accept = value
	case "said":
		d.Label = value
	case "label":
		d.Label = w.Translate(value)
	case "hint":
		d.Hint = w.Translate(value)
	case "value":
		d.Value = value
	case "plain":
		d.Hint = ""
	case "optional":
		d.Optional = true
	case "large":
		d.Multiline = true
	case "mono":
		d.Verbatim = true
	default:
		return fmt.Errorf("field %s: unknown option %q", d.Name, option)
	}
	return nil
}

// bindField gives a field what is wrong with it, or what was typed there.
func (f *Form) bindField(d *Field) {
	d.Error = f.Errors[d.Name]
	if d.Error == "" {
		if typed := f.Values[d.Name]; d.Type == "password" && d.Autocomplete != "current-password" && typed != "" {
			d.SavedPasswordID = f.savePasswordOnce(d.Name, typed)
		}
		return
	}
	if !slices.ContainsFunc(f.invalidFields, func(w Field) bool { return w.Name == d.Name }) {
		f.invalidFields = append(f.invalidFields, *d)
	}
	d.Autofocus = f.Error == "" && f.invalidFields[0].Name == d.Name
}
