package i18n

import (
	"cmp"
	"fmt"
	"net/http"
)

// Error is an error whose text is a translatable message. It reports a problem that a user can
// understand and act on, such as invalid input or a refused operation. An error of another type can
// supply its message by returning an Error from its Unwrap method.
type Error struct {
	// Key and Args specify the message, in the form that [Translator.Translate] accepts. If there is
	// also a message KEY.command, the API appends it. That message is for advice that names a command.
	Key  string
	Args []any
	// StableCode identifies the problem for programs, and never changes. Empty means "bad-request".
	StableCode string
	// Status is the HTTP status of an API response. Zero means 400.
	Status int
	// Field names the form field that caused the problem, if any.
	Field string
	// Cause is the underlying error, if any.
	Cause error
}

// NewError returns an [*Error] for invalid input, with the given message key and name and value
// pairs. Its code is "bad-request".
func NewError(key string, args ...any) error { return &Error{Key: key, Args: args} }

// Refusal is like [NewError], but the error has a code of its own.
func Refusal(code, key string, args ...any) error {
	return &Error{Key: key, Args: args, StableCode: code}
}

// Conflict is like [Refusal] for a request that the state of the circle does not allow. Its status
// is 409.
func Conflict(code, key string, args ...any) error {
	return &Error{Key: key, Args: args, StableCode: code, Status: http.StatusConflict}
}

// InField returns an error that wraps err, and has its message for the named form field. err must
// be an [*Error].
func InField(field string, err error) error {
	e := *err.(*Error)
	e.Field, e.Cause = field, err
	return &e
}

// Error returns the message in English.
func (e *Error) Error() string { return e.Translate(English()) }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// Translate returns the message in the language of tr.
func (e *Error) Translate(tr *Translator) string { return tr.Translate(e.Key, e.Args...) }

// TranslateForCommand is like Translate, and appends any advice that names a command.
func (e *Error) TranslateForCommand(tr *Translator) string {
	if !tr.HasMessage(e.Key + ".command") {
		return e.Translate(tr)
	}
	return e.Translate(tr) + " " + tr.Translate(e.Key+".command", e.Args...)
}

// Code returns the code that programs receive.
func (e *Error) Code() string { return cmp.Or(e.StableCode, "bad-request") }

// Wrap is like [fmt.Errorf] with one %w for each of errs, but formats its text only on demand. A
// feature needs it for package-level errors, which are created before its messages are added.
func Wrap(format string, errs ...error) error { return &wrapper{format: format, errs: errs} }

type wrapper struct {
	format string
	errs   []error
}

func (w *wrapper) Error() string {
	var args []any
	for _, err := range w.errs {
		args = append(args, err)
	}
	return fmt.Errorf(w.format, args...).Error()
}

func (w *wrapper) Unwrap() []error { return w.errs }
