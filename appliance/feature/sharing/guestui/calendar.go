package guestui

import (
	"errors"
	"net/http"

	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// CalendarServer sends the calendar of a subscription link, which lies in files. If it returns an
// error, it has written nothing.
type CalendarServer func(w http.ResponseWriter, r *http.Request, link sharelink.Link, files *space.FS) error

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
	if gr.ServeCalendar == nil {
		return sharelink.ErrLinkGone
	}
	ctx := gr.R.Context()
	link, files, err := gr.links.OpenCalendar(ctx, gr.R.PathValue("key"))
	if err != nil {
		return err
	}
	gr.countTowards(link)
	if gr.W, err = gr.limits.Throttle(gr.W, gr.R, func() error { return gr.links.CheckOpenable(link) }); err != nil {
		return err
	}
	return gr.limits.calendarSlots.Do(ctx, func() error { return gr.ServeCalendar(gr.W, gr.R, link, files) })
}
