package device

import (
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"

	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/provision/sleep"
)

const (
	filesPrefix       = "/remote.php/dav/files/"
	uploadsPrefix     = "/remote.php/dav/uploads/"
	legacyFilesPrefix = "/remote.php/webdav/"
	webDAVPrefix      = "/dav/"
	// maxPathBytes limits the path in a Problem. A request may name a path that no space accepts.
	maxPathBytes = 1024
)

// attempt is a request that is part of an upload.
type attempt struct {
	file Problem // without Kind and At
	// isLastStep is true if the upload is complete once this request has succeeded.
	isLastStep bool
	// spaceName is the first element of the path at /dav/, and empty at the Nextcloud paths.
	spaceName string
}

// parseAttempt returns the upload that r is part of, or nil. For a phone app, that includes all
// kinds of files and the creation of folders, because the app gives up a photo whose folder fails.
func parseAttempt(r *http.Request) *attempt {
	a := &attempt{isLastStep: true}
	target := path.Clean("/" + r.URL.Path)
	isChunked := strings.HasPrefix(target, uploadsPrefix)
	switch {
	case isChunked && (r.Method == "MKCOL" || r.Method == http.MethodPut || r.Method == "MOVE"):
		destination, err := url.Parse(r.Header.Get("Destination"))
		if err != nil {
			return nil
		}
		target = path.Clean("/" + destination.Path)
		a.isLastStep = r.Method == "MOVE"
		a.file.Size, _ = strconv.ParseInt(r.Header.Get("OC-Total-Length"), 10, 64)
	case r.Method == http.MethodPut:
		a.file.Size = max(r.ContentLength, 0)
	case r.Method == "MKCOL":
		a.file.IsDir = true
	default:
		return nil
	}
	a.file.Path, a.spaceName = splitUploadPath(target)
	if a.file.Path == "" || !IsPhoneApp(r.UserAgent()) && (a.file.IsDir || !isPhoto(path.Base(target))) {
		return nil
	}
	seconds, _, _ := strings.Cut(r.Header.Get("X-OC-Mtime"), ".")
	a.file.ModTime, _ = strconv.ParseInt(seconds, 10, 64)
	return a
}

// splitUploadPath returns the path of a file without the prefix of its frontend, or "" if urlPath
// names no file.
func splitUploadPath(urlPath string) (p, spaceName string) {
	var rest string
	switch {
	case strings.HasPrefix(urlPath, legacyFilesPrefix):
		rest = urlPath[len(legacyFilesPrefix):]
	case strings.HasPrefix(urlPath, filesPrefix):
		_, rest, _ = strings.Cut(urlPath[len(filesPrefix):], "/")
	case strings.HasPrefix(urlPath, webDAVPrefix):
		spaceName, rest, _ = strings.Cut(urlPath[len(webDAVPrefix):], "/")
	}
	if rest == "" {
		return "", ""
	}
	return printable("/" + rest), printable(spaceName)
}

// printable returns s as valid UTF-8 of a limited length, which JSON and CBOR preserve.
func printable(s string) string {
	return strings.ToValidUTF8(s[:min(len(s), maxPathBytes)], "?")
}

func isPhoto(name string) bool {
	return !strings.HasPrefix(name, ".") && photometa.IsPhotoOrVideo(name)
}

// beginAttempt notes that a device is sending a file, so that the upload counts as unfinished until
// it has succeeded.
func (t *Tracker) beginAttempt(id ident.AccountID, device string, a *attempt) {
	if a.spaceName != "" {
		acc, _ := t.account(id) // on error, the path merely has one more element
		if a.spaceName != acc.LoginName {
			a.file.Path = "/" + a.spaceName + a.file.Path
		}
		a.spaceName = ""
	}
	if a.file.IsDir {
		return
	}
	p := a.file
	p.Kind = Unfinished
	p.At = t.problemTime(id, device)
	t.ledger.update(id, device, func(d *deviceLedger) {
		old, isKnown := d.Problems[p.Path]
		if !isKnown || old.Kind == Unfinished && isSameSize(old.Size, p.Size) {
			d.addProblem(p)
		}
	})
	sleep.Wake(t.wake)
}

// isSameSize reports whether two declared sizes, which are zero if unknown, can be of one file.
func isSameSize(a, b int64) bool { return a == b || a == 0 || b == 0 }

// problemTime returns the time for a new problem of a device. That is later than the user's last
// review, even if this box's clock is slow.
func (t *Tracker) problemTime(id ident.AccountID, device string) int64 {
	return max(t.cfg.Now().UnixMilli(), t.Settings(id, device).ReviewedAt+1)
}

// finishAttempt records the status of the response to an attempt, before the device receives it.
func (t *Tracker) finishAttempt(id ident.AccountID, device string, a *attempt, status int) {
	folderExists := a.file.IsDir && status == http.StatusMethodNotAllowed
	switch {
	case status >= http.StatusBadRequest && !folderExists:
		t.recordRefusal(id, device, a.file, status)
	case a.isLastStep:
		t.clearProblem(id, device, a.file)
	}
}

func (t *Tracker) recordRefusal(id ident.AccountID, device string, p Problem, status int) {
	switch status {
	case http.StatusInsufficientStorage:
		p.Kind = NoSpace
	case http.StatusServiceUnavailable:
		p.Kind = Unfinished
	default:
		p.Kind = Refused
	}
	p.At = t.problemTime(id, device)
	var mustSave bool
	t.ledger.update(id, device, func(d *deviceLedger) {
		if old := d.Problems[p.Path]; !isSameSize(old.Size, p.Size) {
			d.keepUnderOtherKey(old)
		}
		d.addProblem(p)
		mustSave = !d.IsSavedLate
	})
	t.ledgerChanged(mustSave)
}

// keepUnderOtherKey keeps a problem whose path a different file has taken.
func (d *deviceLedger) keepUnderOtherKey(p Problem) {
	if len(d.Problems) >= maxProblems {
		d.ForgottenAt = max(d.ForgottenAt, p.At)
		return
	}
	d.Problems[strconv.FormatInt(p.Size, 10)+p.Path] = p
}

// clearProblem ends the problem of a file that has been stored. A file of another size is a
// different photo with the same name, and clears nothing.
func (t *Tracker) clearProblem(id ident.AccountID, device string, file Problem) {
	t.ledger.update(id, device, func(d *deviceLedger) {
		if isSameSize(d.Problems[file.Path].Size, file.Size) {
			delete(d.Problems, file.Path)
		}
	})
	t.ledgerChanged(false)
}

// ledgerChanged has the ledger saved soon or, if mustSave is true, before it returns.
func (t *Tracker) ledgerChanged(mustSave bool) {
	if mustSave {
		t.saveLedger(false)
	}
	sleep.Wake(t.wake)
}

// saveLedger saves the ledger, and reports whether it had changes.
func (t *Tracker) saveLedger(isFinal bool) bool {
	hadChanges, err := t.ledger.save(isFinal)
	if err != nil {
		t.cfg.Logger.Debug("cannot save the failed uploads yet", "err", err)
	}
	return hadChanges
}

// statusObserver is a ResponseWriter that reports the final status before it sends it.
type statusObserver struct {
	http.ResponseWriter
	observe func(status int) // nil once it has been called
}

// WriteHeader implements [http.ResponseWriter].
func (w *statusObserver) WriteHeader(status int) {
	if w.observe != nil && status >= http.StatusOK {
		w.observe(status)
		w.observe = nil
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap returns the underlying writer for [http.ResponseController].
func (w *statusObserver) Unwrap() http.ResponseWriter { return w.ResponseWriter }
