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
	// Public has what visitors get.
	Public = "/public"
	// Next is the draft, if there is one.
	Next = "/next"
	// Data has what visitors share: a folder for each collection of records.
	Data = "/data"
)

// Sites is the sites of a circle. Of joint.Spaces, the right directory.Care is that of a maker.
type Sites struct {
	sharedspace.Spaces
	cfg Config
}

// Config is what sites stand on.
type Config struct {
	Circle sharedspace.Circle
	// Box is this one.
	Box ident.BoxID
	// Whole describes a view of all that is in a space, with every right. It does not read the Circle.
	Whole func(sp circlestate.Space, who ident.AccountID) space.Config
}

// New returns the sites of a circle.
func New(cfg Config) Sites {
	return Sites{sharedspace.Spaces{Circle: cfg.Circle, Are: isSite}, cfg}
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
	// Makers are the owner, and then the others as they came.
	Makers []ident.AccountID
	// Created is when it was made; Ended is zero while it is in use.
	Created, Ended time.Time
	// Hidden says that the keeper of this box has switched it off here.
	Hidden bool

	record circlestate.Space
}

func (s Sites) of(v circlestate.View, sp circlestate.Space) Site {
	site := Site{
		ID: sp.ID, Name: sp.Name, Title: cmp.Or(sp.Title, sp.Name), Audience: sp.Site.Audience, Domains: sp.Site.Domains,
		Makers: []ident.AccountID{sp.Owner}, Created: time.UnixMilli(sp.Created), Hidden: slices.Contains(v.BoxSettings(s.cfg.Box).Hides, sp.ID), record: sp,
	}
	for _, m := range sp.Members {
		if m.May == circlestate.Care {
			site.Makers = append(site.Makers, m.Account)
		}
	}
	if sp.Ended != 0 {
		site.Ended = time.UnixMilli(sp.Ended)
	}
	return site
}

// MadeBy reports whether a person is one of its makers.
func (s Site) MadeBy(who ident.AccountID) bool { return s.record.May(who) == circlestate.Care }

// Shows reports whether somebody sees it without a link: a person of the circle, or for "" a stranger.
func (s Site) Shows(who ident.AccountID) bool {
	return s.Audience == circlestate.ForEverybody || who != "" && s.Audience >= circlestate.ForCircle || s.record.May(who) > circlestate.Nothing
}

// All returns the sites of the circle by their titles, ended ones too.
func (s Sites) All() (list []Site, err error) {
	err = s.Circle.Directory(func(v circlestate.View) error {
		for _, sp := range v.Spaces() {
			if sp.Site != nil {
				list = append(list, s.of(v, sp))
			}
		}
		return nil
	})
	collation.Sort(list, func(site Site) string { return site.Title })
	return list, err
}

// Named returns the site that has a name and has not ended, whoever asks; else space.ErrNotFound.
func (s Sites) Named(name string) (Site, error) {
	return s.find(func(v circlestate.View) (circlestate.Space, bool) { return v.SpaceByName(name) })
}

// AtDomain is Named for a domain of its own.
func (s Sites) AtDomain(domain string) (Site, error) {
	return s.find(func(v circlestate.View) (circlestate.Space, bool) { return v.SiteByDomain(domain) })
}

// Claims reports whether a domain is one of a site, also of an ended one.
func (s Sites) Claims(domain string) (is bool) {
	_ = s.Circle.Directory(func(v circlestate.View) error { // without a circle there is no site
		_, is = v.SiteByDomain(domain)
		return nil
	})
	return is
}

func (s Sites) find(in func(circlestate.View) (circlestate.Space, bool)) (site Site, err error) {
	err = s.Circle.Directory(func(v circlestate.View) error {
		sp, ok := in(v)
		if !ok || sp.Site == nil || sp.Ended != 0 {
			return space.ErrNotFound
		}
		site = s.of(v, sp)
		return nil
	})
	return site, err
}
