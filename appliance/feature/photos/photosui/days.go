package photosui

import (
	"encoding/json"
	"fmt"
	"sort"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/photos/photolib"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
)

// photoList is a list of photos that is sorted by TakenAt, newest first.
type photoList interface {
	Len() int
	At(i int) photolib.Photo
}

// MonthGroup holds the photos of one month.
type MonthGroup struct {
	ID, Name, Year string // "2024-07", "July", "2024"
	Tiles          []Tile
	// Days divides Tiles by day. Only the template "gallery-timeline" needs it.
	Days []DayGroup
}

// DayGroup holds the photos of one day.
type DayGroup struct {
	ID, Name, LongName string // "2024-07-13", "13 Jul", "13 July 2024"
	Weekday            string // "Sat", or empty if Name is a word such as "Today"
	Tiles              []Tile
}

// groupByMonth returns tiles for the photos with indexes in [from, to), grouped by month and day.
func (v *request) groupByMonth(o photoList, from, to int) (list []MonthGroup) {
	tiles := make([]Tile, 0, to-from) // months and days are slices of it
	var day time.Time
	var monthStart, dayStart int
	for i := from; i < to; i++ {
		ph := o.At(i)
		if i == from || ph.TakenAt.Month() != day.Month() || ph.TakenAt.Year() != day.Year() {
			monthStart = len(tiles)
			list = append(list, MonthGroup{ID: ph.TakenAt.Format("2006-01"), Name: v.Translator.MonthName(ph.TakenAt.Month()), Year: strconv.Itoa(ph.TakenAt.Year())})
		}
		m := &list[len(list)-1]
		if photoDay := ph.TakenAt.Truncate(24 * time.Hour); i == from || !photoDay.Equal(day) {
			day, dayStart = photoDay, len(tiles)
			m.Days = append(m.Days, v.newDayGroup(day))
		}
		d := &m.Days[len(m.Days)-1]
		tiles = append(tiles, v.newTile(ph, d.LongName))
		m.Tiles, d.Tiles = tiles[monthStart:], tiles[dayStart:]
	}
	return list
}

func (v *request) newDayGroup(day time.Time) DayGroup {
	d := DayGroup{ID: day.Format(time.DateOnly), LongName: v.Translator.FormatLongDate(day)}
	now := photometa.WallClockAsUTC(v.Now())
	if age := now.Sub(day); age >= 0 && age < 48*time.Hour {
		d.Name = v.Translator.FormatRelativeDay(day, now)
	} else {
		d.Name, d.Weekday = v.Translator.FormatShortDate(day), v.Translate(fmt.Sprint("weekday.short.", int(day.Weekday())))
	}
	return d
}

// formatMonthCounts returns the data of the scrubber, such as "2024-07:120 2024-05:3". It returns ""
// if all photos are from a single month.
func formatMonthCounts(o *photolib.Timeline) string {
	var list []string
	for _, m := range o.Months() {
		list = append(list, fmt.Sprintf("%04d-%02d:%d", m.Year, m.Month, m.Count))
	}
	if len(list) < 2 {
		return ""
	}
	return strings.Join(list, " ")
}

// pathList is the response to a script that selects photos which its page has not loaded.
type pathList struct {
	Count int      `json:"count"`
	Paths []string `json:"paths"` // nil if Count exceeds maxSelectedPhotos
}

// servePaths responds with the photos of o that the query parameter "paths" selects: "all", a month,
// a day, or the "range" between the photos "first" and "last".
func (v *request) servePaths(o photoList) error {
	from, to, ok := v.requestedRange(o)
	if !ok {
		return space.ErrNotFound
	}
	list := pathList{Count: to - from}
	if list.Count <= maxSelectedPhotos {
		list.Paths = make([]string, list.Count)
		for i := range list.Paths {
			list.Paths[i] = o.At(from + i).Path
		}
	}
	v.W.Header().Set("Content-Type", "application/json")
	json.NewEncoder(v.W).Encode(list) // fails only if the browser disconnected
	return nil
}

func (v *request) requestedRange(o photoList) (from, to int, ok bool) {
	params := v.R.URL.Query()
	indexBefore := func(t time.Time) int {
		return sort.Search(o.Len(), func(i int) bool { return o.At(i).TakenAt.Before(t) })
	}
	if t, err := time.Parse(time.DateOnly, params.Get("paths")); err == nil {
		return indexBefore(t.AddDate(0, 0, 1)), indexBefore(t), true
	}
	if t, err := time.Parse("2006-01", params.Get("paths")); err == nil {
		return indexBefore(t.AddDate(0, 1, 0)), indexBefore(t), true
	}
	if timeline, ok := o.(*photolib.Timeline); ok && params.Get("paths") == "range" {
		first, hasFirst := timeline.IndexOf(params.Get("first"))
		last, hasLast := timeline.IndexOf(params.Get("last"))
		return min(first, last), max(first, last) + 1, hasFirst && hasLast
	}
	return 0, o.Len(), params.Get("paths") == "all"
}
