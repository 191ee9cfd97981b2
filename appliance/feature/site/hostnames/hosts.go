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

// MaxDomains is how many own domains the sites of a circle have together. Each takes room in the vault, and at relays.
const MaxDomains = 64

// Name is the circle's public name; *domain.Domain is one.
type Name interface {
	Name() string
	Wild() bool
	Below(host string) (label string, ok bool)
	Report() domain.Report
}

// Sites are those of the circle; site.Sites is one.
type Sites interface {
	All() ([]site.Site, error)
	Named(name string) (site.Site, error)
	AtDomain(domain string) (site.Site, error)
}

// Papers are the certificates of own domains; *certs.Own is one.
type Papers interface {
	Paper(domain string) certs.Paper
	Papers() []certs.Paper
	Obtain(context.Context, certs.Order) error
	Discard(context.Context, certs.Order) error
}

// Config is what Hosts stands on. The first group is needed.
type Config struct {
	Name   Name
	Sites  Sites
	Papers Papers
	Vault  domain.Vault
	// Held reports whether this box has a certificate for a name below the circle's.
	Held func(name string) bool
	// Order says from whom certificates come; false: this box is not the one to order them now.
	Order func(context.Context) (certs.Order, bool)

	// Lookup asks for the addresses of a name; nil: the machine's resolver.
	Lookup func(ctx context.Context, name string) ([]netip.Addr, error)
	Look   time.Duration // between two looks at a domain that works; 0: 10 minutes
	Logger *slog.Logger  // nil: none
}

// Hosts are the names. It is safe for concurrent use.
type Hosts struct {
	cfg    Config
	looked map[string]time.Time // when each domain was looked up last; of Run alone
}

// New returns the names. Domains are looked after only while Run does.
func New(cfg Config) *Hosts {
	if cfg.Lookup == nil {
		cfg.Lookup = func(ctx context.Context, name string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", name+".")
		}
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	cfg.Look = cmp.Or(cfg.Look, 10*time.Minute)
	return &Hosts{cfg: cfg, looked: map[string]time.Time{}}
}

// Circle is the circle's public name; empty: it has none, and no site has a host name.
func (h *Hosts) Circle() string { return h.cfg.Name.Name() }

// At returns the site that claims a host name, which is in lower case and has no port. An own domain may be anybody's yet.
func (h *Hosts) At(host string) (s site.Site, ok bool) {
	if label, below := h.cfg.Name.Below(host); below {
		s, err := h.cfg.Sites.Named(label)
		return s, err == nil
	}
	if circle := h.Circle(); circle == "" || within(host, circle) {
		return s, false
	}
	s, err := h.cfg.Sites.AtDomain(host)
	return s, err == nil
}

func within(host, name string) bool { return host == name || strings.HasSuffix(host, "."+name) }

// SiteOf returns the name of the site that answers at a host name. An own domain counts once an authority has seen that it
// leads here: else a maker could take a name by which people at home open the circle's pages.
func (h *Hosts) SiteOf(host string) (name string, ok bool) {
	s, ok := h.At(host)
	if !ok || !within(host, h.Circle()) && h.cfg.Papers.Paper(host).Ends.IsZero() {
		return "", false
	}
	return s.Name, true
}

// Ready reports whether this box has a certificate for a site's host name now.
func (h *Hosts) Ready(host string) bool {
	if within(host, h.Circle()) {
		return h.cfg.Held(host)
	}
	return time.Now().Before(h.cfg.Papers.Paper(host).Ends)
}

// Of returns the host names at which a site answers by https now, the best first: own domains, then that below the circle's name.
func (h *Hosts) Of(s site.Site) (list []string) {
	circle := h.Circle()
	if t := h.cfg.Name.Report().Trouble; circle == "" || t == domain.Nobody || t == domain.Elsewhere {
		return nil
	}
	for _, d := range s.Domains {
		if h.State(d).Works {
			list = append(list, d)
		}
	}
	if below := s.Name + "." + circle; h.cfg.Name.Wild() && h.cfg.Held(below) {
		list = append(list, below)
	}
	return list
}

// Served returns the host names of the sites that this box shows, own domains first.
func (h *Hosts) Served() []string {
	circle := h.Circle()
	all, err := h.cfg.Sites.All()
	if circle == "" || err != nil {
		return nil
	}
	all = slices.DeleteFunc(all, func(s site.Site) bool { return s.Hidden || !s.Ended.IsZero() })
	list := domainsOf(all, circle)
	if !h.cfg.Name.Wild() {
		return list
	}
	for _, s := range all {
		list = append(list, s.Name+"."+circle)
	}
	return list
}

// domainsOf returns the own domains that are looked after: those of the oldest sites that are in use.
func domainsOf(all []site.Site, circle string) (list []string) {
	byAge := func(a, b site.Site) int { return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.Name, b.Name)) }
	for _, s := range slices.SortedFunc(slices.Values(all), byAge) {
		for _, d := range s.Domains {
			if s.Ended.IsZero() && !within(d, circle) && len(list) < MaxDomains {
				list = append(list, d)
			}
		}
	}
	return list
}

// hadName is the entry of the vault with all names that sites have had, each on a line.
const hadName = "own/names"

// Had reports whether a site has a name, or ever had it.
func (h *Hosts) Had(name string) bool {
	if _, err := h.cfg.Sites.Named(name); err == nil {
		return true
	}
	had, _ := h.cfg.Vault.Get(hadName) // where the vault is shut, the circle has no name either
	return strings.Contains("\n"+string(had), "\n"+name+"\n")
}
