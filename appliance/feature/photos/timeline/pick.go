package timeline

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"redhen/appliance/media/photometa"
	"redhen/provision/text/collation"
)

// Filter says which moments are wanted: those that fit all of it. Zero fits all.
type Filter struct {
	Favourites, Films bool
	// Year and Month go alone, too: July of any year.
	Year  int
	Month time.Month
	// Words must all be in the path of the photo or of a copy, in any order and whatever the accents.
	Words string
}

// Where returns the moments that fit a filter, in their order.
func (o *Order) Where(f Filter) *Order {
	if f == (Filter{}) {
		return o
	}
	named, picked := o.all.named(collation.Look(f.Words)), []int32{}
	for i := range o.Len() {
		if at := o.inAll(i); f.fits(o.moment(i)) && (named == nil || named[at]) {
			picked = append(picked, at)
		}
	}
	return newOrder(o.all, picked)
}

func (f Filter) fits(m *moment) bool {
	year, month, _ := time.Unix(m.taken, 0).UTC().Date()
	return (m.starred || !f.Favourites) && (m.ref().get().kind == photometa.Film || !f.Films) &&
		cmp.Or(f.Year, year) == year && cmp.Or(f.Month, month) == month
}

// named says for each moment whether one of its files has the words; nil when there are none.
func (w *whole) named(words collation.Wanted) []bool {
	if words.None() {
		return nil
	}
	named := make([]bool, len(w.moments))
	for f, first := range w.first {
		for i, x := range f.files {
			if at := w.shownBy[int(first)+i]; !named[at] {
				named[at] = words.In(f.path + "/" + x.name)
			}
		}
	}
	return named
}

// ThisWeek returns up to n moments of the seven days around now in earlier years, the newest
// first. The years take turns, and each gives its favourites first, then some of all its days.
// A photo whose date is only that of its file is none of them.
func (o *Order) ThisWeek(now time.Time, n int) []Photo {
	var years [][]int
	for year := now.Year() - 1; len(o.months) > 0 && year >= o.months[len(o.months)-1].Year-1; year-- { // a week may reach into the next year
		if week := o.week(now, year); len(week) > 0 {
			years = append(years, week)
		}
	}
	var chosen []int
	for i, share := range shares(years, n) {
		chosen = append(chosen, o.choose(years[i], share)...)
	}
	slices.Sort(chosen)
	list := make([]Photo, len(chosen))
	for i, at := range chosen {
		list[i] = o.At(at)
	}
	return list
}

// week returns the moments around the day of now in a year.
func (o *Order) week(now time.Time, year int) (week []int) {
	day := time.Date(year, now.Month(), now.Day(), 0, 0, 0, 0, time.UTC)
	for i, end := o.Before(day.AddDate(0, 0, 4)), o.Before(day.AddDate(0, 0, -3)); i < end; i++ {
		if o.moment(i).source != Changed {
			week = append(week, i)
		}
	}
	return week
}

// shares deals n places out to the years.
func shares(years [][]int, n int) []int {
	dealt := make([]int, len(years))
	for more := true; more; {
		more = false
		for i := range years {
			if n > 0 && dealt[i] < len(years[i]) {
				dealt[i], n, more = dealt[i]+1, n-1, true
			}
		}
	}
	return dealt
}

// choose takes n of some moments.
func (o *Order) choose(from []int, n int) (chosen []int) {
	for _, starred := range []bool{true, false} {
		some := slices.DeleteFunc(slices.Clone(from), func(i int) bool { return o.moment(i).starred != starred })
		take := min(n-len(chosen), len(some))
		for i := range take {
			chosen = append(chosen, some[(2*i+1)*len(some)/(2*take)])
		}
	}
	return chosen
}

// Group is files with equal bytes.
type Group struct {
	// Paths has first the one that is shown.
	Paths []string
	// Size is that of each, in bytes.
	Size int64
}

// Duplicates returns the groups of which the order shows a file, those that count most first,
// and the bytes of all but the first of each. They count for the size of the space; a disk
// has equal bytes once.
func (o *Order) Duplicates() (groups []Group, bytes int64) {
	more := func(g Group) int64 { return g.Size * int64(len(g.Paths)-1) }
	for _, twins := range o.all.twins {
		g := Group{Size: twins[0].get().size}
		for _, r := range twins {
			g.Paths = append(g.Paths, r.in.file(r.file).Path)
		}
		if _, shown := o.Index(g.Paths[0]); shown {
			groups, bytes = append(groups, g), bytes+more(g)
		}
	}
	slices.SortFunc(groups, func(a, b Group) int {
		return cmp.Or(cmp.Compare(more(b), more(a)), strings.Compare(a.Paths[0], b.Paths[0]))
	})
	return groups, bytes
}

// Files returns the paths of all files that the moment of a path shows: the photo, its film,
// its raw file, and the copies of them. Who removes a moment removes these.
func (o *Order) Files(path string) []string { return o.files(path, false) }

// Starred returns those of them that have a heart.
func (o *Order) Starred(path string) []string { return o.files(path, true) }

func (o *Order) files(path string, starred bool) (paths []string) {
	r, ok := o.all.find(path)
	if !ok {
		return nil
	}
	at := o.all.shownBy[o.all.number(r)]
	for f, first := range o.all.first {
		for i := range int32(len(f.files)) {
			if o.all.shownBy[first+i] == at && (f.files[i].starred || !starred) {
				paths = append(paths, f.file(i).Path)
			}
		}
	}
	slices.Sort(paths)
	return paths
}
