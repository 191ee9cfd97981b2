package photosui

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"redhen/appliance/feature/photos"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/filetype"
	"redhen/provision/text/collation"
)

// photoBody is one photo on the whole screen.
type photoBody struct {
	Shot
	Taken                    time.Time
	Day, Name, Folder, Facts string
	Back, Get, File          string
	Screen                   string // its large picture
	Under                    string // what is seen until that is here; may be empty
	Moment                   string // the film of a live photo
	Plays                    bool   // it is a film that browsers may know
	Blank                    bool   // there is no picture of it, and there will be none
	Newer, Older             *neighbour
	Words                    string // its caption
	From                     string // who put it into an album
	Fixed                    bool   // it is not the person's to change
	Show, Keep               string // where it is shown to somebody, and kept from an album; one is empty
	Talk                     *talk  // nil outside of albums
}

// neighbour is the photo beside one.
type neighbour struct{ URL, Picture string }

// find returns the order that the photo of the address is seen in, and its place there.
// One that has left what was searched for is seen among all.
func (v *view) find() (o *photos.Order, i int, err error) {
	all, err := v.order()
	if err != nil {
		return nil, 0, err
	}
	o, _ = search(all, v.query)
	if i, ok := o.Index(v.path); ok {
		return o, i, nil
	}
	v.query = ""
	if i, ok := all.Index(v.path); ok {
		return all, i, nil
	}
	return nil, 0, errNoPhoto
}

// errNoPhoto says that a path is not among the photos, whatever else it may be.
var errNoPhoto = fmt.Errorf("no photo: %w", space.ErrNotFound)

func (v *view) photo() error {
	o, i, err := v.find()
	if err == errNoPhoto {
		if _, err := v.fs.Stat(v.R.Context(), v.path); err == nil {
			v.Redirect(v.urlOf("/files", v.path))
			return nil
		}
	}
	if err != nil {
		return err
	}
	b := v.describe(o.At(i))
	b.Blank = v.blank(o.At(i))
	b.Newer, b.Older = v.neighbour(o, i-1), v.neighbour(o, i+1)
	if err := v.company(o.At(i), &b); err != nil {
		return err
	}
	return v.Show("photo", page.Page{Title: b.Day, Tab: "home", Body: b, Wide: true, Style: "gallery.css"})
}

func (v *view) describe(ph photos.Photo) photoBody {
	dir, name := space.Split(ph.Path)
	k, _ := filetype.OfName(name)
	day := v.Words.LongDate(ph.Taken)
	b := photoBody{
		Shot: v.shot(ph, day), Taken: ph.Taken, Day: day, Name: collation.Shown(name), Folder: v.shownPath(dir), Facts: v.facts(ph),
		Get: v.urlOf("/get", ph.Path), File: v.urlOf("/files", dir) + "?at=" + url.QueryEscape(name), Screen: v.screenOf(ph), Plays: ph.Film && k.Shown(),
	}
	if v.album != nil && dir != "/" {
		b.Folder = v.album.Title + " / " + b.Folder
	}
	b.Back = v.within(v.home(), "at", ph.Path) + "#" + b.ID
	if ph.Printed && k.Media != "image/gif" && k.Media != "image/avif" { // those may be clear, and let it through
		b.Under = b.Print
	}
	if ph.Live != "" {
		b.Moment = v.urlOf("/get", ph.Live)
	}
	return b
}

// screenOf is the address of the large picture: the original, where that may move or only browsers decode it.
func (v *view) screenOf(ph photos.Photo) string {
	if k, _ := filetype.OfName(ph.Path); k.Media == "image/gif" || k.Media == "image/avif" {
		return v.urlOf("/get", ph.Path)
	}
	return v.urlOf("/screen", ph.Path) + "?v=" + ph.Tag
}

func (v *view) neighbour(o *photos.Order, i int) *neighbour {
	if i < 0 || i >= o.Len() {
		return nil
	}
	ph := o.At(i)
	return &neighbour{URL: v.within(v.urlOf("/photo", ph.Path)), Picture: v.screenOf(ph)}
}

// shownPath is a path as people read it: "Photos / 2024 / 07".
func (v *view) shownPath(path string) string {
	if path == "/" {
		if v.album != nil {
			return v.album.Title
		}
		return v.Say("files.title")
	}
	return strings.ReplaceAll(collation.Shown(path[1:]), "/", " / ")
}

// facts is what is known of a photo, in one line.
func (v *view) facts(ph photos.Photo) string {
	var list []string
	if seconds := int(ph.Length.Round(time.Second).Seconds()); ph.Film && seconds > 0 {
		list = append(list, fmt.Sprintf("%d:%02d", seconds/60, seconds%60))
	}
	if ph.Width > 0 {
		list = append(list, fmt.Sprintf("%d × %d", ph.Width, ph.Height))
	}
	return strings.Join(append(list, v.Words.Bytes(ph.Size)), " · ")
}

// change does what a form beside one photo asks for.
func (v *view) change() error {
	f, err := v.Form()
	if err != nil {
		return err
	}
	o, i, err := v.find()
	if err != nil {
		return err
	}
	ph := o.At(i)
	here := v.within(v.urlOf("/photo", ph.Path))
	switch what := f.Get("what"); {
	case v.album != nil && (what == "like" || what == "say" || what == "unsay"):
		return v.speak(ph, f)
	case what == "like":
		if err := v.Library.SetFavourite(v.R.Context(), v.fs, ph.Path, f.Get("on") == "yes"); err != nil {
			return err
		}
		v.Redirect(here)
		return nil
	case what == "date":
		return v.date(ph, f, here)
	case what == "remove":
		return v.remove(o, []photos.Photo{ph}, v.after(o, i), here)
	}
	return space.ErrNotFound
}

// after is the page that is seen when a photo is gone.
func (v *view) after(o *photos.Order, i int) string {
	for _, beside := range []int{i + 1, i - 1} {
		if n := v.neighbour(o, beside); n != nil {
			return n.URL
		}
	}
	return v.within(v.home())
}

func (v *view) date(ph photos.Photo, f *page.Form, here string) error {
	clock := f.Get("time")
	if clock == "" {
		clock = "12:00"
	}
	when, err := time.Parse("2006-01-02 15:04", f.Get("day")+" "+clock)
	if err != nil || !likely(when.Year()) {
		v.Tell(here, page.Note{Bad: true, Text: v.Say("photo.date.wrong")})
		return nil
	}
	when = when.Add(time.Duration(ph.Taken.Second()) * time.Second) // photos of one minute keep their order
	if err := v.Library.SetTaken(v.R.Context(), v.fs, ph.Path, when); err != nil {
		return err
	}
	v.Tell(here, page.Note{Text: v.Say("photo.date.done", "day", v.Words.LongDate(when))})
	return nil
}
