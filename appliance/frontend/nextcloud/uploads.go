package nextcloud

import (
	"encoding/xml"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
	"redhen/appliance/frontend/nextcloud/chunked"
	"redhen/raftnode/storage/manifest"
)

// uploads takes a file in parts: MKCOL …/ID, PUT …/ID/PART for each, and MOVE …/ID/.file to where it belongs.
func (q *request) uploads() error {
	_, rest, err := q.own(uploadsRoot, q.path)
	id, part, _ := strings.Cut(rest, "/")
	if err != nil || space.CheckName(id) != nil {
		return space.ErrNotFound
	}
	if q.r.Method == "MKCOL" && part == "" {
		return q.beginParts(id)
	}
	file, err := q.parts.Find(q.who.ID, id)
	switch {
	case err != nil:
		return err
	case q.r.Method == "PROPFIND" && part == "":
		return q.listParts(file)
	case q.r.Method == http.MethodPut && space.CheckName(part) == nil:
		return q.created(file.Put(q.r.Context(), part, chunked.BodyOf(q.w, q.r)))
	case q.r.Method == "MOVE" && part == ".file":
		return q.endParts(file)
	case q.r.Method == http.MethodDelete:
		file.Forget()
		q.w.WriteHeader(http.StatusNoContent)
		return nil
	}
	return refused(http.StatusMethodNotAllowed)
}

func (q *request) created(err error) error {
	if err == nil {
		q.w.WriteHeader(http.StatusCreated)
	}
	return err
}

// total returns the size of the whole file, -1 where the app does not say it: Android never does.
func (q *request) total() int64 {
	if n, err := strconv.ParseInt(q.r.Header.Get("OC-Total-Length"), 10, 64); err == nil && n >= 0 {
		return n
	}
	return -1
}

// beginParts says at once when a film cannot fit, and not after an hour of sending. Where the app says that it is
// for an album, the bytes go to that one's houses.
func (q *request) beginParts(id string) error {
	files := q.who.Files
	if _, p, err := q.destination(); err == nil {
		if in, _, err := q.place(p); err == nil {
			files = in.Files
		}
	}
	if files.ReadOnly() {
		return space.ErrReadOnly
	}
	if _, err := q.parts.Find(q.who.ID, id); err != nil {
		if err := files.Fits(q.r.Context(), q.total()); err != nil {
			return err
		}
	}
	return q.created(q.parts.Begin(q.r.Context(), files, id))
}

// listParts tells an app where to go on.
func (q *request) listParts(file *chunked.File) error {
	asked, inside, err := q.propfind()
	if err != nil {
		return err
	}
	kind, length := davxml.Name(davxml.DAV, "resourcetype"), davxml.Name(davxml.DAV, "getcontentlength")
	a := davxml.Begin(q.w, asked)
	tell := func(href string, props map[xml.Name]string) {
		a.Response(href, []xml.Name{kind, length}, func(n xml.Name) (string, bool) {
			value, ok := props[n]
			return value, ok
		})
	}
	tell(q.path+"/", map[xml.Name]string{kind: "<d:collection/>"})
	if inside {
		for _, p := range file.Parts() {
			tell(q.path+"/"+p.Name, map[xml.Name]string{kind: "", length: number(p.Size)})
		}
	}
	a.End()
	return nil
}

// endParts gives the file its name.
func (q *request) endParts(file *chunked.File) error {
	root, p, err := q.destination()
	if err != nil {
		return err
	}
	inside, err := q.enter(p)
	if err != nil {
		return err
	}
	if q.r.Header.Get("Overwrite") == "F" {
		q.r.Header.Set("If-None-Match", "*")
	}
	err = file.End(q.r.Context(), q.total(), func(c manifest.Content) error {
		if err := q.makeFolders(inside); err != nil {
			return err
		}
		return q.dav.Name(q.w, q.r, q.mount(root), p, c)
	})
	if errors.Is(err, space.ErrParts) {
		return &davxml.Refusal{Status: http.StatusBadRequest, Err: err}
	}
	return err
}
