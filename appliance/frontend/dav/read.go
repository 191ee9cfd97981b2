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

// webFilesPath is where a box shows the same folders to people.
const webFilesPath = "/files"

// handleGet answers GET and HEAD, with ranges and conditions. Who opens a folder in a browser is led to its page.
func (q *requestState) handleGet() error {
	err := q.sendFile()
	if errors.Is(err, space.ErrIsDirectory) && strings.HasPrefix(q.r.Header.Get("Accept"), "text/html,application/xhtml+xml") { // a browser
		http.Redirect(q.w, q.r, escapePath(path.Join(webFilesPath, q.webSpaceName, q.path)), http.StatusSeeOther)
		return nil
	}
	return err
}

// sendFile answers with a file.
func (q *requestState) sendFile() error {
	if q.fs == nil || q.path == "/" {
		return &statusError{http.StatusMethodNotAllowed, space.ErrIsDirectory}
	}
	f, err := q.fs.Open(q.r.Context(), q.path)
	if err != nil {
		return err
	}
	defer f.Close()
	info := f.Info()
	header := q.w.Header()
	header.Set("ETag", info.ETag())
	header.Set("Content-Type", detectContentType(f))
	header.Set("Cache-Control", "private, no-cache")
	header.Set("Last-Modified", info.ModTime.UTC().Format(http.TimeFormat)) // the library leaves 1 January 1970 out
	// A page that somebody stored must not act with the rights of our own pages.
	header.Set("Content-Security-Policy", "sandbox")
	header.Set("X-Content-Type-Options", "nosniff")
	w := &deferredStatusWriter{ResponseWriter: q.w}
	body := &errorRecordingReader{ReadSeeker: f}
	download.ServeContent(w, q.r, info.ModTime, body)
	if body.err != nil && !w.statusSent {
		for _, h := range []string{"ETag", "Content-Length", "Content-Range", "Last-Modified", "Accept-Ranges"} {
			header.Del(h)
		}
		return body.err
	}
	w.flushStatus()
	return nil
}

// detectContentType goes by the name, and looks at the bytes where that does not do: for the coding
// of a text, and what a file without an ending is; but never at those in another house, for
// programs ask for a part of a film again and again.
func detectContentType(f *space.File) string {
	name := f.Info().Name
	if k, known := filetype.FromName(name); (!known || k.Category == filetype.Text) && f.IsLocal() {
		if sniffed, err := f.Sniff(); err == nil {
			return sniffed.MediaType()
		}
	}
	return space.ContentType(name)
}

// escapePath returns a path as a header or href carries it.
func escapePath(p string) string { return (&url.URL{Path: p}).EscapedPath() }

// A deferredStatusWriter holds the status back until there are bytes, so that a file whose
// first bytes are not in reach can still be answered with a sentence.
type deferredStatusWriter struct {
	http.ResponseWriter
	status     int
	statusSent bool
}

// WriteHeader remembers the status.
func (w *deferredStatusWriter) WriteHeader(status int) { w.status = status }

// Write sends the status, then the bytes.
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

// A errorRecordingReader remembers the error that ended its reading, which http.ServeContent swallows.
type errorRecordingReader struct {
	io.ReadSeeker
	err error
}

// Read reads and remembers.
func (f *errorRecordingReader) Read(b []byte) (int, error) {
	n, err := f.ReadSeeker.Read(b)
	if err != nil && err != io.EOF {
		f.err = err
	}
	return n, err
}
