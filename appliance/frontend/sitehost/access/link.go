package access

import (
	"context"

	"redhen/appliance/feature/sharelink"
	"redhen/appliance/feature/site"
	"redhen/provision/ident"
)

// Key returns the key of a site's link for one of its makers, for Address.With. It is empty when the site has no link
// that this box can show. A link opens only while the site is for whoever has it, or for everybody.
func (g *Gate) Key(maker ident.AccountID, s site.Site) (string, error) {
	if g.cfg.Links == nil {
		return "", nil
	}
	list, err := g.cfg.Links.OfSite(maker, s.ID)
	for _, k := range list {
		if key, ok := g.cfg.Links.Key(k); ok {
			return key, nil
		}
	}
	return "", err
}

// MakeKey is Key, and makes a link if there is none.
func (g *Gate) MakeKey(ctx context.Context, maker ident.AccountID, s site.Site) (string, error) {
	if key, err := g.Key(maker, s); key != "" || err != nil {
		return key, err
	}
	if g.cfg.Links == nil {
		return "", sharelink.ErrApart
	}
	return g.cfg.Links.MakeForSite(ctx, maker, s.ID)
}

// EndKey ends a site's link for good; MakeKey then gives another. Everywhere is false when too few houses are
// in reach: then it is ended at this box, and at the others as soon as they are.
func (g *Gate) EndKey(ctx context.Context, maker ident.AccountID, s site.Site) (everywhere bool, err error) {
	if g.cfg.Links == nil {
		return false, sharelink.ErrApart
	}
	return g.cfg.Links.EndForSite(ctx, maker, s.ID)
}
