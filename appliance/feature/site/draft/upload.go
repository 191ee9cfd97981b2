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

// UploadedFile is one file of those that a person sends.
type UploadedFile struct {
	// Path has the folders that it was in: "eggs/img/hen.jpg".
	Path string
	// ModTime is zero when it is not known.
	ModTime time.Time
	Body    io.Reader
}

// FromUpload is what a person has dropped on a page: a folder, some files, or one ZIP or .xdc file.
// Next gives one after the other, and then io.EOF; each is read to its end before the next is asked for.
func FromUpload(next func() (UploadedFile, error)) Source {
	return Source{func(ctx context.Context, to *space.FS) (*sourceContents, error) {
		r, w := io.Pipe()
		packed := make(chan struct{})
		go func() {
			defer close(packed)
			w.CloseWithError(zipUploadedFiles(w, next))
		}()
		spooled, err := spoolToDisk(ctx, to, r)
		r.Close()
		if <-packed; err != nil {
			return nil, err
		}
		entries, err := readZipEntries(spooled)
		if err == nil && len(entries) == 1 && isArchiveName(entries[0].Name) {
			entries, err = nestedZipEntries(spooled, entries[0])
		}
		if err != nil {
			return nil, err
		}
		return unpackZip(to, entries)
	}}
}

// zipUploadedFiles makes one ZIP of all: which folder is the site shows only when the last name has come.
func zipUploadedFiles(w io.Writer, next func() (UploadedFile, error)) error {
	z := zip.NewWriter(w)
	seen := map[string]bool{}
	for count := 0; count <= 2*maxRestoredRecords; {
		d, err := next()
		if errors.Is(err, io.EOF) {
			return z.Close()
		} else if err != nil {
			return err
		}
		// The files of a browser's drop begin with a slash.
		name := strings.TrimLeft(strings.ReplaceAll(d.Path, `\`, "/"), "/")
		if part, _ := hiddenPrefix(path.Clean(name)); part != "" && !strings.HasPrefix(part, "..") {
			if name, d.Body = part, strings.NewReader(""); seen[part] || len(seen) > maxRestoredRecords { // only its name is told
				continue
			}
			seen[part] = true
		}
		if len(name) > maxUploadPathBytes {
			return newCodedError(space.ErrBadName, "site-bad-name", "name", displayName(name))
		}
		count++
		body, err := z.CreateHeader(&zip.FileHeader{Name: name, Modified: timeOrNow(d.ModTime)})
		if err == nil && !strings.HasSuffix(name, "/") {
			_, err = io.Copy(body, d.Body)
		}
		if err != nil {
			return err
		}
	}
	return newCodedError(space.ErrLimitExceeded, "site-files")
}

// maxUploadPathBytes bounds the path of a dropped file, in bytes.
const maxUploadPathBytes = 1024

func timeOrNow(t time.Time) time.Time {
	if t.IsZero() {
		return time.Now()
	}
	return t
}

func isArchiveName(name string) bool {
	return sourcefs.IsArchive(name) || strings.EqualFold(path.Ext(name), ".xdc")
}

// nestedZipEntries lists a ZIP that stands unpacked in another.
func nestedZipEntries(outer io.ReaderAt, e *zip.File) ([]*zip.File, error) {
	at, err := e.DataOffset()
	if err != nil {
		return nil, err
	}
	return readZipEntries(io.NewSectionReader(outer, at, int64(e.UncompressedSize64)))
}
