package sitesui

import (
	"cmp"
	"context"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/webxdc"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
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
func (s *siteRequest) isWebxdcApp(ctx context.Context) bool {
	is, _ := webxdc.IsApp(ctx, s.spaceFS, site.PublicDir) // on error, assume no app; the site's overview page reports read errors
	return is
}

func (s *siteRequest) handleAppEntriesPage() error {
	writers, more, err := webxdc.ListAuthors(s.R.Context(), s.spaceFS, maxListedAuthors)
	if err != nil {
		return err
	}
	b := appEntriesData{siteHeader: s.newSiteHeader(), Truncated: more, HasGuestEntries: more}
	for _, w := range writers {
		name := cmp.Or(w.Name, s.Translate("shared.guest"))
		if w.VisitorAddress.IsAnonymous() && w.Name != "" {
			name = s.Translate("entries.guest", "name", name)
		}
		b.HasGuestEntries = b.HasGuestEntries || w.VisitorAddress.IsAnonymous()
		b.Authors = append(b.Authors, entryAuthor{w.VisitorAddress, name, s.Translate("entries.count", "n", w.UpdateCount, "when", s.FormatTime(w.LastUpdateTime))})
	}
	return s.renderSitePage("site-entries", s.Translate("entries"), nil, b)
}

// handleRemoveAppEntries removes the data that one guest, all guests, or everyone has entered in a
// site that is a webxdc app.
func (s *siteRequest) handleRemoveAppEntries(f *page.Form) (err error) {
	switch author := webxdc.VisitorAddress(f.Get("who")); {
	case f.Get("what") == "anew":
		err = webxdc.ResetUpdates(s.R.Context(), s.spaceFS)
	case f.Get("what") == "guests":
		_, err = webxdc.RemoveUpdatesBy(s.R.Context(), s.spaceFS, webxdc.VisitorAddress.IsAnonymous)
	case author.IsAnonymous():
		_, err = webxdc.RemoveUpdatesBy(s.R.Context(), s.spaceFS, func(a webxdc.VisitorAddress) bool { return a == author })
	default:
		return space.ErrNotFound
	}
	pageURL := s.overviewURL() + "/entries"
	return s.redirectWithResult(err, pageURL, pageURL, page.Flash{Text: s.Translate("entries.removed")})
}
