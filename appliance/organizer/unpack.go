package organizer

import (
	"archive/zip"
	"bytes"
	"io"
	"path"
	"slices"
	"strings"

	"redhen/appliance/organizer/vtext"
	"redhen/provision/coding"
)

// MaxImport is the most bytes of a file that is imported, and of each file in a zip.
const MaxImport = 64 << 20

// The most lines of such a file, and the most bytes of all files of a zip.
const (
	maxImportLines = 1_500_000
	maxUnpacked    = 1 << 30
)

// An export is what a file has: its VCALENDARs and its VCARDs.
type export struct{ calendars, cards []*vtext.Part }

// readExport reads a file that is no zip; its error is a Cause.
func readExport(file []byte) (e export, err error) {
	parts, err := vtext.Read(file, maxImportLines)
	if err != nil || len(file) > MaxImport {
		return e, TooLarge
	}
	loose := &vtext.Part{Name: "VCALENDAR"} // for events that were copied out of theirs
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
	text := strings.TrimSpace(coding.Of(head).Read(head))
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
func exportsIn(file []byte) ([]*zip.File, error) {
	z, err := zip.NewReader(bytes.NewReader(file), int64(len(file)))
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

// unpack reads one file of a zip; its error is a Cause.
func unpack(f *zip.File) (export, error) {
	if f.UncompressedSize64 > MaxImport { // package zip gives no more than is announced
		return export{}, TooLarge
	}
	r, err := f.Open()
	if err != nil {
		return export{}, Damaged
	}
	defer r.Close()
	file, err := io.ReadAll(r)
	if err != nil {
		return export{}, Damaged
	}
	return readExport(file)
}
