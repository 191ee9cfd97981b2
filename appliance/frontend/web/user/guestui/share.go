package guestui

import "redhen/appliance/frontend/sitehost/shaper"

// share is what the visitors of all links get of a box at a time.
type share struct {
	*shaper.Line
	looks shaper.Places // lists and small pictures
	makes shaper.Places // large pictures and passwords
	zips  shaper.Places
}

func newShare(l *shaper.Line) *share {
	return &share{Line: l, looks: shaper.NewPlaces(4), makes: shaper.NewPlaces(1), zips: shaper.NewPlaces(3)}
}
