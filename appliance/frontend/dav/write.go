package dav

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/files/space"
)

// handlePut handles PUT. It streams the body into the store as it arrives.
func (rs *requestState) handlePut() error {
	if strings.HasSuffix(rs.r.URL.Path, "/") {
		return &statusError{http.StatusMethodNotAllowed, space.ErrIsDirectory}
	}
	if rs.r.Header.Get("Content-Range") != "" || rs.r.Header.Get("OC-Chunked") != "" { // RFC 9110 §14.5: never store a part as the whole file
		return &statusError{http.StatusBadRequest, errBadRequest}
	}
	expected, _ := strconv.ParseInt(rs.r.Header.Get("X-Expected-Entity-Length"), 10, 64) // the only length that the macOS Finder sends
	return rs.storeFile(func(opt space.PutOptions) (space.WriteResult, error) {
		if guard := rs.guardOf(rs.location); guard == nil || !guard.MayBeItem(rs.path) {
			return rs.fs.Put(rs.r.Context(), rs.path, space.WithSizeHint(rs.r.Body, expected), opt)
		}
		c, err := rs.fs.Stage(rs.r.Context(), space.WithSizeHint(rs.r.Body, max(expected, opt.Size)))
		if err != nil {
			return space.WriteResult{}, err
		}
		return rs.putStaged(c, opt)
	})
}

// storeFile checks the preconditions, calls put with the options from the request headers, and
// sends the response.
func (rs *requestState) storeFile(put func(space.PutOptions) (space.WriteResult, error)) error {
	opt, err := rs.parsePutOptions()
	if err != nil {
		return err
	}
	_, err = rs.fs.Stat(rs.r.Context(), rs.path)
	if err := rs.checkPreconditions(writeTarget{path: rs.path, addsOrRemovesEntry: errors.Is(err, space.ErrNotFound)}); err != nil {
		return err
	}
	if err := rs.checkNotProtected(rs.location); err != nil {
		return err
	}
	observer := rs.handler.cfg.Uploads
	if observer != nil {
		observer.BeforeUpload(rs.r.Context(), rs.fs, rs.path, &opt)
	}
	a, err := put(opt)
	if err == nil && observer != nil {
		err = observer.AfterUpload(rs.r.Context(), rs.fs, &a)
	}
	if err != nil {
		return err
	}
	if !opt.ModTime.IsZero() {
		rs.w.Header().Set("X-OC-Mtime", "accepted")
	}
	return rs.respondToWrite(rs.path, a, a.WasCreated)
}

// parsePutOptions parses the headers of a PUT.
func (rs *requestState) parsePutOptions() (opt space.PutOptions, err error) {
	header := rs.r.Header
	if opt.WriteOptions, err = rs.parseWriteOptions(); err != nil {
		return opt, err
	}
	if opt.ModTime, err = parseOwnCloudMtime(header.Get("X-OC-Mtime")); err != nil {
		return opt, err
	}
	if created, ok := ParseDate(header.Get("X-OC-Ctime")); ok {
		opt.CreationTime = created
	}
	opt.RejectNameCollision = true // fail rather than rename, so that a stored file is always found at the requested URL
	opt.Size = rs.r.ContentLength
	opt.IfMatch = splitETags(header.Values("If-Match"))
	opt.IfNoneMatch = splitETags(header.Values("If-None-Match"))
	return opt, nil
}

// parseOwnCloudMtime parses the X-OC-Mtime header, which ownCloud clients and rclone send. A time
// that cannot be stored is ignored, because storing the file matters more.
func parseOwnCloudMtime(s string) (time.Time, error) {
	if s == "" {
		return time.Time{}, nil
	}
	t, ok := parseUnixSeconds(strings.TrimSpace(s))
	if !ok {
		return time.Time{}, &statusError{http.StatusBadRequest, errBadRequest}
	}
	if !space.IsValidFileTime(t) {
		return time.Time{}, nil
	}
	return t, nil
}

// splitETags splits header values that are lists of entity tags. Each tag keeps its quotes.
func splitETags(values []string) []string {
	var all []string
	for _, v := range values {
		for t := range strings.SplitSeq(v, ",") { // our own ETags contain no commas
			if t = strings.TrimSpace(t); t != "" {
				all = append(all, t)
			}
		}
	}
	return all
}

func (rs *requestState) handleMkcol() error {
	if rs.r.ContentLength != 0 { // MKCOL defines no request body, so reject any body (RFC 4918 §9.3)
		return &statusError{http.StatusUnsupportedMediaType, errBadRequest}
	}
	opt, err := rs.parseWriteOptions()
	if err != nil {
		return err
	}
	if err := rs.checkPreconditions(writeTarget{path: rs.path, addsOrRemovesEntry: true}); err != nil {
		return err
	}
	a, err := rs.fs.Mkdir(rs.r.Context(), rs.path, opt)
	if errors.Is(err, space.ErrExists) {
		return &statusError{http.StatusMethodNotAllowed, err}
	}
	if err != nil {
		return err
	}
	return rs.respondToWrite(rs.path, a, true)
}

func (rs *requestState) handleDelete() error {
	opt, err := rs.parseWriteOptions()
	if err != nil {
		return err
	}
	opt.IfMatch = splitETags(rs.r.Header.Values("If-Match"))
	if err := rs.checkPreconditions(writeTarget{path: rs.path, recursive: true, addsOrRemovesEntry: true}); err != nil {
		return err
	}
	if err := rs.checkGuardedDeletion(); err != nil {
		return err
	}
	a, err := rs.fs.Remove(rs.r.Context(), rs.path, opt)
	if err != nil {
		return err
	}
	a.Info = space.Info{}
	return rs.respondToWrite(rs.path, a, false)
}

// parseDestination parses the destination of a COPY or MOVE, and whether an existing resource there
// may be replaced.
func (rs *requestState) parseDestination() (to location, overwrite bool, err error) {
	u, err := url.Parse(rs.r.Header.Get("Destination"))
	if err != nil || u.Path == "" {
		return to, false, &statusError{http.StatusBadRequest, errBadRequest}
	}
	if rs.isOtherServer(u) {
		return to, false, &statusError{http.StatusBadGateway, errBadRequest}
	}
	switch to, err = rs.resolvePath(u.Path); {
	case errors.Is(err, space.ErrNotFound), err == nil && to.fs == nil:
		return to, false, &statusError{http.StatusBadGateway, errBadRequest}
	case err != nil:
		return to, false, err
	case to.path == "/", rs.inSameSpace(to) && to.path == rs.path:
		return to, false, &statusError{http.StatusForbidden, space.ErrExists}
	}
	return to, rs.r.Header.Get("Overwrite") != "F", nil
}

// checkSourceAndDest checks the If header and the locks for a COPY or MOVE. sources are the source
// paths that the request changes. The destination to counts as changed together with everything
// below it, and must not be protected by a [FileGuard].
func (rs *requestState) checkSourceAndDest(to location, sources ...writeTarget) error {
	if err := rs.checkGuardedDestination(to); err != nil {
		return err
	}
	dest := writeTarget{path: to.path, recursive: true, addsOrRemovesEntry: true}
	if rs.inSameSpace(to) {
		return rs.checkPreconditions(append(sources, dest)...)
	}
	if err := rs.checkPreconditions(sources...); err != nil {
		return err
	}
	return rs.checkLocksInOtherSpace(to.fs, dest)
}

// isOtherServer reports whether a URL refers to another server. It always returns false for a
// request that another frontend delegated through a [Mount], because proxies rewrite host names.
func (rs *requestState) isOtherServer(u *url.URL) bool {
	return rs.mount == nil && u.Host != "" && !isSameHost(u.Host, rs.r.Host)
}

// isSameHost reports whether two hosts are equal, ignoring case and the default ports, which some
// clients add.
func isSameHost(a, b string) bool {
	trimDefaultPort := func(host string) string { return strings.TrimSuffix(strings.TrimSuffix(host, ":80"), ":443") }
	return strings.EqualFold(trimDefaultPort(a), trimDefaultPort(b))
}

func (rs *requestState) handleCopy() error {
	to, overwrite, err := rs.parseDestination()
	if err != nil {
		return err
	}
	depth := rs.r.Header.Get("Depth")
	if depth != "" && depth != "0" && depth != "infinity" {
		return &statusError{http.StatusBadRequest, errBadRequest}
	}
	opt, err := rs.parseWriteOptions()
	if err != nil {
		return err
	}
	if err := rs.checkSourceAndDest(to); err != nil {
		return err
	}
	var a space.WriteResult
	if opt := (space.CopyOptions{WriteOptions: opt, Overwrite: overwrite, Shallow: depth == "0"}); rs.inSameSpace(to) {
		a, err = rs.fs.Copy(rs.r.Context(), rs.path, to.path, opt)
	} else {
		a, err = to.fs.CopyFrom(rs.r.Context(), rs.fs, rs.path, to.path, opt)
	}
	return rs.respondToCopyOrMove(to.path, a, err)
}

func (rs *requestState) handleMove() error {
	to, overwrite, err := rs.parseDestination()
	if err != nil {
		return err
	}
	if d := rs.r.Header.Get("Depth"); d != "" && d != "infinity" {
		return &statusError{http.StatusBadRequest, errBadRequest}
	}
	opt, err := rs.parseWriteOptions()
	if err != nil {
		return err
	}
	if err := rs.checkNotProtected(rs.location); err != nil {
		return err
	}
	if err := rs.checkSourceAndDest(to, writeTarget{path: rs.path, recursive: true, addsOrRemovesEntry: true}); err != nil {
		return err
	}
	var a space.WriteResult
	if opt := (space.MoveOptions{WriteOptions: opt, Overwrite: overwrite}); rs.inSameSpace(to) {
		a, err = rs.fs.Move(rs.r.Context(), rs.path, to.path, opt)
	} else {
		a, err = to.fs.MoveFrom(rs.r.Context(), rs.fs, rs.path, to.path, opt)
	}
	return rs.respondToCopyOrMove(to.path, a, err)
}

// respondToCopyOrMove sends the response to a COPY or MOVE. These methods have their own statuses
// for some errors (RFC 4918 §9.8.5, §9.9.4).
func (rs *requestState) respondToCopyOrMove(to string, a space.WriteResult, err error) error {
	switch {
	case errors.Is(err, space.ErrExists):
		return &statusError{http.StatusPreconditionFailed, err}
	case errors.Is(err, space.ErrDirectoryIntoItself):
		return &statusError{http.StatusForbidden, err}
	case err != nil:
		return err
	}
	return rs.respondToWrite(to, a, a.WasCreated)
}
