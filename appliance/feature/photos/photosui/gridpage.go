package photosui

import (
	"net/url"

	"redhen/appliance/feature/photos/photolib"
	"redhen/appliance/feature/photos/timeline"
	"redhen/appliance/frontend/page"
)

// MaxSelectedPhotos is the maximum number of photos that can be selected at once.
const MaxSelectedPhotos = maxSelectedPhotos

// GridPage is one page of the photos of a space.
type GridPage struct {
	// PhotoCount is the number of photos on all pages.
	PhotoCount int
	Months     []MonthGroup
	// NewerPageQuery and OlderPageQuery are the query strings that select the adjacent pages. Each
	// is empty if there is no such page.
	NewerPageQuery, OlderPageQuery string
	// Order is the order of the photos. The adjacent pages are newer and older only if it is empty.
	Order timeline.Order
}

// LoadGridPage returns one page of the photos in the named space. The request's query parameters
// select the page, as they do for "/photos".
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
	o, _ := v.searchTimeline(all)
	return v.newGridPage(v.inAlbumOrder(o)), nil
}

func (v *request) newGridPage(o *photolib.Timeline) GridPage {
	from := pageOffset(o, v.R.URL.Query())
	to := min(from+pageSize, o.Len())
	r := GridPage{PhotoCount: o.Len(), Months: v.groupByMonth(o, from, to)}
	r.Order, r.Months = o.Order(), RegroupForOrder(r.Months, o.Order(), v.Translate("album.sort.added"))
	if from > 0 {
		r.NewerPageQuery = v.withQuery("", "before", photoCursor(o.At(from)))
	}
	if to < o.Len() {
		r.OlderPageQuery = v.withQuery("", "from", photoCursor(o.At(to)))
	}
	return r
}

// ThumbnailUploadURLFunc returns a function for [filesui.UploadTarget.ThumbnailUploadURL] for
// uploads into the named space. The function returns the URL to which the browser posts a thumbnail
// that it has rendered, or "" if none is needed.
func ThumbnailUploadURLFunc(name string) func(file, id string) string {
	return func(file, id string) string {
		if !needsBrowserThumbnail(file) {
			return ""
		}
		return "/photos/drawn/" + id + "?space=" + url.QueryEscape(name)
	}
}
