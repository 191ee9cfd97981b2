package page

import (
	"errors"
	"net/http"

	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/appliance/i18n/usererror"
)

// Errors in submitted forms.
var (
	// ErrWrongClaimCode means that the code that a user must type to become the keeper of a box is
	// wrong or missing.
	ErrWrongClaimCode = i18n.InField("code", i18n.NewError("error.code"))
	// ErrClaimWindowClosed means that the time in which a user can become the keeper of a new box
	// has run out. Unplugging the box and plugging it in again restarts that time.
	ErrClaimWindowClosed = i18n.InField("code", i18n.NewError("error.closed"))
	// ErrFormTooLarge means that a submitted form is larger than any form of these pages.
	ErrFormTooLarge = i18n.NewError("error.too-large")
)

// FormErrorMessage returns the form field that an error refers to, and a user-facing message for
// the error. It reports false if the user can do nothing about the error.
func FormErrorMessage(w *i18n.Translator, err error) (field, text string, ok bool) {
	if e := usererror.From(err); e != nil {
		return e.Field, e.Translate(w), true
	}
	if e, is := errors.AsType[*api.Error](err); is {
		return "", e.Message, true
	}
	return "", "", false
}

// ExplainTimeout replaces a timeout with the error that too few houses are online, if isPartitioned
// reports so. It returns any other error unchanged. isPartitioned may be nil.
func ExplainTimeout(err error, isPartitioned func() bool) error {
	e := usererror.From(err)
	if e == nil || e.Key != "error.late" || isPartitioned == nil || !isPartitioned() {
		return err
	}
	return &i18n.Error{Key: "error.apart", StableCode: "apart", Status: http.StatusConflict, Cause: err}
}

// ErrorMessage returns a user-facing message for any error, for a template to show; see
// [i18n.Translator.WithLinks]. It logs internal errors.
func (request *Request) ErrorMessage(err error) string {
	if _, text, ok := request.explainError(err); ok {
		return text
	}
	userErr := space.ExplainErrorIn(request.Translator.WithLinks(), err)
	if userErr.Status == http.StatusInternalServerError {
		request.Logger.Error("page request failed", "err", err)
	}
	return userErr.String()
}

// RenderDownloadError explains that other downloads have used up the memory budget, if that is what
// err means. It returns any other error unchanged.
func (request *Request) RenderDownloadError(err error) error {
	if !errors.Is(err, budget.ErrExhausted) {
		return err
	}
	title := request.Translate("problem.title")
	body := Message{Title: title, Text: request.Translate("zip.busy"), Link: "/", LinkText: request.Translate("nothing.link")}
	request.W.Header().Set("Retry-After", "60")
	request.W.WriteHeader(http.StatusTooManyRequests)
	return request.Render("message", Page{Title: title, Body: body})
}
