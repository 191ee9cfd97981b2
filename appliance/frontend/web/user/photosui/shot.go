package photosui

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"redhen/appliance/feature/photos"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/filetype"
	"redhen/provision/text/collation"
)

// Shot is one photo of a row.
type Shot struct {
	// ID is its name on the page, by which links lead to it; it may be empty.
	ID string
	// URL is the page that shows it, Print its small picture, Alt what is read out for it.
	URL, Print, Alt string
	// Shape is the class of photos.css that is nearest to its own.
	Shape string
	// Caption is written on it.
	Caption string
	// Draw is the original, if a browser is to make the print of it.
	Draw string
	// Waits says that its print is yet to be made: until then it may be blurred.
	Waits                 bool
	Film, Live, Favourite bool
	// Path is that of its file.
	Path string
	// Comments counts those that it has in an album.
	Comments int
}

// Month is photos of one month.
type Month struct {
	ID, Name, Year string // "2024-07", "July", "2024"
	Shots          []Shot
}

// Glance is some of a person's photos.
type Glance struct {
	// Count is how many there are in all.
	Count int
	// Months has the newest ones.
	Months []Month
	// Week has some of this week in other years, each with its year.
	Week []Shot
}

// Glance returns so many of the newest photos of whoever asks, and so many of this week in other years.
func (p *Pages) Glance(q *page.Request, newest, week int) (Glance, error) {
	v, err := p.view(q, q.Who.Name)
	if err != nil {
		return Glance{}, err
	}
	o, err := v.order()
	if err != nil {
		return Glance{}, err
	}
	g := Glance{Count: o.Len(), Months: v.months(o, 0, min(newest, o.Len()))}
	for _, ph := range o.ThisWeek(q.Now(), week) {
		s := v.shot(ph, q.Words.LongDate(ph.Taken))
		s.ID, s.Caption = "", strconv.Itoa(ph.Taken.Year())
		g.Week = append(g.Week, s)
	}
	return g, nil
}

// months returns a part of an order.
func (v *view) months(o *photos.Order, from, to int) (list []Month) {
	var day time.Time
	var said string
	for i := from; i < to; i++ {
		ph := o.At(i)
		if i == from || ph.Taken.Month() != day.Month() || ph.Taken.Year() != day.Year() {
			list = append(list, Month{ID: ph.Taken.Format("2006-01"), Name: v.monthName(ph.Taken.Month()), Year: strconv.Itoa(ph.Taken.Year())})
		}
		if own := ph.Taken.Truncate(24 * time.Hour); i == from || !own.Equal(day) {
			day, said = own, v.Words.LongDate(own)
		}
		m := &list[len(list)-1]
		m.Shots = append(m.Shots, v.shot(ph, said))
	}
	return list
}

func (v *view) monthName(m time.Month) string { return v.Say(fmt.Sprint("month.long.", int(m))) }

// shot describes a photo; day is its date in words.
func (v *view) shot(ph photos.Photo, day string) Shot {
	_, name := space.Split(ph.Path)
	s := Shot{
		ID: "p" + ph.Tag, URL: v.within(v.urlOf("/photo", ph.Path)), Print: v.urlOf("/print", ph.Path) + "?v=" + ph.Tag,
		Alt: day + ", " + collation.Shown(name), Shape: shapeOf(ph.Width, ph.Height), Film: ph.Film, Live: ph.Live != "", Favourite: ph.Favourite && v.album == nil,
		Waits: !ph.Printed && !ph.None, Path: ph.Path,
	}
	switch {
	case s.Film:
		s.Alt = v.Say("photo.film") + ", " + s.Alt
	case s.Live:
		s.Alt = v.Say("photo.live") + ", " + s.Alt
	}
	if s.Favourite {
		s.Alt = v.Say("photos.favourite") + ", " + s.Alt
	}
	if !ph.Printed && !v.fs.ReadOnly() && forBrowsers(name) {
		s.Draw = v.urlOf("/get", ph.Path)
	}
	return s
}

// forBrowsers reports whether a browser may be able to draw a file that a box cannot.
func forBrowsers(name string) bool {
	k, _ := filetype.OfName(name)
	return k.Class == filetype.Film && k.Shown() || k.Media == "image/avif"
}

// shapeOf returns the nearest of the shapes that photos.css has, which are named by their width
// at a height of 100. So panoramas and slivers are cut to what fits a row.
func shapeOf(width, height int) string {
	if width <= 0 || height <= 0 {
		return "r133"
	}
	own, best := 100*float64(width)/float64(height), 56.0
	for _, shape := range [...]float64{67, 75, 86, 100, 117, 133, 150, 162, 178, 210, 260} {
		if own > math.Sqrt(best*shape) {
			best = shape
		}
	}
	return "r" + strconv.Itoa(int(best))
}
