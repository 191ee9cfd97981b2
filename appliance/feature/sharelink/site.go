package sharelink

import (
	"context"
	"fmt"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// IsKey reports whether a text has the form of a key.
func IsKey(text string) bool {
	_, ok := parseKey(text)
	return ok
}

// OpensSite reports whether a key is that of a site's link. Such a link has no end and never rests: at a box that is
// apart it opens as that box knows it, like the site itself.
func (l *Links) OpensSite(ctx context.Context, text string, site ident.ShardID) bool {
	key, ok := parseKey(text)
	if !ok {
		return false
	}
	opens := func() (ok bool) {
		_ = l.cfg.Node.Directory(func(v circlestate.View) error { // without records nothing opens
			record, open := v.OpenLink(key.hash(), l.cfg.Node.Date().UnixMilli())
			ok = open && record.Space == site
			return nil
		})
		return ok && !l.ends.has(key.hash())
	}
	if opens() {
		return true
	}
	if !l.cfg.Node.Apart() {
		l.company.renew(ctx) // it may have been made just now
	}
	return opens()
}

// OfSite returns the links of a site that a person makes, without those that were ended here.
func (l *Links) OfSite(maker ident.AccountID, site ident.ShardID) (list []Link, err error) {
	err = l.cfg.Node.Directory(func(v circlestate.View) error {
		if sp, ok := v.Space(site); !ok || sp.Site == nil || sp.May(maker) < circlestate.Care {
			return space.ErrNotFound
		}
		for _, record := range v.Links(site) {
			if k := l.linkOf(v, record); !k.Ending {
				list = append(list, k)
			}
		}
		return nil
	})
	return list, err
}

// MakeForSite makes a link to a site, and returns its key.
func (l *Links) MakeForSite(ctx context.Context, maker ident.AccountID, site ident.ShardID) (string, error) {
	if _, err := l.OfSite(maker, site); err != nil {
		return "", err
	}
	if err := l.Ready(); err != nil {
		return "", err
	}
	ctx, end := context.WithTimeout(ctx, decideFor)
	defer end()
	secret, err := l.secret(ctx)
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrApart, err)
	}
	k := Link{Link: circlestate.Link{Space: site, By: maker, Look: true}}
	k.Salt = saltOf(k, "")
	key := keyOf(secret, k.Salt)
	k.Hash = key.hash()
	if err := l.decide(ctx, circlestate.Command{PutLink: &circlestate.PutLink{Link: k.Link}}); err != nil {
		return "", err
	}
	return key.text(), nil
}

// EndForSite ends all links of a site, as End does one.
func (l *Links) EndForSite(ctx context.Context, maker ident.AccountID, site ident.ShardID) (everywhere bool, err error) {
	list, err := l.OfSite(maker, site)
	everywhere = true
	for _, k := range list {
		told, err := l.end(ctx, k)
		if err != nil {
			return false, err
		}
		everywhere = everywhere && told
	}
	return everywhere, err
}
