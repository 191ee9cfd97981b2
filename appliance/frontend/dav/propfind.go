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

// handlePropfind lists properties. What the answer needs is read before it begins, so
// that a trouble is an answer of its own and not a document cut in two.
func (q *requestState) handlePropfind() error {
	depth := q.r.Header.Get("Depth")
	if !slices.Contains([]string{"0", "1", "", "infinity"}, depth) {
		return &statusError{http.StatusBadRequest, errBadRequest}
	}
	l := &propfindListing{req: q, withChildren: depth != "0", recursive: depth != "0" && depth != "1"}
	if err := l.load(); err != nil {
		return err
	}
	body, err := q.readXMLBody()
	if err != nil {
		return err
	}
	requested, ok := parsePropRequest(body)
	if !ok {
		return &statusError{http.StatusBadRequest, errBadRequest}
	}
	l.writeMultistatus(requested)
	return nil
}

// readXMLBody returns the XML of a request.
func (q *requestState) readXMLBody() ([]byte, error) {
	body, err := budget.ReadText(q.r.Context(), q.r.Body, q.r.ContentLength, maxXMLBodyBytes)
	if errors.Is(err, budget.ErrExhausted) {
		return nil, err
	}
	if err != nil || !isValidXML(body) {
		return nil, &statusError{http.StatusBadRequest, errBadRequest}
	}
	return body, nil
}

// isValidXML reports whether b is XML, or nothing, whose prefixes all name something
// (Namespaces in XML 1.0 §2.2, which the decoder does not check).
func isValidXML(b []byte) bool {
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
type propfindListing struct {
	req                     *requestState
	withChildren, recursive bool // it has what is in the folder; all below it

	rows       []listingRow
	entryCount int // entries below the first that were read
	locks      []space.Lock
	usage      space.Usage
}

// A row is a file or folder of a listing.
type listingRow struct {
	href string // escaped; that of a folder ends with a slash
	*space.Info
}

// addRow adds an entry at an escaped path.
func (l *propfindListing) addRow(href string, info *space.Info) listingRow {
	if info.IsDir && href != "/" {
		href += "/"
	}
	l.rows = append(l.rows, listingRow{href, info})
	return listingRow{href, info}
}

// addRequested adds what was asked for, spelled as it was asked for: a Mac looks for its own form of the letters.
func (l *propfindListing) addRequested(info *space.Info) listingRow {
	return l.addRow(escapePath(path.Clean(l.req.r.URL.Path)), info)
}

// addChild adds an entry of a folder.
func (l *propfindListing) addChild(dir listingRow, info *space.Info) listingRow {
	return l.addRow(dir.href+escapePath("/" + info.Name)[1:], info)
}

// load reads all that the answer tells.
func (l *propfindListing) load() error {
	q := l.req
	if q.fs == nil {
		return l.loadSpaces()
	}
	info, err := q.fs.Stat(q.r.Context(), q.path)
	if err != nil {
		return err
	}
	if info.Path == "/" {
		info.Name = q.spaceFolder
	}
	if root := l.addRequested(&info); l.withChildren && info.IsDir {
		if err := l.loadChildren(root); err != nil {
			return err
		}
	}
	return l.loadUsageAndLocks()
}

// loadChildren reads what is in a folder; all below it when deep, but no more than the door lists at once.
func (l *propfindListing) loadChildren(dir listingRow) error {
	infos, err := l.req.fs.List(l.req.r.Context(), dir.Path)
	if err != nil {
		return err
	}
	if l.entryCount += len(infos); l.recursive && l.entryCount >= l.req.handler.cfg.MaxTreeEntries {
		return &statusError{http.StatusForbidden, errTreeTooLarge}
	}
	l.rows = slices.Grow(l.rows, len(infos))
	for i := range infos {
		if r := l.addChild(dir, &infos[i]); l.recursive && r.IsDir {
			if err := l.loadChildren(r); err != nil {
				return err
			}
		}
	}
	return nil
}

// loadUsageAndLocks reads what properties tell beyond the entries themselves: together, for a box
// without a copy asks another house for each.
func (l *propfindListing) loadUsageAndLocks() (err error) {
	var wg sync.WaitGroup
	wg.Go(func() { l.usage = usageOrUnknown(l.req.r.Context(), l.req.fs) })
	l.locks, err = l.req.fs.Locks(l.req.r.Context())
	wg.Wait()
	return err
}

// loadSpaces reads the folder that has the spaces of the account, which is as old
// as the newest and as large as all; at the top of the server stands that folder alone.
func (l *propfindListing) loadSpaces() error {
	q, root := l.req, l.addRequested(&space.Info{IsDir: true})
	folders, err := l.loadOwnSpaces(root.Info)
	switch {
	case err != nil || !l.withChildren:
		return err
	case l.recursive: // what is in the spaces is asked for one by one
		return &statusError{http.StatusForbidden, errTreeTooLarge}
	case q.isServerRoot():
		l.addChild(root, &space.Info{Name: strings.TrimPrefix(q.handler.cfg.Prefix, "/"), IsDir: true, ModTime: root.ModTime})
		return nil
	}
	all, err := q.listSharedFolders() // none is asked anything: it may be out of reach
	for _, a := range all {
		folders = append(folders, space.Info{Name: a.folderName, IsDir: true, ModTime: a.created})
	}
	for i := range folders {
		l.addChild(root, &folders[i])
	}
	return err
}

// loadOwnSpaces returns the account's own spaces as folders, and counts them into the one that has them.
func (l *propfindListing) loadOwnSpaces(root *space.Info) (folders []space.Info, err error) {
	q := l.req
	names, err := q.handler.cfg.Spaces.SpaceNames(q.r.Context(), q.account)
	if err != nil {
		return nil, err
	}
	for _, n := range names {
		fs, err := q.handler.cfg.Spaces.Space(q.r.Context(), q.account, n)
		if err != nil {
			return nil, err
		}
		if u := usageOrUnknown(q.r.Context(), fs); u.Known {
			l.usage = space.Usage{Used: l.usage.Used + u.Used, Available: u.Available, Known: true}
		}
		if fs.RootTime().After(root.ModTime) {
			root.ModTime = fs.RootTime()
		}
		folders = append(folders, space.Info{Name: n, IsDir: true, ModTime: fs.RootTime()})
	}
	return folders, nil
}

// usageOrUnknown returns the room of a space; where it cannot be counted, the files are still told.
func usageOrUnknown(ctx context.Context, fs *space.FS) space.Usage {
	u, err := fs.Usage(ctx)
	if err != nil {
		return space.Usage{}
	}
	return u
}
