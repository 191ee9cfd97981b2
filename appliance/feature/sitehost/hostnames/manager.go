// Package hostnames manages the host names of sites. Each site has a subdomain of the circle's
// public domain and may also have custom domains.
//
// The package maps host names to sites. It also obtains a TLS certificate for each custom domain
// once the domain resolves to the circle.
package hostnames

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/public/certs"
	"redhen/appliance/public/domain"
)

// MaxCustomDomains is the maximum number of custom domains of all sites in a circle together. The
// number is limited because each domain takes up space in the vault (the circle's replicated store
// of secrets) and at the relays that forward traffic to the circle.
const MaxCustomDomains = 64

// PublicDomain provides the circle's public domain. It is implemented by [domain.Manager].
type PublicDomain interface {
	PublicDomain() string
	HasWildcard() bool
	IsVerified() bool
	SiteLabel(host string) (label string, ok bool)
	LatestReport() domain.StatusReport
}

// SiteLookup looks up the sites of the circle. It is implemented by [site.Sites].
type SiteLookup interface {
	List() ([]site.Site, error)
	ByName(name string) (site.Site, error)
	ByDomain(domain string) (site.Site, error)
}

// CertStore manages the certificates of custom domains. It is implemented by
// [certs.CustomDomainCerts].
type CertStore interface {
	CertInfo(domain string) certs.CertInfo
	ListCerts() []certs.CertInfo
	Obtain(context.Context, certs.Order) error
	DeleteCert(context.Context, certs.Order) error
}

// Config holds the dependencies of a Manager. The fields up to and including CertOrderTemplate are
// required.
type Config struct {
	PublicDomain PublicDomain
	Sites        SiteLookup
	Certs        CertStore
	Vault        domain.Vault
	// HasSubdomainCert reports whether this box has a certificate for a subdomain of the circle's
	// domain.
	HasSubdomainCert func(name string) bool
	// CertOrderTemplate returns a template for certificate orders, which specifies the certificate
	// authority. It returns false if this box is not currently responsible for ordering
	// certificates.
	CertOrderTemplate func(context.Context) (certs.Order, bool)

	// LookupIP resolves a name to its addresses. Nil means the system resolver.
	LookupIP        func(ctx context.Context, name string) ([]netip.Addr, error)
	DNSPollInterval time.Duration // time between DNS checks of a working domain; 0 means 10 minutes
	Logger          *slog.Logger  // nil disables logging
}

// Manager maps host names to sites and maintains the certificates of custom domains. It is safe for
// concurrent use.
type Manager struct {
	cfg                   Config
	lastDNSLookupByDomain map[string]time.Time // last DNS lookup of each domain; used only by Run
}

// New returns a Manager. Custom domains are maintained only while [Manager.Run] is running.
func New(cfg Config) *Manager {
	if cfg.LookupIP == nil {
		cfg.LookupIP = func(ctx context.Context, name string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", name+".")
		}
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	cfg.DNSPollInterval = cmp.Or(cfg.DNSPollInterval, 10*time.Minute)
	return &Manager{cfg: cfg, lastDNSLookupByDomain: map[string]time.Time{}}
}

// CircleDomain returns the circle's public domain. If it is empty, the circle has no domain and no
// site has a host name.
func (m *Manager) CircleDomain() string { return m.cfg.PublicDomain.PublicDomain() }

// SiteClaimingHost returns the site that is configured to use a host name, which must be in lower case
// and have no port. It does not verify a custom domain: an editor can enter any domain, including
// one that belongs to someone else.
func (m *Manager) SiteClaimingHost(host string) (s site.Site, ok bool) {
	if label, isSubdomain := m.cfg.PublicDomain.SiteLabel(host); isSubdomain {
		s, err := m.cfg.Sites.ByName(label)
		return s, err == nil
	}
	if circleDomain := m.CircleDomain(); circleDomain == "" || isWithinDomain(host, circleDomain) {
		return s, false
	}
	s, err := m.cfg.Sites.ByDomain(host)
	return s, err == nil
}

func isWithinDomain(host, name string) bool { return host == name || strings.HasSuffix(host, "."+name) }

// isCustomDomain reports whether host is neither within the circle's domain nor the subdomain of a
// site under one of the circle's former domains.
func (m *Manager) isCustomDomain(host string) bool {
	if isWithinDomain(host, m.CircleDomain()) {
		return false
	}
	_, isSubdomain := m.cfg.PublicDomain.SiteLabel(host)
	return !isSubdomain
}

// SiteNameForHost returns the name of the site that is served at a host name. A custom domain
// counts only after a certificate authority has verified that it resolves to the circle. Otherwise
// an editor could take over a name under which users on the local network open the circle's web
// interface.
func (m *Manager) SiteNameForHost(host string) (name string, ok bool) {
	s, ok := m.SiteClaimingHost(host)
	if !ok || m.isCustomDomain(host) && m.cfg.Certs.CertInfo(host).Expires.IsZero() {
		return "", false
	}
	return s.Name, true
}

// HasCertificate reports whether this box currently has a valid certificate for a site's host name.
func (m *Manager) HasCertificate(host string) bool {
	if !m.isCustomDomain(host) {
		return m.cfg.HasSubdomainCert(host)
	}
	return time.Now().Before(m.cfg.Certs.CertInfo(host).Expires)
}

// HostsForSite returns the host names at which a site is currently reachable over HTTPS, in order
// of preference: its custom domains, then its subdomain of the circle's domain.
func (m *Manager) HostsForSite(s site.Site) (list []string) {
	circleDomain := m.CircleDomain()
	if t := m.cfg.PublicDomain.LatestReport().Problem; circleDomain == "" || t == domain.ProblemNoHouseReachable || t == domain.ProblemResolvesElsewhere {
		return nil
	}
	for _, d := range s.CustomDomains {
		if m.DomainState(d).IsReachable {
			list = append(list, d)
		}
	}
	if subdomain := s.Name + "." + circleDomain; m.cfg.PublicDomain.HasWildcard() && m.cfg.PublicDomain.IsVerified() && m.cfg.HasSubdomainCert(subdomain) {
		list = append(list, subdomain)
	}
	return list
}

// ServedHosts returns the host names of the sites that this box serves, custom domains first.
func (m *Manager) ServedHosts() []string {
	circleDomain := m.CircleDomain()
	all, err := m.cfg.Sites.List()
	if circleDomain == "" || err != nil {
		return nil
	}
	all = slices.DeleteFunc(all, func(s site.Site) bool { return s.IsDisabledOnThisBox || !s.DeletedAt.IsZero() })
	list := maintainedDomains(all, circleDomain)
	if !m.cfg.PublicDomain.HasWildcard() {
		return list
	}
	for _, s := range all {
		list = append(list, s.Name+"."+circleDomain)
	}
	return list
}

// maintainedDomains returns the custom domains for which the circle checks DNS and obtains
// certificates. These are the domains of the sites that are not deleted, oldest site first, up to
// MaxCustomDomains.
func maintainedDomains(all []site.Site, circleDomain string) (list []string) {
	byAge := func(a, b site.Site) int { return cmp.Or(a.CreatedAt.Compare(b.CreatedAt), cmp.Compare(a.Name, b.Name)) }
	for _, s := range slices.SortedFunc(slices.Values(all), byAge) {
		for _, d := range s.CustomDomains {
			if s.DeletedAt.IsZero() && !isWithinDomain(d, circleDomain) && len(list) < MaxCustomDomains {
				list = append(list, d)
			}
		}
	}
	return list
}

// usedSiteNamesVaultKey is the key, in the circle's replicated secret store, of the list of all names
// that sites have ever had, one per line.
const usedSiteNamesVaultKey = "own/names"

// WasSiteNameUsed reports whether a site has the given name or ever had it.
func (m *Manager) WasSiteNameUsed(name string) bool {
	if _, err := m.cfg.Sites.ByName(name); err == nil {
		return true
	}
	usedNames, _ := m.cfg.Vault.Get(usedSiteNamesVaultKey) // ignore the error: while the vault is locked, the circle has no domain for sites to use
	return strings.Contains("\n"+string(usedNames), "\n"+name+"\n")
}
