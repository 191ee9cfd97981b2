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

// onPage is how many photos one page has.
const onPage = 200

// gridBody is one page of photos.
type gridBody struct {
	Title, Space, Query string
	Empty               bool // there is no photo at all
	Liked               bool // these are the favourites
	Count               int  // on all pages
	Most                int  // that can be chosen at once
	Months              []Month
	Years               []jump
	Newer, Older        string
	Shows               bool                // there are albums
	Albums              []filesui.AlbumLink // that the search found
}

// jump leads to a year or a month.
type jump struct {
	Text, URL string
	Now       bool
	Months    []jump
}

func (v *view) grid() error {
	all, err := v.order()
	if err != nil {
		return err
	}
	o, filter := search(all, v.query)
	b := gridBody{Title: v.Say("photos.title"), Space: v.space, Query: v.query, Empty: all.Len() == 0, Count: o.Len(), Most: maxPicked}
	b.Shows = v.Albums != nil
	if b.Albums, err = v.Files.AlbumsCalled(v.Request, v.query); err != nil {
		return err
	}
	switch filter {
	case photos.Filter{Favourites: true}:
		b.Title, b.Liked = v.Say("photos.favourites"), true
	case photos.Filter{Films: true}:
		b.Title = v.Say("photos.films")
	}
	from := begin(o, v.R.URL.Query())
	to := min(from+onPage, o.Len())
	if b.Months = v.months(o, from, to); from < to {
		b.Years = v.years(o, o.At(from).Taken)
	}
	if from > 0 {
		b.Newer = v.within(v.home(), "before", cursorOf(o.At(from)))
	}
	if to < o.Len() {
		b.Older = v.within(v.home(), "from", cursorOf(o.At(to)))
	}
	return v.Show("photos", page.Page{Title: b.Title, Tab: "home", Body: b, Wide: true, Style: "gallery.css"})
}

// begin returns where the page begins that an address asks for: "from" a cursor, "before" one,
// with the photo "at" a path, or with the end of a year or month ("to"). Past the end it is the last one.
func begin(o *photos.Order, asked url.Values) (i int) {
	switch {
	case asked.Has("from"):
		i = seek(o, asked.Get("from"))
	case asked.Has("before"):
		i = max(0, seek(o, asked.Get("before"))-onPage)
	case asked.Has("at"):
		if at, ok := o.Index(asked.Get("at")); ok {
			i = at - at%onPage
		}
	case asked.Has("to"):
		if t, err := time.Parse("2006-01", asked.Get("to")); err == nil {
			i = o.Before(t.AddDate(0, 1, 0))
		} else if t, err := time.Parse("2006", asked.Get("to")); err == nil {
			i = o.Before(t.AddDate(1, 0, 0))
		}
	}
	if i >= o.Len() {
		return max(0, o.Len()-onPage)
	}
	return i
}

// cursorOf names the place of a photo in the order, whatever comes and goes: "1720884612/Photos/IMG_1.jpg".
func cursorOf(ph photos.Photo) string { return strconv.FormatInt(ph.Taken.Unix(), 10) + ph.Path }

// seek returns where the photo of a cursor is, or would be; the beginning for nonsense.
func seek(o *photos.Order, cursor string) int {
	seconds, path, _ := strings.Cut(cursor, "/")
	taken, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return 0
	}
	dir, name := space.Split("/" + path)
	return sort.Search(o.Len(), func(i int) bool {
		ph := o.At(i)
		itsDir, itsName := space.Split(ph.Path)
		return cmp.Or(cmp.Compare(ph.Taken.Unix(), taken), cmp.Compare(itsName, name), cmp.Compare(itsDir, dir)) <= 0
	})
}

// years lists those that have photos; one that was asked for, or the only one, has its months.
// A single month needs none.
func (v *view) years(o *photos.Order, now time.Time) (list []jump) {
	months, open := o.Months(), v.R.URL.Query().Has("to")
	if len(months) < 2 {
		return nil
	}
	open = open || months[0].Year == months[len(months)-1].Year
	for i, m := range months {
		year := strconv.Itoa(m.Year)
		if i == 0 || m.Year != months[i-1].Year {
			list = append(list, jump{Text: year, URL: v.within(v.home(), "to", year), Now: m.Year == now.Year()})
		}
		if y := &list[len(list)-1]; y.Now && open {
			to := v.within(v.home(), "to", fmt.Sprintf("%04d-%02d", m.Year, m.Month))
			y.Months = append(y.Months, jump{Text: v.monthName(m.Month), URL: to, Now: m.Month == now.Month()})
		}
	}
	return list
}
