package access

import (
	"context"

	"redhen/appliance/feature/sharelink"
	"redhen/appliance/feature/site"
	"redhen/provision/ident"
)

// LinkKey returns the key of a site's link for one of its makers, for SiteURL.WithLinkKey. It is empty when the site has no link
// that this box can show. A link opens only while the site is for whoever has it, or for everybody.
func (g *Gate) LinkKey(editor ident.AccountID, s site.Site) (string, error) {
	if g.cfg.ShareLinks == nil {
		return "", nil
	}
	list, err := g.cfg.ShareLinks.ListForSite(editor, s.ID)
	for _, k := range list {
		if key, ok := g.cfg.ShareLinks.URLKey(k); ok {
			return key, nil
		}
	}
	return "", err
}

// EnsureLinkKey is Key, and makes a link if there is none.
func (g *Gate) EnsureLinkKey(ctx context.Context, editor ident.AccountID, s site.Site) (string, error) {
	if key, err := g.LinkKey(editor, s); key != "" || err != nil {
		return key, err
	}
	if g.cfg.ShareLinks == nil {
		return "", sharelink.ErrPartitioned
	}
	return g.cfg.ShareLinks.CreateForSite(ctx, editor, s.ID)
}

// RevokeLinkKey ends a site's link for good; EnsureLinkKey then gives another. Everywhere is false when too few houses are
// in reach: then it is ended at this box, and at the others as soon as they are.
func (g *Gate) RevokeLinkKey(ctx context.Context, editor ident.AccountID, s site.Site) (everywhere bool, err error) {
	if g.cfg.ShareLinks == nil {
		return false, sharelink.ErrPartitioned
	}
	return g.cfg.ShareLinks.RevokeForSite(ctx, editor, s.ID)
}
