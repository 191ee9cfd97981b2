// Package hostnames is the host names of sites: one below the circle's name for each, and domains of their own. It
// says which site a name is for, and gets each domain its certificate once it leads to the circle.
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

	"redhen/appliance/feature/site"
	"redhen/appliance/public/certs"
	"redhen/appliance/public/domain"
)

// MaxCustomDomains is how many own domains the sites of a circle have together. Each takes room in the vault, and at relays.
const MaxCustomDomains = 64

// PublicDomain is the circle's public name; *domain.Manager is one.
type PublicDomain interface {
	Name() string
	HasWildcard() bool
	SiteLabel(host string) (label string, ok bool)
	LatestReport() domain.StatusReport
}

// SiteLookup are those of the circle; site.Sites is one.
type SiteLookup interface {
	List() ([]site.Site, error)
	ByName(name string) (site.Site, error)
	ByDomain(domain string) (site.Site, error)
}

// CertStore are the certificates of own domains; *certs.CustomDomainCerts is one.
type CertStore interface {
	CertInfo(domain string) certs.CertInfo
	ListCerts() []certs.CertInfo
	Obtain(context.Context, certs.Order) error
	DeleteCert(context.Context, certs.Order) error
}

// Config is what Hosts stands on. The first group is needed.
type Config struct {
	Domain PublicDomain
	Sites  SiteLookup
	Certs  CertStore
	Vault  domain.Vault
	// HasSubdomainCert reports whether this box has a certificate for a name below the circle's.
	HasSubdomainCert func(name string) bool
	// OrderTemplate says from whom certificates come; false: this box is not the one to order them now.
	OrderTemplate func(context.Context) (certs.Order, bool)

	// LookupIP asks for the addresses of a name; nil: the machine's resolver.
	LookupIP     func(ctx context.Context, name string) ([]netip.Addr, error)
	PollInterval time.Duration // between two looks at a domain that works; 0: 10 minutes
	Logger       *slog.Logger  // nil: none
}

// Manager are the names. It is safe for concurrent use.
type Manager struct {
	cfg        Config
	lastLookup map[string]time.Time // when each domain was looked up last; of Run alone
}

// New returns the names. Domains are looked after only while Run does.
func New(cfg Config) *Manager {
	if cfg.LookupIP == nil {
		cfg.LookupIP = func(ctx context.Context, name string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", name+".")
		}
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	cfg.PollInterval = cmp.Or(cfg.PollInterval, 10*time.Minute)
	return &Manager{cfg: cfg, lastLookup: map[string]time.Time{}}
}

// CircleDomain is the circle's public name; empty: it has none, and no site has a host name.
func (h *Manager) CircleDomain() string { return h.cfg.Domain.Name() }

// ClaimingSite returns the site that claims a host name, which is in lower case and has no port. An own domain may be anybody's yet.
func (h *Manager) ClaimingSite(host string) (s site.Site, ok bool) {
	if label, isSubdomain := h.cfg.Domain.SiteLabel(host); isSubdomain {
		s, err := h.cfg.Sites.ByName(label)
		return s, err == nil
	}
	if circleDomain := h.CircleDomain(); circleDomain == "" || isWithinDomain(host, circleDomain) {
		return s, false
	}
	s, err := h.cfg.Sites.ByDomain(host)
	return s, err == nil
}

func isWithinDomain(host, name string) bool { return host == name || strings.HasSuffix(host, "."+name) }

// SiteNameForHost returns the name of the site that answers at a host name. An own domain counts once an authority has seen that it
// leads here: else a maker could take a name by which people at home open the circle's pages.
func (h *Manager) SiteNameForHost(host string) (name string, ok bool) {
	s, ok := h.ClaimingSite(host)
	if !ok || !isWithinDomain(host, h.CircleDomain()) && h.cfg.Certs.CertInfo(host).Expires.IsZero() {
		return "", false
	}
	return s.Name, true
}

// HasCertificate reports whether this box has a certificate for a site's host name now.
func (h *Manager) HasCertificate(host string) bool {
	if isWithinDomain(host, h.CircleDomain()) {
		return h.cfg.HasSubdomainCert(host)
	}
	return time.Now().Before(h.cfg.Certs.CertInfo(host).Expires)
}

// HostsForSite returns the host names at which a site answers by https now, the best first: own domains, then that below the circle's name.
func (h *Manager) HostsForSite(s site.Site) (list []string) {
	circleDomain := h.CircleDomain()
	if t := h.cfg.Domain.LatestReport().Problem; circleDomain == "" || t == domain.ProblemNoHouseReachable || t == domain.ProblemResolvesElsewhere {
		return nil
	}
	for _, d := range s.Domains {
		if h.DomainState(d).IsReachable {
			list = append(list, d)
		}
	}
	if subdomain := s.Name + "." + circleDomain; h.cfg.Domain.HasWildcard() && h.cfg.HasSubdomainCert(subdomain) {
		list = append(list, subdomain)
	}
	return list
}

// ServedHosts returns the host names of the sites that this box shows, own domains first.
func (h *Manager) ServedHosts() []string {
	circleDomain := h.CircleDomain()
	all, err := h.cfg.Sites.List()
	if circleDomain == "" || err != nil {
		return nil
	}
	all = slices.DeleteFunc(all, func(s site.Site) bool { return s.DisabledHere || !s.DeletedAt.IsZero() })
	list := maintainedDomains(all, circleDomain)
	if !h.cfg.Domain.HasWildcard() {
		return list
	}
	for _, s := range all {
		list = append(list, s.Name+"."+circleDomain)
	}
	return list
}

// maintainedDomains returns the own domains that are looked after: those of the oldest sites that are in use.
func maintainedDomains(all []site.Site, circleDomain string) (list []string) {
	byAge := func(a, b site.Site) int { return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.Name, b.Name)) }
	for _, s := range slices.SortedFunc(slices.Values(all), byAge) {
		for _, d := range s.Domains {
			if s.DeletedAt.IsZero() && !isWithinDomain(d, circleDomain) && len(list) < MaxCustomDomains {
				list = append(list, d)
			}
		}
	}
	return list
}

// usedNamesVaultKey is the entry of the vault with all names that sites have had, each on a line.
const usedNamesVaultKey = "own/names"

// WasNameUsed reports whether a site has a name, or ever had it.
func (h *Manager) WasNameUsed(name string) bool {
	if _, err := h.cfg.Sites.ByName(name); err == nil {
		return true
	}
	usedNames, _ := h.cfg.Vault.Get(usedNamesVaultKey) // where the vault is shut, the circle has no name either
	return strings.Contains("\n"+string(usedNames), "\n"+name+"\n")
}
