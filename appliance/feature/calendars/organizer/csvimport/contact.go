package csvimport

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// valueSeparator separates several values in one cell of a Google export.
const valueSeparator = ":::"

const (
	maxValuesPerCell = 50
	// maxValuesPerContact and maxLabelBytes limit the size of a card, in which every value repeats
	// its label.
	maxValuesPerContact = 1000
	maxLabelBytes       = 100
)

var (
	roundedNumberPattern = regexp.MustCompile(`^[+-]?\d([.,]\d+)?[eE]\+?\d+$|^#`)
	honorificPattern     = regexp.MustCompile(`^(mrs?|ms|mx|miss|dr|prof|sir|dame|lord|lady|rev|herr|frau|mme|m)\b|^\pL{1,5}\.(-\pL+\.)?$`)
	emailPattern         = regexp.MustCompile(`[^\s<>()]+@[^\s<>()]+`)
)

// labelTypes maps Google's labels to vCard types. Other labels become custom labels.
var labelTypes = map[string]string{
	"": "", "other": "", "smtp": "", "ex": "", "home": "HOME", "privat": "HOME", "work": "WORK", "arbeit": "WORK", "geschaftlich": "WORK",
	"mobile": "CELL", "mobil": "CELL", "main": "MAIN", "pager": "PAGER", "homefax": "HOME,FAX", "workfax": "WORK,FAX",
}

func isContactDate(field string) bool {
	return field == "BDAY" || field == "X-ANNIVERSARY" || field == "X-ABDATE"
}

func (t *Table) convertContact(r record, row *Row) {
	c := &contentline.Component{Name: "VCARD"}
	isTooLarge := r.valueCount() > maxValuesPerContact
	if !isTooLarge {
		t.reassignCells(r)
	}
	email, _, _ := strings.Cut(r.part("EMAIL", 0), "\n")
	name := contentline.JoinNonEmpty(" ", r.text("given"), r.text("middle"), r.text("family"), r.text("suffix"))
	row.Title = cmp.Or(r.text("FN"), name, r.text("NICKNAME"), strings.ReplaceAll(r.part("company", 0), "\n", ", "), email)
	if isTooLarge {
		return
	}
	c.SetProperty("VERSION", "3.0")
	c.SetProperty("FN", contentline.Escape(row.Title))
	c.SetProperty("N", structuredValue(r.text("family"), r.text("given"), r.text("middle"), r.text("prefix"), r.text("suffix")))
	addJobs(c, r)
	copyText(c, r, "NICKNAME", "ROLE", "NOTE", "X-SPOUSE", "X-EXCHANGE-ADDRESS", "X-PHONETIC-FIRST-NAME", "X-PHONETIC-LAST-NAME")
	copyCategories(c, r)
	for _, cell := range r {
		for _, p := range t.cellProperties(r, cell, row) {
			addLabelled(c, p, r.label(cell.group))
		}
	}
	addAddresses(c, r)
	if row.Title != "" || c.FirstProperty("TEL").Value != "" {
		row.Component = c
	}
}

// reassignCells corrects the cells whose value shows that they hold something else than their
// heading suggests.
func (t *Table) reassignCells(r record) {
	for i, c := range r {
		switch {
		case normalize(c.heading) == "title" && !t.header.has("TITLE") && !honorificPattern.MatchString(fold(c.value)):
			r[i].field = "TITLE" // Outlook means "Dr." by this heading, and other programs mean "Director"
		case c.field == "EMAIL" && strings.HasPrefix(strings.ToLower(c.value), "/o="): // an address within Exchange
			if r[i].value = emailPattern.FindString(r.inGroup(c.group).text("email name")); r[i].value == "" {
				r[i].field, r[i].value = "X-EXCHANGE-ADDRESS", c.value
			}
		}
	}
}

// addJobs adds ORG and TITLE for each employer. The first part of ORG is the company even if it is
// empty (RFC 6350 §6.6.4).
func addJobs(c *contentline.Component, r record) {
	done := map[string]bool{}
	for _, cell := range r {
		if done[cell.group] || cell.field != "company" && cell.field != "department" && cell.field != "TITLE" {
			continue
		}
		done[cell.group] = true
		job := r.inGroup(cell.group)
		for i := range min(strings.Count(cell.value, valueSeparator)+1, maxValuesPerCell) {
			company, department := strings.ReplaceAll(job.part("company", i), "\n", ", "), job.part("department", i)
			if department != "" {
				c.Props = append(c.Props, contentline.Property{Name: "ORG", Value: structuredValue(company, department)})
			} else if company != "" {
				c.Props = append(c.Props, contentline.Property{Name: "ORG", Value: structuredValue(company)})
			}
			if title := job.part("TITLE", i); title != "" {
				c.Props = append(c.Props, contentline.Property{Name: "TITLE", Value: contentline.Escape(title)})
			}
		}
	}
}

func (r record) valueCount() (n int) {
	for _, cell := range r {
		n += min(strings.Count(cell.value, valueSeparator)+1, maxValuesPerCell)
	}
	return n
}

func (r record) label(group string) string {
	if group == "" {
		return ""
	}
	return contentline.Truncate(strings.TrimSpace(strings.TrimPrefix(r.inGroup(group).text("label"), "*")), maxLabelBytes)
}

func structuredValue(parts ...string) string {
	for i := range parts {
		parts[i] = contentline.Escape(parts[i])
	}
	return strings.Join(parts, ";")
}

// cellProperties converts a cell that holds phone numbers, email addresses, links or dates.
func (t *Table) cellProperties(r record, c cell, row *Row) (all []contentline.Property) {
	name, _, _ := strings.Cut(c.field, ";")
	for _, value := range strings.SplitN(c.value, valueSeparator, maxValuesPerCell) {
		switch value = strings.TrimSpace(value); {
		case value == "", isContactDate(name) && isEmptyDate(value):
		case name == "TEL" && roundedNumberPattern.MatchString(value):
			row.DamagedPhones = append(row.DamagedPhones, value)
		case name == "TEL", name == "EMAIL", name == "URL", name == "X-ABRELATEDNAMES":
			all = append(all, contentline.Property{Name: name, RawParams: c.field[len(name):], Value: contentline.Escape(value)})
		case isContactDate(name):
			if p, ok := t.dateProperty(r, name, value); ok {
				all = append(all, p)
			} else {
				row.BadDates = append(row.BadDates, value)
			}
		}
	}
	return all
}

func (t *Table) dateProperty(r record, name, value string) (contentline.Property, bool) {
	text, _ := splitDateTime(value)
	if month := r.text("birth month"); name == "BDAY" && month != "" && len(value) <= 2 { // Thunderbird uses three columns
		text = fold("--" + month + "-" + value + " " + r.text("birth year"))
	}
	date, ok := t.parseDate(text, max(t.options.Now.Year(), 2000))
	p := contentline.Property{Name: name, Value: date.Format(time.DateOnly)}
	if date.Year() == unknownYear {
		p.RawParams = fmt.Sprint(";X-APPLE-OMIT-YEAR=", unknownYear)
	}
	return p, ok
}

// addLabelled adds a property with the type or the custom label that label stands for.
func addLabelled(c *contentline.Component, p contentline.Property, label string) {
	types, isStandard := labelTypes[normalize(label)]
	if types != "" {
		p.RawParams += ";TYPE=" + types
	}
	if isStandard {
		c.Props = append(c.Props, p)
		return
	}
	p.Group = fmt.Sprint("item", len(c.AllProperties("X-ABLABEL"))+1)
	c.Props = append(c.Props, p, contentline.Property{Group: p.Group, Name: "X-ABLABEL", Value: contentline.Escape(label)})
}

func addAddresses(c *contentline.Component, r record) {
	var done []string
	for _, cell := range r {
		kind, _, _ := strings.Cut(cell.field, " ")
		if !isAddressKind(kind) || slices.Contains(done, kind+cell.group) {
			continue
		}
		done = append(done, kind+cell.group)
		for i := range min(strings.Count(cell.value, valueSeparator)+1, maxValuesPerCell) {
			addLabelled(c, addressProperty(r.inGroup(cell.group), kind, i), cmp.Or(r.label(cell.group), kind))
		}
	}
}

// addressProperty returns the address of a kind that has the given index within its cells.
func addressProperty(r record, kind string, index int) contentline.Property {
	part := func(name string) string { return r.part(kind+" "+name, index) }
	// Google and Outlook repeat the other columns in the formatted address. Thunderbird does not.
	others := strings.NewReplacer(normalize(part("box")), "", normalize(part("extended")), "", normalize(part("city")), "",
		normalize(part("code")), "", normalize(part("country")), "", normalize(part("region")), "")
	lines := slices.DeleteFunc(strings.Split(part("formatted"), "\n"), func(line string) bool { return others.Replace(normalize(line)) == "" })
	street := cmp.Or(part("street"), strings.Join(lines, "\n"))
	return contentline.Property{Name: "ADR", Value: structuredValue(part("box"), part("extended"), street, part("city"), part("region"), part("code"), part("country"))}
}
