// Package csvimport converts tables of contacts, events or to-dos to vCard and iCalendar
// components. It reads the CSV files that Outlook, Google and Thunderbird export, also after a
// spreadsheet program has saved them with another separator, encoding or date format.
package csvimport

import (
	"encoding/csv"
	"errors"
	"iter"
	"slices"
	"strings"
	"time"
	"unicode"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/provision/text/charset"
)

const (
	maxHeaderRow   = 30       // rows in which the header is looked for
	maxHeaderBytes = 32 << 10 // bytes in which the header is looked for
	maxRowBytes    = 256 << 10
)

// ErrNoHeader means that none of the first rows names columns of contacts or events.
var ErrNoHeader = errors.New("csvimport: no known column headings")

// Options supplies what a table does not say about its dates.
type Options struct {
	// DateOrder applies to dates that are valid in both orders. The zero value detects the order.
	DateOrder DateOrder
	// Zone is the IANA name of the zone of all times. If it is empty, times are floating.
	Zone string
	// Now determines the century of a birthday with a two-digit year.
	Now time.Time
}

// Table is a CSV file whose header has been recognized.
type Table struct {
	// DateOrder is the order in which dates such as 3/4/2031 are read.
	DateOrder DateOrder
	// AmbiguousDate is an example of such a date if DateOrder is only a guess.
	AmbiguousDate string
	// UnknownColumns lists the headings of the columns whose values are not converted.
	UnknownColumns []string

	options    Options
	text       string
	separator  rune
	header     header
	headerLine int
	isCalendar bool
}

// Row is the result of converting one row.
type Row struct {
	// Line is the number of the row's first line, starting at 1.
	Line int
	// Title is the name of the contact or the title of the event.
	Title string
	// Component is a VCARD, VEVENT or VTODO without a UID. It is nil if the row is malformed, or if
	// BadDates holds the start or end of an event.
	Component *contentline.Component
	// BadDates holds unreadable dates, and DamagedPhones holds phone numbers that a spreadsheet has
	// rounded, such as 4.9E+12. Component does not contain them.
	BadDates, DamagedPhones []string
}

// HasHeader reports whether the beginning of a file contains the header of a known table.
func HasHeader(head []byte) bool { return findHeader(head).header != nil }

// Parse detects the encoding, the separator, the columns and the date order of a file.
func Parse(file []byte, options Options) (*Table, error) {
	t := findHeader(file)
	if t.header == nil {
		return nil, ErrNoHeader
	}
	t.options = options
	var dates dateEvidence
	for _, r := range t.records() {
		for _, c := range r {
			dates.observe(c)
			if c.field == "" && c.heading != "" && !isPlaceholder(c.value) && !slices.Contains(t.UnknownColumns, c.heading) {
				t.UnknownColumns = append(t.UnknownColumns, strings.Clone(c.heading))
			}
		}
	}
	if t.DateOrder = options.DateOrder; t.DateOrder != DayFirst && t.DateOrder != MonthFirst {
		t.DateOrder, t.AmbiguousDate = dates.decide(t.looksAmerican())
	}
	return t, nil
}

// isPlaceholder reports whether a value is one that Outlook writes for a field that is not set.
func isPlaceholder(value string) bool {
	return len(value) < 20 && slices.Contains([]string{"unspecified", "keineangabe", "normal", "false", "0"}, normalize(value))
}

// looksAmerican reports whether the table has English headings and nothing else suggests a country
// that writes the day first.
func (t *Table) looksAmerican() bool {
	zone := t.options.Zone
	if t.separator == ';' || zone == "Europe/London" || zone == "Europe/Dublin" || strings.HasPrefix(zone, "Australia/") {
		return false
	}
	return slices.ContainsFunc(t.header, func(c column) bool {
		return slices.Contains([]string{"subject", "startdate", "birthday", "firstname"}, normalize(c.heading))
	})
}

// findHeader chooses the separator and the row that give the most known columns. That also skips
// Excel's "sep=" line and any title above the header.
func findHeader(file []byte) *Table {
	text := charset.Detect(file).Decode(file)
	t := &Table{text: strings.NewReplacer("\r\r\n", "\n", "\r\n", "\n", "\r", "\n").Replace(text)}
	separators := ",;\t|"
	if rest, ok := strings.CutPrefix(strings.TrimPrefix(t.text, `"`), "sep="); ok && rest != "" && strings.Contains(":^~#!", rest[:1]) {
		separators += rest[:1]
	}
	for _, separator := range separators {
		for line, cells := range splitRows(t.text[:min(len(t.text), maxHeaderBytes)], separator) {
			if line > maxHeaderRow || len(cells) > 0 && strings.HasPrefix(strings.ToUpper(cells[0]), "BEGIN:V") {
				break
			}
			if h, isCalendar := recognizeHeader(cells); h.knownCount() > t.header.knownCount() {
				t.header, t.isCalendar, t.separator, t.headerLine = h, isCalendar, separator, line
			}
		}
	}
	return t
}

// splitRows yields the line number and the cells of each row. The cells of a malformed row are nil,
// and reading continues at the next line, so that an unclosed quote does not swallow other rows.
func splitRows(text string, separator rune) iter.Seq2[int, []string] {
	return func(yield func(int, []string) bool) {
		for line := 1; text != ""; {
			if text[0] == '\n' {
				text, line = text[1:], line+1
				continue
			}
			cells, size := readRow(text, separator)
			if !yield(line, cells) {
				return
			}
			text, line = text[size:], line+strings.Count(text[:size], "\n")
		}
	}
}

// readRow returns the cells and the size in bytes of the first row of text.
func readRow(text string, separator rune) (cells []string, size int) {
	first, _, _ := strings.Cut(text, "\n")
	if len(first) >= maxRowBytes {
		return nil, len(first)
	}
	read := func(text string, lazyQuotes bool) ([]string, int, error) {
		r := csv.NewReader(strings.NewReader(text))
		r.Comma, r.LazyQuotes, r.TrimLeadingSpace = separator, lazyQuotes, separator != '\t'
		cells, err := r.Read()
		return cells, int(r.InputOffset()), err
	}
	cells, size, err := read(text[:min(len(text), maxRowBytes)], false)
	if errors.Is(err, csv.ErrBareQuote) || err != nil && strings.Count(first, `"`)%2 == 0 {
		cells, size, err = read(first, true)
	}
	if err != nil || size >= maxRowBytes {
		return nil, len(first)
	}
	for i := range cells {
		cells[i] = cleanCell(cells[i])
	}
	return cells, size
}

// cleanCell removes control characters, and the marks that make a spreadsheet treat digits as text.
func cleanCell(text string) string {
	text = strings.TrimSpace(strings.Map(func(r rune) rune {
		if r == '\ufeff' || unicode.IsControl(r) && r != '\n' && r != '\t' {
			return -1
		}
		return r
	}, text))
	if inner, ok := strings.CutPrefix(text, `="`); ok {
		return strings.TrimSuffix(inner, `"`)
	}
	if strings.HasPrefix(text, "'+") || strings.HasPrefix(text, "'0") {
		return text[1:]
	}
	return text
}

// records yields the rows below the header with their line numbers. It skips empty rows, rulers
// and repeated headers, and yields nil for a row that is malformed or has more values than columns.
func (t *Table) records() iter.Seq2[int, record] {
	return func(yield func(int, record) bool) {
		for line, cells := range splitRows(t.text, t.separator) {
			isHeader := slices.EqualFunc(cells, t.header, func(s string, c column) bool { return s == c.heading })
			if line <= t.headerLine || isHeader || cells != nil && strings.Trim(strings.Join(cells, ""), "`-=") == "" {
				continue
			}
			if !yield(line, t.newRecord(cells)) {
				return
			}
		}
	}
}

func (t *Table) newRecord(cells []string) (r record) {
	for i, value := range cells {
		switch {
		case value == "":
		case i >= len(t.header):
			return nil
		default:
			r = append(r, cell{t.header[i], value})
		}
	}
	return r
}

// Rows converts the rows one at a time.
func (t *Table) Rows() iter.Seq[Row] {
	return func(yield func(Row) bool) {
		for line, r := range t.records() {
			row := Row{Line: line}
			if r != nil && t.isCalendar {
				t.convertEvent(r, &row)
			} else if r != nil {
				t.convertContact(r, &row)
			}
			if !yield(row) {
				return
			}
		}
	}
}

// copyText sets each named property to the text of the field with the same name.
func copyText(c *contentline.Component, r record, names ...string) {
	for _, name := range names {
		if text := r.join(name, "\n"); text != "" {
			c.SetProperty(name, contentline.Escape(text))
		}
	}
}

// copyCategories sets CATEGORIES. Google marks its built-in groups with an asterisk.
func copyCategories(c *contentline.Component, r record) {
	var names []string
	for name := range strings.SplitSeq(strings.ReplaceAll(r.join("categories", ";"), valueSeparator, ";"), ";") {
		if name = strings.TrimSpace(name); name != "" && !strings.HasPrefix(name, "* ") {
			names = append(names, contentline.Escape(name))
		}
	}
	if len(names) > 0 {
		c.SetProperty("CATEGORIES", strings.Join(names, ","))
	}
}
