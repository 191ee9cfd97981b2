package circlestate

import (
	"fmt"
	"slices"
	"strings"

	"redhen/provision/ident"
)

// MaxDomainsPerSite is how many domains of its own a site may have.
const MaxDomainsPerSite = 8

// Audience says who sees a site. Each includes those before it.
type Audience uint8

// The audiences. Their numbers are stored.
const (
	AudienceMembers Audience = iota
	AudienceCircle
	AudienceLinkHolders // whoever has a Link into the space
	AudiencePublic
)

// Site makes a space a website. Its makers are those who care for the space.
type Site struct {
	Audience Audience `cbor:"1,keyasint,omitempty"`
	// Domains follow CheckDomain; no two sites have the same.
	Domains []string `cbor:"2,keyasint,omitempty"`
}

// SetSite replaces the Site of the space whose Version is If. A space that is nobody's
// own, and whose name follows CheckSiteName, becomes a site by it, for good.
type SetSite struct {
	Space         ident.ShardID  `cbor:"1,keyasint"`
	IfVersion     uint64         `cbor:"2,keyasint"`
	Site          Site           `cbor:"3,keyasint"`
	BranchHistory *BranchHistory `cbor:"4,keyasint,omitempty"`
}

// SiteByDomain returns the site that has a domain, also an ended one.
func (v View) SiteByDomain(domain string) (Space, bool) {
	var id ident.ShardID
	if !v.get(domainKey(domain), &id) {
		return Space{}, false
	}
	return v.Space(id)
}

func domainKey(domain string) []byte { return textKey(tableDomains, domain) }

// CheckSiteName wants a name of a space that can stand in front of the circle's domain.
func CheckSiteName(s string) error {
	if !isDNSLabel(s) || slices.Contains([]string{"www", "mail", "ns", "relay"}, s) {
		return fmt.Errorf("%.32q is no name for a site", s)
	}
	return CheckName(s)
}

// CheckDomain wants a host name (RFC 1123) of two labels or more in its one spelling:
// lower-case ASCII, and no dot at its end.
func CheckDomain(s string) error {
	labels := strings.Split(s, ".")
	numeric := strings.Trim(labels[len(labels)-1], "0123456789") == ""
	if len(s) > 253 || len(labels) < 2 || numeric || slices.ContainsFunc(labels, func(l string) bool { return !isDNSLabel(l) }) {
		return fmt.Errorf("%.64q is no domain", s)
	}
	return nil
}

func isDNSLabel(s string) bool {
	return s != "" && len(s) <= 63 && strings.Trim(s, "-") == s && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789-") == ""
}

func (s *Site) check() error {
	if s == nil {
		return nil
	}
	if s.Audience > AudiencePublic || len(s.Domains) > MaxDomainsPerSite {
		return fmt.Errorf("site for audience %d with %d domains", s.Audience, len(s.Domains))
	}
	for i, d := range s.Domains {
		if err := CheckDomain(d); err != nil {
			return err
		}
		if slices.Index(s.Domains, d) != i {
			return fmt.Errorf("domain %q twice", d)
		}
	}
	return nil
}

func (s *SetSite) check() error {
	if err := s.Site.check(); err != nil {
		return err
	}
	return s.BranchHistory.check()
}

func (c *SetSite) apply(t *txn) ResultCode {
	s, ok := t.Space(c.Space)
	switch {
	case !ok:
		return NotFound
	case s.Version != c.IfVersion:
		return VersionConflict
	case t.IsPersonalSpace(s):
		return Invalid
	}
	t.releaseDomains(s)
	s.Site = &c.Site
	t.putSpace(s)
	return t.registerSite(s, c.BranchHistory)
}

// registerSite gives a site its domains.
func (t *txn) registerSite(s Space, b *BranchHistory) ResultCode {
	if CheckSiteName(s.Name) != nil {
		return Invalid
	}
	for _, d := range s.Site.Domains {
		if t.isDomainTaken(d, s.ID) {
			return NameTaken
		}
		t.put(domainKey(d), s.ID)
	}
	return t.recordChange(historyKey(s.ID, settingSite, ""), b)
}

func (v View) isDomainTaken(domain string, except ident.ShardID) bool {
	other, ok := v.SiteByDomain(domain)
	return ok && other.ID != except
}

func (t *txn) releaseDomains(s Space) {
	if s.Site != nil {
		for _, d := range s.Site.Domains {
			t.delete(domainKey(d))
		}
	}
}
