package spaceprovider

import (
	"context"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// Rules are what features add to the handling of spaces. Each field may be nil. Without the rules
// for its kind, a space cannot be opened.
type Rules struct {
	Albums AlbumRules
	Sites  SiteRules
	// BeforePurge is called before files are deleted from the trash of a space.
	BeforePurge func(context.Context, circlestate.Space)
}

// AlbumRules apply to albums and shares.
type AlbumRules interface {
	// RestrictedFS returns a view with the rights of a member.
	RestrictedFS(sp circlestate.Space, user ident.AccountID, right circlestate.Permission) *space.FS
	// HideInternalFiles returns a store without the files that users must not see in the trash.
	HideInternalFiles(space.Store) space.Store
	// AddSharingForRewind adds to s what albums would show if the space sp were rewound.
	AddSharingForRewind(ctx context.Context, sp circlestate.Space, s *catalog.Sharing) error
}

// SiteRules apply to the spaces of sites.
type SiteRules interface {
	// GuardedView returns the view of one of the site's editors.
	GuardedView(sp circlestate.Space, user ident.AccountID) *space.FS
	// HideInternalFiles returns a store without the files that users must not see in the trash.
	HideInternalFiles(space.Store) space.Store
}

// AddRules makes the provider and all its copies apply the fields of r that are set.
func (p Provider) AddRules(r Rules) {
	merged := *p.rules.Load()
	if r.Albums != nil {
		merged.Albums = r.Albums
	}
	if r.Sites != nil {
		merged.Sites = r.Sites
	}
	if r.BeforePurge != nil {
		merged.BeforePurge = r.BeforePurge
	}
	p.rules.Store(&merged)
}
