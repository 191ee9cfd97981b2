package status

import (
	"slices"
	"time"

	"redhen/appliance/i18n"
)

// FaultCode identifies a kind of fault. The string values appear in --json output and never change.
type FaultCode string

// Severity says how serious a fault is.
type Severity int

// The severities.
const (
	SeverityInfo     Severity = iota // worth knowing; all data may still be safe
	SeverityWarning                  // something is not in the desired state
	SeverityCritical                 // data is lost or could be lost
)

// String returns the one-word name of the severity.
func (s Severity) String() string { return [...]string{"note", "care", "danger"}[s] }

// MarshalText encodes the severity as its name.
func (s Severity) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText decodes a severity from its name. An unknown name yields SeverityWarning.
func (s *Severity) UnmarshalText(b []byte) error {
	*s = SeverityWarning
	for _, known := range []Severity{SeverityInfo, SeverityWarning, SeverityCritical} {
		if known.String() == string(b) {
			*s = known
		}
	}
	return nil
}

// Fault is a detected problem, described in translated, non-technical sentences.
type Fault struct {
	Code     FaultCode `json:"code"`
	Severity Severity  `json:"weight"`
	Since    time.Time `json:"since,omitzero"`
	// Description says what happened.
	Description string `json:"what"`
	// DataLossText says whether any data is lost.
	DataLossText string `json:"lost"`
	// SelfHealingText says what will be repaired automatically.
	SelfHealingText string `json:"heals"`
	// Action is the single step that the user should take.
	Action string `json:"do"`
	// WhoCanHelpText says who can help.
	WhoCanHelpText string `json:"help"`
	// AffectedSpaces names the affected spaces. Their users see the fault even if they are not keepers.
	AffectedSpaces []string `json:"spaces,omitempty"`
	affectedLogins []string // login names of the owners and members of AffectedSpaces
	// Details holds diagnostics for a technically skilled person who helps the user. They may use
	// technical terms.
	Details []string `json:"details,omitempty"`
}

// affectsUser reports whether the fault concerns a space of which the user with the given login
// name is the owner or a member.
func (f Fault) affectsUser(login string) bool {
	return slices.Contains(f.AffectedSpaces, login) || slices.Contains(f.affectedLogins, login)
}

// faultRule defines one kind of fault and how to detect it. The fault's texts have the translation
// keys "fault.CODE.what", "fault.CODE.do" and so on. The function find returns one finding for each
// occurrence of the fault, with the values for the {name} placeholders in those texts.
type faultRule struct {
	code     FaultCode
	severity Severity
	find     func(*ruleContext) []finding
}

// finding is one occurrence of a fault, before it is translated.
type finding struct {
	messageArgs    map[string]string
	since          time.Time
	details        []string
	spaces         []string
	logins         []string
	messageVariant string // selects the alternative wording "fault.CODE.PART.VARIANT" if that key exists
}

// ruleContext is the input of the functions that detect faults. It holds the collected facts,
// lookup tables for them, and the report as far as it has been built.
type ruleContext struct {
	Facts
	index  *factIndex
	report *Report
}

// FaultCatalog returns one fault of every kind that redhen can detect, most severe first. Their
// texts contain the raw {name} placeholders, which are filled in only for a fault that has
// occurred.
func FaultCatalog(tr *i18n.Translator) []Fault {
	var list []Fault
	for _, r := range faultRules() {
		list = append(list, r.toFault(tr, finding{}))
	}
	return list
}

// findFaults runs all fault rules and returns the faults, most severe first.
func findFaults(s *ruleContext) []Fault {
	faults := []Fault{}
	for _, r := range faultRules() {
		for _, f := range r.find(s) {
			faults = append(faults, r.toFault(s.Translator, f))
		}
	}
	for i, f := range faults {
		faults[i].DataLossText = QualifyNoLossClaim(s.Translator, faults, f.DataLossText)
	}
	slices.SortStableFunc(faults, func(a, b Fault) int { return int(b.Severity) - int(a.Severity) })
	return faults
}

// toFault converts f, one occurrence that this rule detected, to a Fault with translated texts.
func (r faultRule) toFault(tr *i18n.Translator, f finding) Fault {
	var pairs []any
	for k, v := range f.messageArgs {
		pairs = append(pairs, k, v)
	}
	text := func(part string) string {
		key := "fault." + string(r.code) + "." + part
		if other := key + "." + f.messageVariant; tr.HasMessage(other) {
			key = other
		}
		return i18n.Capitalize(tr.Translate(key, pairs...))
	}
	return Fault{Code: r.code, Severity: r.severity, Since: f.since, Details: f.details, AffectedSpaces: f.spaces, affectedLogins: f.logins,
		Description: text("what"), DataLossText: text("lost"), SelfHealingText: text("heals"), Action: text("do"), WhoCanHelpText: text("help")}
}
