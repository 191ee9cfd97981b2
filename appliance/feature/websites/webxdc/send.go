package webxdc

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"
	"unicode"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// sendRequest is the body of POST /_updates.
type sendRequest struct {
	// IdempotencyKey is a random value that the browser repeats in every retry, so that the update
	// is stored only once.
	IdempotencyKey string `json:"key"`
	// Author is the pseudonym under which the page sends the update. An anonymous visitor proves
	// that it is theirs with PseudonymSecret, from which it is derived, and supplies a display name in Name.
	Author          VisitorAddress `json:"as"`
	PseudonymSecret string         `json:"secret"`
	Name            string         `json:"name"`

	Update json.RawMessage `json:"update"`
}

// sendResponse is the response to a sendRequest.
type sendResponse struct {
	ID string `json:"id"`
	// DurableCopyCount is the number of houses that have the update. [sendResponse.IsReplicating] reports
	// that the circle has several houses, but only one has the update so far.
	DurableCopyCount int  `json:"kept"`
	IsReplicating    bool `json:"onItsWay,omitempty"`
}

const (
	maxIdempotencyKeyLength = 64
	maxAuthorNameRunes      = 40 // in runes
	// bodyReadTimeout limits the time for reading the body of one request.
	bodyReadTimeout = time.Minute
)

// serveSend stores one update, and responds once the update is on disk.
func (s *Server) serveSend(w http.ResponseWriter, r *http.Request, v site.Visit) {
	in, apiErr := s.readSendRequest(w, r, v)
	var out sendResponse
	if apiErr == nil {
		out, apiErr = s.storeUpdate(r.Context(), v, in)
	}
	if apiErr != nil {
		apiErr.send(w, r)
		return
	}
	writeResponse(w, r, http.StatusOK, "application/json", encodeJSON(out))
}

// readSendRequest checks that the request is allowed, and then reads and validates its body.
func (s *Server) readSendRequest(w http.ResponseWriter, r *http.Request, v site.Visit) (in sendRequest, apiErr *errorResponse) {
	if !isSameOrigin(r, v) {
		return in, &errorResponse{status: http.StatusForbidden, Message: v.Translator.Translate("shared.elsewhere")}
	}
	if apiErr := s.requireApp(r.Context(), v); apiErr != nil {
		return in, apiErr
	}
	if apiErr := s.updateRateLimiter.admit(r, v, s.cfg.Now()); apiErr != nil {
		return in, apiErr
	}
	size := int64(maxUpdateSizeFor(v))
	if r.ContentLength >= 0 {
		size = min(size, r.ContentLength)
	}
	if err := budget.Reserve(r.Context(), 4*size); err != nil {
		return in, storageErrorResponse(v, err)
	}
	control := http.NewResponseController(w)
	control.SetReadDeadline(time.Now().Add(bodyReadTimeout)) // may fail: not every listener supports deadlines
	b, err := io.ReadAll(http.MaxBytesReader(w, r.Body, int64(maxUpdateSizeFor(v))+1<<10))
	if err == nil {
		control.SetReadDeadline(time.Time{})
	}
	_, large := errors.AsType[*http.MaxBytesError](err)
	switch malformed := json.Unmarshal(b, &in) != nil; {
	case large || len(in.Update) > maxUpdateSizeFor(v):
		return in, &errorResponse{status: http.StatusRequestEntityTooLarge, Message: tooLargeMessage(v)}
	case err != nil:
		return in, storageErrorResponse(v, err)
	case malformed || in.IdempotencyKey == "" || len(in.IdempotencyKey) > maxIdempotencyKeyLength || !isValidUpdate(in.Update):
		return in, &errorResponse{status: http.StatusBadRequest, Message: v.Translator.Translate("shared.odd")}
	}
	return in, nil
}

// tooLargeMessage returns the translated error message for an update above the visitor's size
// limit.
func tooLargeMessage(v site.Visit) string {
	return v.Translator.Translate("shared.large", "size", v.Translator.FormatBytes(int64(maxUpdateSizeFor(v))))
}

// isSameOrigin reports whether a request comes from the visited site itself or from a client that
// is not a browser, rather than from a page of another site. Sandboxed pages all send the origin
// "null", so the header cannot tell them apart. They are protected by the access token in their URL
// instead, which the pages of other sites do not know.
func isSameOrigin(r *http.Request, v site.Visit) bool {
	switch origin := r.Header.Get("Origin"); {
	case origin == "":
		return true // the client is not a browser
	case origin == "null":
		return v.BasePath != "/" || r.Header.Get("Sec-Fetch-Site") == "same-origin"
	default:
		return strings.EqualFold(origin, v.Origin)
	}
}

// verifyAuthor returns the account and the display name under which the update is stored. It
// returns false if the request does not come from the author that it names.
func (r sendRequest) verifyAuthor(v site.Visit) (who ident.AccountID, name string, ok bool) {
	if r.Author.IsAnonymous() {
		return "", sanitizeName(r.Name), r.PseudonymSecret != "" && r.Author == anonymousAddress(v.Site, r.PseudonymSecret)
	}
	return v.UserID, v.DisplayName, v.UserID != "" && r.Author == userAddress(v.Site, v.UserID)
}

// sanitizeName collapses whitespace, control and bidirectional formatting characters into single
// spaces, and truncates the name to maxAuthorNameRunes.
func sanitizeName(name string) string {
	parts := strings.FieldsFunc(name, func(r rune) bool { return unicode.IsSpace(r) || unicode.In(r, unicode.Cc, unicode.Bidi_Control) })
	runes := []rune(strings.Join(parts, " "))
	return string(runes[:min(len(runes), maxAuthorNameRunes)])
}

// storeUpdate writes an update. An update that already exists is written again, which changes
// nothing but reports how many houses have it.
func (s *Server) storeUpdate(ctx context.Context, v site.Visit, in sendRequest) (sendResponse, *errorResponse) {
	who, name, ok := in.verifyAuthor(v)
	if !ok {
		return sendResponse{}, &errorResponse{status: http.StatusConflict, Message: v.Translator.Translate("shared.who"), RetryAfterSeconds: 30}
	}
	files, k := s.cfg.SiteOpener.VisitorDataView(v.Site, who), updateKey{in.Author, shortHash("update", in.IdempotencyKey, string(in.Update))}
	snapshot, err := s.indexFor(v.Site.ID).snapshot(ctx, files)
	if err != nil {
		return sendResponse{}, storageErrorResponse(v, err)
	}
	body, usage := encodeJSON(updateRecord{name, in.Update}), measureUsage(snapshot.orderedUpdates, k, s.cfg.Now())
	if apiErr := usage.checkQuota(v, k, len(body)); apiErr != nil {
		return sendResponse{}, apiErr
	}
	copies, err := writeRecord(ctx, files, k.path(), body, time.UnixMilli(usage.updateModTimeMillis))
	if err != nil {
		return sendResponse{}, storageErrorResponse(v, err)
	}
	return sendResponse{ID: k.id, DurableCopyCount: copies, IsReplicating: copies < 2 && s.cfg.HouseCount() > 1}, nil
}

// writeRecord writes body to the file at p with the modification time at, and creates the parent
// folders if they are missing. It returns the number of houses that have the file.
func writeRecord(ctx context.Context, files *space.FS, p string, body []byte, at time.Time) (int, error) {
	try := func() (space.WriteResult, error) {
		return files.Put(ctx, p, bytes.NewReader(body), space.PutOptions{LastWriterWins: true, ModTime: at, Size: int64(len(body))})
	}
	a, err := try()
	if errors.Is(err, space.ErrNoParent) {
		dir, _ := space.Split(p)
		if _, err = files.EnsureFolder(ctx, dir); err == nil {
			a, err = try()
		}
	}
	return a.DurableCopyCount, err
}
