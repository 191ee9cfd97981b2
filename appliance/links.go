package appliance

import (
	"path/filepath"

	"redhen/appliance/account"
	"redhen/appliance/link"
	"redhen/appliance/web"
	"redhen/provision/statedir"
)

// newOutside returns the links for people outside the circle.
func (a *Appliance) newOutside() web.Outside {
	return web.Outside{
		Links: link.New(link.Config{
			Node: a.node, Spaces: a.spaces(), Secrets: a.public.vault, Hasher: account.NewHasher(account.Cost{}),
			Passed: a.host.Passed, File: filepath.Join(a.cfg.Dir, statedir.EndedLinks), Logger: a.log,
		}),
		Line: a.public.line,
	}
}

// Links returns those of the circle; nil at a box without pages.
func (a *Appliance) Links() *link.Links { return a.links }
