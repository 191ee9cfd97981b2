package access

import (
	"context"

	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/feature/sitehost/site"
	"redhen/provision/ident"
)

// LinkKey returns the secret key in the share link of the site s, for use with SiteURL.WithLinkKey.
// editor must be one of the site's editors. The key is empty if the site has no share link, or if
// this box cannot derive the link's key. A share link works only while the site is open to anyone
// with the link, or to everybody.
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

// EnsureLinkKey is like LinkKey, but creates a share link if there is none.
func (g *Gate) EnsureLinkKey(ctx context.Context, editor ident.AccountID, s site.Site) (string, error) {
	if key, err := g.LinkKey(editor, s); key != "" || err != nil {
		return key, err
	}
	if g.cfg.ShareLinks == nil {
		return "", sharelink.ErrPartitioned
	}
	return g.cfg.ShareLinks.CreateForSite(ctx, editor, s.ID)
}

// RevokeLinkKey permanently revokes the share link of a site. EnsureLinkKey then creates a new one.
// everywhere is false if too few houses are reachable. In that case the link is revoked at this
// box, and at the others as soon as they are reachable.
func (g *Gate) RevokeLinkKey(ctx context.Context, editor ident.AccountID, s site.Site) (everywhere bool, err error) {
	if g.cfg.ShareLinks == nil {
		return false, sharelink.ErrPartitioned
	}
	return g.cfg.ShareLinks.RevokeForSite(ctx, editor, s.ID)
}
