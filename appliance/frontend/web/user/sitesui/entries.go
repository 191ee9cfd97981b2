package sitesui

import (
	"cmp"
	"context"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/sitehost/webxdc"
)

// maxListedAuthors is the maximum number of people that the page lists as having made entries in a
// webxdc app. A longer list is not needed: if guests flood an app, an editor can remove all their
// entries in one step.
const maxListedAuthors = 100

// appEntriesData is the template data for the list of people who have made entries in a site that
// is a webxdc app.
type appEntriesData struct {
	siteHeader
	Authors                    []entryAuthor
	Truncated, HasGuestEntries bool
}

type entryAuthor struct {
	Address               webxdc.VisitorAddress
	Name, ActivitySummary string
}

// isWebxdcApp reports whether the published site is a webxdc app, in which visitors can make entries.
func (q *siteRequest) isWebxdcApp(ctx context.Context) bool {
	is, _ := webxdc.IsApp(ctx, q.spaceFS, site.PublicDir) // on error, assume no app; the site's overview page reports read errors
	return is
}

func (q *siteRequest) handleAppEntriesPage() error {
	writers, more, err := webxdc.ListAuthors(q.R.Context(), q.spaceFS, maxListedAuthors)
	if err != nil {
		return err
	}
	b := appEntriesData{siteHeader: q.newSiteHeader(), Truncated: more, HasGuestEntries: more}
	for _, w := range writers {
		name := cmp.Or(w.Name, q.Translate("shared.guest"))
		if w.VisitorAddress.IsAnonymous() && w.Name != "" {
			name = q.Translate("entries.guest", "name", name)
		}
		b.HasGuestEntries = b.HasGuestEntries || w.VisitorAddress.IsAnonymous()
		b.Authors = append(b.Authors, entryAuthor{w.VisitorAddress, name, q.Translate("entries.count", "n", w.UpdateCount, "when", q.FormatTime(w.LastUpdateTime))})
	}
	return q.renderSitePage("site-entries", q.Translate("entries"), nil, b)
}

// handleRemoveAppEntries removes the data that one guest, all guests, or everyone has entered in a
// site that is a webxdc app.
func (q *siteRequest) handleRemoveAppEntries() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	switch author := webxdc.VisitorAddress(f.Get("who")); {
	case f.Get("what") == "anew":
		err = webxdc.ResetUpdates(q.R.Context(), q.spaceFS)
	case f.Get("what") == "guests":
		_, err = webxdc.RemoveUpdatesBy(q.R.Context(), q.spaceFS, webxdc.VisitorAddress.IsAnonymous)
	case author.IsAnonymous():
		_, err = webxdc.RemoveUpdatesBy(q.R.Context(), q.spaceFS, func(a webxdc.VisitorAddress) bool { return a == author })
	default:
		return space.ErrNotFound
	}
	pageURL := q.overviewURL() + "/entries"
	return q.redirectWithResult(err, pageURL, pageURL, page.Flash{Text: q.Translate("entries.removed")})
}
