package caldav

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/collectionfile"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
)

// headerETags returns the ETags in a request header, including their quotes. It strips the weak
// prefix, which a compressing proxy adds.
func (s *requestState) headerETags(header string) (all []string) {
	for _, value := range s.Request.Header.Values(header) {
		for tag := range strings.SplitSeq(value, ",") {
			if tag = strings.TrimPrefix(strings.TrimSpace(tag), "W/"); tag != "" {
				all = append(all, tag)
			}
		}
	}
	return all
}

func (s *requestState) handleGet() error {
	if s.target.level < levelCollection {
		return s.methodNotAllowed()
	}
	c, err := s.loadCollection()
	if err != nil {
		return err
	}
	if s.target.level == levelCollection {
		return collectionfile.Serve(s.Writer, s.Request, s.organizer, c)
	}
	it, content, err := s.organizer.Read(s.ctx(), c.Files, c, s.target.itemName)
	if err != nil {
		return err
	}
	header := s.Writer.Header()
	if c.Kind == organizer.KindAddressBook {
		content = vCardConverter(s.acceptedVCardVersion()).apply(content)
		header.Add("Vary", "Accept")
	}
	header.Set("ETag", it.ETag())
	header.Set("Content-Type", s.itemContentType(it))
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Cache-Control", "private, no-cache")
	http.ServeContent(s.Writer, s.Request, "", time.Time{}, bytes.NewReader(content)) // no Last-Modified: two changes may fall in the same second
	return nil
}

// handlePut stores a calendar item or contact. It validates the request body itself and ignores the
// Content-Type header.
func (s *requestState) handlePut() error {
	if s.target.level != levelItem {
		return s.methodNotAllowed()
	}
	if s.Request.ContentLength > organizer.MaxItemBytes {
		return organizer.ReasonTooLarge
	}
	c, err := s.loadCollectionForPut()
	if err != nil {
		return err
	}
	content, err := budget.ReserveAndReadBody(s.ctx(), s.Request.Body, s.Request.ContentLength, organizer.MaxItemBytes)
	switch {
	case errors.Is(err, budget.ErrBodyTooLarge):
		return organizer.ReasonTooLarge
	case errors.Is(err, budget.ErrExhausted):
		return err
	case err != nil:
		return fmt.Errorf("%w: %w", space.ErrUploadTruncated, err)
	}
	if !c.IsOwn() { // the owner may have stopped sharing while the body was arriving
		if c, err = s.loadCollectionForPut(); err != nil {
			return err
		}
	}
	a, err := s.organizer.Put(s.ctx(), c.Files, c, s.target.itemName, content, organizer.Preconditions{IfMatch: s.headerETags("If-Match"), IfNoneMatch: s.headerETags("If-None-Match")})
	if err != nil {
		return err
	}
	if !a.IsConflictCopy { // after a conflict, omit the ETag so that the client refetches the item
		s.Writer.Header().Set("ETag", a.Info.ETag())
	}
	return s.respondToWrite(a, a.WasCreated)
}

// loadCollectionForPut returns the request's collection if the user may write to it.
func (s *requestState) loadCollectionForPut() (organizer.Collection, error) {
	c, err := s.loadCollection()
	if errors.Is(err, space.ErrNotFound) {
		return c, space.ErrNoParent
	}
	if err != nil {
		return c, err
	}
	return c, s.checkWritable(c, "write")
}

func (s *requestState) handleDelete() error {
	if s.target.level < levelCollection {
		return s.methodNotAllowed()
	}
	c, err := s.loadCollection()
	if err != nil {
		return err
	}
	var a space.WriteResult
	switch tags := s.headerETags("If-Match"); {
	case s.target.level == levelItem:
		if err := s.checkWritable(c, "unbind"); err != nil {
			return err
		}
		a, err = s.organizer.Remove(s.ctx(), c.Files, c, s.target.itemName, tags)
	case len(tags) > 0 && !slices.Contains(tags, "*"): // collections have no getetag property, so none can match
		err = space.ErrPrecondition
	default:
		a, err = s.organizer.DeleteCollection(s.ctx(), s.UserFS, c, nil)
	}
	if err != nil {
		return err
	}
	return s.respondToWrite(a, false)
}

// handleMove moves an item. Apple clients use MOVE to put an event into another calendar.
func (s *requestState) handleMove() error {
	if s.target.level != levelItem {
		return s.methodNotAllowed()
	}
	from, err := s.loadCollection()
	if err != nil {
		return err
	}
	to, err := s.resolveDestination()
	if err != nil {
		return err
	}
	if err := cmp.Or(s.checkWritable(from, "unbind"), s.checkWritable(to.Collection, "bind")); err != nil {
		return err
	}
	a, err := s.organizer.Move(s.ctx(), organizer.ItemLocation{Collection: from, Name: s.target.itemName}, to, space.MoveOptions{
		WriteOptions: space.WriteOptions{IfMatch: s.headerETags("If-Match")}, Overwrite: !strings.EqualFold(s.Request.Header.Get("Overwrite"), "F")})
	if errors.Is(err, space.ErrExists) {
		return space.ErrPrecondition
	}
	if err != nil {
		s.target.collectionName = to.Collection.Name // make a UID conflict error point into the destination collection
		return err
	}
	return s.respondToWrite(a, a.WasCreated)
}

// resolveDestination resolves the Destination header. It uses only the path, because proxies
// rewrite host names.
func (s *requestState) resolveDestination() (organizer.ItemLocation, error) {
	u, err := url.Parse(s.Request.Header.Get("Destination"))
	if err != nil || u.Path == "" {
		return organizer.ItemLocation{}, newStatusError(http.StatusBadRequest, "")
	}
	to, err := parseResourcePath(u.Path, s.Login)
	if err != nil || to.level != levelItem || to.kind != s.target.kind {
		return organizer.ItemLocation{}, newStatusError(http.StatusForbidden, "")
	}
	c, err := s.organizer.Collection(s.ctx(), s.UserFS, to.kind, to.collectionName)
	if errors.Is(err, space.ErrNotFound) {
		err = space.ErrNoParent
	}
	return organizer.ItemLocation{Collection: c, Name: to.itemName}, err
}
