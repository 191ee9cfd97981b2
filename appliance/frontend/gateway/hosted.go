package gateway

import (
	"context"

	"redhen/provision/ident"
)

// Site is what the gateway needs to know about a website or a service that has a host name.
type Site struct {
	ID                  ident.ShardID
	Name                string // the label of its subdomain
	HasCustomDomains    bool
	IsDeleted           bool
	IsDisabledOnThisBox bool
}

// HostedSites tells the gateway which host names belong to sites. It must be safe for concurrent use.
type HostedSites interface {
	// List returns all sites.
	List() ([]Site, error)
	// SiteClaimingHost returns the site that has a host name, even if the name is not verified yet.
	SiteClaimingHost(host string) (Site, bool)
	// SiteNameForHost returns the name of the site that is served at a host name.
	SiteNameForHost(host string) (name string, ok bool)
	// HasCertificate reports whether this box can serve the host name of a site over HTTPS.
	HasCertificate(host string) bool
	// ServedHosts returns the host names of the sites that this box serves.
	ServedHosts() []string
	// WasSiteNameUsed reports whether a site has or had a name.
	WasSiteNameUsed(name string) bool
	// RunnerBox returns the box at which the program behind a host name runs, or "" if there is none.
	RunnerBox(host string) ident.BoxID
	// Run maintains the host names until ctx is done.
	Run(ctx context.Context) error
}

// SetSites makes the gateway route the host names of sites. It must be called before Run.
func (g *Gateway) SetSites(sites HostedSites) { g.sites.Store(&sites) }

// Sites returns the hosted sites. There are none until SetSites is called.
func (g *Gateway) Sites() HostedSites {
	if sites := g.sites.Load(); sites != nil {
		return *sites
	}
	return noSites{}
}

// noSites is the [HostedSites] of a box that hosts nothing.
type noSites struct{}

func (noSites) List() ([]Site, error)                 { return nil, nil }
func (noSites) SiteClaimingHost(string) (Site, bool)  { return Site{}, false }
func (noSites) SiteNameForHost(string) (string, bool) { return "", false }
func (noSites) HasCertificate(string) bool            { return false }
func (noSites) ServedHosts() []string                 { return nil }
func (noSites) WasSiteNameUsed(string) bool           { return false }
func (noSites) RunnerBox(string) ident.BoxID          { return "" }
func (noSites) Run(context.Context) error             { return nil }
