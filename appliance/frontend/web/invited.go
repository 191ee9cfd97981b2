package web

import (
	"context"
	"errors"
	"io"
	"maps"
	"mime/multipart"
	"net/http"
	"strings"
	"time"

	"redhen/appliance/files/budget"
	"redhen/appliance/frontend/page"
	"redhen/provision/pair"
	"redhen/provision/qr"
	"redhen/provision/roster"
	"redhen/provision/ticket"
)

// joinBody is the page on which a fresh box answers an invite: it begins with who invites, to
// which circle, and where that is.
type joinBody struct {
	claimBody
	From ticket.From // as the line says; nobody has vouched for it
	Has  bool        // the invite is filled in already
}

// Words are the fields that keep From while the form is sent.
func (joinBody) Words() []string { return []string{"by", "circle", "at"} }

func (q *request) joinPage() error {
	if q.cfg.Circle.Claimed() {
		return q.joinElsewhere()
	}
	_, filled, _, err := q.join.state()
	f := q.namedForm()
	if filled != nil && err != nil {
		f = q.FormOf(maps.Clone(filled))
		f.Values["password"] = q.join.typed(q.R.FormValue("me"), q.From())
		switch {
		case errors.Is(err, context.Canceled): // the person did that
		case !f.Blame(err, "ticket", "house", "box", "login", "password"):
			f.Error = q.Say("error.join")
		}
	} else {
		from := ticket.FromOf(q.R.URL.Query())
		f.Values["by"], f.Values["circle"], f.Values["at"] = from.Person, from.Circle, from.House
	}
	return q.showJoin(f)
}

func (q *request) showJoin(f *page.Form) error {
	b := joinBody{claimBody: q.claimBody(), Has: f.Get("ticket") != "" && f.Errors["ticket"] == ""}
	from := ticket.From{Person: f.Get("by"), Circle: f.Get("circle"), House: f.Get("at")}
	if roster.CheckName(from.Person) == nil && roster.CheckName(from.Circle) == nil && roster.CheckName(from.House) == nil {
		b.From = from
	}
	return q.Show("join", page.Page{Title: q.Say("join.title"), Form: f, Body: b})
}

// peekFor is how long a page waits for the friend's box.
const peekFor = 20 * time.Second

// seenBody is what the friend's box says of its circle, or why the invite is good no more.
type seenBody struct{ Circle, Houses, Wrong string }

// peek asks the friend's box where an invite leads, for a page that has one. Whoever may not
// claim the box has it ask nobody.
func (q *request) peek() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if q.cfg.Circle.Claimed() || q.cfg.Claim.NeedsCode(q.From()) {
		q.W.WriteHeader(http.StatusNoContent)
		return nil
	}
	ctx, end := context.WithTimeout(q.R.Context(), peekFor)
	defer end()
	seen, err := q.cfg.Circle.Peek(ctx, f.Get("ticket"))
	b := seenBody{Circle: seen.Circle, Houses: housesOf(seen.Guide)}
	if no, ok := errors.AsType[*pair.Refusal](err); ok {
		_, b.Wrong, _ = page.Blame(q.Words, no)
	} else if err != nil { // not in reach now, or no invite: the form says so when it is sent
		q.W.WriteHeader(http.StatusNoContent)
		return nil
	}
	html, err := q.Part("join", "seen", b)
	if err != nil {
		return err
	}
	q.W.Header().Set("Content-Type", "text/html; charset=utf-8")
	io.WriteString(q.W, html)
	return nil
}

// housesOf names the houses of a circle.
func housesOf(g pair.Guide) string {
	var names []string
	for _, h := range g.Houses {
		names = append(names, h.Name)
	}
	return strings.Join(names, ", ")
}

// joinPhoto reads the ticket from a photo of its code. All else that was filled in stays.
func (q *request) joinPhoto() error {
	if q.cfg.Circle.Claimed() {
		return q.alreadyClaimed()
	}
	select {
	case q.photo <- struct{}{}: // one at a time: a photo takes much memory
		defer func() { <-q.photo }()
	case <-q.R.Context().Done():
		return q.R.Context().Err()
	}
	values, text, err := q.formWithPhoto()
	f := q.FormOf(q.WithTyped(values))
	switch {
	case errors.Is(err, errNoPhoto):
		f.Wrong("photo", "need.photo")
	case err != nil && (!f.Blame(err, "photo") || f.Error != ""):
		f.Error = ""
		f.Wrong("photo", "error.no-code")
	case err == nil:
		if _, err := ticket.Parse(text); err != nil {
			f.Wrong("photo", "error.no-ticket")
			break
		}
		f.Values["ticket"] = text
	}
	return q.showJoin(f)
}

var errNoPhoto = errors.New("no photo was chosen")

// formWithPhoto reads a form with a photo of a code in it.
func (q *request) formWithPhoto() (values map[string]string, text string, err error) {
	values, err = map[string]string{}, errNoPhoto
	q.R.Body = http.MaxBytesReader(q.W, q.R.Body, qr.MaxBytes+page.MaxForm)
	mr, no := q.R.MultipartReader()
	if no != nil {
		return values, "", errNoPhoto
	}
	room := int64(page.MaxForm)
	for {
		part, no := mr.NextPart()
		if no != nil {
			return values, text, err // the end, or as far as it came
		}
		if part.FileName() != "" {
			if err = budget.Reserve(q.R.Context(), budget.Total); err == nil { // a photo and its pixels
				text, err = qr.Decode(part)
			}
			continue
		}
		room -= fieldOf(part, values, room)
	}
}

// fieldOf notes a field that is no file, as far as there is room; it returns its length.
func fieldOf(part *multipart.Part, values map[string]string, room int64) int64 {
	b, err := io.ReadAll(io.LimitReader(part, room))
	if err == nil && part.FormName() != "photo" {
		values[part.FormName()] = string(b)
	}
	return int64(len(b))
}
