// Package collectionfile serves a calendar or an address book as a single file over HTTP.
package collectionfile

import (
	"cmp"
	"mime"
	"net/http"
	"strings"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/calendars/organizer"
)

// Serve answers a GET or HEAD request with the export of a collection, or with 304 if the client
// has the current version. If it returns an error, it has written nothing. After a later failure it
// aborts the response, so that the client does not mistake a part of the file for all of it.
func Serve(w http.ResponseWriter, r *http.Request, o *organizer.Organizer, c organizer.Collection) error {
	export, err := o.NewExport(r.Context(), c)
	if err != nil {
		return err
	}
	out := &response{w: w, collection: c, etag: export.ETag}
	if known := strings.Join(r.Header.Values("If-None-Match"), ","); known == "*" || strings.Contains(known, export.ETag) {
		out.start(http.StatusNotModified)
		return nil
	}
	if r.Method != http.MethodHead {
		err = export.Stream(r.Context(), out)
	}
	if err == nil {
		out.start(http.StatusOK)
	} else if out.hasStarted {
		panic(http.ErrAbortHandler)
	}
	return err
}

// response delays the headers until the first write, so that an error page can still replace them.
type response struct {
	w          http.ResponseWriter
	collection organizer.Collection
	etag       string
	hasStarted bool
}

// Write implements io.Writer.
func (r *response) Write(b []byte) (int, error) {
	r.start(http.StatusOK)
	return r.w.Write(b)
}

func (r *response) start(status int) {
	if r.hasStarted {
		return
	}
	r.hasStarted = true
	contentType := "text/calendar; charset=utf-8"
	if r.collection.Kind == organizer.KindAddressBook {
		contentType = "text/vcard; charset=utf-8"
	}
	h := r.w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": fileName(r.collection)}))
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "private, no-cache")
	h.Set("ETag", r.etag)
	r.w.WriteHeader(status)
}

// fileName derives a file name from the title, without the characters that file systems forbid.
func fileName(c organizer.Collection) string {
	parts := strings.FieldsFunc(sharedspace.TruncateTitle(c.Title), func(r rune) bool { return strings.ContainsRune(`/\:*?"<>|`, r) })
	return cmp.Or(strings.Trim(strings.Join(parts, "-"), ". "), string(c.Kind)) + c.Kind.FileExtension()
}
