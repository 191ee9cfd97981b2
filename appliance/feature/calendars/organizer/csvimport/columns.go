package csvimport

import (
	"cmp"
	_ "embed"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"redhen/provision/text/collation"
)

var (
	//go:embed contact_columns.txt
	contactColumns string
	//go:embed event_columns.txt
	eventColumns string

	contactFields = sync.OnceValue(func() map[string]string { return parseColumnList(contactColumns) })
	eventFields   = sync.OnceValue(func() map[string]string { return parseColumnList(eventColumns) })

	groupPattern = regexp.MustCompile(`^(email|phone|address|website|event|relation|organization)\d+`)
	digitPattern = regexp.MustCompile(`\d+`)
)

// column describes one column of a table.
type column struct {
	heading string
	field   string // empty if the heading is unknown
	group   string // equal for Google's related columns, such as "Phone 1 - Label" and "Phone 1 - Value"
}

// parseColumnList returns the field of each normalized heading in an embedded list.
func parseColumnList(list string) map[string]string {
	fields := map[string]string{}
	for line := range strings.Lines(list) {
		if field, headings, ok := strings.Cut(line, " = "); ok {
			for heading := range strings.SplitSeq(headings, "|") {
				fields[normalize(heading)] = field
			}
		}
	}
	return fields
}

// normalize reduces text to its digits and its letters, in lower case and without accents.
func normalize(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return r
		}
		return -1
	}, collation.FoldForSearch(text))
}

// header is the list of a table's columns.
type header []column

func parseHeader(headings []string, fields map[string]string) (h header) {
	for _, heading := range headings {
		name := normalize(heading)
		h = append(h, column{heading, cmp.Or(fields[name], fields[digitPattern.ReplaceAllString(name, "")]), groupPattern.FindString(name)})
	}
	return h
}

// has reports whether a column holds one of the fields.
func (h header) has(fields ...string) bool {
	return slices.ContainsFunc(h, func(c column) bool { return slices.Contains(fields, c.field) })
}

func (h header) knownCount() (n int) {
	for _, c := range h {
		if c.field != "" {
			n++
		}
	}
	return n
}

// recognizeHeader returns the columns that a row names, or nil if the row is not a header.
func recognizeHeader(cells []string) (h header, isCalendar bool) {
	events, contacts := parseHeader(cells, eventFields()), parseHeader(cells, contactFields())
	isContacts := contacts.has("FN", "given", "family", "company", "EMAIL") && contacts.knownCount() >= 2
	if events.has("SUMMARY") && events.has("start date", "start", "due date") && (!isContacts || events.knownCount() >= contacts.knownCount()) {
		return events, true
	}
	if !isContacts {
		return nil, false
	}
	// Next to "Vorname" and without another surname column, "Name" is the surname.
	if i := slices.IndexFunc(contacts, func(c column) bool { return normalize(c.heading) == "name" }); i >= 0 && !contacts.has("family") &&
		slices.ContainsFunc(contacts, func(c column) bool { return normalize(c.heading) == "vorname" }) {
		contacts[i].field = "family"
	}
	contacts.assignAddressColumns()
	return contacts, false
}

// assignAddressColumns decides to which address the columns belong whose headings do not say so. A
// heading such as "City" continues the address to its left. The French Thunderbird has two of them.
func (h header) assignAddressColumns() {
	kind := "other"
	for i, c := range h {
		if normalize(c.heading) == c.group && c.field == "other formatted" {
			h[i].group = "" // "Address 2" is the second line of an address
		}
		if first, part, _ := strings.Cut(c.field, " "); first == "any" {
			h[i].field = kind + " " + part
		} else if isAddressKind(first) {
			kind = first
		}
	}
}

func isAddressKind(word string) bool { return word == "home" || word == "work" || word == "other" }

// cell is a value that is not empty, together with its column.
type cell struct {
	column
	value string
}

// record holds the cells of one row.
type record []cell

// join returns the values of a field, separated by sep.
func (r record) join(field, sep string) string {
	var values []string
	for _, c := range r {
		if c.field == field {
			values = append(values, c.value)
		}
	}
	return strings.Join(values, sep)
}

func (r record) text(field string) string { return r.join(field, " ") }

// part returns the value with the given index in a field that holds several.
func (r record) part(field string, index int) string {
	if values := strings.SplitN(r.join(field, "\n"), valueSeparator, maxValuesPerCell); index < len(values) {
		return strings.TrimSpace(values[index])
	}
	return ""
}

func (r record) isTrue(field string) bool {
	return slices.Contains(strings.Fields("true yes y on 1 x wahr ein ja vrai oui verdadero si waar vero"), normalize(r.text(field)))
}

func (r record) inGroup(group string) record {
	return slices.DeleteFunc(slices.Clone(r), func(c cell) bool { return c.group != group })
}
