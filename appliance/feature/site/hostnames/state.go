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
	StageNoCircleDomain    Stage = "no-circle" // the circle has no public name
	StageUnderCircleDomain Stage = "circles"   // it lies in the circle's name
	StageTooManyDomains    Stage = "many"
	StageNoAddress         Stage = "nowhere"   // it has no address
	StageWrongAddress      Stage = "elsewhere" // it has one that is not the circle's
	StageCircleUnreachable Stage = "unreached" // the circle's name leads to no house
	StageCertPending       Stage = "coming"    // the certificate is on its way
	StageCertRefused       Stage = "refused"   // the authority gave none
	StageWorking           Stage = "works"
)

// statusVaultKey is the entry of the vault with what was found last of each domain.
const statusVaultKey = "own/states"

// storedStatus is what the box that looks after the domains knows of one.
type storedStatus struct {
	Stage           Stage `json:"stage"`
	Since           int64 `json:"since"`           // Unix milliseconds
	FailedOrders    int   `json:"fails,omitempty"` // orders in a row
	NextOrderMillis int64 `json:"next,omitempty"`  // Unix milliseconds; no order before
}

func (h *Manager) loadStatuses() map[string]storedStatus {
	var all map[string]storedStatus
	if raw, err := h.cfg.Vault.Get(statusVaultKey); err != nil || json.Unmarshal(raw, &all) != nil || all == nil {
		return map[string]storedStatus{}
	}
	return all
}

// DomainState is what makers are told of an own domain.
type DomainState struct {
	Domain string
	Stage  Stage
	// IsReachable says that visitors reach the site by it now. Trouble says that something is wrong that was not, or that waiting does not mend.
	IsReachable, HasProblem bool
	// Since is when the stage began, and Next when the authority is asked again; each may be zero.
	Since, NextOrder time.Time
	// RequiredRecord is what to enter where the domain was bought; zero when there is nothing to enter.
	RequiredRecord DNSRecord
}

// DNSRecord is a line in the settings of a domain.
type DNSRecord struct {
	Zone  string // what was bought: eggs.example
	Name  string // www; "@" for the bare domain
	Type  string // CNAME; ALIAS for the bare domain, which can have none
	Value string // the circle's name
}

// DomainState tells of a domain that a site has.
func (h *Manager) DomainState(domain string) DomainState {
	circleDomain, cert := h.CircleDomain(), h.cfg.Certs.CertInfo(domain)
	f, known := h.loadStatuses()[domain]
	s := DomainState{Domain: domain, Stage: f.Stage, Since: timeFromMillis(f.Since), NextOrder: timeFromMillis(f.NextOrderMillis)}
	valid := time.Now().Before(cert.Expires)
	switch {
	case circleDomain == "":
		s.Stage = StageNoCircleDomain
	case isWithinDomain(domain, circleDomain):
		s.Stage = StageUnderCircleDomain
	case !known && h.isOverDomainLimit(domain, circleDomain):
		s.Stage = StageTooManyDomains
	case !known:
		s.Stage = StageNoAddress
	case s.Stage == StageWorking && !valid:
		s.Stage = StageCertPending
	case s.Stage == StageCertPending && valid:
		s.Stage = StageWorking
	}
	s.IsReachable = valid && (s.Stage == StageWorking || s.Stage == StageCertRefused)
	s.HasProblem = s.Stage != StageWorking && s.Stage != StageCertPending
	if s.Stage == StageNoAddress || s.Stage == StageWrongAddress {
		s.RequiredRecord, s.HasProblem = requiredRecord(domain, circleDomain), !cert.Expires.IsZero()
	}
	return s
}

// isOverDomainLimit reports whether the circle has as many domains as are looked after, and this is none of them.
func (h *Manager) isOverDomainLimit(domain, circleDomain string) bool {
	all, _ := h.cfg.Sites.List() // then nothing is known to be
	maintained := maintainedDomains(all, circleDomain)
	return len(maintained) == MaxCustomDomains && !slices.Contains(maintained, domain)
}

func timeFromMillis(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

func requiredRecord(domain, circleDomain string) DNSRecord {
	subdomain, registered := splitDomain(domain)
	if subdomain == "" {
		return DNSRecord{registered, "@", "ALIAS", circleDomain}
	}
	return DNSRecord{registered, subdomain, "CNAME", circleDomain}
}

// Translate returns the state in sentences: how it stands, and what to do, which may be nothing. Times are told in the zone of now.
func (s DomainState) Translate(w *i18n.Translator, now time.Time) (what, do string) {
	key, r := "hosts.is."+string(s.Stage), s.RequiredRecord
	args := []any{
		"name", DisplayDomain(s.Domain), "since", w.FormatRelativeTime(s.Since, now), "next", w.FormatRelativeTime(s.NextOrder, now), "most", MaxCustomDomains,
		"zone", DisplayDomain(r.Zone), "label", r.Name, "value", r.Value,
	}
	doKey := key + ".do"
	switch {
	case s.Stage == StageWorking:
		return w.Translate(key, args...), ""
	case s.Stage == StageCertRefused && s.IsReachable:
		key = "hosts.not-renewed"
	case r.Type == "ALIAS":
		doKey = "hosts.bare.do"
	}
	if r != (DNSRecord{}) && s.HasProblem {
		key = "hosts.left"
	}
	return w.Translate(key, args...), w.Translate(doKey, args...)
}
