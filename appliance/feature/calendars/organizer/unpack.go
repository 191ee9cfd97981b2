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

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/files/exportlayout"
	"redhen/provision/statedir"
	"redhen/provision/text/charset"
)

// MaxImportBytes is the maximum size of an imported file, and of each file in a zip archive.
const MaxImportBytes = 64 << 20

// Further limits of an import. Each has its own [RejectReason].
const (
	MaxImportEntries       = 200_000 // events and contacts; a large file's time zones count too
	MaxImportedCollections = 100
	MaxImportZoneBytes     = targetBatchBytes
	MaxUnpackedBytes       = 1 << 30 // total size of the files in a zip archive
	MaxZipDirectoryBytes   = 4 << 20 // size of a zip archive's central directory
)

// exportBatch holds the VCALENDAR and VCARD components of a file, or of one batch of a large file.
type exportBatch struct {
	calendars, cards    []*contentline.Component
	oversizedEntryTitle *string // if an entry is too large to import, its title; calendars and cards are then empty
}

// parseExport parses a small file that is not a zip archive. Its error is a [RejectReason].
func parseExport(file []byte) (e exportBatch, err error) {
	parts, err := contentline.Parse(file, maxBatchLines)
	if err != nil {
		return e, ReasonTooLarge
	}
	loose := &contentline.Component{Name: "VCALENDAR"} // collects events that are outside any VCALENDAR
	for _, p := range parts {
		switch p.Name {
		case "VCALENDAR":
			e.calendars = append(e.calendars, p)
		case "VCARD":
			e.cards = append(e.cards, p)
		case "VEVENT", "VTODO", "VJOURNAL", "VTIMEZONE":
			loose.Children = append(loose.Children, p)
		}
	}
	if len(loose.Children) > 0 {
		e.calendars = append(e.calendars, loose)
	}
	if len(e.calendars)+len(e.cards) == 0 {
		return e, classifyRejectedFile(file)
	}
	return e, nil
}

// classifyRejectedFile determines why a file contains no entries. It assumes a CSV file if there
// is no markup and one of the first lines is split into columns.
func classifyRejectedFile(file []byte) RejectReason {
	head := file[:min(len(file), 4<<10)]
	text := strings.TrimSpace(charset.Detect(head).Decode(head))
	if bytes.HasPrefix(file, []byte("\xd0\xcf\x11\xe0")) { // Excel 97 to 2003
		return ReasonSpreadsheet
	}
	if text == "" {
		return ReasonEmpty
	}
	if strings.ContainsAny(text[:1], "<{[%") || strings.ContainsAny(text, "\x00\x01\x02\x03") {
		return ReasonWrongFormat
	}
	lines := strings.FieldsFunc(text, func(r rune) bool { return r == '\r' || r == '\n' })
	for _, line := range lines[:min(len(lines), 5)] {
		if strings.Count(line, ",")-strings.Count(line, ", ") >= 1 || strings.Count(line, ";") >= 2 || strings.Count(line, "\t") >= 2 {
			return ReasonUnknownColumns
		}
	}
	return ReasonWrongFormat
}

func isZip(file []byte) bool {
	return bytes.HasPrefix(file, []byte("PK\x03\x04")) || bytes.HasPrefix(file, []byte("PK\x05\x06"))
}

// importableZipFiles returns the calendar and contact files in a zip archive, selected by
// extension. Its error is a [RejectReason].
func importableZipFiles(file *spoolFile) ([]*zip.File, error) {
	metered := &limitedReaderAt{file, MaxZipDirectoryBytes}
	z, err := zip.NewReader(metered, file.size)
	if metered.remaining < 0 {
		return nil, ReasonCrowdedZip
	}
	metered.remaining = math.MaxInt
	if z == nil || ignoreError(err, zip.ErrInsecurePath) != nil {
		return nil, ReasonCorruptZip
	}
	var all, tables []*zip.File
	cause, size := ReasonWrongFormat, uint64(0)
	layout := exportlayout.Layout{}
	for _, f := range z.File {
		layout.Observe(f.Name)
	}
	for _, f := range z.File {
		_, part := layout.Find(f.Name)
		switch ext := strings.ToLower(path.Ext(f.Name)); {
		case isHiddenName(path.Base(f.Name)), part == exportlayout.Files, part == exportlayout.Hosted:
		case slices.Contains([]string{".ics", ".ical", ".vcs", ".vcf", ".vcard"}, ext):
			all, size = append(all, f), size+min(f.UncompressedSize64, MaxImportBytes)
		case ext == ".csv":
			tables, size = append(tables, f), size+min(f.UncompressedSize64, MaxImportBytes)
		case f.Name == "xl/workbook.xml" || f.Name == "content.xml":
			cause = ReasonSpreadsheet
		}
	}
	if size > MaxUnpackedBytes {
		return nil, ReasonLargeZip
	}
	if all = append(all, tables...); len(all) == 0 {
		return nil, cause
	}
	return all, nil
}

// limitedReaderAt fails after a limited number of bytes has been read.
type limitedReaderAt struct {
	io.ReaderAt
	remaining int
}

func (a *limitedReaderAt) ReadAt(b []byte, at int64) (int, error) {
	if a.remaining -= len(b); a.remaining < 0 {
		return 0, ReasonTooLarge
	}
	return a.ReaderAt.ReadAt(b, at)
}

// extractZipFile extracts one file of a zip archive to a temporary file.
func (o *Organizer) extractZipFile(f *zip.File) (*spoolFile, error) {
	if f.UncompressedSize64 > MaxImportBytes { // package zip never returns more than the declared size
		return nil, ReasonTooLarge
	}
	r, err := f.Open()
	if err != nil {
		return nil, ReasonCorruptZip
	}
	defer r.Close()
	file, err := o.spoolToDisk(r)
	if errors.Is(err, space.ErrUploadTruncated) {
		return nil, ReasonCorruptZip
	}
	return file, err
}

// spoolFile is an unlinked temporary file that holds the data being imported.
type spoolFile struct {
	*os.File
	size int64
}

// spoolToDisk copies up to MaxImportBytes to a temporary file. It returns [ReasonTooLarge],
// [space.ErrUploadTruncated] or [space.ErrFull] on failure.
func (o *Organizer) spoolToDisk(r io.Reader) (*spoolFile, error) {
	f, err := os.CreateTemp(o.TempDir, statedir.ImportSpoolPrefix+"*")
	if err != nil {
		return nil, fmt.Errorf("%w: %w", space.ErrFull, err)
	}
	err = os.Remove(f.Name())
	var size int64
	if err == nil {
		size, err = io.Copy(struct{ io.Writer }{f}, io.LimitReader(r, MaxImportBytes+1))
	}
	switch failed, onDisk := errors.AsType[*fs.PathError](err); {
	case onDisk && failed.Path == f.Name():
		err = fmt.Errorf("%w: %w", space.ErrFull, err)
	case err != nil:
		err = fmt.Errorf("%w: %w", space.ErrUploadTruncated, err)
	case size > MaxImportBytes:
		err = ReasonTooLarge
	default:
		return &spoolFile{f, size}, nil
	}
	f.Close()
	return nil, err
}

// firstBytes returns the first 16 KiB of the file.
func (s *spoolFile) firstBytes() []byte {
	b := make([]byte, 16<<10)
	n, _ := s.ReadAt(b, 0) // an error here will recur and be reported when the whole file is read
	return b[:n]
}
