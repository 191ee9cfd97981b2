package apiserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/circle/drill"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/appliance/system/disklock"
	"redhen/provision/pair"
)

// writeResponse writes out as JSON, or writes a user-facing error if err is not nil.
func (s *server) writeResponse(w http.ResponseWriter, out any, err error) {
	w.Header().Set("Content-Type", "application/json")
	if err != nil {
		s.writeError(w, err)
		return
	}
	if out == nil {
		out = struct{}{}
	}
	b, err := json.Marshal(out)
	if err != nil {
		s.writeError(w, err)
		return
	}
	w.Write(append(b, '\n'))
}

func (s *server) writeError(w http.ResponseWriter, err error) {
	apiErr, code := toAPIError(err)
	if apiErr.Code == api.CodeInternal {
		s.Logger.Error("local API request failed", "err", err)
	}
	if account.SetRetryAfter(w.Header(), err) {
		code = http.StatusTooManyRequests
	}
	w.WriteHeader(code)
	json.NewEncoder(w).Encode(apiErr)
}

// decodeRequest decodes the JSON body of a request. It rejects unknown fields and trailing values.
func decodeRequest(r *http.Request, into any) error {
	d := json.NewDecoder(r.Body)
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
		return &api.Error{Code: api.CodeBadRequest, Message: "This box could not read the request. Nothing was changed. Use the same version of redhen as the box."}
	}
	return err
}

// toAPIError converts err to a user-facing Error and returns it with its HTTP status.
func toAPIError(err error) (*api.Error, int) {
	if e, ok := errors.AsType[*api.Error](err); ok {
		if e.Code == api.CodeWaitTimeout {
			return e, http.StatusConflict
		}
		return e, http.StatusBadRequest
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

// startProgressStream starts a newline-delimited JSON response and returns a function that sends
// one line. Write errors are ignored, because a disconnected client cancels the request's context.
func startProgressStream[S any](w http.ResponseWriter) func(S) {
	w.Header().Set("Content-Type", "application/x-ndjson")
	lines, controller := json.NewEncoder(w), http.NewResponseController(w)
	return func(line S) {
		lines.Encode(line)
		controller.Flush()
	}
}

// toStreamedAPIError converts err for the last line of a streamed response. It also logs internal errors.
func (s *server) toStreamedAPIError(operation string, err error) *api.Error {
	apiErr, _ := toAPIError(err)
	if apiErr.Code == api.CodeInternal {
		s.Logger.Error(operation, "err", err)
	}
	return apiErr
}
