package photosui

import (
	"net/url"

	"redhen/appliance/feature/photos"
	"redhen/appliance/frontend/page"
)

// MaxSelectedPhotos is how many photos can be chosen at once.
const MaxSelectedPhotos = maxSelectedPhotos

// GridPage is one page of the photos of a space.
type GridPage struct {
	// Count is how many there are on all pages.
	Count  int
	Months []MonthGroup
	// NewerQuery and Older are what the addresses of the pages beside it ask for; empty: there is none.
	NewerQuery, OlderQuery string
}

// LoadGridPage returns the page of a space's photos that the address of a request asks for, as "/photos" would.
func (p *Pages) LoadGridPage(q *page.Request, name string) (GridPage, error) {
	v, err := p.newRequest(q, name)
	if err != nil {
		return GridPage{}, err
	}
	all, err := v.loadTimeline()
	if err != nil {
		return GridPage{}, err
	}
	v.searchQuery = normalizeQuery(q.R.URL.Query().Get("q"))
	o, _ := searchTimeline(all, v.searchQuery)
	from := pageOffset(o, q.R.URL.Query())
	to := min(from+pageSize, o.Len())
	r := GridPage{Count: o.Len(), Months: v.groupByMonth(o, from, to)}
	if from > 0 {
		r.NewerQuery = v.withQuery("", "before", photoCursor(o.At(from)))
	}
	if to < o.Len() {
		r.OlderQuery = v.withQuery("", "from", photoCursor(o.At(to)))
	}
	return r, nil
}

// PathsWithCompanions returns the files of some photos: each with its film and its raw file. What is gone is left out.
func PathsWithCompanions(o *photos.Timeline, paths []string) (all []string) {
	for _, ph := range selectedPhotos(o, paths) {
		for _, path := range []string{ph.Path, ph.LiveVideoPath, ph.RawPath} {
			if path != "" {
				all = append(all, path)
			}
		}
	}
	return all
}

// ThumbnailUploadURLFunc returns the Draw of an Inbox into a space.
func ThumbnailUploadURLFunc(name string) func(file, id string) string {
	return func(file, id string) string {
		if !needsBrowserThumbnail(file) {
			return ""
		}
		return "/photos/drawn/" + id + "?space=" + url.QueryEscape(name)
	}
}
