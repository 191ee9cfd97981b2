package dav

import (
	"errors"
	"io"
	"net/http"
	"net/url"
	"path"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/download"
	"redhen/appliance/media/filetype"
)

// webFilesPath is the URL path below which the web interface shows the folders that WebDAV serves.
const webFilesPath = "/files"

// handleGet handles GET and HEAD, including ranges and conditional requests. A browser that opens a
// folder is redirected to the folder's page in the web interface.
func (rs *requestState) handleGet() error {
	err := rs.sendFile()
	if errors.Is(err, space.ErrIsDirectory) && strings.HasPrefix(rs.r.Header.Get("Accept"), "text/html,application/xhtml+xml") { // the client is a browser
		http.Redirect(rs.w, rs.r, escapePath(path.Join(webFilesPath, rs.webSpaceName, rs.path)), http.StatusSeeOther)
		return nil
	}
	return err
}

// sendFile sends the content of a file.
func (rs *requestState) sendFile() error {
	if rs.fs == nil || rs.path == "/" {
		return &statusError{http.StatusMethodNotAllowed, space.ErrIsDirectory}
	}
	f, err := rs.fs.Open(rs.r.Context(), rs.path)
	if err != nil {
		return err
	}
	defer f.Close()
	info := f.Info()
	header := rs.w.Header()
	header.Set("ETag", info.ETag())
	header.Set("Content-Type", detectContentType(f))
	header.Set("Cache-Control", "private, no-cache")
	header.Set("Last-Modified", info.ModTime.UTC().Format(http.TimeFormat)) // net/http omits the header for 1 January 1970
	// An uploaded HTML page must not run with the privileges of the web interface.
	header.Set("Content-Security-Policy", "sandbox")
	header.Set("X-Content-Type-Options", "nosniff")
	w := &deferredStatusWriter{ResponseWriter: rs.w}
	body := &errorRecordingReader{ReadSeeker: f}
	download.ServeContent(w, rs.r, info.ModTime, body)
	if body.err != nil && !w.statusSent {
		for _, h := range []string{"ETag", "Content-Length", "Content-Range", "Last-Modified", "Accept-Ranges"} {
			header.Del(h)
		}
		return body.err
	}
	w.flushStatus()
	return nil
}

// detectContentType returns the media type of a file based on its name. It inspects the content
// only to find the charset of a text file or the type of a file without a known extension, and only
// if the content is on this box. Fetching it from another house would slow down each of the many
// range requests that clients send for a video.
func detectContentType(f *space.File) string {
	name := f.Info().Name
	if k, known := filetype.FromName(name); (!known || k.Category == filetype.Text) && f.StartsLocally() {
		if sniffed, err := f.Sniff(); err == nil {
			return sniffed.MediaType()
		}
	}
	return space.ContentType(name)
}

// escapePath escapes a path for use in a header or an href.
func escapePath(p string) string { return (&url.URL{Path: p}).EscapedPath() }

// deferredStatusWriter delays the status line until the first bytes of the body are written. If the
// first bytes of a file are unavailable, the handler can therefore still send an error message.
type deferredStatusWriter struct {
	http.ResponseWriter
	status     int
	statusSent bool
}

// WriteHeader records the status without sending it.
func (w *deferredStatusWriter) WriteHeader(status int) { w.status = status }

// Write sends the status, if it has not been sent yet, and then b.
func (w *deferredStatusWriter) Write(b []byte) (int, error) {
	w.flushStatus()
	return w.ResponseWriter.Write(b)
}

func (w *deferredStatusWriter) flushStatus() {
	if !w.statusSent && w.status != 0 {
		w.statusSent = true
		w.ResponseWriter.WriteHeader(w.status)
	}
}

// errorRecordingReader records the error that ended reading, which http.ServeContent discards.
type errorRecordingReader struct {
	io.ReadSeeker
	err error
}

// CopyTo lets [download.Copy] reach the file, and records any error.
func (r *errorRecordingReader) CopyTo(w io.Writer, n int64) (written int64, err error) {
	written, r.err = download.Copy(w, r.ReadSeeker, n)
	return written, r.err
}

// Read implements io.Reader and records any error other than io.EOF.
func (r *errorRecordingReader) Read(b []byte) (int, error) {
	n, err := r.ReadSeeker.Read(b)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}
