package photosui

import (
	"cmp"
	"fmt"
	"net/url"
	"sort"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/photos"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/filesui"
)

// pageSize is how many photos one page has.
const pageSize = 200

// gridData is one page of photos.
type gridData struct {
	Title, Space, Query string
	IsEmpty             bool // there is no photo at all
	OnlyFavourites      bool // these are the favourites
	PhotoCount          int  // on all pages
	MaxSelected         int  // that can be chosen at once
	Months              []MonthGroup
	Years               []dateLink
	NewerURL, OlderURL  string
	AlbumsEnabled       bool                // there are albums
	MatchingAlbums      []filesui.AlbumLink // that the search found
}

// dateLink leads to a year or a month.
type dateLink struct {
	Text, URL string
	IsCurrent bool
	Months    []dateLink
}

func (v *request) handleGrid() error {
	all, err := v.loadTimeline()
	if err != nil {
		return err
	}
	o, filter := searchTimeline(all, v.searchQuery)
	b := gridData{Title: v.Translate("photos.title"), Space: v.spaceName, Query: v.searchQuery, IsEmpty: all.Len() == 0, PhotoCount: o.Len(), MaxSelected: maxSelectedPhotos}
	b.AlbumsEnabled = v.Albums != nil
	if b.MatchingAlbums, err = v.Files.SearchAlbums(v.Request, v.searchQuery); err != nil {
		return err
	}
	switch filter {
	case photos.Filter{OnlyFavourites: true}:
		b.Title, b.OnlyFavourites = v.Translate("photos.favourites"), true
	case photos.Filter{OnlyVideos: true}:
		b.Title = v.Translate("photos.films")
	}
	from := pageOffset(o, v.R.URL.Query())
	to := min(from+pageSize, o.Len())
	if b.Months = v.groupByMonth(o, from, to); from < to {
		b.Years = v.yearLinks(o, o.At(from).Taken)
	}
	if from > 0 {
		b.NewerURL = v.withQuery(v.gridURL(), "before", photoCursor(o.At(from)))
	}
	if to < o.Len() {
		b.OlderURL = v.withQuery(v.gridURL(), "from", photoCursor(o.At(to)))
	}
	return v.Render("photos", page.Page{Title: b.Title, ActiveTab: "home", Body: b, Wide: true, ExtraStylesheet: "gallery.css"})
}

// pageOffset returns where the page begins that an address asks for: "from" a cursor, "before" one,
// with the photo "at" a path, or with the end of a year or month ("to"). Past the end it is the last one.
func pageOffset(o *photos.Timeline, params url.Values) (i int) {
	switch {
	case params.Has("from"):
		i = seekCursor(o, params.Get("from"))
	case params.Has("before"):
		i = max(0, seekCursor(o, params.Get("before"))-pageSize)
	case params.Has("at"):
		if at, ok := o.IndexOf(params.Get("at")); ok {
			i = at - at%pageSize
		}
	case params.Has("to"):
		if t, err := time.Parse("2006-01", params.Get("to")); err == nil {
			i = o.IndexBefore(t.AddDate(0, 1, 0))
		} else if t, err := time.Parse("2006", params.Get("to")); err == nil {
			i = o.IndexBefore(t.AddDate(1, 0, 0))
		}
	}
	if i >= o.Len() {
		return max(0, o.Len()-pageSize)
	}
	return i
}

// photoCursor names the place of a photo in the order, whatever comes and goes: "1720884612/Photos/IMG_1.jpg".
func photoCursor(ph photos.Photo) string { return strconv.FormatInt(ph.Taken.Unix(), 10) + ph.Path }

// seekCursor returns where the photo of a cursor is, or would be; the beginning for nonsense.
func seekCursor(o *photos.Timeline, cursor string) int {
	seconds, path, _ := strings.Cut(cursor, "/")
	taken, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return 0
	}
	dir, name := space.Split("/" + path)
	return sort.Search(o.Len(), func(i int) bool {
		ph := o.At(i)
		photoDir, photoName := space.Split(ph.Path)
		return cmp.Or(cmp.Compare(ph.Taken.Unix(), taken), cmp.Compare(photoName, name), cmp.Compare(photoDir, dir)) <= 0
	})
}

// yearLinks lists those that have photos; one that was asked for, or the only one, has its months.
// A single month needs none.
func (v *request) yearLinks(o *photos.Timeline, current time.Time) (list []dateLink) {
	months, expandMonths := o.Months(), v.R.URL.Query().Has("to")
	if len(months) < 2 {
		return nil
	}
	expandMonths = expandMonths || months[0].Year == months[len(months)-1].Year
	for i, m := range months {
		year := strconv.Itoa(m.Year)
		if i == 0 || m.Year != months[i-1].Year {
			list = append(list, dateLink{Text: year, URL: v.withQuery(v.gridURL(), "to", year), IsCurrent: m.Year == current.Year()})
		}
		if y := &list[len(list)-1]; y.IsCurrent && expandMonths {
			to := v.withQuery(v.gridURL(), "to", fmt.Sprintf("%04d-%02d", m.Year, m.Month))
			y.Months = append(y.Months, dateLink{Text: v.monthName(m.Month), URL: to, IsCurrent: m.Month == current.Month()})
		}
	}
	return list
}
