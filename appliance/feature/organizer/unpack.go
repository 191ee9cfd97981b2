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

// MaxImportBytes is the most bytes of a file that is imported, and of each file in a zip.
const MaxImportBytes = 64 << 20

const (
	maxUnpackedBytes     = 1 << 30 // bytes of all files of a zip
	maxZipDirectoryBytes = 4 << 20 // bytes of a zip's list of files
)

// An export is what a file has, or one batch of a large one: its VCALENDARs and its VCARDs.
type exportBatch struct {
	calendars, cards []*contentline.Component
	oversizedTitle   *string // the title of an entry that is too large, in the place of those
}

// parseExport reads a small file that is no zip; its error is a Cause.
func parseExport(file []byte) (e exportBatch, err error) {
	parts, err := contentline.Parse(file, maxBatchLines)
	if err != nil {
		return e, ReasonTooLarge
	}
	loose := &contentline.Component{Name: "VCALENDAR"} // for events that were copied out of theirs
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

// classifyRejectedFile tells why a file has nothing: a table has a line of three columns or more near its top, and no markup.
func classifyRejectedFile(file []byte) RejectReason {
	head := file[:min(len(file), 4<<10)]
	text := strings.TrimSpace(charset.Detect(head).Decode(head))
	if text == "" {
		return ReasonEmpty
	}
	if strings.ContainsAny(text[:1], "<{[%") || strings.ContainsAny(text, "\x00\x01\x02\x03") {
		return ReasonWrongFormat
	}
	lines := strings.FieldsFunc(text, func(r rune) bool { return r == '\r' || r == '\n' })
	for _, line := range lines[:min(len(lines), 5)] {
		if strings.Count(line, ",")-strings.Count(line, ", ") >= 1 || strings.Count(line, ";") >= 2 || strings.Count(line, "\t") >= 2 {
			return ReasonSpreadsheet
		}
	}
	return ReasonWrongFormat
}

func isZip(file []byte) bool {
	return bytes.HasPrefix(file, []byte("PK\x03\x04")) || bytes.HasPrefix(file, []byte("PK\x05\x06"))
}

// importableZipFiles returns the calendars and cards of a zip, by their endings; its error is a Cause.
func importableZipFiles(file *spoolFile) ([]*zip.File, error) {
	metered := &limitedReaderAt{file, maxZipDirectoryBytes}
	z, err := zip.NewReader(metered, file.size)
	if metered.remaining < 0 {
		return nil, ReasonTooLarge
	}
	metered.remaining = math.MaxInt
	if z == nil || ignoreError(err, zip.ErrInsecurePath) != nil {
		return nil, ReasonCorruptZip
	}
	var all []*zip.File
	cause, size := ReasonWrongFormat, uint64(0)
	for _, f := range z.File {
		switch ext := strings.ToLower(path.Ext(f.Name)); {
		case isHiddenName(path.Base(f.Name)):
		case slices.Contains([]string{".ics", ".ical", ".vcs", ".vcf", ".vcard"}, ext):
			all, size = append(all, f), size+min(f.UncompressedSize64, MaxImportBytes)
		case ext == ".csv" || f.Name == "xl/workbook.xml":
			cause = ReasonSpreadsheet
		}
	}
	if size > maxUnpackedBytes {
		return nil, ReasonTooLarge
	}
	if len(all) == 0 {
		return nil, cause
	}
	return all, nil
}

// limitedReaderAt fails once so many bytes were read.
type limitedReaderAt struct {
	io.ReaderAt
	remaining int
}

func (m *limitedReaderAt) ReadAt(b []byte, at int64) (int, error) {
	if m.remaining -= len(b); m.remaining < 0 {
		return 0, ReasonTooLarge
	}
	return m.ReaderAt.ReadAt(b, at)
}

// extractZipFile spools one file of a zip.
func (o *Organizer) extractZipFile(f *zip.File) (*spoolFile, error) {
	if f.UncompressedSize64 > MaxImportBytes { // package zip gives no more than is announced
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

// spoolFile is a file that is being imported. It lies on disk without a name.
type spoolFile struct {
	*os.File
	size int64
}

// spoolToDisk copies up to MaxImportBytes bytes to disk. Its errors are ReasonTooLarge, space.ErrUploadTruncated and space.ErrFull.
func (o *Organizer) spoolToDisk(r io.Reader) (*spoolFile, error) {
	f, err := os.CreateTemp(o.TempDir, "import-*")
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

// firstBytes returns the first bytes.
func (s *spoolFile) firstBytes() []byte {
	b := make([]byte, 4<<10)
	n, _ := s.ReadAt(b, 0) // a later read meets the same error
	return b[:n]
}
