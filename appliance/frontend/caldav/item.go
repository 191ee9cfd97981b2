package caldav

import (
	"redhen/appliance/files/budget"

	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
)

// tags returns the ETags of a header, with their quotes. A proxy that compresses calls them weak.
func (q *request) tags(header string) (all []string) {
	for _, value := range q.R.Header.Values(header) {
		for tag := range strings.SplitSeq(value, ",") {
			if tag = strings.TrimPrefix(strings.TrimSpace(tag), "W/"); tag != "" {
				all = append(all, tag)
			}
		}
	}
	return all
}

func (q *request) get() error {
	if q.at.level != atItem {
		return q.notAllowed()
	}
	c, err := q.collection()
	if err != nil {
		return err
	}
	it, file, err := q.organizer.Read(q.ctx(), q.Files, c, q.at.file)
	if err != nil {
		return err
	}
	head := q.W.Header()
	head.Set("ETag", it.ETag())
	head.Set("Content-Type", q.mediaType(it))
	head.Set("X-Content-Type-Options", "nosniff")
	head.Set("Cache-Control", "private, no-cache")
	http.ServeContent(q.W, q.R, "", time.Time{}, bytes.NewReader(file)) // no date: two changes may be in one second
	return nil
}

// put goes by the bytes, whatever their Content-Type says.
func (q *request) put() error {
	if q.at.level != atItem {
		return q.notAllowed()
	}
	if q.R.ContentLength > organizer.MaxItem {
		return organizer.TooLarge
	}
	c, err := q.collection()
	if errors.Is(err, space.ErrNotFound) {
		return space.ErrNoParent
	}
	if err != nil {
		return err
	}
	file, err := budget.ReadText(q.ctx(), q.R.Body, q.R.ContentLength, organizer.MaxItem)
	switch {
	case errors.Is(err, budget.ErrTooLarge):
		return organizer.TooLarge
	case errors.Is(err, budget.ErrSpent):
		return err
	case err != nil:
		return fmt.Errorf("%w: %w", space.ErrCut, err)
	}
	a, err := q.organizer.Put(q.ctx(), q.Files, c, q.at.file, file, organizer.Conditions{IfMatch: q.tags("If-Match"), IfNoneMatch: q.tags("If-None-Match")})
	if err != nil {
		return err
	}
	if !a.Beside { // else the program fetches what stands there
		q.W.Header().Set("ETag", a.Info.ETag())
	}
	return q.done(a, a.Created)
}

func (q *request) delete() error {
	if q.at.level < atCollection {
		return q.notAllowed()
	}
	c, err := q.collection()
	if err != nil {
		return err
	}
	var a space.Answer
	switch tags := q.tags("If-Match"); {
	case q.at.level == atItem:
		a, err = q.organizer.Remove(q.ctx(), q.Files, c, q.at.file, tags)
	case len(tags) > 0 && !slices.Contains(tags, "*"): // a collection has no ETag here
		err = space.ErrPrecondition
	default:
		a, err = q.Files.Remove(q.ctx(), c.Path, space.WriteOptions{})
	}
	if err != nil {
		return err
	}
	return q.done(a, false)
}

// move is how Apple's programs put an event into another calendar.
func (q *request) move() error {
	if q.at.level != atItem {
		return q.notAllowed()
	}
	from, err := q.collection()
	if err != nil {
		return err
	}
	to, err := q.destination()
	if err != nil {
		return err
	}
	a, err := q.organizer.Move(q.ctx(), q.Files, organizer.Place{In: from, Name: q.at.file}, to, space.MoveOptions{
		WriteOptions: space.WriteOptions{IfMatch: q.tags("If-Match")}, Overwrite: !strings.EqualFold(q.R.Header.Get("Overwrite"), "F")})
	if errors.Is(err, space.ErrExists) {
		return space.ErrPrecondition
	}
	if err != nil {
		q.at.name = to.In.Name // where a UID is in the way
		return err
	}
	return q.done(a, a.Created)
}

// destination goes by the path alone: proxies rename hosts.
func (q *request) destination() (organizer.Place, error) {
	u, err := url.Parse(q.R.Header.Get("Destination"))
	if err != nil || u.Path == "" {
		return organizer.Place{}, refuse(http.StatusBadRequest, "")
	}
	to, err := addressOf(u.Path, q.Login)
	if err != nil || to.level != atItem || to.kind != q.at.kind {
		return organizer.Place{}, refuse(http.StatusForbidden, "")
	}
	c, err := q.organizer.Collection(q.ctx(), q.Files, to.kind, to.name)
	if errors.Is(err, space.ErrNotFound) {
		err = space.ErrNoParent
	}
	return organizer.Place{In: c, Name: to.file}, err
}
