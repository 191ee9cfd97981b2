package sidecar

import (
	"encoding/csv"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/media/photometa"
	"redhen/provision/text/charset"
)

// icloudIndex holds the CSV tables of an Apple iCloud export. Each "Photo Details.csv" describes
// the files in its own folder. Each album has a table that contains only file names.
type icloudIndex struct {
	metadataByFile   map[string]Metadata // keyed by folder and normalized name
	photoCountByName map[string]int      // number of photos with each normalized name
	albumsByFileName map[string][]string // album titles, keyed by normalized name
	hiddenNames      map[string]bool     // normalized names of the hidden photos in all folders
	unmatchedNames   map[string]bool     // normalized names of the listed photos that were not looked up
}

func (ii *icloudIndex) addFile(file string, content []byte) bool {
	header, rows := parseCSV(charset.Detect(content).Decode(content))
	if ii.metadataByFile == nil {
		ii.metadataByFile, ii.photoCountByName, ii.albumsByFileName = map[string]Metadata{}, map[string]int{}, map[string][]string{}
		ii.hiddenNames, ii.unmatchedNames = map[string]bool{}, map[string]bool{}
	}
	switch {
	case slices.Contains(header, "imgname") && slices.Contains(header, "originalcreationdate"):
		for _, row := range rows {
			ii.addDetailsRow(path.Dir(file), header, row)
		}
	case len(header) == 1 && isListed(strings.TrimSuffix(normalizeName(path.Base(file)), ".csv"), hiddenAlbumNames):
		for _, row := range rows {
			ii.hiddenNames[normalizeName(row[0])] = true
		}
	case slices.Equal(header, []string{"images"}):
		title := strings.TrimSuffix(path.Base(file), path.Ext(file))
		for _, row := range rows {
			ii.albumsByFileName[normalizeName(row[0])] = append(ii.albumsByFileName[normalizeName(row[0])], title)
		}
	default:
		return slices.Equal(header, []string{"imgname"}) || slices.Equal(header, []string{"imagename"}) // Apple's lists of favourites and "Memories": recognized, but not needed
	}
	return true
}

// parseCSV returns the column names in lower case and the rows below them. It also accepts a table
// that a spreadsheet program has saved.
func parseCSV(text string) (header []string, rows [][]string) {
	start := csvHeaderPattern.FindStringSubmatchIndex(text)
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
		header = append(header, strings.ToLower(strings.TrimSpace(name)))
	}
	return header, rows[1:]
}

var csvHeaderPattern = regexp.MustCompile(`(?i)(?:^|[\r\n])([^\r\n]*\bimgName\b|"?(?:Images|imageName)"?[\r\n])`)

func (ii *icloudIndex) addDetailsRow(folder string, header, row []string) {
	cell := func(column string) string {
		if at := slices.Index(header, column); at >= 0 && at < len(row) {
			return strings.TrimSpace(row[at])
		}
		return ""
	}
	isTrue := func(column string) bool {
		return slices.Contains([]string{"yes", "true", "1"}, strings.ToLower(cell(column)))
	}
	name := normalizeName(cell("imgname"))
	earlier, exists := ii.metadataByFile[folder+"/"+name]
	if !exists {
		ii.photoCountByName[name]++
	}
	m := Metadata{TakenAt: parseAppleTime(cell("originalcreationdate")), IsFavourite: isTrue("favorite"), IsTrashed: isTrue("deleted"), Visibility: earlier.Visibility}
	if exists { // it is unknown which of two rows with the same name describes the file
		if m.IsTrashed = m.IsTrashed && earlier.IsTrashed; !m.TakenAt.Equal(earlier.TakenAt) {
			m.TakenAt = time.Time{}
		}
	}
	if isTrue("hidden") {
		m.Visibility, ii.hiddenNames[name] = photometa.Hidden, true
	}
	if !m.IsTrashed && photometa.IsPhotoOrVideo(name) {
		ii.unmatchedNames[name] = true
	}
	ii.metadataByFile[folder+"/"+name] = m
}

var appleDatePattern = regexp.MustCompile(`^\w+ (\w+ \d+), ?(\d{4}) (\d\d?):(\d\d) ?([AP]M)? GMT$`)

// parseAppleTime parses a date such as "Saturday June 4,2022 12:11 PM GMT", and accepts the "14:00
// PM" that some exports contain. It returns the zero time for any other text.
func parseAppleTime(text string) time.Time {
	m := appleDatePattern.FindStringSubmatch(strings.Join(strings.Fields(text), " "))
	if m == nil {
		return time.Time{}
	}
	hour, _ := strconv.Atoi(m[3]) // the pattern matches only digits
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

// copyNumberPattern matches the number with which an export makes a file name unique.
var copyNumberPattern = regexp.MustCompile(`(?:-\d{1,2}| ?\(\d+\))(\.\w+)$`)

// isHiddenElsewhere reports whether something other than a photo's own row marks it as hidden: its
// folder, the Hidden album, or a row in another part of the export.
func (ii *icloudIndex) isHiddenElsewhere(file, name string, hasRow bool) bool {
	switch {
	case isListed(folderKey(file), hiddenAlbumNames) && (hasRow || strings.Contains(strings.ToLower(file), "icloud")):
		return true
	case hasRow:
		return ii.hiddenNames[name] && ii.photoCountByName[name] == 1
	}
	return len(ii.hiddenNames) > 0 && (ii.hiddenNames[name] || ii.hiddenNames[copyNumberPattern.ReplaceAllString(name, "$1")])
}

func (ii *icloudIndex) lookup(file string) Metadata {
	name := normalizeName(path.Base(file))
	n, hasRow := ii.metadataByFile[path.Dir(file)+"/"+name]
	if ii.isHiddenElsewhere(file, name, hasRow) {
		n.Visibility = photometa.Hidden
	}
	if len(ii.photoCountByName) == 0 {
		return n
	}
	delete(ii.unmatchedNames, name)
	delete(ii.unmatchedNames, copyNumberPattern.ReplaceAllString(name, "$1"))
	n.IsTrashed = n.IsTrashed || folderKey(file) == "recently deleted"
	if ii.photoCountByName[name] == 1 { // albums list only file names, so skip a name that several photos share
		n.AlbumTitles = ii.albumsByFileName[name]
	}
	return n
}
