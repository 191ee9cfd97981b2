package apiserver

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/circle/drill"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
	"redhen/appliance/system/disklock"
	"redhen/provision/pair"
)

func (s Server) writeJSON(w http.ResponseWriter, out any) {
	b, err := json.Marshal(out)
	if err != nil {
		s.writeError(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Write(append(b, '\n'))
}

func (s Server) writeError(w http.ResponseWriter, err error) {
	apiErr := s.explain(err)
	if account.SetRetryAfter(w.Header(), err) {
		apiErr.Status = http.StatusTooManyRequests
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(apiErr.Status)
	json.NewEncoder(w).Encode(apiErr)
}

// explain converts err for the caller. It logs internal errors.
func (s Server) explain(err error) *api.Error {
	e, status := toAPIError(err)
	if e.Code == api.CodeInternal {
		s.Logger.Error("API request failed", "err", err)
	}
	return &api.Error{Code: e.Code, Message: e.Message, Status: cmp.Or(status, http.StatusBadRequest)}
}

// decodeBody decodes the JSON body of a request. It rejects unknown fields and trailing values.
func decodeBody(body io.Reader, into any) error {
	d := json.NewDecoder(body)
	d.DisallowUnknownFields()
	err := d.Decode(into)
	if err == nil && d.More() {
		err = errors.New("more than one value")
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return &api.Error{Code: api.CodeBadRequest, Message: "That request is too long. Nothing was changed. Use shorter names."}
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
		return &api.Error{Code: api.CodeBadRequest, Message: fmt.Sprintf("The field %q has the wrong type or is out of range: %.40s. Nothing was changed. Correct that field.", wrong.Field, wrong.Value)}
	}
	if _, ok := errors.AsType[*time.ParseError](err); ok {
		return &api.Error{Code: api.CodeBadRequest, Message: "A time in the request is invalid. Nothing was changed. Use RFC 3339, such as 2026-03-01T17:30:00Z."}
	}
	if err != nil && !errors.Is(err, context.Canceled) {
		return ops.ErrUnreadable
	}
	return err
}

// toAPIError converts err to a user-facing Error and returns it with its HTTP status.
func toAPIError(err error) (*api.Error, int) {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e, e.Status
	}
	if e, ok := errors.AsType[*i18n.Error](err); ok {
		return &api.Error{Code: e.Code(), Message: e.TranslateForCommand(i18n.English())}, e.Status
	}
	if errors.Is(err, rejoin.ErrNoSuchRequest) {
		err = pair.ErrNoPendingJoin
	}
	if w, ok := rejoin.Explain(err); ok {
		return &api.Error{Code: w.Code, Message: w.EnglishText}, http.StatusConflict
	}
	if w, ok := circle.Explain(err); ok {
		return &api.Error{Code: w.Code, Message: w.EnglishText}, http.StatusConflict
	}
	if w, ok := drill.Explain(err); ok {
		return &api.Error{Code: w.Code, Message: w.EnglishText}, http.StatusConflict
	}
	if code, message := disklock.ExplainError(i18n.English(), err); code != "" {
		return &api.Error{Code: code, Message: message}, http.StatusConflict
	}
	if errors.Is(err, context.Canceled) {
		return &api.Error{Code: api.CodeInterrupted, Message: "The request was interrupted and may or may not have taken effect. Check before you try again."}, http.StatusServiceUnavailable
	}
	t := space.ExplainError(err)
	code := api.CodeFileError
	if t.Status == http.StatusInternalServerError {
		code = api.CodeInternal
	}
	return &api.Error{Code: code, Message: t.String()}, t.Status
}
