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

// handleProppatch sets and removes dead properties. golang.org/x/net/webdav reads and writes the XML;
// locks and the If header are judged before.
func (q *requestState) handleProppatch() error {
	opt, err := q.parseWriteOptions()
	if err != nil {
		return err
	}
	if err := q.checkPreconditions(writeTarget{path: q.path}); err != nil {
		return err
	}
	if _, err := q.fs.Stat(q.r.Context(), q.path); err != nil {
		return err
	}
	body, err := q.readXMLBody()
	if err != nil {
		return err
	}
	r := q.r.Clone(q.r.Context())
	r.Header.Del("If")
	r.Body = io.NopCloser(bytes.NewReader(renameProtectedTimeProps(body)))
	h := webdav.Handler{FileSystem: singleEntryFS{file: &proppatchFile{req: q, opt: opt}}, LockSystem: noopLockSystem{}}
	h.ServeHTTP(q.w, r)
	return nil
}

// singleEntryFS is as much of a file system as the library uses for a PROPPATCH.
type singleEntryFS struct {
	webdav.FileSystem // nil
	file              *proppatchFile
}

// Stat says that the entry is there; the library wants no more of it.
func (singleEntryFS) Stat(context.Context, string) (os.FileInfo, error) { return nil, nil }

// OpenFile returns the entry.
func (o singleEntryFS) OpenFile(context.Context, string, int, os.FileMode) (webdav.File, error) {
	return o.file, nil
}

// An entry is a file or directory whose properties are set.
type proppatchFile struct {
	webdav.File // nil: no bytes are behind it
	req         *requestState
	opt         space.WriteOptions
}

var _ webdav.DeadPropsHolder = (*proppatchFile)(nil)

// Close does nothing.
func (e *proppatchFile) Close() error { return nil }

// DeadProps is not used: the door answers PROPFIND itself.
func (e *proppatchFile) DeadProps() (map[xml.Name]webdav.Property, error) {
	return nil, os.ErrPermission
}

// noopLockSystem satisfies the library, which takes a passing lock around a PROPPATCH.
type noopLockSystem struct{}

var _ webdav.LockSystem = noopLockSystem{}

// Confirm is not used: the If header was judged before.
func (noopLockSystem) Confirm(time.Time, string, string, ...webdav.Condition) (func(), error) {
	return func() {}, nil
}

// Create takes no lock.
func (noopLockSystem) Create(time.Time, webdav.LockDetails) (string, error) { return "none", nil }

// Refresh knows no lock.
func (noopLockSystem) Refresh(time.Time, string, time.Duration) (webdav.LockDetails, error) {
	return webdav.LockDetails{}, webdav.ErrNoSuchLock
}

// Unlock has nothing to do.
func (noopLockSystem) Unlock(time.Time, string) error { return nil }
