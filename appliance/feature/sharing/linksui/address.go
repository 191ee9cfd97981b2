package linksui

import (
	"cmp"

	"redhen/appliance/frontend/page"
)

// Address is the URL of a link and the places from which it can be reached. It is the data of the
// template "link-address".
type Address struct {
	// ShareURL is the URL that visitors open.
	ShareURL string
	// LANOnly is true if the link opens only on the Wi-Fi of the circle's houses. If it opens at a
	// single house, OnlyAtHouse names that house. FallbackURL is an alternative URL that works only
	// in this box's house, whose name is HouseName.
	LANOnly                bool
	OnlyAtHouse            string
	FallbackURL, HouseName string
	KeepersToAsk           string // who can set up remote access, if the user cannot
}

// NewAddress returns the most widely reachable address of a URL path. publicDomain is the working
// public domain of the circle, or "" if it has none.
func NewAddress(q *page.Request, publicDomain, path string) Address {
	base := NewBaseURLs(q, publicDomain)
	a := Address{
		ShareURL: cmp.Or(base.Public, base.AnyHouse, base.ThisHouse, q.BaseURL()) + path, LANOnly: base.Public == "",
		HouseName: q.LocalBoxNames().House, KeepersToAsk: q.KeepersToAsk(),
	}
	switch {
	case !a.LANOnly:
	case base.AnyHouse == "":
		a.OnlyAtHouse = a.HouseName
	case base.ThisHouse != "":
		a.FallbackURL = base.ThisHouse + path
	}
	return a
}
