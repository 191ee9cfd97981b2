package remoteaccess

import "redhen/appliance/core"

// New returns the feature. The gateway does the work, because other features need the public name.
func New(c *core.Core) *core.Feature {
	pages := &Pages{DomainManager: c.Gateway, KeeperKeys: c.Circle}
	if c.Config.EnableMDNSAndPortMapping {
		pages.Registrar = c.Gateway.DomainManager
	}
	return &core.Feature{Name: "remoteaccess", Pages: core.PagesOf(pages)}
}
