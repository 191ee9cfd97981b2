package api

import (
	"context"
	"errors"
	"net/http"

	"redhen/appliance/circle"
	"redhen/appliance/circle/drill"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/files/space"
	"redhen/provision/pair"
)

// Error is an error with a message for the user. Error codes are stable and never change.
type Error struct {
	Code string `json:"code"`
	// Message says what happened, whether anything is lost, and the one thing that the user should
	// do.
	Message string `json:"sentence"`
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// The error codes of this package. The API also returns the codes of package circle.
const (
	CodeBadRequest    = "bad-request"
	CodeBoxNotRunning = "no-running-box"
	CodeFileError     = "files"
	CodeInterrupted   = "broken-off"
	CodeInternal      = "inside"
)

// toAPIError converts err to a user-facing Error and returns it with its HTTP status.
func toAPIError(err error) (*Error, int) {
	if e, ok := errors.AsType[*Error](err); ok {
		return e, http.StatusBadRequest
	}
	if errors.Is(err, rejoin.ErrNoSuchRequest) {
		err = pair.ErrNotPending
	}
	if w, ok := rejoin.Explain(err); ok {
		return &Error{w.Code, w.English}, http.StatusConflict
	}
	if w, ok := circle.Explain(err); ok {
		return &Error{w.Code, w.English}, http.StatusConflict
	}
	if w, ok := drill.Explain(err); ok {
		return &Error{w.Code, w.English}, http.StatusConflict
	}
	if errors.Is(err, context.Canceled) {
		return &Error{CodeInterrupted, "The request was broken off. What it asked for may have been done or not: look before you try again."}, http.StatusServiceUnavailable
	}
	t := space.ExplainError(err)
	code := CodeFileError
	if t.Status == http.StatusInternalServerError {
		code = CodeInternal
	}
	return &Error{code, t.String()}, t.Status
}
