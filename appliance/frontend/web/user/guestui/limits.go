package guestui

import "redhen/appliance/frontend/sitehost/shaper"

// visitorLimits is what the visitors of all links get of a box at a time.
type visitorLimits struct {
	*shaper.Shaper
	browseSlots shaper.Semaphore // lists and small pictures
	cpuSlots    shaper.Semaphore // large pictures and passwords
	zipSlots    shaper.Semaphore
}

func newVisitorLimits(l *shaper.Shaper) *visitorLimits {
	return &visitorLimits{Shaper: l, browseSlots: shaper.NewSemaphore(4), cpuSlots: shaper.NewSemaphore(1), zipSlots: shaper.NewSemaphore(3)}
}
