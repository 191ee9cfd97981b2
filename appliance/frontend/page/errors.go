package page

import (
	"context"
	"errors"
	"net/http"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/circle/drill"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/provision/pair"
	"redhen/provision/pair/qr"
	"redhen/provision/pair/ticket"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Errors in submitted forms.
var (
	// ErrWrongClaimCode means that the code that a user must type to become the keeper of a box is
	// wrong or missing.
	ErrWrongClaimCode = errors.New("page: wrong claim code")
	// ErrClaimWindowClosed means that the time in which a user can become the keeper of a new box
	// has run out. Unplugging the box and plugging it in again restarts that time.
	ErrClaimWindowClosed = errors.New("page: the time to claim the box is over")
	// ErrFormTooLarge means that a submitted form is larger than any form of these pages.
	ErrFormTooLarge = errors.New("page: form too large")
)

// FormErrorMessage returns the form field that an error refers to, and a user-facing message for
// the error. It reports false if the user can do nothing about the error.
func FormErrorMessage(w *i18n.Translator, err error) (field, text string, ok bool) {
	if e, is := errors.AsType[*i18n.Error](err); is {
		return e.Field, e.Translate(w), true
	}
	if e, is := errors.AsType[*api.Error](err); is {
		return "", e.Message, true
	}
	if slow, is := errors.AsType[*account.ThrottledError](err); is {
		return "password", w.Translate("error.slow", "wait", w.FormatWaitTime(slow.Wait)), true
	}
	if refusal, is := errors.AsType[*pair.RefusalError](err); is {
		return map[pair.RefusalCode]string{pair.CodeNameTaken: "box", pair.CodeInvalidName: "box"}[refusal.Code], circleErrorMessage(w, refusal), true
	}
	if refusal, is := errors.AsType[*circle.JoinError](err); is {
		return map[string]string{
			circle.ReasonHouseExists: "house", circle.ReasonNoSuchHouse: "house", circle.ReasonLoginExists: "login", circle.ReasonNoKeeperKey: "login",
			circle.ReasonNoSuchLogin: "login",
		}[refusal.Reason], circleErrorMessage(w, refusal), true
	}
	if refusal, is := errors.AsType[*circle.RefusedError](err); is {
		key := "error.refused." + string(refusal.Code)
		if !w.HasMessage(key) {
			key = "error.refused"
		}
		return map[circlestate.ResultCode]string{circlestate.NameTaken: "login"}[refusal.Code], w.Translate(key), true
	}
	if refusal, is := errors.AsType[*circle.NameError](err); is && refusal.IsHouseName {
		_, text, ok = FormErrorMessage(w, refusal.Err)
		return "house", text, ok
	}
	for _, row := range []struct {
		err   error
		field string
		key   string
	}{
		{account.ErrWrongCredentials, "password", "error.wrong"},
		{account.ErrHasherBusy, "password", "error.busy"},
		{account.ErrInvalidLoginName, "login", "error.login"},
		{account.ErrReservedLoginName, "login", "error.reserved"},
		{account.ErrWeakPassword, "password", "error.weak"},
		{roster.ErrNameTooLong, "box", "error.name-long"},
		{roster.ErrInvalidName, "box", "error.name"},
		{roster.ErrNameTaken, "box", "error.name-taken"},
		{ticket.ErrNotTicket, "ticket", "error.no-ticket"},
		{ticket.ErrIncomplete, "ticket", "error.incomplete"},
		{ticket.ErrUnsupportedVersion, "ticket", "error.newer"},
		{qr.ErrNoCode, "photo", "error.no-code"},
		{qr.ErrFormat, "photo", "error.no-picture"},
		{qr.ErrTooLarge, "photo", "error.large-picture"},
		{circle.ErrAlreadyInCircle, "", "error.in-circle"},
		{circle.ErrNoCircle, "", "error.no-circle"},
		{circle.ErrAccountNotFound, "login", "error.no-account"},
		{circle.ErrBoxNotFound, "", "error.no-box"},
		{circle.ErrWrongHouseNameConfirmation, "confirm", "error.confirm"},
		{circle.ErrNotKeeper, "", "error.not-keeper"},
		{account.ErrNoKeeperKey, "", "error.no-word"},
		{raftnode.ErrPartitioned, "", "error.apart"},
		{raftnode.ErrNoEligibleBox, "", "error.nobody-willing"},
		{raftnode.ErrCommitTimeout, "", "error.late"},
		{context.DeadlineExceeded, "", "error.late"},
		{ErrWrongClaimCode, "code", "error.code"},
		{ErrClaimWindowClosed, "code", "error.closed"},
		{ErrFormTooLarge, "", "error.too-large"},
	} {
		if errors.Is(err, row.err) {
			return row.field, w.Translate(row.key), true
		}
	}
	text = circleErrorMessage(w, err)
	return "", text, text != ""
}

// circleErrorMessage returns the user-facing message for an error from package circle, rejoin or
// drill. It returns "" for any other error.
func circleErrorMessage(w *i18n.Translator, err error) string {
	if s, ok := circle.Explain(err); ok {
		return s.Translate(w)
	}
	if s, ok := rejoin.Explain(err); ok {
		return circle.Explanation{Code: s.Code, EnglishText: s.EnglishText}.Translate(w)
	}
	if s, ok := drill.Explain(err); ok {
		return s.Translate(w)
	}
	return ""
}

// ErrorMessage returns a user-facing message for any error. It logs internal errors.
func (request *Request) ErrorMessage(err error) string {
	if errors.Is(err, account.ErrWrongCredentials) { // the user is logged in, so only the password can be wrong
		return request.Translate("error.old-password")
	}
	if _, text, ok := FormErrorMessage(request.Translator, err); ok {
		return text
	}
	userErr := space.ExplainErrorIn(request.Translator, err)
	if userErr.Status == http.StatusInternalServerError {
		request.Logger.Error("page request failed", "err", err)
	}
	return userErr.String()
}
