package circlestate

import (
	"fmt"
	"slices"
	"strings"

	"redhen/provision/ident"
)

// MaxDomainsPerSite is the maximum number of custom domains of one site.
const MaxDomainsPerSite = 8

// SiteAudience says who can view a site. Each audience includes the preceding ones.
type SiteAudience uint8

// The audiences. Their numeric values are stored.
const (
	AudienceMembers SiteAudience = iota
	AudienceCircle
	AudienceLinkHolders // anyone who has a share link to the space
	AudiencePublic
)

// Site holds the settings that make a space a website. Its editors are the users who have
// PermissionManage in the space.
type Site struct {
	SiteAudience SiteAudience `cbor:"1,keyasint,omitempty"`
	// Domains must each satisfy CheckDomain. No two sites have the same domain.
	Domains []string `cbor:"2,keyasint,omitempty"`
	// Service is set if, and only if, the space is also a bucket. It requires BucketMinFormatLevel.
	Service *Service `cbor:"3,keyasint,omitempty"`
}

// SetSite replaces the Site of the space whose ModifiedAtIndex equals IfVersion. It permanently
// turns a space into a site, provided that the space is not a personal space and its name satisfies
// CheckSiteName.
type SetSite struct {
	Space         ident.ShardID  `cbor:"1,keyasint"`
	IfVersion     uint64         `cbor:"2,keyasint"`
	Site          Site           `cbor:"3,keyasint"`
	BranchHistory *BranchHistory `cbor:"4,keyasint,omitempty"`
}

// SiteByDomain returns the site that has the given domain, even if the site is soft-deleted.
func (v View) SiteByDomain(domain string) (Space, bool) {
	var id ident.ShardID
	if !v.get(domainKey(domain), &id) {
		return Space{}, false
	}
	return v.Space(id)
}

func domainKey(domain string) []byte { return textKey(tableDomains, domain) }

// CheckSiteName returns an error unless s is a space name that can be used as a subdomain of the
// circle's domain.
func CheckSiteName(s string) error {
	if !isDNSLabel(s) || slices.Contains([]string{"www", "mail", "ns", "relay"}, s) {
		return fmt.Errorf("%.32q is not a valid site name", s)
	}
	return CheckName(s)
}

// CheckDomain returns an error unless s is a host name (RFC 1123) of at least two labels in
// canonical form: lower-case ASCII without a trailing dot.
func CheckDomain(s string) error {
	labels := strings.Split(s, ".")
	numeric := strings.Trim(labels[len(labels)-1], "0123456789") == ""
	if len(s) > 253 || len(labels) < 2 || numeric || slices.ContainsFunc(labels, func(l string) bool { return !isDNSLabel(l) }) {
		return fmt.Errorf("%.64q is not a valid domain", s)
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
	if s.SiteAudience > AudiencePublic || len(s.Domains) > MaxDomainsPerSite {
		return fmt.Errorf("site for audience %d with %d domains", s.SiteAudience, len(s.Domains))
	}
	for i, d := range s.Domains {
		if err := CheckDomain(d); err != nil {
			return err
		}
		if slices.Index(s.Domains, d) != i {
			return fmt.Errorf("domain %q twice", d)
		}
	}
	return s.Service.check()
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
	case s.ModifiedAtIndex != c.IfVersion:
		return VersionConflict
	case t.IsPersonalSpace(s):
		return Invalid
	}
	t.releaseDomains(s)
	if s.Site = &c.Site; s.checkBucket() != nil {
		return Invalid
	}
	t.putSpace(s)
	return t.registerSite(s, c.BranchHistory)
}

// registerSite validates the name of the website s, reserves its domains for it, and records the
// change in the history of its site settings. The argument b is nil unless the command merges a
// change from a diverged circle state.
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
