package page

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
)

// Form holds the values that a user submitted, and the error message for each invalid field.
type Form struct {
	translator  *i18n.Translator
	Values      map[string]string
	FieldErrors map[string]string
	// Error is an error message for the form as a whole.
	Error string

	lastErr          error // the error behind the last message that SetError added
	explainError     func(error) (field, text string, ok bool)
	savePassword     func(password string) (id string)
	savedPasswordIDs map[string]string // IDs of the passwords saved for the next attempt, by field
	invalidFields    []Field           // in page order, set by rendering; see Request.Render
	isFormErrorShown bool              // the page displays Error
	majorityMessage  *Flash            // set by rendering; see Form.MajorityMessage
}

// NewForm returns a form that is empty except for the "to" query parameter, which names the page to
// go to afterwards.
func (request *Request) NewForm() *Form {
	return request.NewFormWithValues(map[string]string{"to": request.R.URL.Query().Get("to")})
}

// NewFormWithValues returns a form that is filled in with values.
func (request *Request) NewFormWithValues(values map[string]string) *Form {
	if values == nil {
		values = map[string]string{}
	}
	return &Form{
		translator:       request.Translator.WithLinks(),
		Values:           values,
		FieldErrors:      map[string]string{},
		explainError:     request.explainError,
		savePassword:     request.savePassword,
		savedPasswordIDs: map[string]string{},
	}
}

// limitedBody returns the request body, limited to MaxFormBytes. File uploads are exempt because
// they have their own limits.
func (request *Request) limitedBody() (body readCloser) {
	contentType := request.R.Header.Get("Content-Type")
	if strings.HasPrefix(contentType, "multipart/form-data") || contentType == "application/octet-stream" {
		return request.R.Body
	}
	return http.MaxBytesReader(request.W, request.R.Body, MaxFormBytes)
}

// AllowLongForm raises the size limit of the form to MaxLongFormBytes, for a form that lists the
// files that a user has selected. It must be called before the form is parsed.
func (request *Request) AllowLongForm() {
	if request.unlimitedBody != nil {
		request.R.Body = http.MaxBytesReader(request.W, request.unlimitedBody, MaxLongFormBytes)
	}
}

// ParseForm parses the submitted form.
func (request *Request) ParseForm() (*Form, error) {
	if err := request.R.ParseForm(); err != nil {
		return nil, errors.Join(ErrFormTooLarge, err)
	}
	values := map[string]string{}
	for name := range request.R.Form {
		values[name] = request.R.Form.Get(name)
	}
	return request.NewFormWithValues(request.RestoreSavedPasswords(values)), nil
}

// WithForm returns a handler that parses the submitted form and passes it to fn. R is *[Request] or
// a type that embeds it.
func WithForm[R interface{ ParseForm() (*Form, error) }](fn func(R, *Form) error) func(R) error {
	return func(q R) error {
		f, err := q.ParseForm()
		if err != nil {
			return err
		}
		return fn(q, f)
	}
}

// Get returns the value of a field without leading and trailing white space. Passwords are returned
// unchanged.
func (f *Form) Get(name string) string {
	v := f.Values[name]
	if strings.Contains(name, "password") {
		return v
	}
	return strings.TrimSpace(v)
}

// DisplayValue returns the value to show in a field when the form is rendered again. It returns ""
// for passwords.
func (f *Form) DisplayValue(name string) string {
	if strings.Contains(name, "password") || f == nil {
		return ""
	}
	return f.Values[name]
}

// AddError attaches the translated message for key to the named field.
func (f *Form) AddError(name, key string, args ...any) {
	f.FieldErrors[name] = f.translator.Translate(key, args...)
}

// ParseField parses the named field of f with a function such as [userinput.Size]. An empty field
// yields zero. If the text is refused, ParseField attaches the cause to the field and yields zero.
func (f *Form) ParseField(name string, parse func(*i18n.Translator, string) (int64, error)) int64 {
	value, err := parse(f.translator, cmp.Or(f.Get(name), "0"))
	if refusal, ok := errors.AsType[*i18n.Error](err); ok {
		f.FieldErrors[name] = refusal.Translate(f.translator)
	}
	return value
}

// Require adds an error to each of the named fields that is empty, and reports whether all of them
// are filled in.
func (f *Form) Require(names ...string) bool {
	ok := true
	for _, name := range names {
		if f.Get(name) == "" {
			f.AddError(name, "required."+name)
			ok = false
		}
	}
	return ok
}

// SetError attaches the message for err to the field that the error refers to. If that field is not
// among fields, the message goes above the form. SetError reports false if err is not the user's
// fault.
func (f *Form) SetError(err error, fields ...string) bool {
	field, text, ok := f.explainError(err)
	if !ok {
		return false
	}
	f.lastErr = err
	if _, hasLogin := f.Values["login"]; hasLogin && errors.Is(err, account.ErrWrongCredentials) {
		text = f.translator.Translate("error.wrong") // the name may be wrong, too
	}
	if slices.Contains(fields, field) {
		f.FieldErrors[field] = text
	} else {
		f.Error = text
	}
	return true
}

// DisplayError returns Error and records that the page displays it. Templates call it where the
// message belongs.
func (f *Form) DisplayError() string {
	f.isFormErrorShown = true
	return f.Error
}

// undisplayedErrors returns the error messages that the rendered page did not display.
func (f *Form) undisplayedErrors() (list []string) {
	if f.Error != "" && !f.isFormErrorShown {
		list = append(list, f.Error)
	}
	for name, text := range f.FieldErrors {
		if !slices.ContainsFunc(f.invalidFields, func(w Field) bool { return w.Name == name }) {
			list = append(list, text)
		}
	}
	slices.Sort(list)
	return list
}

// Failed reports whether the form has any error. A nil form has none.
func (f *Form) Failed() bool { return f != nil && (f.Error != "" || len(f.FieldErrors) > 0) }

// InvalidFields returns the fields that have an error, in page order.
func (f *Form) InvalidFields() []Field { return f.invalidFields }

// Field is one field of a form, prepared for its template.
type Field struct {
	Name, Label, Hint, Value, Error string
	Type, Autocomplete, Accept      string
	// Optional, Multiline and DisableAutocorrect select the kind of input. DisableAutocorrect turns
	// off automatic capitalization and spell checking.
	Optional, Multiline, DisableAutocorrect bool
	// Autofocus is set on the first invalid field, where the user continues.
	Autofocus bool
	// SavedPasswordID refers to a valid password that the user typed in an earlier, rejected
	// submission of the form. The box keeps the password in memory for a short time, so that the
	// user need not type it again.
	SavedPasswordID string
}

// newField returns the description of a form field for a template. The options are:
//
//   - "type=…": the input type.
//   - "complete=…": the autocomplete attribute.
//   - "accept=…": the accepted file types.
//   - "label=…" and "hint=…": message keys for the label and the hint.
//   - "said=…" and "hint-text=…": a literal label and a literal hint.
//   - "value=…": the initial value, which applies until the form is submitted.
//   - "plain": no hint.
//   - "focus": the field has the focus when the page opens.
//   - "optional", "large" and "mono": set Optional, Multiline and DisableAutocorrect.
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
		d.Value = "" // never send a password back to the browser
	}
	return d, nil
}

func (f *Field) applyOption(w *i18n.Translator, option string) error {
	key, value, _ := strings.Cut(option, "=")
	switch key {
	case "type":
		f.Type = value
	case "complete":
		f.Autocomplete = value
	case "accept":
		f.Accept = value
	case "said":
		f.Label = value
	case "label":
		f.Label = w.Translate(value)
	case "hint":
		f.Hint = w.Translate(value)
	case "hint-text":
		f.Hint = value
	case "value":
		f.Value = value
	case "focus":
		f.Autofocus = true
	case "plain":
		f.Hint = ""
	case "optional":
		f.Optional = true
	case "large":
		f.Multiline = true
	case "mono":
		f.DisableAutocorrect = true
	default:
		return fmt.Errorf("field %s: unknown option %q", f.Name, option)
	}
	return nil
}

// bindField copies the field's error message, if any, into d and records the field as invalid. If
// the field instead holds a valid new password, bindField keeps the password in memory for
// savedPasswordTTL and sets d.SavedPasswordID, so that the user need not type it again.
func (f *Form) bindField(d *Field) {
	d.Error = f.FieldErrors[d.Name]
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
