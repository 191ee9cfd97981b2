package organizer

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"

	"redhen/appliance/files/space"

	"archive/zip"
	"bytes"
	"io"
	"path"
	"slices"
	"strings"

	"redhen/appliance/feature/organizer/contentline"
	"redhen/provision/text/charset"
)

// MaxImport is the most bytes of a file that is imported, and of each file in a zip.
const MaxImport = 64 << 20

const (
	maxUnpacked  = 1 << 30 // bytes of all files of a zip
	maxDirectory = 4 << 20 // bytes of a zip's list of files
)

// An export is what a file has, or one batch of a large one: its VCALENDARs and its VCARDs.
type export struct {
	calendars, cards []*contentline.Part
	oversized        *string // the title of an entry that is too large, in the place of those
}

// readExport reads a small file that is no zip; its error is a Cause.
func readExport(file []byte) (e export, err error) {
	parts, err := contentline.Read(file, maxBatchLines)
	if err != nil {
		return e, TooLarge
	}
	loose := &contentline.Part{Name: "VCALENDAR"} // for events that were copied out of theirs
	for _, p := range parts {
		switch p.Name {
		case "VCALENDAR":
			e.calendars = append(e.calendars, p)
		case "VCARD":
			e.cards = append(e.cards, p)
		case "VEVENT", "VTODO", "VJOURNAL", "VTIMEZONE":
			loose.Parts = append(loose.Parts, p)
		}
	}
	if len(loose.Parts) > 0 {
		e.calendars = append(e.calendars, loose)
	}
	if len(e.calendars)+len(e.cards) == 0 {
		return e, whatElse(file)
	}
	return e, nil
}

// whatElse tells why a file has nothing: a table has a line of three columns or more near its top, and no markup.
func whatElse(file []byte) Cause {
	head := file[:min(len(file), 4<<10)]
	text := strings.TrimSpace(charset.Of(head).Read(head))
	if text == "" {
		return Empty
	}
	if strings.ContainsAny(text[:1], "<{[%") || strings.ContainsAny(text, "\x00\x01\x02\x03") {
		return OtherKind
	}
	lines := strings.FieldsFunc(text, func(r rune) bool { return r == '\r' || r == '\n' })
	for _, line := range lines[:min(len(lines), 5)] {
		if strings.Count(line, ",")-strings.Count(line, ", ") >= 1 || strings.Count(line, ";") >= 2 || strings.Count(line, "\t") >= 2 {
			return Table
		}
	}
	return OtherKind
}

func isZip(file []byte) bool {
	return bytes.HasPrefix(file, []byte("PK\x03\x04")) || bytes.HasPrefix(file, []byte("PK\x05\x06"))
}

// exportsIn returns the calendars and cards of a zip, by their endings; its error is a Cause.
func exportsIn(file *spooled) ([]*zip.File, error) {
	metered := &meteredReader{file, maxDirectory}
	z, err := zip.NewReader(metered, file.size)
	if metered.left < 0 {
		return nil, TooLarge
	}
	metered.left = math.MaxInt
	if z == nil || unless(err, zip.ErrInsecurePath) != nil {
		return nil, Damaged
	}
	var all []*zip.File
	cause, size := OtherKind, uint64(0)
	for _, f := range z.File {
		switch ending := strings.ToLower(path.Ext(f.Name)); {
		case hidden(path.Base(f.Name)):
		case slices.Contains([]string{".ics", ".ical", ".vcs", ".vcf", ".vcard"}, ending):
			all, size = append(all, f), size+min(f.UncompressedSize64, MaxImport)
		case ending == ".csv" || f.Name == "xl/workbook.xml":
			cause = Table
		}
	}
	if size > maxUnpacked {
		return nil, TooLarge
	}
	if len(all) == 0 {
		return nil, cause
	}
	return all, nil
}

// meteredReader fails once so many bytes were read.
type meteredReader struct {
	io.ReaderAt
	left int
}

func (m *meteredReader) ReadAt(b []byte, at int64) (int, error) {
	if m.left -= len(b); m.left < 0 {
		return 0, TooLarge
	}
	return m.ReaderAt.ReadAt(b, at)
}

// unpack spools one file of a zip.
func (o *Organizer) unpack(f *zip.File) (*spooled, error) {
	if f.UncompressedSize64 > MaxImport { // package zip gives no more than is announced
		return nil, TooLarge
	}
	r, err := f.Open()
	if err != nil {
		return nil, Damaged
	}
	defer r.Close()
	file, err := o.spool(r)
	if errors.Is(err, space.ErrCut) {
		return nil, Damaged
	}
	return file, err
}

// spooled is a file that is being imported. It lies on disk without a name.
type spooled struct {
	*os.File
	size int64
}

// spool copies up to MaxImport bytes to disk. Its errors are TooLarge, space.ErrCut and space.ErrFull.
func (o *Organizer) spool(r io.Reader) (*spooled, error) {
	f, err := os.CreateTemp(o.TempDir, "import-*")
	if err != nil {
		return nil, fmt.Errorf("%w: %w", space.ErrFull, err)
	}
	err = os.Remove(f.Name())
	var size int64
	if err == nil {
		size, err = io.Copy(struct{ io.Writer }{f}, io.LimitReader(r, MaxImport+1))
	}
	switch failed, onDisk := errors.AsType[*fs.PathError](err); {
	case onDisk && failed.Path == f.Name():
		err = fmt.Errorf("%w: %w", space.ErrFull, err)
	case err != nil:
		err = fmt.Errorf("%w: %w", space.ErrCut, err)
	case size > MaxImport:
		err = TooLarge
	default:
		return &spooled{f, size}, nil
	}
	f.Close()
	return nil, err
}

// head returns the first bytes.
func (s *spooled) head() []byte {
	b := make([]byte, 4<<10)
	n, _ := s.ReadAt(b, 0) // a later read meets the same error
	return b[:n]
}
