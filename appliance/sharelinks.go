package appliance

import (
	"path/filepath"

	"redhen/appliance/account"
	"redhen/appliance/feature/sharelink"
	"redhen/appliance/frontend/web"
	"redhen/provision/statedir"
)

// newShareLinkConfig creates the share links for people outside the circle, and returns the
// configuration of the guest pages.
func (a *Appliance) newShareLinkConfig() web.ShareLinkConfig {
	return web.ShareLinkConfig{
		Links: sharelink.New(sharelink.Config{
			Node: a.node, Spaces: a.spaces, Secrets: a.gateway.Vault, Hasher: account.NewHasher(account.HashCost{}),
			KnownPastTime: a.host.TimeLowerBound, RevocationsFile: filepath.Join(a.cfg.Dir, statedir.RevokedLinksFile), Logger: a.log,
		}),
		Shaper: a.gateway.Shaper,
	}
}

// ShareLinks returns the share links of the circle, or nil if HTTP is disabled.
func (a *Appliance) ShareLinks() *sharelink.Manager { return a.shareLinks }
