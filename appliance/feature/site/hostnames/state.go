package hostnames

import (
	"encoding/json"
	"slices"
	"time"

	"redhen/appliance/i18n"
)

// Stage is how far an own domain is. The values are stored; the text of each is "hosts.is.STAGE".
type Stage string

// The stages.
const (
	NoCircle  Stage = "no-circle" // the circle has no public name
	Circles   Stage = "circles"   // it lies in the circle's name
	TooMany   Stage = "many"
	Nowhere   Stage = "nowhere"   // it has no address
	Elsewhere Stage = "elsewhere" // it has one that is not the circle's
	Unreached Stage = "unreached" // the circle's name leads to no house
	Coming    Stage = "coming"    // the certificate is on its way
	Refused   Stage = "refused"   // the authority gave none
	Working   Stage = "works"
)

// statesName is the entry of the vault with what was found last of each domain.
const statesName = "own/states"

// finding is what the box that looks after the domains knows of one.
type finding struct {
	Stage Stage `json:"stage"`
	Since int64 `json:"since"`           // Unix milliseconds
	Fails int   `json:"fails,omitempty"` // orders in a row
	Next  int64 `json:"next,omitempty"`  // Unix milliseconds; no order before
}

func (h *Hosts) findings() map[string]finding {
	var all map[string]finding
	if raw, err := h.cfg.Vault.Get(statesName); err != nil || json.Unmarshal(raw, &all) != nil || all == nil {
		return map[string]finding{}
	}
	return all
}

// State is what makers are told of an own domain.
type State struct {
	Domain string
	Stage  Stage
	// Works says that visitors reach the site by it now. Trouble says that something is wrong that was not, or that waiting does not mend.
	Works, Trouble bool
	// Since is when the stage began, and Next when the authority is asked again; each may be zero.
	Since, Next time.Time
	// Record is what to enter where the domain was bought; zero when there is nothing to enter.
	Record Record
}

// Record is a line in the settings of a domain.
type Record struct {
	Zone  string // what was bought: eggs.example
	Name  string // www; "@" for the bare domain
	Type  string // CNAME; ALIAS for the bare domain, which can have none
	Value string // the circle's name
}

// State tells of a domain that a site has.
func (h *Hosts) State(domain string) State {
	circle, paper := h.Circle(), h.cfg.Papers.Paper(domain)
	f, known := h.findings()[domain]
	s := State{Domain: domain, Stage: f.Stage, Since: timeOf(f.Since), Next: timeOf(f.Next)}
	valid := time.Now().Before(paper.Ends)
	switch {
	case circle == "":
		s.Stage = NoCircle
	case within(domain, circle):
		s.Stage = Circles
	case !known && h.leftOut(domain, circle):
		s.Stage = TooMany
	case !known:
		s.Stage = Nowhere
	case s.Stage == Working && !valid:
		s.Stage = Coming
	case s.Stage == Coming && valid:
		s.Stage = Working
	}
	s.Works = valid && (s.Stage == Working || s.Stage == Refused)
	s.Trouble = s.Stage != Working && s.Stage != Coming
	if s.Stage == Nowhere || s.Stage == Elsewhere {
		s.Record, s.Trouble = recordOf(domain, circle), !paper.Ends.IsZero()
	}
	return s
}

// leftOut reports whether the circle has as many domains as are looked after, and this is none of them.
func (h *Hosts) leftOut(domain, circle string) bool {
	all, _ := h.cfg.Sites.All() // then nothing is known to be
	there := domainsOf(all, circle)
	return len(there) == MaxDomains && !slices.Contains(there, domain)
}

func timeOf(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

func recordOf(domain, circle string) Record {
	before, bought := split(domain)
	if before == "" {
		return Record{bought, "@", "ALIAS", circle}
	}
	return Record{bought, before, "CNAME", circle}
}

// Say returns the state in sentences: how it stands, and what to do, which may be nothing. Times are told in the zone of now.
func (s State) Say(w *i18n.Words, now time.Time) (what, do string) {
	key, r := "hosts.is."+string(s.Stage), s.Record
	about := []any{
		"name", Shown(s.Domain), "since", w.When(s.Since, now), "next", w.When(s.Next, now), "most", MaxDomains,
		"zone", Shown(r.Zone), "label", r.Name, "value", r.Value,
	}
	doKey := key + ".do"
	switch {
	case s.Stage == Working:
		return w.Say(key, about...), ""
	case s.Stage == Refused && s.Works:
		key = "hosts.not-renewed"
	case r.Type == "ALIAS":
		doKey = "hosts.bare.do"
	}
	if r != (Record{}) && s.Trouble {
		key = "hosts.left"
	}
	return w.Say(key, about...), w.Say(doKey, about...)
}
