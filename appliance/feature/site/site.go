// Package site is the websites of a circle: which there are, who makes them, and who sees them. Each is a
// space of its own, so it belongs to no box.
package site

import (
	"cmp"
	"slices"
	"time"

	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// What is in the space of a site.
const (
	// PublicDir has what visitors get.
	PublicDir = "/public"
	// DraftDir is the draft, if there is one.
	DraftDir = "/next"
	// DataDir has what visitors share: a folder for each collection of records.
	DataDir = "/data"
)

// Sites is the sites of a circle. Of joint.Spaces, the right directory.Care is that of a maker.
type Sites struct {
	sharedspace.Spaces
	cfg Config
}

// Config is what sites stand on.
type Config struct {
	Circle sharedspace.CircleState
	// Box is this one.
	Box ident.BoxID
	// UnrestrictedView describes a view of all that is in a space, with every right. It does not read the Circle.
	UnrestrictedView func(sp circlestate.Space, user ident.AccountID) space.Config
}

// New returns the sites of a circle.
func New(cfg Config) Sites {
	return Sites{sharedspace.Spaces{Circle: cfg.Circle, MatchesKind: isSite}, cfg}
}

func isSite(_ circlestate.View, sp circlestate.Space) bool { return sp.Site != nil }

// Site is one as the records have it.
type Site struct {
	ID ident.ShardID
	// Name stands in its addresses; Title is what people read.
	Name, Title string
	Audience    circlestate.Audience
	// Domains are its own.
	Domains []string
	// Editors are the owner, and then the others as they came.
	Editors []ident.AccountID
	// Created is when it was made; Ended is zero while it is in use.
	Created, DeletedAt time.Time
	// DisabledHere says that the keeper of this box has switched it off here.
	DisabledHere bool

	record circlestate.Space
}

func (s Sites) siteFromRecord(v circlestate.View, sp circlestate.Space) Site {
	site := Site{
		ID: sp.ID, Name: sp.Name, Title: cmp.Or(sp.Title, sp.Name), Audience: sp.Site.Audience, Domains: sp.Site.Domains,
		Editors: []ident.AccountID{sp.Owner}, Created: time.UnixMilli(sp.Created), DisabledHere: slices.Contains(v.BoxSettings(s.cfg.Box).HiddenSites, sp.ID), record: sp,
	}
	for _, m := range sp.Members {
		if m.Permission == circlestate.PermissionManage {
			site.Editors = append(site.Editors, m.Account)
		}
	}
	if sp.DeletedAt != 0 {
		site.DeletedAt = time.UnixMilli(sp.DeletedAt)
	}
	return site
}

// HasEditor reports whether a person is one of its makers.
func (s Site) HasEditor(user ident.AccountID) bool {
	return s.record.PermissionOf(user) == circlestate.PermissionManage
}

// IsVisibleTo reports whether somebody sees it without a link: a person of the circle, or for "" a stranger.
func (s Site) IsVisibleTo(user ident.AccountID) bool {
	return s.Audience == circlestate.AudiencePublic || user != "" && s.Audience >= circlestate.AudienceCircle || s.record.PermissionOf(user) > circlestate.PermissionNone
}

// List returns the sites of the circle by their titles, ended ones too.
func (s Sites) List() (list []Site, err error) {
	err = s.Circle.ViewCircleState(func(v circlestate.View) error {
		for _, sp := range v.Spaces() {
			if sp.Site != nil {
				list = append(list, s.siteFromRecord(v, sp))
			}
		}
		return nil
	})
	collation.Sort(list, func(site Site) string { return site.Title })
	return list, err
}

// ByName returns the site that has a name and has not ended, whoever asks; else space.ErrNotFound.
func (s Sites) ByName(name string) (Site, error) {
	return s.findActive(func(v circlestate.View) (circlestate.Space, bool) { return v.SpaceByName(name) })
}

// ByDomain is Named for a domain of its own.
func (s Sites) ByDomain(domain string) (Site, error) {
	return s.findActive(func(v circlestate.View) (circlestate.Space, bool) { return v.SiteByDomain(domain) })
}

// IsDomainClaimed reports whether a domain is one of a site, also of an ended one.
func (s Sites) IsDomainClaimed(domain string) (claimed bool) {
	_ = s.Circle.ViewCircleState(func(v circlestate.View) error { // without a circle there is no site
		_, claimed = v.SiteByDomain(domain)
		return nil
	})
	return claimed
}

func (s Sites) findActive(lookup func(circlestate.View) (circlestate.Space, bool)) (site Site, err error) {
	err = s.Circle.ViewCircleState(func(v circlestate.View) error {
		sp, ok := lookup(v)
		if !ok || sp.Site == nil || sp.DeletedAt != 0 {
			return space.ErrNotFound
		}
		site = s.siteFromRecord(v, sp)
		return nil
	})
	return site, err
}
