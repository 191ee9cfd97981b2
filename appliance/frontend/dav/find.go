package dav

import (
	"errors"

	"redhen/appliance/files/budget"

	"bytes"
	"context"
	"encoding/xml"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"

	"redhen/appliance/files/space"
)

// propfind lists properties. What the answer needs is read before it begins, so
// that a trouble is an answer of its own and not a document cut in two.
func (q *request) propfind() error {
	depth := q.r.Header.Get("Depth")
	if !slices.Contains([]string{"0", "1", "", "infinity"}, depth) {
		return &refusal{http.StatusBadRequest, errBadRequest}
	}
	l := &listing{q: q, inside: depth != "0", deep: depth != "0" && depth != "1"}
	if err := l.load(); err != nil {
		return err
	}
	body, err := q.document()
	if err != nil {
		return err
	}
	asked, ok := questionIn(body)
	if !ok {
		return &refusal{http.StatusBadRequest, errBadRequest}
	}
	l.answer(asked)
	return nil
}

// document returns the XML of a request.
func (q *request) document() ([]byte, error) {
	body, err := budget.ReadText(q.r.Context(), q.r.Body, q.r.ContentLength, maxBody)
	if errors.Is(err, budget.ErrSpent) {
		return nil, err
	}
	if err != nil || !validXML(body) {
		return nil, &refusal{http.StatusBadRequest, errBadRequest}
	}
	return body, nil
}

// validXML reports whether b is XML, or nothing, whose prefixes all name something
// (Namespaces in XML 1.0 §2.2, which the decoder does not check).
func validXML(b []byte) bool {
	d := xml.NewDecoder(bytes.NewReader(b))
	for {
		t, err := d.Token()
		if err != nil {
			return err == io.EOF
		}
		start, _ := t.(xml.StartElement)
		for _, a := range start.Attr {
			if a.Name.Space == "xmlns" && a.Value == "" {
				return false
			}
		}
	}
}

// A listing is what one PROPFIND sees.
type listing struct {
	q            *request
	inside, deep bool // it has what is in the folder; all below it

	rows  []row
	seen  int // entries below the first that were read
	locks []space.Lock
	usage space.Usage
}

// A row is a file or folder of a listing.
type row struct {
	href string // escaped; that of a folder ends with a slash
	*space.Info
}

// add adds an entry at an escaped path.
func (l *listing) add(href string, info *space.Info) row {
	if info.Dir && href != "/" {
		href += "/"
	}
	l.rows = append(l.rows, row{href, info})
	return row{href, info}
}

// addFirst adds what was asked for, spelled as it was asked for: a Mac looks for its own form of the letters.
func (l *listing) addFirst(info *space.Info) row {
	return l.add(escapePath(path.Clean(l.q.r.URL.Path)), info)
}

// addIn adds an entry of a folder.
func (l *listing) addIn(dir row, info *space.Info) row {
	return l.add(dir.href+escapePath("/" + info.Name)[1:], info)
}

// load reads all that the answer tells.
func (l *listing) load() error {
	q := l.q
	if q.fs == nil {
		return l.loadSpaces()
	}
	info, err := q.fs.Stat(q.r.Context(), q.path)
	if err != nil {
		return err
	}
	if info.Path == "/" {
		info.Name = q.space
	}
	if top := l.addFirst(&info); l.inside && info.Dir {
		if err := l.loadBelow(top); err != nil {
			return err
		}
	}
	return l.loadAbout()
}

// loadBelow reads what is in a folder; all below it when deep, but no more than the door lists at once.
func (l *listing) loadBelow(dir row) error {
	infos, err := l.q.fs.List(l.q.r.Context(), dir.Path)
	if err != nil {
		return err
	}
	if l.seen += len(infos); l.deep && l.seen >= l.q.h.cfg.MaxTree {
		return &refusal{http.StatusForbidden, errFiniteDepth}
	}
	l.rows = slices.Grow(l.rows, len(infos))
	for i := range infos {
		if r := l.addIn(dir, &infos[i]); l.deep && r.Dir {
			if err := l.loadBelow(r); err != nil {
				return err
			}
		}
	}
	return nil
}

// loadAbout reads what properties tell beyond the entries themselves: together, for a box
// without a copy asks another house for each.
func (l *listing) loadAbout() (err error) {
	var both sync.WaitGroup
	both.Go(func() { l.usage = usageOf(l.q.r.Context(), l.q.fs) })
	l.locks, err = l.q.fs.Locks(l.q.r.Context())
	both.Wait()
	return err
}

// loadSpaces reads the folder that has the spaces of the account, which is as old
// as the newest and as large as all; at the top of the server stands that folder alone.
func (l *listing) loadSpaces() error {
	q, top := l.q, l.addFirst(&space.Info{Dir: true})
	folders, err := l.ownSpaces(top.Info)
	switch {
	case err != nil || !l.inside:
		return err
	case l.deep: // what is in the spaces is asked for one by one
		return &refusal{http.StatusForbidden, errFiniteDepth}
	case q.atTop():
		l.addIn(top, &space.Info{Name: strings.TrimPrefix(q.h.cfg.Prefix, "/"), Dir: true, ModTime: top.ModTime})
		return nil
	}
	all, err := q.shared() // none is asked anything: it may be out of reach
	for _, a := range all {
		folders = append(folders, space.Info{Name: a.folder, Dir: true, ModTime: a.created})
	}
	for i := range folders {
		l.addIn(top, &folders[i])
	}
	return err
}

// ownSpaces returns the account's own spaces as folders, and counts them into the one that has them.
func (l *listing) ownSpaces(top *space.Info) (folders []space.Info, err error) {
	q := l.q
	names, err := q.h.cfg.Spaces.Names(q.r.Context(), q.account)
	if err != nil {
		return nil, err
	}
	for _, n := range names {
		fs, err := q.h.cfg.Spaces.Space(q.r.Context(), q.account, n)
		if err != nil {
			return nil, err
		}
		if u := usageOf(q.r.Context(), fs); u.Known {
			l.usage = space.Usage{Used: l.usage.Used + u.Used, Available: u.Available, Known: true}
		}
		if fs.Began().After(top.ModTime) {
			top.ModTime = fs.Began()
		}
		folders = append(folders, space.Info{Name: n, Dir: true, ModTime: fs.Began()})
	}
	return folders, nil
}

// usageOf returns the room of a space; where it cannot be counted, the files are still told.
func usageOf(ctx context.Context, fs *space.FS) space.Usage {
	u, err := fs.Usage(ctx)
	if err != nil {
		return space.Usage{}
	}
	return u
}
