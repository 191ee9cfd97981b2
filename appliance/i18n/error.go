package i18n

import (
	"cmp"
	"strings"
)

// Error is an error whose text is a translatable message. It reports a problem that a user can
// understand and act on, such as invalid input or a refused operation.
type Error struct {
	// Key and Args specify the message, in the form that [Translator.Translate] accepts. If there is
	// also a message KEY.command, the API appends it. That message is for advice that names a command.
	Key  string
	Args []any
	// StableCode identifies the problem for programs, and never changes.
	StableCode string
	// Status is the HTTP status of an API response. Zero means 400.
	Status int
	// Field names the form field that caused the problem, if any.
	Field string
	// Cause is the underlying error, if any.
	Cause error
}

// NewError returns an [*Error] with the given message key and name and value pairs.
func NewError(key string, args ...any) error { return &Error{Key: key, Args: args} }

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

// Code returns StableCode, or else the part of the key after its last dot.
func (e *Error) Code() string {
	return cmp.Or(e.StableCode, e.Key[strings.LastIndexByte(e.Key, '.')+1:])
}
