package corrupt

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"redhen/appliance/health/status"
	"redhen/provision/statedir"
)

// Company says who is with a box.
type Company string

// The companies, as the table calls them.
const (
	Alone Company = "alone"
	Away  Company = "friends away"
	There Company = "friends there"
)

// Companies returns all companies, in the order of the table.
func Companies() []Company { return []Company{Alone, Away, There} }

// Usual is what a box in that company says without any harm, or while it catches up.
func (c Company) Usual() []status.Code {
	always := []status.Code{status.CodeClockUnset, status.CodeUnchecked, status.CodeOutside, status.CodeGrowing, status.CodeFresh}
	return append(always, map[Company][]status.Code{
		Alone: {status.CodeOneHouse, status.CodeFewHouses},
		Away:  {status.CodeAlone, status.CodeApart, status.CodeHouseAway, status.CodeWaiting, status.CodeUnheard},
	}[c]...)
}

// Works is what people can do at a box.
type Works string

// What may work, as the table calls it.
const (
	All     Works = "all"     // log in, read every file, write
	Some    Works = "some"    // log in and write; not every file can be read
	Reading Works = "reading" // log in and read files
	Nothing Works = "nothing"
	NoFile  Works = "–" // such a box has no such file
)

// Allows reports whether the table's words, which may have an "or", cover what was seen.
func (w Works) Allows(seen Works) bool {
	return slices.Contains(strings.Split(string(w), " or "), string(seen))
}

// Cell is what the table promises of one box.
type Cell struct {
	Works Works
	Must  []status.Code // be said
	May   []status.Code // be said, too
}

// Subject is kinds of files that are harmed together.
type Subject struct {
	Name  string
	Kinds []string // none: the whole card
}

// Row is a row of the table.
type Row struct {
	Subjects []Subject
	Harms    []Harm
	Cells    map[Company]Cell
	Loses    bool // what no other house had
	Keeper   bool // has to act: friends do not heal it
}

// Together is all subjects of the row at once.
func (r Row) Together() Subject {
	all := Subject{Name: r.Subjects[0].Name}
	for _, s := range r.Subjects {
		all.Kinds = append(all.Kinds, s.Kinds...)
	}
	return all
}

const head = "| files | harm | alone | friends away | friends there | what heals |\n|---|---|---|---|---|---|\n"

// Table reads the rows from the text of raftnode/DESIGN.md. It is an error unless exactly one
// tells of each harm to each kind of file.
func Table(design string) (rows []Row, err error) {
	_, text, _ := strings.Cut(design, head)
	text, _, _ = strings.Cut(text, "\n\n")
	var last Row
	for line := range strings.Lines(text) {
		if last, err = readRow(line, last); err != nil {
			return nil, fmt.Errorf("row %q: %w", line, err)
		}
		rows = append(rows, last)
	}
	return rows, complete(rows)
}

// readRow reads a row; one that names no files is about those above it.
func readRow(line string, above Row) (r Row, err error) {
	cols := strings.Split(line, "|")
	if len(cols) != 8 {
		return r, errors.New("want six columns")
	}
	r = Row{Cells: map[Company]Cell{}, Loses: strings.Contains(cols[6], "**lost**"), Keeper: strings.Contains(cols[6], "**keeper**")}
	for _, name := range items(cols[1]) {
		s, err := readSubject(name)
		if err != nil {
			return r, err
		}
		r.Subjects = append(r.Subjects, s)
	}
	if r.Subjects == nil {
		r.Subjects = above.Subjects
	}
	named := items(cols[2])
	r.Harms = slices.DeleteFunc(Harms(), func(h Harm) bool { return !slices.Contains(named, string(h)) && !slices.Contains(named, "any") })
	if len(r.Subjects) == 0 || len(r.Harms) < max(1, len(named)) {
		return r, errors.New("want files and harms")
	}
	var cell Cell
	for i, company := range Companies() {
		if words := items(cols[3+i]); len(words) > 0 { // else as on its left
			cell = readCell(words)
		}
		r.Cells[company] = cell
	}
	return r, nil
}

func items(column string) (list []string) {
	for item := range strings.SplitSeq(strings.NewReplacer("`", "", "←", "").Replace(column), ",") {
		if item = strings.TrimSpace(item); item != "" {
			list = append(list, item)
		}
	}
	return list
}

func readSubject(name string) (Subject, error) {
	s := Subject{Name: name}
	for part := range strings.SplitSeq(name, " + ") {
		before := len(s.Kinds)
		for _, k := range statedir.Kinds() {
			if k.Name == part || part == "all notes" && k.Note != statedir.NoNote {
				s.Kinds = append(s.Kinds, k.Name)
			}
		}
		if len(s.Kinds) == before && name != "the whole card" {
			return s, fmt.Errorf("%q is no kind of file", part)
		}
	}
	return s, nil
}

func readCell(words []string) Cell {
	c := Cell{Works: Works(words[0])}
	for _, w := range words[1:] {
		if code, may := strings.CutSuffix(w, "?"); may {
			c.May = append(c.May, status.Code(code))
		} else {
			c.Must = append(c.Must, status.Code(code))
		}
	}
	return c
}

func complete(rows []Row) (err error) {
	told := map[string][]Harm{}
	for _, r := range rows {
		for _, s := range r.Subjects {
			told[s.Name] = append(told[s.Name], r.Harms...)
		}
	}
	for _, k := range statedir.Kinds() {
		if !slices.Equal(slices.Sorted(slices.Values(told[k.Name])), slices.Sorted(slices.Values(Harms()))) {
			err = errors.Join(err, fmt.Errorf("the table of damage tells of %q: %v; want each harm once", k.Name, told[k.Name]))
		}
	}
	return err
}

// Says returns an error unless the faults are those of the cell. The usual ones need not stand in it.
func (c Cell) Says(faults []status.Fault, usual ...status.Code) error {
	var said []status.Code
	for _, f := range faults {
		if !slices.Contains(usual, f.Code) && !slices.Contains(c.May, f.Code) {
			said = append(said, f.Code)
		}
	}
	slices.Sort(said)
	if said = slices.Compact(said); !slices.Equal(said, slices.Sorted(slices.Values(c.Must))) {
		return fmt.Errorf("said: %v; the table has %v", said, c.Must)
	}
	return nil
}

// Seen names what works at a box that gave so many of some files, and took a write or not.
func Seen(read, files int, wrote bool) Works {
	switch {
	case wrote && read == files:
		return All
	case wrote:
		return Some
	case read > 0:
		return Reading
	}
	return Nothing
}
