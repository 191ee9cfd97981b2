package albumsui

import (
	"cmp"
	"crypto/rand"
	"errors"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/photosui"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// choice is what somebody chose: the fields "pick" of a form or an address, in the folder "in" of
// the "space". With "photos" each is a photo, and stands for all its files.
type choice struct {
	form   *page.Form
	space  string
	fs     *space.FS
	picks  []string // as they were chosen, clean
	paths  []string // of all files and folders
	photos bool
}

func (q *request) chosen() (c choice, err error) {
	if c.form, err = q.Form(); err != nil {
		return c, err
	}
	c.space, c.photos = cmp.Or(c.form.Get("space"), q.Who.Name), q.R.Form.Has("photos")
	if c.fs, err = q.gallery.Spaces.Space(q.R.Context(), q.Who.Account, c.space); err != nil {
		return c, err
	}
	if len(q.R.Form["pick"]) > photosui.MaxPicked {
		return c, space.ErrTooMany
	}
	for _, pick := range q.R.Form["pick"] {
		clean, err := space.Clean(c.form.Values["in"] + "/" + pick)
		if err != nil {
			return c, err
		}
		c.picks = append(c.picks, clean)
	}
	if c.paths = c.picks; c.photos && len(c.picks) > 0 {
		o, err := q.gallery.Library.Order(q.R.Context(), c.fs)
		if err != nil {
			return c, err
		}
		c.paths = photosui.Whole(o, c.picks)
	}
	return c, nil
}

// showBody asks who is to see something.
type showBody struct {
	Space     string
	Picks     []string
	Photos    bool
	Key       string // of the new album
	What      string // is shown, in words; empty: nothing yet
	Prints    []string
	Listed    bool // a new one is a shared folder
	People    []person
	Into      []into
	Hindrance string
	Old       bool // there are no albums yet
	First     bool
	Back      string
}

// into is an album that can take what was chosen.
type into struct{ Name, Title, Company string }

// show asks who is to see what was chosen, and takes the answer. Without a choice it makes an empty album.
func (q *request) show() error {
	c, err := q.chosen()
	if err != nil {
		return err
	}
	sent := q.R.Method == http.MethodPost
	switch {
	case c.space != q.Who.Name || slices.Contains(c.picks, "/"):
		return space.ErrNotFound
	case sent && q.R.PostForm.Has("into"):
		a, err := q.enter(c.form.Get("into"))
		if err != nil {
			return err
		}
		return a.putIn(c, false)
	case sent && q.R.PostForm.Has("title"):
		return q.makeNew(c)
	case sent && len(c.picks) == 0:
		q.Tell(page.LocalPath(q.PageOf()), page.Note{Bad: true, Text: q.Say("several.none")})
		return nil
	}
	return q.showPage(c)
}

func (q *request) showPage(c choice) error {
	b := showBody{
		Space: c.space, Picks: c.picks, Photos: c.photos, Key: cmp.Or(c.form.Get("key"), rand.Text()), Listed: c.form.Get("listed") != "",
		Back: page.LocalPath(cmp.Or(c.form.Get("back"), q.referrer(), "/albums")),
	}
	ready := q.albums.Ready()
	if b.Hindrance, b.Old = q.hindrance(ready), errors.Is(ready, space.ErrOldBox); b.Hindrance == c.form.Error {
		b.Hindrance = ""
	}
	all, err := q.albums.Of(q.Who.Account)
	if err == nil {
		err = q.describe(c, &b)
	}
	if err == nil {
		b.People, err = q.people(album.Album{Owner: q.Who.Account}, q.ticked())
	}
	if err != nil {
		return err
	}
	b.First = len(all) == 0
	for _, a := range all {
		if a.May >= circlestate.Add && len(c.picks) > 0 {
			b.Into = append(b.Into, into{a.Name, a.Title, q.gallery.Files.Company(q.Request, a)})
		}
	}
	title := q.Say("show.title")
	if len(c.picks) == 0 {
		title = q.Say(either(b.Listed, "albums.new.folder", "albums.new"))
	}
	return q.Show("show", page.Page{Title: title, Tab: "files", Form: c.form, Body: b, Style: "albums.css"})
}

// referrer is the page of ours that led here, empty without one.
func (q *request) referrer() string {
	from, err := url.Parse(q.R.Referer())
	if err != nil || !strings.EqualFold(from.Host, q.R.Host) || from.Path == q.R.URL.Path {
		return ""
	}
	return from.RequestURI()
}

func either(first bool, a, b string) string {
	if first {
		return a
	}
	return b
}

// describe says what was chosen, and proposes a title. Photos alone make an album, all else a shared folder.
func (q *request) describe(c choice, b *showBody) error {
	var names []string
	for _, pick := range c.picks {
		names = append(names, path.Base(pick))
		if at := (url.URL{Path: "/print/" + c.space + pick}); photometa.Is(pick) && len(b.Prints) < 8 {
			b.Prints = append(b.Prints, at.EscapedPath())
		}
	}
	switch n := len(names); {
	case n == 0:
		return nil
	case c.photos:
		b.What = q.Say("album.count", "n", n)
		return nil
	}
	b.What = q.Words.Names(names[:min(len(names), 5)], max(len(names)-5, 0))
	within, isFolder, err := q.oneFolder(c)
	if _, typed := c.form.Values["title"]; !typed && isFolder {
		c.form.Values["title"] = sharedspace.FitTitle(collation.Shown(names[0]))
	}
	b.Listed = len(within) == 0 || slices.ContainsFunc(within, func(p string) bool { return !photometa.Is(p) && !filetype.Leftover(path.Base(p)) })
	return err
}

// oneFolder returns what is in the folder that was chosen alone, else what was chosen.
func (q *request) oneFolder(c choice) (paths []string, is bool, err error) {
	if len(c.paths) != 1 {
		return c.paths, false, nil
	}
	if info, err := c.fs.Stat(q.R.Context(), c.paths[0]); err != nil || !info.Dir {
		return c.paths, false, err
	}
	list, err := c.fs.List(q.R.Context(), c.paths[0])
	for _, info := range list {
		paths = append(paths, info.Path)
	}
	return paths, true, err
}

// makeNew makes an album of what was chosen. A folder becomes the album; it is not put into it.
func (q *request) makeNew(c choice) error {
	within, _, err := q.oneFolder(c)
	if err != nil {
		return err
	}
	wish := album.Wish{Title: c.form.Get("title"), Listed: c.form.Get("listed") != "", People: q.ticked(), Key: c.form.Get("key")}
	made, err := q.albums.Make(q.R.Context(), q.Who.Account, wish)
	switch why := q.hindrance(err); {
	case errors.Is(err, sharedspace.ErrTitle):
		c.form.Wrong("title", "album.title.wrong", "most", sharedspace.MaxTitle)
		return q.showPage(c)
	case why != "":
		c.form.Error = why
		return q.showPage(c)
	case err != nil:
		return err
	}
	a, err := q.enter(made.Name)
	if err != nil {
		return err
	}
	c.paths = within
	return a.putIn(c, true)
}
