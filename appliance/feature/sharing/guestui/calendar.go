package guestui

import (
	"errors"

	"redhen/appliance/feature/calendars/collectionfile"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// handleCalendar serves the iCalendar file of a subscription link. Like [Pages.linkHandler], it
// renders errors itself.
func (p *Pages) handleCalendar(q *page.Request) error {
	gr := p.newGuestRequest(q)
	err := gr.serveCalendar()
	if errors.Is(err, space.ErrNotFound) {
		err = sharelink.ErrLinkGone
	}
	if err != nil {
		gr.renderError(err)
	}
	return nil
}

func (gr *guestRequest) serveCalendar() error {
	ctx := gr.R.Context()
	link, files, err := gr.links.OpenCalendar(ctx, gr.R.PathValue("key"))
	if err != nil {
		return err
	}
	gr.countTowards(link)
	if gr.W, err = gr.limits.Throttle(gr.W, gr.R, func() error { return gr.links.CheckOpenable(link) }); err != nil {
		return err
	}
	return gr.limits.calendarSlots.Do(ctx, func() error {
		c, err := organizer.ViewCollection(ctx, files, organizer.KindCalendar, link.CatalogNodeID)
		if err != nil {
			return err
		}
		if c.Title == organizer.DefaultCollectionName { // this title would mean nothing to a subscriber
			c.Title = link.HostDisplayName
		}
		return collectionfile.Serve(gr.W, gr.R, gr.organizer, c)
	})
}
