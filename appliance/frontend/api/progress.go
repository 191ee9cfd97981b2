package api

import (
	"context"
	"encoding/json"
	"net/http"
)

// progressLine is one line of an answer that comes bit by bit.
type progressLine interface {
	// finalStatus says whether the line is the last one, and with what error.
	finalStatus() (bool, *Error)
}

func (s JoinProgress) finalStatus() (bool, *Error)   { return s.Done, s.Error }
func (r RetireProgress) finalStatus() (bool, *Error) { return r.Done, r.Error }
func (s ScrubProgress) finalStatus() (bool, *Error)  { return s.Result != nil, s.Error }
func (d DrillProgress) finalStatus() (bool, *Error)  { return d.Report != nil, d.Error }

// startProgressStream begins an answer of lines, and returns what sends one. A client that is gone
// ends the request's context.
func startProgressStream[S progressLine](w http.ResponseWriter) func(S) {
	w.Header().Set("Content-Type", "application/x-ndjson")
	lines, controller := json.NewEncoder(w), http.NewResponseController(w)
	return func(line S) {
		lines.Encode(line)
		controller.Flush()
	}
}

// streamError explains an error in the last line of an answer; the box's own fault goes to its log too.
func (s *server) streamError(operation string, err error) *Error {
	apiErr, _ := toAPIError(err)
	if apiErr.Code == CodeInternal {
		s.Logger.Error(operation, "err", err)
	}
	return apiErr
}

// callWithProgress asks, and tells each line as it comes but for the last, which it returns.
func callWithProgress[S progressLine](ctx context.Context, c *Client, path string, in any, onProgress func(S)) (last S, err error) {
	resp, err := c.sendJSON(ctx, "POST", path, in)
	if err != nil {
		return last, err
	}
	defer resp.Body.Close()
	lines := json.NewDecoder(resp.Body)
	for {
		var line S
		if err := lines.Decode(&line); err != nil {
			return last, c.connectionError(ctx, err)
		}
		switch done, apiErr := line.finalStatus(); {
		case apiErr != nil:
			return last, apiErr
		case done:
			return line, nil
		}
		onProgress(line)
	}
}
