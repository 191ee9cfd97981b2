package guestui

import (
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/frontend/download/zipstream"
	"redhen/appliance/public/shaper"
	"redhen/provision/slots"
)

// visitorLimits limits the resources of a box that the visitors of all share links together may use
// at one time.
type visitorLimits struct {
	*shaper.Shaper
	browseSlots   *slots.Pool // for listings and thumbnails
	cpuSlots      *slots.Pool // for full-screen images and password checks
	zipSlots      *slots.Pool
	zipServer     zipstream.Server
	calendarSlots *slots.Pool
	uploadSlots   *slots.Pool // for the parts of resumable uploads
}

// The sizes of the pools. Guests get three quarters of each, which for uploads is
// upload.MaxActiveUploadsPerUser.
const maxZips, maxCalendars, maxUploads = 5, 16, 8

func newVisitorLimits(l *shaper.Shaper) *visitorLimits {
	return &visitorLimits{
		Shaper: l, browseSlots: shaper.NewWorkPool(8), cpuSlots: shaper.NewWorkPool(1), zipSlots: shaper.NewTransferPool(maxZips),
		calendarSlots: shaper.NewTransferPool(maxCalendars), uploadSlots: shaper.NewTransferPool(maxUploads),
	}
}

// countTowards counts the request towards the shares of a link.
func (gr *guestRequest) countTowards(link sharelink.Link) {
	slots.SetTarget(gr.R.Context(), link.Space.String(), string(link.KeyHash[:]))
}
