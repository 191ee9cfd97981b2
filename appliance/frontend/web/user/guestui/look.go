package guestui

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"redhen/appliance/feature/photos"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/photosui"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/provision/text/collation"
)

// onPage is how many photos or files one page has, and how many can be chosen at once.
const onPage = 200

// front is the page that the link leads to.
func (v *visit) front() error {
	switch thing := v.at.Thing; {
	case v.at.TakesGuests():
		v.greet(v.at.Guest.Name) // before two files begin at once
		return v.grid(http.StatusOK, nil)
	case thing.Dir:
		return v.list(thing.Path)
	case photometa.Is(thing.Name):
		return v.stage(thing.Path)
	}
	l := v.item(v.at.Thing)
	return v.show(http.StatusOK, sheet{Title: l.Name, File: &l})
}

// row is photos that follow each other.
type row struct {
	order *photos.Order  // all of an album; or nil, and then
	list  []photos.Photo // these
}

func (r row) len() int {
	if r.order != nil {
		return r.order.Len()
	}
	return len(r.list)
}

func (r row) at(i int) photos.Photo {
	if r.order != nil {
		return r.order.At(i)
	}
	return r.list[i]
}

func (r row) index(path string) (int, bool) {
	if r.order != nil {
		return r.order.Index(path)
	}
	i := slices.IndexFunc(r.list, func(ph photos.Photo) bool { return ph.Path == path })
	return i, i >= 0
}

// album returns the photos that the visitor sees of one: all, or their own.
func (v *visit) album() (r row, err error) {
	ctx := v.R.Context()
	err = v.share.looks.Do(ctx, func() error {
		all, err := v.library.Order(ctx, v.at.Files())
		if err != nil || v.at.Look {
			r.order = all
			return err
		}
		own, err := v.at.Own(ctx)
		r.list = among(all, own)
		return err
	})
	return r, err
}

// among returns the moments of some files, in their order. Each is shown by one of these files, whoever else has sent the same.
func among(all *photos.Order, paths []string) (list []photos.Photo) {
	slices.Sort(paths)
	byPlace, places := map[int]photos.Photo{}, []int{}
	for _, path := range paths {
		i, ok := all.Index(path)
		if _, has := byPlace[i]; !ok || has {
			continue
		}
		ph := all.At(i)
		if _, own := slices.BinarySearch(paths, ph.Path); !own {
			ph.Path, ph.Film = path, photometa.KindOf(path) == photometa.Film
		}
		if _, own := slices.BinarySearch(paths, ph.Live); !own {
			ph.Live = ""
		}
		byPlace[i], places = ph, append(places, i)
	}
	slices.Sort(places)
	for _, i := range places {
		list = append(list, byPlace[i])
	}
	return list
}

// gridBody is one page of an album.
type gridBody struct {
	Look, Send   bool
	Guest        string
	Count, Most  int
	Months       []photosui.Month
	All          string // the zip
	Newer, Older string
}

// from is where the page begins that is asked for, of so many things.
func (v *visit) from(n int) int {
	i, _ := strconv.Atoi(v.R.URL.Query().Get("from")) // nonsense is the beginning
	i = max(min(i, n-1), 0)
	return i - i%onPage
}

// turns returns the addresses of the pages before and after one; empty at the ends.
func turns(address string, from, n int) (before, after string) {
	if from > 0 {
		before = fmt.Sprint(address, "?from=", from-onPage)
	}
	if from+onPage < n {
		after = fmt.Sprint(address, "?from=", from+onPage)
	}
	return before, after
}

func (v *visit) grid(status int, note *page.Note) error {
	r, err := v.album()
	if err != nil {
		return err
	}
	b := gridBody{Look: v.at.Look, Send: v.at.Send, Guest: v.at.Guest.Name, Count: r.len(), Most: onPage, All: v.urlOf("zip", "/")}
	from := v.from(r.len())
	b.Newer, b.Older = turns(v.base(), from, r.len())
	for i := from; i < min(from+onPage, r.len()); i++ {
		ph := r.at(i)
		if !v.at.Within(ph.Path) {
			continue
		}
		if id := ph.Taken.Format("2006-01"); len(b.Months) == 0 || b.Months[len(b.Months)-1].ID != id {
			b.Months = append(b.Months, photosui.Month{ID: id, Name: v.Say(fmt.Sprint("month.long.", int(ph.Taken.Month()))), Year: id[:len(id)-3]})
		}
		m := &b.Months[len(b.Months)-1]
		m.Shots = append(m.Shots, v.shot(ph))
	}
	return v.show(status, sheet{Title: v.at.Album, Note: note, Grid: &b})
}

func shownName(path string) string {
	_, name := space.Split(path)
	return collation.Shown(name)
}

func (v *visit) shot(ph photos.Photo) photosui.Shot {
	s := photosui.Shot{
		ID: "p" + ph.Tag, URL: v.urlOf("photo", ph.Path), Print: v.urlOf("print", ph.Path) + "?v=" + ph.Tag, Alt: shownName(ph.Path),
		Shape: photosui.Shape(ph.Width, ph.Height), Film: ph.Film, Live: ph.Live != "", Waits: !ph.Printed && !ph.None,
	}
	if ph.Film {
		s.Alt = v.Say("photo.film") + ", " + s.Alt
	}
	return s
}

// folderBody is one page of a folder.
type folderBody struct {
	Up, All       string
	Lines         []item
	Before, After string
}

// item is a file or folder of a list.
type item struct{ Name, URL, Kind, Small, Size string }

func (v *visit) item(info space.Info) item {
	k, _ := filetype.OfName(info.Name)
	l := item{Name: collation.Shown(info.Name), URL: v.urlOf("get", info.Path) + "?save", Kind: string(k.Class), Size: v.Words.Bytes(info.Size)}
	switch {
	case info.Dir:
		l.URL, l.Kind, l.Size = v.urlOf("folder", info.Path), "folder", ""
	case photometa.Is(info.Name):
		if l.URL = v.urlOf("photo", info.Path); k.Drawn() && k.Class == filetype.Picture {
			l.Small = v.urlOf("print", info.Path)
		}
	}
	return l
}

func (v *visit) folder() error {
	path, err := v.path()
	if err != nil {
		return err
	}
	if v.at.TakesGuests() { // its folders have the names of guests
		return space.ErrNotFound
	}
	return v.list(path)
}

// entries returns what is in a folder: folders first, then by name.
func (v *visit) entries(dir string) (list []space.Info, err error) {
	err = v.share.looks.Do(v.R.Context(), func() (err error) {
		list, err = v.at.List(v.R.Context(), dir)
		collation.Sort(list, func(info space.Info) string { return info.Name })
		return err
	})
	folders := slices.DeleteFunc(slices.Clone(list), func(info space.Info) bool { return !info.Dir })
	return append(folders, slices.DeleteFunc(list, func(info space.Info) bool { return info.Dir })...), err
}

func (v *visit) list(dir string) error {
	list, err := v.entries(dir)
	if err != nil {
		return err
	}
	b, title, from := folderBody{All: v.urlOf("zip", dir)}, collation.Shown(v.at.Thing.Name), v.from(len(list))
	if above, _ := space.Split(dir); dir != v.at.Thing.Path {
		b.Up, title = v.urlOf("folder", above), shownName(dir)
	}
	b.Before, b.After = turns(v.urlOf("folder", dir), from, len(list))
	for _, info := range list[from:min(from+onPage, len(list))] {
		b.Lines = append(b.Lines, v.item(info))
	}
	return v.show(http.StatusOK, sheet{Title: title, Folder: &b})
}

// stageBody is one photo on the whole screen.
type stageBody struct {
	photosui.Shot
	Below             string // the heading
	Back, Get, Screen string
	Under, Moment     string
	Plays             bool
	Newer, Older      *neighbour
}

type neighbour struct{ URL, Picture string }

func (v *visit) photo() error {
	path, err := v.path()
	if err != nil {
		return err
	}
	return v.stage(path)
}

// around returns the photos among which one is seen, and the page that has them; none for a link to it alone.
func (v *visit) around(path string) (r row, back string, err error) {
	if v.at.TakesGuests() {
		r, err = v.album()
		return r, v.base(), err
	}
	list := []space.Info{v.at.Thing}
	if dir, _ := space.Split(path); v.at.Thing.Dir {
		back = v.urlOf("folder", dir)
		list, err = v.entries(dir)
	}
	for _, info := range list {
		if k := photometa.KindOf(info.Name); k != photometa.None && !info.Dir {
			r.list = append(r.list, photos.Photo{Path: info.Path, Film: k == photometa.Film})
		}
	}
	return r, back, err
}

func (v *visit) stage(path string) error {
	r, back, err := v.around(path)
	if err != nil {
		return err
	}
	i, ok := r.index(path)
	if !ok || !v.at.Within(r.at(i).Path) {
		return space.ErrNotFound
	}
	ph := r.at(i)
	k, _ := filetype.OfName(ph.Path)
	b := stageBody{
		Shot: v.shot(ph), Below: v.Say("visit.from", "name", v.at.MakerName), Back: back, Get: v.urlOf("get", ph.Path), Screen: v.screenOf(ph),
		Plays: ph.Film && k.Shown(), Newer: v.neighbour(r, i-1), Older: v.neighbour(r, i+1),
	}
	title := shownName(ph.Path)
	if v.at.TakesGuests() {
		title, b.Below, b.Back = v.Words.LongDate(ph.Taken), v.at.Album, fmt.Sprint(back, "?from=", i-i%onPage, "#", b.ID)
	}
	if ph.Printed && k.Media != "image/gif" && k.Media != "image/avif" { // those may be clear, and let it through
		b.Under = b.Print
	}
	if ph.Live != "" {
		b.Moment = v.urlOf("get", ph.Live)
	}
	return v.show(http.StatusOK, sheet{Title: title, Stage: &b})
}

// screenOf is the address of the large picture: the original, where that may move or only browsers decode it.
func (v *visit) screenOf(ph photos.Photo) string {
	if k, _ := filetype.OfName(ph.Path); k.Media == "image/gif" || k.Media == "image/avif" {
		return v.urlOf("get", ph.Path)
	}
	return v.urlOf("screen", ph.Path) + "?v=" + ph.Tag
}

func (v *visit) neighbour(r row, i int) *neighbour {
	if i < 0 || i >= r.len() || !v.at.Within(r.at(i).Path) {
		return nil
	}
	return &neighbour{v.urlOf("photo", r.at(i).Path), v.screenOf(r.at(i))}
}
