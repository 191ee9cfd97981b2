package photosui

import (
	"net/url"

	"redhen/appliance/feature/photos"
	"redhen/appliance/frontend/page"
)

// MaxPicked is how many photos can be chosen at once.
const MaxPicked = maxPicked

// Rows is one page of the photos of a space.
type Rows struct {
	// Count is how many there are on all pages.
	Count  int
	Months []Month
	// Newer and Older are what the addresses of the pages beside it ask for; empty: there is none.
	Newer, Older string
}

// Rows returns the page of a space's photos that the address of a request asks for, as "/photos" would.
func (p *Pages) Rows(q *page.Request, name string) (Rows, error) {
	v, err := p.view(q, name)
	if err != nil {
		return Rows{}, err
	}
	all, err := v.order()
	if err != nil {
		return Rows{}, err
	}
	v.query = searched(q.R.URL.Query().Get("q"))
	o, _ := search(all, v.query)
	from := begin(o, q.R.URL.Query())
	to := min(from+onPage, o.Len())
	r := Rows{Count: o.Len(), Months: v.months(o, from, to)}
	if from > 0 {
		r.Newer = v.within("", "before", cursorOf(o.At(from)))
	}
	if to < o.Len() {
		r.Older = v.within("", "from", cursorOf(o.At(to)))
	}
	return r, nil
}

// Whole returns the files of some photos: each with its film and its raw file. What is gone is left out.
func Whole(o *photos.Order, paths []string) (all []string) {
	for _, ph := range picked(o, paths) {
		for _, path := range []string{ph.Path, ph.Live, ph.Raw} {
			if path != "" {
				all = append(all, path)
			}
		}
	}
	return all
}

// Draws returns the Draw of an Inbox into a space.
func Draws(name string) func(file, id string) string {
	return func(file, id string) string {
		if !forBrowsers(file) {
			return ""
		}
		return "/photos/drawn/" + id + "?space=" + url.QueryEscape(name)
	}
}
