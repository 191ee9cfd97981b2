package i18n

import "strings"

// Error is an error whose text is a translatable message. It reports a problem that a user can
// understand and act on, such as invalid input or a refused operation.
type Error struct {
	// Key and Args specify the message, in the form that [Translator.Translate] accepts.
	Key  string
	Args []any
}

// NewError returns an [*Error] with the given message key and name and value pairs.
func NewError(key string, args ...any) error { return &Error{key, args} }

// Error returns the message in English.
func (e *Error) Error() string { return e.Translate(English()) }

// Translate returns the message in the language of tr.
func (e *Error) Translate(tr *Translator) string { return tr.Translate(e.Key, e.Args...) }

// Code returns a stable code for clients: the part of the key after its last dot.
func (e *Error) Code() string { return e.Key[strings.LastIndexByte(e.Key, '.')+1:] }
