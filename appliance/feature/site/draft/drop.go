package draft

import (
	"archive/zip"
	"context"
	"errors"
	"io"
	"path"
	"strings"
	"time"

	"redhen/appliance/feature/importer/sourcefs"
	"redhen/appliance/files/space"
)

// Dropped is one file of those that a person sends.
type Dropped struct {
	// Path has the folders that it was in: "eggs/img/hen.jpg".
	Path string
	// ModTime is zero when it is not known.
	ModTime time.Time
	Body    io.Reader
}

// Drop is what a person has dropped on a page: a folder, some files, or one ZIP or .xdc file.
// Next gives one after the other, and then io.EOF; each is read to its end before the next is asked for.
func Drop(next func() (Dropped, error)) Source {
	return Source{func(ctx context.Context, to *space.FS) (*bundle, error) {
		r, w := io.Pipe()
		packed := make(chan struct{})
		go func() {
			defer close(packed)
			w.CloseWithError(pack(w, next))
		}()
		kept, err := spool(ctx, to, r)
		r.Close()
		if <-packed; err != nil {
			return nil, err
		}
		entries, err := entriesOf(kept)
		if err == nil && len(entries) == 1 && isPacked(entries[0].Name) {
			entries, err = entriesIn(kept, entries[0])
		}
		if err != nil {
			return nil, err
		}
		return unpack(to, entries)
	}}
}

// pack makes one ZIP of all: which folder is the site shows only when the last name has come.
func pack(w io.Writer, next func() (Dropped, error)) error {
	z := zip.NewWriter(w)
	seen := map[string]bool{}
	for count := 0; count <= 2*maxRecords; {
		d, err := next()
		if errors.Is(err, io.EOF) {
			return z.Close()
		} else if err != nil {
			return err
		}
		// The files of a browser's drop begin with a slash.
		name := strings.TrimLeft(strings.ReplaceAll(d.Path, `\`, "/"), "/")
		if part, _ := hidden(path.Clean(name)); part != "" && !strings.HasPrefix(part, "..") {
			if name, d.Body = part, strings.NewReader(""); seen[part] || len(seen) > maxRecords { // only its name is told
				continue
			}
			seen[part] = true
		}
		if len(name) > maxPath {
			return refuse(space.ErrBadName, "site-bad-name", "name", shown(name))
		}
		count++
		body, err := z.CreateHeader(&zip.FileHeader{Name: name, Modified: orNow(d.ModTime)})
		if err == nil && !strings.HasSuffix(name, "/") {
			_, err = io.Copy(body, d.Body)
		}
		if err != nil {
			return err
		}
	}
	return refuse(space.ErrTooMany, "site-files")
}

// maxPath bounds the path of a dropped file, in bytes.
const maxPath = 1024

func orNow(t time.Time) time.Time {
	if t.IsZero() {
		return time.Now()
	}
	return t
}

func isPacked(name string) bool {
	return sourcefs.IsArchive(name) || strings.EqualFold(path.Ext(name), ".xdc")
}

// entriesIn lists a ZIP that stands unpacked in another.
func entriesIn(outer io.ReaderAt, e *zip.File) ([]*zip.File, error) {
	at, err := e.DataOffset()
	if err != nil {
		return nil, err
	}
	return entriesOf(io.NewSectionReader(outer, at, int64(e.UncompressedSize64)))
}
