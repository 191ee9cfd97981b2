package gateway

import (
	"path/filepath"

	"redhen/appliance/public/domain"
	"redhen/appliance/public/ingress"
	"redhen/provision/statedir"
)

// domainConfig connects the manager of the public name to the other components of the box.
func (g *Gateway) domainConfig() domain.Config {
	return domain.Config{
		Self: g.cfg.Key.BoxID(), Vault: g.Vault, Roster: g.cfg.Circle.LatestRoster, LeaderStatus: g.isCircleLeader, PeerLinks: g.cfg.Host.LinkStatuses,
		BoxAddrs: g.cfg.Host.AddrsOf, OpenStream: g.cfg.Host.Open, ProbeListener: ingress.Probe, RentedRelays: g.cfg.Host.ActiveRentedRelays, Logger: g.cfg.Logger,
		PendingSignupPath: filepath.Join(g.cfg.Dir, statedir.RequestedDomainFile), SitesEnabled: g.supportsSites, IsSiteName: func(name string) bool { return g.SiteHosts.WasSiteNameUsed(name) }, IsVisitorTrafficUsedUp: g.isTrafficAllowanceUsedUp,
	}
}
