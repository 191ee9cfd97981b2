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

// Tile is one photo of a row.
type Tile struct {
	// ID is its name on the page, by which links lead to it; it may be empty.
	ID string
	// URL is the page that shows it, Print its small picture, Alt what is read out for it.
	URL, ThumbnailURL, Alt string
	// AspectClass is the class of photos.css that is nearest to its own.
	AspectClass string
	// Caption is written on it.
	Caption string
	// RenderSourceURL is the original, if a browser is to make the print of it.
	RenderSourceURL string
	// ThumbnailPending says that its print is yet to be made: until then it may be blurred.
	ThumbnailPending                  bool
	IsVideo, IsLivePhoto, IsFavourite bool
	// Path is that of its file.
	Path string
	// CommentCount counts those that it has in an album.
	CommentCount int
}

// MonthGroup is photos of one month.
type MonthGroup struct {
	ID, Name, Year string // "2024-07", "July", "2024"
	Tiles          []Tile
}

// PhotoSummary is some of a person's photos.
type PhotoSummary struct {
	// Count is how many there are in all.
	Count int
	// Months has the newest ones.
	Months []MonthGroup
	// ThisWeekInPastYears has some of this week in other years, each with its year.
	ThisWeekInPastYears []Tile
}

// LoadSummary returns so many of the newest photos of whoever asks, and so many of this week in other years.
func (p *Pages) LoadSummary(q *page.Request, maxNewest, maxPastYears int) (PhotoSummary, error) {
	v, err := p.newRequest(q, q.User.LoginName)
	if err != nil {
		return PhotoSummary{}, err
	}
	o, err := v.loadTimeline()
	if err != nil {
		return PhotoSummary{}, err
	}
	g := PhotoSummary{Count: o.Len(), Months: v.groupByMonth(o, 0, min(maxNewest, o.Len()))}
	for _, ph := range o.ThisWeekInPastYears(q.Now(), maxPastYears) {
		s := v.newTile(ph, q.Translator.FormatLongDate(ph.Taken))
		s.ID, s.Caption = "", strconv.Itoa(ph.Taken.Year())
		g.ThisWeekInPastYears = append(g.ThisWeekInPastYears, s)
	}
	return g, nil
}

// groupByMonth returns a part of an order.
func (v *request) groupByMonth(o *photos.Timeline, from, to int) (list []MonthGroup) {
	var day time.Time
	var dateText string
	for i := from; i < to; i++ {
		ph := o.At(i)
		if i == from || ph.Taken.Month() != day.Month() || ph.Taken.Year() != day.Year() {
			list = append(list, MonthGroup{ID: ph.Taken.Format("2006-01"), Name: v.monthName(ph.Taken.Month()), Year: strconv.Itoa(ph.Taken.Year())})
		}
		if photoDay := ph.Taken.Truncate(24 * time.Hour); i == from || !photoDay.Equal(day) {
			day, dateText = photoDay, v.Translator.FormatLongDate(photoDay)
		}
		m := &list[len(list)-1]
		m.Tiles = append(m.Tiles, v.newTile(ph, dateText))
	}
	return list
}

func (v *request) monthName(m time.Month) string {
	return v.Translate(fmt.Sprint("month.long.", int(m)))
}

// newTile describes a photo; day is its date in words.
func (v *request) newTile(ph photos.Photo, dateText string) Tile {
	_, name := space.Split(ph.Path)
	s := Tile{
		ID: "p" + ph.VersionTag, URL: v.withQuery(v.fileURL("/photo", ph.Path)), ThumbnailURL: v.fileURL("/print", ph.Path) + "?v=" + ph.VersionTag,
		Alt: dateText + ", " + collation.DisplayName(name), AspectClass: nearestAspectClass(ph.Width, ph.Height), IsVideo: ph.IsVideo, IsLivePhoto: ph.LiveVideoPath != "", IsFavourite: ph.Favourite && v.album == nil,
		ThumbnailPending: !ph.HasThumbnail && !ph.ThumbnailUnavailable, Path: ph.Path,
	}
	switch {
	case s.IsVideo:
		s.Alt = v.Translate("photo.film") + ", " + s.Alt
	case s.IsLivePhoto:
		s.Alt = v.Translate("photo.live") + ", " + s.Alt
	}
	if s.IsFavourite {
		s.Alt = v.Translate("photos.favourite") + ", " + s.Alt
	}
	if !ph.HasThumbnail && !v.fs.ReadOnly() && needsBrowserThumbnail(name) {
		s.RenderSourceURL = v.fileURL("/get", ph.Path)
	}
	return s
}

// needsBrowserThumbnail reports whether a browser may be able to draw a file that a box cannot.
func needsBrowserThumbnail(name string) bool {
	k, _ := filetype.FromName(name)
	return k.Category == filetype.Video && k.CanDisplayInline() || k.MediaType == "image/avif"
}

// nearestAspectClass returns the nearest of the shapes that photos.css has, which are named by their width
// at a height of 100. So panoramas and slivers are cut to what fits a row.
func nearestAspectClass(width, height int) string {
	if width <= 0 || height <= 0 {
		return "r133"
	}
	ratio, best := 100*float64(width)/float64(height), 56.0
	for _, shape := range [...]float64{67, 75, 86, 100, 117, 133, 150, 162, 178, 210, 260} {
		if ratio > math.Sqrt(best*shape) {
			best = shape
		}
	}
	return "r" + strconv.Itoa(int(best))
}
