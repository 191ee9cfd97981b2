// Package site manages the websites of a circle: which sites exist, who edits them, and who may
// view them. Each site is a separate space (a replicated tree of files), so it does not belong to
// any one box.
//
// An editor is a user who may change a site. The web interface calls editors "makers".
package site

import (
	"cmp"
	"slices"
	"time"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// The top-level folders in the space of a site.
const (
	// PublicDir holds the files that are served to visitors.
	PublicDir = "/public"
	// DraftDir holds the draft (the unpublished next version of the site), if there is one.
	DraftDir = "/next"
	// DataDir holds the records that visitors store in the site and share with each other, with one
	// folder for each collection of records.
	DataDir = "/data"
)

// Sites manages the websites of a circle. For the methods of the embedded [sharedspace.Spaces], an
// editor of a site is a member with [circlestate.PermissionManage].
type Sites struct {
	sharedspace.Spaces
	cfg Config
}

// Config holds the dependencies of Sites.
type Config struct {
	CircleState sharedspace.CircleState
	// Box is the ID of the local box.
	Box ident.BoxID
	// UnrestrictedView returns the configuration for a view of an entire space with all rights. It
	// must not read the circle state.
	UnrestrictedView func(sp circlestate.Space, user ident.AccountID) space.Config
}

// New returns the manager for the sites of a circle.
func New(cfg Config) Sites {
	return Sites{sharedspace.Spaces{CircleState: cfg.CircleState, MatchesKind: isSite}, cfg}
}

func isSite(_ circlestate.View, sp circlestate.Space) bool { return sp.Site != nil && !sp.IsService() }

// WithServices returns a manager that also treats services as sites. A service has a host name and
// an audience like a website, but it has no files.
func (s Sites) WithServices() Sites {
	s.MatchesKind = func(_ circlestate.View, sp circlestate.Space) bool { return sp.Site != nil }
	return s
}

// Site describes a site as it is recorded in the circle state.
type Site struct {
	ID ident.ShardID
	// Name appears in the site's URLs. Title is shown to users.
	Name, Title string
	Audience    circlestate.SiteAudience
	// CustomDomains lists the site's custom domains.
	CustomDomains []string
	// EditorIDs lists the owner first, followed by the other editors in the order in which they
	// joined.
	EditorIDs []ident.AccountID
	// CreatedAt is the creation time. DeletedAt is zero unless the site is soft-deleted.
	CreatedAt, DeletedAt time.Time
	// IsDisabledOnThisBox reports that the keeper (owner) of this box has disabled the site on this
	// box.
	IsDisabledOnThisBox bool
	// IsService reports that an external program answers the visitors; see [Sites.WithServices].
	IsService bool

	spaceRecord circlestate.Space
}

// IsKnownAs reports whether the site has the given name, or is a service that had it until a merge
// renamed it.
func (s Site) IsKnownAs(name string) bool {
	return name != "" && (name == s.Name || name == s.spaceRecord.FormerName)
}

func (s Sites) siteFromRecord(v circlestate.View, sp circlestate.Space) Site {
	site := Site{
		ID: sp.ID, Name: sp.Name, Title: cmp.Or(sp.Title, sp.Name), Audience: sp.Site.SiteAudience, CustomDomains: sp.Site.Domains, IsService: sp.IsService(),
		EditorIDs: []ident.AccountID{sp.OwnerID}, CreatedAt: time.UnixMilli(sp.CreatedAt), IsDisabledOnThisBox: slices.Contains(v.BoxSettings(s.cfg.Box).HiddenSites, sp.ID), spaceRecord: sp,
	}
	for _, m := range sp.Members {
		if m.Permission == circlestate.PermissionManage {
			site.EditorIDs = append(site.EditorIDs, m.Account)
		}
	}
	if sp.DeletedAt != 0 {
		site.DeletedAt = time.UnixMilli(sp.DeletedAt)
	}
	return site
}

// ServiceSettings returns the login settings of a service. IsService must be true.
func (s Site) ServiceSettings() circlestate.Service { return *s.spaceRecord.Site.Service }

// HasEditor reports whether a user is an editor of the site.
func (s Site) HasEditor(user ident.AccountID) bool {
	return s.spaceRecord.PermissionOf(user) == circlestate.PermissionManage
}

// IsVisibleTo reports whether a user of the circle may view the site without a share link. An empty
// user stands for an anonymous visitor.
func (s Site) IsVisibleTo(user ident.AccountID) bool {
	return s.Audience == circlestate.AudiencePublic || user != "" && s.Audience >= circlestate.AudienceCircle || s.spaceRecord.PermissionOf(user) > circlestate.PermissionNone
}

// PublicBuckets describes the buckets that have public objects or are hidden on this box as public
// sites, so that a keeper can hide them like sites. It leaves out those of services.
func (s Sites) PublicBuckets() (list []Site, err error) {
	err = s.CircleState.ViewCircleState(func(v circlestate.View) error {
		for _, sp := range slices.DeleteFunc(v.Spaces(), func(sp circlestate.Space) bool { return sp.Bucket == nil || sp.IsService() }) {
			sp.Site = &circlestate.Site{SiteAudience: circlestate.AudiencePublic}
			if site := s.siteFromRecord(v, sp); site.IsDisabledOnThisBox || sp.Bucket.HasPublicAccess() {
				list = append(list, site)
			}
		}
		return nil
	})
	return list, err
}

// List returns all sites of the circle sorted by title, including soft-deleted ones.
func (s Sites) List() (list []Site, err error) {
	err = s.CircleState.ViewCircleState(func(v circlestate.View) error {
		for _, sp := range v.SpacesWhere(func(sp circlestate.Space) bool { return s.MatchesKind(v, sp) }) {
			list = append(list, s.siteFromRecord(v, sp))
		}
		return nil
	})
	collation.Sort(list, func(site Site) string { return site.Title })
	return list, err
}

// ByName returns the site that has the given name, without checking access rights. It returns
// [space.ErrNotFound] if there is no such site or the site is soft-deleted.
func (s Sites) ByName(name string) (Site, error) {
	return s.findActive(func(v circlestate.View) (circlestate.Space, bool) { return v.SpaceByName(name) })
}

// ByDomain is like [Sites.ByName] but looks up a custom domain.
func (s Sites) ByDomain(domain string) (Site, error) {
	return s.findActive(func(v circlestate.View) (circlestate.Space, bool) { return v.SiteByDomain(domain) })
}

// IsDomainClaimed reports whether a domain belongs to a site, including a soft-deleted site.
func (s Sites) IsDomainClaimed(domain string) (claimed bool) {
	circlestate.Inspect(s.CircleState, func(v circlestate.View) {
		_, claimed = v.SiteByDomain(domain)
	})
	return claimed
}

func (s Sites) findActive(lookup func(circlestate.View) (circlestate.Space, bool)) (site Site, err error) {
	err = s.CircleState.ViewCircleState(func(v circlestate.View) error {
		sp, ok := lookup(v)
		if !ok || !s.MatchesKind(v, sp) || sp.DeletedAt != 0 {
			return space.ErrNotFound
		}
		site = s.siteFromRecord(v, sp)
		return nil
	})
	return site, err
}
