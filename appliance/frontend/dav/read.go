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

// pages is where a box shows the same folders to people.
const pages = "/files"

// get answers GET and HEAD, with ranges and conditions. Who opens a folder in a browser is led to its page.
func (q *request) get() error {
	err := q.send()
	if errors.Is(err, space.ErrIsDirectory) && strings.HasPrefix(q.r.Header.Get("Accept"), "text/html,application/xhtml+xml") { // a browser
		http.Redirect(q.w, q.r, escapePath(path.Join(pages, q.page, q.path)), http.StatusSeeOther)
		return nil
	}
	return err
}

// send answers with a file.
func (q *request) send() error {
	if q.fs == nil || q.path == "/" {
		return &refusal{http.StatusMethodNotAllowed, space.ErrIsDirectory}
	}
	f, err := q.fs.Open(q.r.Context(), q.path)
	if err != nil {
		return err
	}
	defer f.Close()
	info := f.Info()
	head := q.w.Header()
	head.Set("ETag", info.ETag())
	head.Set("Content-Type", contentType(f))
	head.Set("Cache-Control", "private, no-cache")
	head.Set("Last-Modified", info.ModTime.UTC().Format(http.TimeFormat)) // the library leaves 1 January 1970 out
	// A page that somebody stored must not act with the rights of our own pages.
	head.Set("Content-Security-Policy", "sandbox")
	head.Set("X-Content-Type-Options", "nosniff")
	w := &lateWriter{ResponseWriter: q.w}
	body := &watchedFile{ReadSeeker: f}
	download.Content(w, q.r, info.ModTime, body)
	if body.err != nil && !w.sent {
		for _, h := range []string{"ETag", "Content-Length", "Content-Range", "Last-Modified", "Accept-Ranges"} {
			head.Del(h)
		}
		return body.err
	}
	w.send()
	return nil
}

// contentType goes by the name, and looks at the bytes where that does not do: for the coding
// of a text, and what a file without an ending is; but never at those in another house, for
// programs ask for a part of a film again and again.
func contentType(f *space.File) string {
	name := f.Info().Name
	if k, known := filetype.OfName(name); (!known || k.Class == filetype.Text) && f.Near() {
		if sight, err := f.Look(); err == nil {
			return sight.Type()
		}
	}
	return space.ContentType(name)
}

// escapePath returns a path as a header or href carries it.
func escapePath(p string) string { return (&url.URL{Path: p}).EscapedPath() }

// A lateWriter holds the status back until there are bytes, so that a file whose
// first bytes are not in reach can still be answered with a sentence.
type lateWriter struct {
	http.ResponseWriter
	status int
	sent   bool
}

// WriteHeader remembers the status.
func (w *lateWriter) WriteHeader(status int) { w.status = status }

// Write sends the status, then the bytes.
func (w *lateWriter) Write(b []byte) (int, error) {
	w.send()
	return w.ResponseWriter.Write(b)
}

func (w *lateWriter) send() {
	if !w.sent && w.status != 0 {
		w.sent = true
		w.ResponseWriter.WriteHeader(w.status)
	}
}

// A watchedFile remembers the error that ended its reading, which http.ServeContent swallows.
type watchedFile struct {
	io.ReadSeeker
	err error
}

// Read reads and remembers.
func (f *watchedFile) Read(b []byte) (int, error) {
	n, err := f.ReadSeeker.Read(b)
	if err != nil && err != io.EOF {
		f.err = err
	}
	return n, err
}
