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

	"redhen/appliance/feature/site"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// letter is the body of POST /_updates.
type letter struct {
	// Key is by chance, and the same in every try.
	Key string `json:"key"`
	// As is whom the page took its visitor for. A stranger proves it by their Secret, and says a Name.
	As     Address `json:"as"`
	Secret string  `json:"secret"`
	Name   string  `json:"name"`

	Update json.RawMessage `json:"update"`
}

// receipt is the answer to it.
type receipt struct {
	ID string `json:"id"`
	// Kept is in how many houses it is; OnItsWay says that it is in one of several.
	Kept     int  `json:"kept"`
	OnItsWay bool `json:"onItsWay,omitempty"`
}

const (
	maxKey  = 64
	maxName = 40 // letters
	// sendPatience is for the bytes of one letter.
	sendPatience = time.Minute
)

// take keeps one update, and answers when it is on a disk.
func (s *Server) take(w http.ResponseWriter, r *http.Request, v site.Visit) {
	in, no := s.open(w, r, v)
	var out receipt
	if no == nil {
		out, no = s.keep(r.Context(), v, in)
	}
	if no != nil {
		no.send(w, r)
		return
	}
	answer(w, r, http.StatusOK, "application/json", encode(out))
}

// open reads a letter, if it may come.
func (s *Server) open(w http.ResponseWriter, r *http.Request, v site.Visit) (in letter, no *refusal) {
	if !fromItself(r, v) {
		return in, &refusal{status: http.StatusForbidden, Why: v.Words.Say("shared.elsewhere")}
	}
	if no := s.onlyApps(r.Context(), v); no != nil {
		return in, no
	}
	if no := s.paces.admit(r, v, s.cfg.Now()); no != nil {
		return in, no
	}
	size := int64(maxSize(v))
	if r.ContentLength >= 0 {
		size = min(size, r.ContentLength)
	}
	if err := budget.Reserve(r.Context(), 4*size); err != nil {
		return in, troubled(v, err)
	}
	control := http.NewResponseController(w)
	control.SetReadDeadline(time.Now().Add(sendPatience)) // not every door has deadlines
	b, err := io.ReadAll(http.MaxBytesReader(w, r.Body, int64(maxSize(v))+1<<10))
	if err == nil {
		control.SetReadDeadline(time.Time{})
	}
	_, large := errors.AsType[*http.MaxBytesError](err)
	switch odd := json.Unmarshal(b, &in) != nil; {
	case large || len(in.Update) > maxSize(v):
		return in, &refusal{status: http.StatusRequestEntityTooLarge, Why: tooLarge(v)}
	case err != nil:
		return in, troubled(v, err)
	case odd || in.Key == "" || len(in.Key) > maxKey || !isUpdate(in.Update):
		return in, &refusal{status: http.StatusBadRequest, Why: v.Words.Say("shared.odd")}
	}
	return in, nil
}

func tooLarge(v site.Visit) string {
	return v.Words.Say("shared.large", "size", v.Words.Bytes(int64(maxSize(v))))
}

// fromItself reports whether a request is not that of another site's page. In the sandbox no page has an
// origin; there the ticket in the address is what others lack.
func fromItself(r *http.Request, v site.Visit) bool {
	switch origin := r.Header.Get("Origin"); {
	case origin == "":
		return true // no browser
	case origin == "null":
		return v.Base != "/" || r.Header.Get("Sec-Fetch-Site") == "same-origin"
	default:
		return strings.EqualFold(origin, v.Origin)
	}
}

// writer returns under which account and name a letter is kept; false when it is not from whom it says.
func (in letter) writer(v site.Visit) (who ident.AccountID, name string, ok bool) {
	if in.As.Stranger() {
		return "", cleanName(in.Name), in.Secret != "" && in.As == strangerAt(v.Site, in.Secret)
	}
	return v.Who, v.Called, v.Who != "" && in.As == personAt(v.Site, v.Who)
}

func cleanName(name string) string {
	parts := strings.FieldsFunc(name, func(r rune) bool { return unicode.IsSpace(r) || unicode.In(r, unicode.Cc, unicode.Bidi_Control) })
	letters := []rune(strings.Join(parts, " "))
	return string(letters[:min(len(letters), maxName)])
}

// keep writes an update. One that is there is written again, which changes nothing and tells where it is kept.
func (s *Server) keep(ctx context.Context, v site.Visit, in letter) (receipt, *refusal) {
	who, name, ok := in.writer(v)
	if !ok {
		return receipt{}, &refusal{status: http.StatusConflict, Why: v.Words.Say("shared.who"), Again: 30}
	}
	files, k := s.cfg.Sites.Records(v.Site, who), key{in.As, hash("update", in.Key, string(in.Update))}
	now, err := s.listOf(v.Site.ID).current(ctx, files)
	if err != nil {
		return receipt{}, troubled(v, err)
	}
	body, has := encode(record{name, in.Update}), count(now.order, k, s.cfg.Now())
	if no := has.refuse(v, k, len(body)); no != nil {
		return receipt{}, no
	}
	kept, err := put(ctx, files, k.path(), body, time.UnixMilli(has.at))
	if err != nil {
		return receipt{}, troubled(v, err)
	}
	return receipt{ID: k.id, Kept: kept, OnItsWay: kept < 2 && s.cfg.Houses() > 1}, nil
}

// put writes a record, and the folders that it needs. It returns in how many houses it is kept.
func put(ctx context.Context, files *space.FS, p string, body []byte, at time.Time) (int, error) {
	try := func() (space.Answer, error) {
		return files.Put(ctx, p, bytes.NewReader(body), space.PutOptions{Record: true, ModTime: at, Size: int64(len(body))})
	}
	a, err := try()
	if errors.Is(err, space.ErrNoParent) {
		dir, _ := space.Split(p)
		if _, err = files.ArriveFolder(ctx, dir); err == nil {
			a, err = try()
		}
	}
	return a.Kept, err
}
