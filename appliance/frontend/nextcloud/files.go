package nextcloud

import (
	"errors"
	"net/http"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/frontend/davxml"
	"redhen/appliance/frontend/nextcloud/mounts"
	"redhen/appliance/frontend/nextcloud/syncguard"
)

// files answers for the person's files. Lists are this door's own; the rest is WebDAV as at /dav/, with the apps' headers.
func (q *request) files() error {
	root := oldRoot
	if q.path == filesRoot { // the desktop app asks here how to log in
		root = filesRoot
	} else if q.below(filesRoot) {
		var err error
		if root, _, err = q.own(filesRoot, q.path); err != nil {
			return err
		}
	}
	m := q.mount(root)
	p, err := m.Inside(q.r.URL.Path)
	if err != nil {
		return err
	}
	if q.r.Method == "COPY" || q.r.Method == "MOVE" {
		if _, to, err := q.destination(); err == nil { // else package dav says what is wrong
			p = to
		}
	}
	if p, err = q.enter(p); err != nil {
		return err
	}
	if q.r.Method != "PROPFIND" { // a listing has a stricter check of its own
		if err := dav.CatchUp(q.w, q.r, q.in.Files); err != nil {
			return err
		}
	}
	switch q.r.Method {
	case "PROPFIND":
		return q.list(root, p)
	case "REPORT":
		return q.favourites(root, p)
	case http.MethodGet, http.MethodHead:
		if done, err := q.describe(p); done || err != nil {
			return err
		}
	case "PROPPATCH":
		if done, err := q.giveHeart(p); done || err != nil {
			return err
		}
	case http.MethodPut:
		if err := q.makeFolders(p); err != nil {
			return err
		}
	}
	return q.dav.Serve(q.w, q.r, m)
}

// mount is the person's files below root, and below the other paths that they have.
func (q *request) mount(root string) *dav.Mount {
	find := func(p string) (*space.FS, string, error) {
		in, _, err := q.place(p)
		return in.Files, in.Folder(), err
	}
	return &dav.Mount{Roots: []string{root, filesRoot + "/" + q.who.inPaths(), oldRoot}, Account: q.who.ID, Find: find, Wrote: q.wrote}
}

// describe sets the headers by which apps know a file. It answers for a folder: they ask so whether it is there.
func (q *request) describe(p string) (done bool, _ error) {
	list, err := q.entries(p, mounts.Wish{})
	if err != nil {
		return false, err
	}
	info := list[0].Info
	if info.Dir {
		q.identify(info)
		q.w.WriteHeader(http.StatusOK)
	}
	return info.Dir, nil
}

func (q *request) identify(info space.Info) {
	head := q.w.Header()
	head.Set("OC-FileId", q.in.LongID(info.Node))
	if tag := info.ETag(); tag != "" {
		head.Set("ETag", tag)
		head.Set("OC-ETag", tag)
	}
}

// makeFolders makes those above a file, where a phone asks for it: its photos go into folders by month.
func (q *request) makeFolders(p string) error {
	if q.r.Header.Get("X-NC-WebDAV-Auto-Mkcol") != "1" {
		return nil
	}
	dir, _ := space.Split(p)
	if _, err := q.in.Files.Stat(q.r.Context(), dir); !errors.Is(err, space.ErrNotFound) {
		return nil // the write says what is wrong
	}
	at := ""
	for name := range strings.SplitSeq(dir[1:], "/") {
		at += "/" + name
		if _, err := q.in.Files.Mkdir(q.r.Context(), at, space.WriteOptions{}); err != nil && !errors.Is(err, space.ErrExists) {
			return err
		}
	}
	return nil
}

// wrote tells the app what stands at a path after its write; the desktop fails without it.
func (q *request) wrote(p string, a space.Answer) error {
	if q.r.Method == http.MethodDelete {
		return nil
	}
	info := a.Info
	if a.Beside || info.Dir {
		// Of a file that went beside its rival the app gets the rival's id and its own ETag: so it fetches the rival.
		if there, err := q.in.Files.Stat(q.r.Context(), p); err == nil {
			info.Node, info.Digest = there.Node, there.Digest
		}
	}
	q.identify(info)
	if q.r.Method != http.MethodPut && !q.below(uploadsRoot) {
		return nil
	}
	if !q.in.IsAlbum() {
		q.noteApp()
	}
	if q.visit == nil {
		return nil
	}
	return q.visit.Stored(a.Kept)
}

// noteApp has the space say that an app sends files. A box looks once for each person.
func (q *request) noteApp() {
	if !q.onlyLooks() && !syncguard.Desktop(q.r) {
		return
	}
	if _, looked := q.noted.LoadOrStore(q.who.ID, true); looked {
		return
	}
	top, err := q.who.Files.Stat(q.r.Context(), "/")
	if err == nil && top.Props[space.AppProp] == nil {
		_, err = q.who.Files.SetProps(q.r.Context(), "/", map[string][]byte{space.AppProp: []byte("1")}, space.WriteOptions{})
	}
	if err != nil { // with the next file
		q.noted.Delete(q.who.ID)
	}
}

// depth returns whether a PROPFIND wants what is in a folder, too.
func (q *request) depth() (inside bool, _ error) {
	switch q.r.Header.Get("Depth") {
	case "0":
		return false, nil
	case "1", "":
		return true, nil
	}
	return false, &davxml.Refusal{Status: http.StatusForbidden, Condition: "<d:propfind-finite-depth/>"}
}

// propfind reads what a PROPFIND wants.
func (q *request) propfind() (asked davxml.Asked, inside bool, err error) {
	body, err := davxml.Read(q.r)
	if err == nil {
		inside, err = q.depth()
	}
	return davxml.AskedIn(body), inside, err
}
