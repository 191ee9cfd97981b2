package dav

import (
	"bytes"
	"context"
	"encoding/xml"
	"io"
	"os"
	"time"

	"golang.org/x/net/webdav"

	"redhen/appliance/files/space"
)

// proppatch sets and removes dead properties. golang.org/x/net/webdav reads and writes the XML;
// locks and the If header are judged before.
func (q *request) proppatch() error {
	opt, err := q.write()
	if err != nil {
		return err
	}
	if err := q.guard(target{path: q.path}); err != nil {
		return err
	}
	if _, err := q.fs.Stat(q.r.Context(), q.path); err != nil {
		return err
	}
	body, err := q.document()
	if err != nil {
		return err
	}
	r := q.r.Clone(q.r.Context())
	r.Header.Del("If")
	r.Body = io.NopCloser(bytes.NewReader(withSettable(body)))
	h := webdav.Handler{FileSystem: oneEntry{entry: &entry{q: q, opt: opt}}, LockSystem: noLocks{}}
	h.ServeHTTP(q.w, r)
	return nil
}

// oneEntry is as much of a file system as the library uses for a PROPPATCH.
type oneEntry struct {
	webdav.FileSystem // nil
	entry             *entry
}

// Stat says that the entry is there; the library wants no more of it.
func (oneEntry) Stat(context.Context, string) (os.FileInfo, error) { return nil, nil }

// OpenFile returns the entry.
func (o oneEntry) OpenFile(context.Context, string, int, os.FileMode) (webdav.File, error) {
	return o.entry, nil
}

// An entry is a file or directory whose properties are set.
type entry struct {
	webdav.File // nil: no bytes are behind it
	q           *request
	opt         space.WriteOptions
}

var _ webdav.DeadPropsHolder = (*entry)(nil)

// Close does nothing.
func (e *entry) Close() error { return nil }

// DeadProps is not used: the door answers PROPFIND itself.
func (e *entry) DeadProps() (map[xml.Name]webdav.Property, error) { return nil, os.ErrPermission }

// noLocks satisfies the library, which takes a passing lock around a PROPPATCH.
type noLocks struct{}

var _ webdav.LockSystem = noLocks{}

// Confirm is not used: the If header was judged before.
func (noLocks) Confirm(time.Time, string, string, ...webdav.Condition) (func(), error) {
	return func() {}, nil
}

// Create takes no lock.
func (noLocks) Create(time.Time, webdav.LockDetails) (string, error) { return "none", nil }

// Refresh knows no lock.
func (noLocks) Refresh(time.Time, string, time.Duration) (webdav.LockDetails, error) {
	return webdav.LockDetails{}, webdav.ErrNoSuchLock
}

// Unlock has nothing to do.
func (noLocks) Unlock(time.Time, string) error { return nil }
