package appliance

import (
	"path/filepath"

	"redhen/appliance/account"
	"redhen/appliance/feature/sharelink"
	"redhen/appliance/frontend/web"
	"redhen/provision/statedir"
)

// newOutside returns the links for people outside the circle.
func (a *Appliance) newOutside() web.Outside {
	return web.Outside{
		Links: sharelink.New(sharelink.Config{
			Node: a.node, Spaces: a.spaces(), Secrets: a.public.vault, Hasher: account.NewHasher(account.Cost{}),
			Passed: a.host.Passed, File: filepath.Join(a.cfg.Dir, statedir.EndedLinks), Logger: a.log,
		}),
		Line: a.public.line,
	}
}

// Links returns those of the circle; nil at a box without pages.
func (a *Appliance) Links() *sharelink.Links { return a.links }
