package hostnames

import (
	"encoding/json"
	"slices"
	"time"

	"redhen/appliance/i18n"
)

// DomainSetupStage is the setup stage of a custom domain. The values are persisted, so they must not change.
// The key of the translated message for each stage is "site-domain.is.STAGE".
type DomainSetupStage string

// The stages of a custom domain.
const (
	StageNoCircleDomain    DomainSetupStage = "no-circle" // the circle has no public domain
	StageUnderCircleDomain DomainSetupStage = "circles"   // the domain is under the circle's domain
	// StageTooManyDomains means that the circle already has MaxCustomDomains other domains.
	StageTooManyDomains    DomainSetupStage = "many"
	StageNoAddress         DomainSetupStage = "nowhere"   // the domain has no address
	StageWrongAddress      DomainSetupStage = "elsewhere" // one of its addresses is not the circle's
	StageCircleUnreachable DomainSetupStage = "unreached" // no house can be reached at the circle's own public domain
	StageCertPending       DomainSetupStage = "coming"    // the certificate is being obtained
	StageCertRefused       DomainSetupStage = "refused"   // the certificate authority refused the order
	StageWorking           DomainSetupStage = "works"
)

// statusVaultKey is the key, in the circle's replicated secret store, of the latest status of each
// custom domain.
const statusVaultKey = "own/states"

// storedDomainStatus is the stored status of a custom domain. It is written by the box that maintains the
// domains.
type storedDomainStatus struct {
	DomainSetupStage     DomainSetupStage `json:"stage"`
	StageStartMillis     int64            `json:"since"`           // start of the stage, in Unix milliseconds
	FailedCertOrderCount int              `json:"fails,omitempty"` // number of consecutive failed certificate orders
	NextOrderMillis      int64            `json:"next,omitempty"`  // earliest time of the next certificate order, in Unix milliseconds
}

func (m *Manager) loadStatuses() map[string]storedDomainStatus {
	var all map[string]storedDomainStatus
	if raw, err := m.cfg.Vault.Get(statusVaultKey); err != nil || json.Unmarshal(raw, &all) != nil || all == nil {
		return map[string]storedDomainStatus{}
	}
	return all
}

// DomainState is the state of a custom domain as it is shown to the editors of a site.
type DomainState struct {
	Domain           string
	DomainSetupStage DomainSetupStage
	// IsReachable reports that visitors can currently reach the site at the domain. HasProblem
	// reports that something that used to work is broken, or that waiting will not fix the problem.
	IsReachable, HasProblem bool
	// StageStartedAt is when the stage began, and NextCertOrderAt is when the certificate authority
	// will be asked again. Either may be zero.
	StageStartedAt, NextCertOrderAt time.Time
	// RequiredRecord is the DNS record to create at the domain's registrar. It is zero if no record
	// has to be created.
	RequiredRecord DNSRecord
}

// DNSRecord is a DNS record in the settings of a domain.
type DNSRecord struct {
	Zone  string // the registered domain, such as eggs.example
	Name  string // such as www; "@" for the apex domain
	Type  string // CNAME, or ALIAS for the apex domain, which cannot have a CNAME
	Value string // the circle's domain
}

// DomainState returns the state of a site's custom domain.
func (m *Manager) DomainState(domain string) DomainState {
	circleDomain, cert := m.CircleDomain(), m.cfg.Certs.CertInfo(domain)
	f, known := m.loadStatuses()[domain]
	s := DomainState{Domain: domain, DomainSetupStage: f.DomainSetupStage, StageStartedAt: timeFromMillis(f.StageStartMillis), NextCertOrderAt: timeFromMillis(f.NextOrderMillis)}
	valid := time.Now().Before(cert.Expires)
	switch {
	case circleDomain == "":
		s.DomainSetupStage = StageNoCircleDomain
	case isWithinDomain(domain, circleDomain):
		s.DomainSetupStage = StageUnderCircleDomain
	case !known && m.isOverDomainLimit(domain, circleDomain):
		s.DomainSetupStage = StageTooManyDomains
	case !known:
		s.DomainSetupStage = StageNoAddress
	case s.DomainSetupStage == StageWorking && !valid:
		s.DomainSetupStage = StageCertPending
	case s.DomainSetupStage == StageCertPending && valid:
		s.DomainSetupStage = StageWorking
	}
	s.IsReachable = valid && (s.DomainSetupStage == StageWorking || s.DomainSetupStage == StageCertRefused)
	s.HasProblem = s.DomainSetupStage != StageWorking && s.DomainSetupStage != StageCertPending
	if s.DomainSetupStage == StageNoAddress || s.DomainSetupStage == StageWrongAddress {
		s.RequiredRecord, s.HasProblem = requiredRecord(domain, circleDomain), !cert.Expires.IsZero()
	}
	return s
}

// isOverDomainLimit reports whether the circle already maintains the maximum number of domains and
// domain is not among them.
func (m *Manager) isOverDomainLimit(domain, circleDomain string) bool {
	all, _ := m.cfg.Sites.List() // on error, no domain is known to be over the limit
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

// Translate returns two messages for the user: the state of the domain, and the action to take,
// which may be empty. Times are shown in the time zone of now.
func (s DomainState) Translate(w *i18n.Translator, now time.Time) (what, do string) {
	key, r := "site-domain.is."+string(s.DomainSetupStage), s.RequiredRecord
	args := []any{
		"name", DisplayDomain(s.Domain), "since", w.FormatRelativeTime(s.StageStartedAt, now), "next", w.FormatRelativeTime(s.NextCertOrderAt, now), "most", MaxCustomDomains,
		"zone", DisplayDomain(r.Zone), "label", r.Name, "value", r.Value,
	}
	doKey := key + ".do"
	switch {
	case s.DomainSetupStage == StageWorking:
		return w.Translate(key, args...), ""
	case s.DomainSetupStage == StageCertRefused && s.IsReachable:
		key = "site-domain.not-renewed"
	case r.Type == "ALIAS":
		doKey = "site-domain.bare.do"
	}
	if r != (DNSRecord{}) && s.HasProblem {
		key = "site-domain.left"
	}
	return w.Translate(key, args...), w.Translate(doKey, args...)
}
