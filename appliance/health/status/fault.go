package status

import (
	"slices"
	"time"

	"redhen/appliance/i18n"
)

// FaultCode names a kind of fault. The texts are shown by --json and never change.
type FaultCode string

// Severity says how grave a fault is.
type Severity int

// The weights.
const (
	SeverityInfo     Severity = iota // good to know; everything may still be safe
	SeverityWarning                  // not everything is as wanted
	SeverityCritical                 // something could be lost, or is
)

// String returns one word.
func (s Severity) String() string { return [...]string{"note", "care", "danger"}[s] }

// MarshalText writes the word.
func (s Severity) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads the word; an unknown one is Care.
func (s *Severity) UnmarshalText(b []byte) error {
	*s = SeverityWarning
	for _, known := range []Severity{SeverityInfo, SeverityWarning, SeverityCritical} {
		if known.String() == string(b) {
			*s = known
		}
	}
	return nil
}

// Fault is something that is not as it should be, in the words of people.
type Fault struct {
	Code     FaultCode `json:"code"`
	Severity Severity  `json:"weight"`
	Since    time.Time `json:"since,omitzero"`
	// Description happened.
	Description string `json:"what"`
	// DataLoss says whether anything is lost.
	DataLoss string `json:"lost"`
	// SelfHealing says what heals by itself.
	SelfHealing string `json:"heals"`
	// Action is the one thing to do.
	Action string `json:"do"`
	// Help says who can help.
	Help string `json:"help"`
	// Spaces names those whose people it concerns, keepers or not.
	Spaces []string `json:"spaces,omitempty"`
	logins []string // the login names of their owners and members
	// Details are for a helper; they may use any word.
	Details []string `json:"details,omitempty"`
}

// affectsUser reports whether the fault is about a space that the person of a login name owns, or is a member of.
func (f Fault) affectsUser(login string) bool {
	return slices.Contains(f.Spaces, login) || slices.Contains(f.logins, login)
}

// faultRule is one kind of fault, and how it is found. Its words are "fault.CODE.what" and so
// on; {name} in them stands for what find says of it.
type faultRule struct {
	code     FaultCode
	severity Severity
	find     func(*ruleContext) []finding
}

// finding is one fault that was found.
type finding struct {
	args    map[string]string
	since   time.Time
	details []string
	spaces  []string
	logins  []string
	variant string // where "fault.CODE.PART.VARIANT" has words, those are said
}

// ruleContext is what the rows look at.
type ruleContext struct {
	Facts
	index  *factIndex
	report *Report
}

// FaultCatalog returns every fault that redhen knows, the gravest first. Its sentences have
// {names} where those of a real one say what it is about.
func FaultCatalog(tr *i18n.Translator) []Fault {
	var list []Fault
	for _, r := range faultRules() {
		list = append(list, r.toFault(tr, finding{}))
	}
	return list
}

func findFaults(s *ruleContext) []Fault {
	faults := []Fault{}
	for _, r := range faultRules() {
		for _, f := range r.find(s) {
			faults = append(faults, r.toFault(s.Translator, f))
		}
	}
	for i, f := range faults {
		faults[i].DataLoss = QualifyNoLossClaim(s.Translator, faults, f.DataLoss)
	}
	slices.SortStableFunc(faults, func(a, b Fault) int { return int(b.Severity) - int(a.Severity) })
	return faults
}

func (r faultRule) toFault(tr *i18n.Translator, f finding) Fault {
	var pairs []any
	for k, v := range f.args {
		pairs = append(pairs, k, v)
	}
	text := func(part string) string {
		key := "fault." + string(r.code) + "." + part
		if other := key + "." + f.variant; tr.HasMessage(other) {
			key = other
		}
		return i18n.Capitalize(tr.Translate(key, pairs...))
	}
	return Fault{Code: r.code, Severity: r.severity, Since: f.since, Details: f.details, Spaces: f.spaces, logins: f.logins,
		Description: text("what"), DataLoss: text("lost"), SelfHealing: text("heals"), Action: text("do"), Help: text("help")}
}
