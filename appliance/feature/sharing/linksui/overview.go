package linksui

import (
	"context"
	"slices"
	"time"

	"redhen/appliance/frontend/page"
)

// overviewLookupTimeout limits the total time that the Shared tab spends looking up the names of
// link targets. It is shorter than targetLookupTimeout because that tab has other content to show.
const overviewLookupTimeout = 500 * time.Millisecond

// Overview is what the Shared tab shows of a user's links, newest first. Calendar links come last.
type Overview struct {
	// PhotoRequests are the links through which guests upload, and Links are all others.
	Links, PhotoRequests []linkSummary
}

// Overview returns up to limit links and up to limit photo requests of the current user.
func (p *Pages) Overview(q *page.Request, limit int) (o Overview, _ error) {
	all, err := p.LinkManager.ListForUser(q.UserSession.Account)
	ctx, cancel := context.WithTimeout(q.R.Context(), overviewLookupTimeout)
	defer cancel()
	for _, link := range all {
		list := &o.Links
		if link.AllowUpload {
			list = &o.PhotoRequests
		}
		if len(*list) < limit {
			*list = append(*list, (&request{p, q}).summarizeLink(ctx, link))
		}
	}
	o.Links = append(o.Links, (&request{p, q}).summarizeCalendarLinks()...)
	o.Links = o.Links[:min(len(o.Links), limit)]
	return o, err
}

// WorkingLink describes a link that opens at some house, in the user's language.
type WorkingLink struct {
	Title, URL string
	Details    []string
}

// ListWorking returns the newest links of the current user that still open, except those of calendars.
// It looks up at most limit links, and counts the others that have not expired as omitted.
func (p *Pages) ListWorking(ctx context.Context, q *page.Request, limit int) (list []WorkingLink, omitted int, _ error) {
	all, err := p.LinkManager.ListForUser(q.UserSession.Account)
	all = slices.DeleteFunc(all, p.LinkManager.IsExpired)
	for _, link := range all[:min(len(all), limit)] {
		s := (&request{p, q}).summarizeLink(ctx, link)
		if s.IsActive || s.RevocationPending {
			list = append(list, WorkingLink{Title: s.Title, URL: s.URL, Details: s.Details})
		}
	}
	return list, max(0, len(all)-limit), err
}
