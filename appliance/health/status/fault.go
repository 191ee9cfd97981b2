package status

import (
	"slices"
	"time"

	"redhen/appliance/i18n"
)

// Code names a kind of fault. The texts are shown by --json and never change.
type Code string

// Weight says how grave a fault is.
type Weight int

// The weights.
const (
	Note   Weight = iota // good to know; everything may still be safe
	Care                 // not everything is as wanted
	Danger               // something could be lost, or is
)

// String returns one word.
func (w Weight) String() string { return [...]string{"note", "care", "danger"}[w] }

// MarshalText writes the word.
func (w Weight) MarshalText() ([]byte, error) { return []byte(w.String()), nil }

// UnmarshalText reads the word; an unknown one is Care.
func (w *Weight) UnmarshalText(b []byte) error {
	*w = Care
	for _, known := range []Weight{Note, Care, Danger} {
		if known.String() == string(b) {
			*w = known
		}
	}
	return nil
}

// Fault is something that is not as it should be, in the words of people.
type Fault struct {
	Code   Code      `json:"code"`
	Weight Weight    `json:"weight"`
	Since  time.Time `json:"since,omitzero"`
	// What happened.
	What string `json:"what"`
	// Lost says whether anything is lost.
	Lost string `json:"lost"`
	// Heals says what heals by itself.
	Heals string `json:"heals"`
	// Do is the one thing to do.
	Do string `json:"do"`
	// Help says who can help.
	Help string `json:"help"`
	// Spaces names those whose people it concerns, keepers or not.
	Spaces []string `json:"spaces,omitempty"`
	people []string // the login names of their owners and members
	// Details are for a helper; they may use any word.
	Details []string `json:"details,omitempty"`
}

// isAbout reports whether the fault is about a space that the person of a login name owns, or is a member of.
func (f Fault) isAbout(login string) bool {
	return slices.Contains(f.Spaces, login) || slices.Contains(f.people, login)
}

// row is one kind of fault, and how it is found. Its words are "fault.CODE.what" and so
// on; {name} in them stands for what find says of it.
type row struct {
	code   Code
	weight Weight
	find   func(*scene) []finding
}

// finding is one fault that was found.
type finding struct {
	about   map[string]string
	since   time.Time
	details []string
	spaces  []string
	people  []string
	variant string // where "fault.CODE.PART.VARIANT" has words, those are said
}

// scene is what the rows look at.
type scene struct {
	Facts
	tally  *tally
	report *Report
}

// Known returns every fault that redhen knows, the gravest first. Its sentences have
// {names} where those of a real one say what it is about.
func Known(w *i18n.Words) []Fault {
	var list []Fault
	for _, r := range table() {
		list = append(list, r.tell(w, finding{}))
	}
	return list
}

func findFaults(s *scene) []Fault {
	faults := []Fault{}
	for _, r := range table() {
		for _, f := range r.find(s) {
			faults = append(faults, r.tell(s.Words, f))
		}
	}
	for i, f := range faults {
		faults[i].Lost = BesideLoss(s.Words, faults, f.Lost)
	}
	slices.SortStableFunc(faults, func(a, b Fault) int { return int(b.Weight) - int(a.Weight) })
	return faults
}

func (r row) tell(w *i18n.Words, f finding) Fault {
	var pairs []any
	for k, v := range f.about {
		pairs = append(pairs, k, v)
	}
	text := func(part string) string {
		key := "fault." + string(r.code) + "." + part
		if other := key + "." + f.variant; w.Has(other) {
			key = other
		}
		return i18n.Capital(w.Say(key, pairs...))
	}
	return Fault{Code: r.code, Weight: r.weight, Since: f.since, Details: f.details, Spaces: f.spaces, people: f.people,
		What: text("what"), Lost: text("lost"), Heals: text("heals"), Do: text("do"), Help: text("help")}
}
