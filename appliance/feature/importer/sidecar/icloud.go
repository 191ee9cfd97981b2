package sidecar

import (
	"encoding/csv"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/provision/text/charset"
)

// icloud has the tables of Apple's export: "Photo Details.csv" for the files of its own
// folder, and one for each album, which has only names.
type icloud struct {
	details map[string]Note     // by folder and folded name
	named   map[string]int      // how many photos have a name
	albums  map[string][]string // by folded name
}

func (c *icloud) read(file string, content []byte) bool {
	head, rows := table(charset.Of(content).Read(content))
	if c.details == nil {
		c.details, c.named, c.albums = map[string]Note{}, map[string]int{}, map[string][]string{}
	}
	switch {
	case slices.Contains(head, "imgname") && slices.Contains(head, "originalcreationdate"):
		for _, row := range rows {
			c.detail(path.Dir(file), head, row)
		}
	case slices.Equal(head, []string{"images"}):
		title := strings.TrimSuffix(path.Base(file), path.Ext(file))
		for _, row := range rows {
			c.albums[folded(row[0])] = append(c.albums[folded(row[0])], title)
		}
	default:
		return slices.Equal(head, []string{"imgname"}) || slices.Equal(head, []string{"imagename"}) // favourites once more, and memories
	}
	return true
}

// table returns the columns' names in small letters, and the rows below. A spreadsheet may have saved it.
func table(text string) (head []string, rows [][]string) {
	start := heading.FindStringSubmatchIndex(text)
	if start == nil {
		return nil, nil
	}
	text = strings.ReplaceAll(text[start[2]:], "\r", "\n")
	r := csv.NewReader(strings.NewReader(text))
	r.FieldsPerRecord, r.LazyQuotes = -1, true
	line, _, _ := strings.Cut(text, "\n")
	if at := strings.IndexAny(line, ",;\t|"); at >= 0 {
		r.Comma = rune(line[at])
	}
	r.TrimLeadingSpace = r.Comma != '\t'
	rows, err := r.ReadAll()
	if err != nil || len(rows) == 0 {
		return nil, nil
	}
	for _, name := range rows[0] {
		head = append(head, strings.ToLower(strings.TrimSpace(name)))
	}
	return head, rows[1:]
}

var heading = regexp.MustCompile(`(?i)(?:^|[\r\n])([^\r\n]*\bimgName\b|"?(?:Images|imageName)"?[\r\n])`)

func (c *icloud) detail(folder string, head, row []string) {
	cell := func(column string) string {
		if at := slices.Index(head, column); at >= 0 && at < len(row) {
			return strings.TrimSpace(row[at])
		}
		return ""
	}
	yes := func(column string) bool {
		return slices.Contains([]string{"yes", "true", "1"}, strings.ToLower(cell(column)))
	}
	name := folded(cell("imgname"))
	if _, again := c.details[folder+"/"+name]; !again {
		c.named[name]++
	}
	c.details[folder+"/"+name] = Note{Taken: appleTime(cell("originalcreationdate")), Favourite: yes("favorite"), Removed: yes("deleted")}
}

var appleDate = regexp.MustCompile(`^\w+ (\w+ \d+), ?(\d{4}) (\d\d?):(\d\d) ?([AP]M)? GMT$`)

// appleTime reads "Saturday June 4,2022 12:11 PM GMT", and the "14:00 PM" of some exports; else it is zero.
func appleTime(text string) time.Time {
	m := appleDate.FindStringSubmatch(strings.Join(strings.Fields(text), " "))
	if m == nil {
		return time.Time{}
	}
	hour, _ := strconv.Atoi(m[3]) // digits
	switch {
	case m[5] == "PM" && hour < 12:
		hour += 12
	case m[5] == "AM" && hour == 12:
		hour = 0
	}
	t, err := time.Parse("January 2 2006 15:04", m[1]+" "+m[2]+" "+strconv.Itoa(hour)+":"+m[4])
	if err != nil || t.Unix() == 0 {
		return time.Time{}
	}
	return t
}

func (c *icloud) of(file string) Note {
	if len(c.named) == 0 {
		return Note{}
	}
	name := folded(path.Base(file))
	n := c.details[path.Dir(file)+"/"+name]
	n.Removed = n.Removed || folderOf(file) == "recently deleted"
	if c.named[name] == 1 { // cameras count from 1 again: of two with one name, neither is known to be meant
		n.Albums = c.albums[name]
	}
	return n
}
