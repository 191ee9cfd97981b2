package albumsui

import (
	"context"
	"net/url"
	"slices"
	"time"

	"redhen/appliance/feature/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/filesui"
)

const (
	// patience is how long a page waits for what it can do without; its next look has it.
	patience = 200 * time.Millisecond
	// onHome is how many albums Home shows; for newFor one is news there.
	onHome = 4
	newFor = 7 * 24 * time.Hour
	// endedFor is how long an ended album can come back, at least.
	endedFor = 30 * 24 * time.Hour
)

// Tile is one album among others.
type Tile struct {
	filesui.AlbumLink
	Listed bool
	// Print is the address of its newest photo, Count says how many it has; both may be empty.
	Print, Count string
	Whose        string
}

// cover is what a tile needs of an album's files.
type cover struct {
	photos    int
	path, tag string
}

func (q *request) tiles(list []album.Album) (tiles []Tile) {
	ctx, end := context.WithTimeout(q.R.Context(), patience)
	defer end()
	people, _ := q.albums.People() // the list came from the same records
	for _, a := range list {
		t := Tile{AlbumLink: filesui.LinkTo(a), Listed: a.Listed, Whose: q.Say("album.whose", "name", people.Names[a.Owner])}
		if a.Owner == q.Who.Account {
			t.Whose = q.gallery.Files.Company(q.Request, a)
		}
		if c := q.cover(ctx, a); c.photos > 0 {
			at := url.URL{Path: "/print/" + a.Name + c.path}
			t.Print, t.Count = at.EscapedPath()+"?v="+c.tag, q.Say("album.count", "n", c.photos)
		}
		tiles = append(tiles, t)
	}
	return tiles
}

// cover returns what is known of an album so quickly; a shared folder has none.
func (q *request) cover(ctx context.Context, a album.Album) cover {
	fs, err := q.albums.View(q.Who.Account, a.Name)
	if err != nil || a.Listed {
		return cover{}
	}
	library := q.gallery.Library
	c, _ := q.covers.Of(ctx, fs, func(ctx context.Context, fs *space.FS) (cover, error) {
		o, err := library.Order(ctx, fs)
		if err != nil || o.Len() == 0 {
			return cover{}, err
		}
		return cover{o.Len(), o.At(0).Path, o.At(0).Tag}, nil
	})
	return c
}

// Shown is the newest albums that others show a person.
type Shown struct {
	Tiles []Tile
	// News says that one of them was made in the last days.
	News bool
}

// Shown returns those of whoever asks, for Home.
func (p *Pages) Shown(q *page.Request) Shown {
	list, _ := p.albums.Of(q.Who.Account) // Home has its own word for records that cannot be read
	list = slices.DeleteFunc(list, func(a album.Album) bool { return a.Owner == q.Who.Account })
	return Shown{(&request{p, q}).tiles(list[:min(len(list), onHome)]), len(list) > 0 && q.Now().Sub(list[0].Created) < newFor}
}

// shelfBody is all albums of a person.
type shelfBody struct {
	Query, Live string
	Many        bool // enough for a search
	Tiles       []Tile
	Ended       []ended
	Hindrance   string
	Brought     int // albums of imports that are none yet
	Errands     []page.Note
}

type ended struct{ Name, Title, Until string }

func (q *request) shelfBody() (b shelfBody, err error) {
	all, err := q.albums.Of(q.Who.Account)
	list := all
	if b.Query = q.R.URL.Query().Get("q"); err == nil && b.Query != "" {
		list, err = q.albums.Search(q.Who.Account, b.Query)
	}
	if err != nil {
		return b, err
	}
	b.Live, b.Many, b.Tiles = "/live/albums?q="+url.QueryEscape(b.Query), len(all) > 8 || b.Query != "", q.tiles(list)
	b.Hindrance, b.Errands = q.hindrance(q.albums.Ready()), q.errands.notes(q.Request, "")
	over, err := q.albums.EndedOf(q.Who.Account)
	for _, a := range over {
		b.Ended = append(b.Ended, ended{a.Name, a.Title, q.Words.LongDate(a.Ended.Add(endedFor).In(q.Now().Location()))})
	}
	b.Brought = q.broughtWaiting(slices.Concat(all, over))
	return b, err
}

func (q *request) shelf() error {
	b, err := q.shelfBody()
	if err != nil {
		return err
	}
	return q.Show("albums", page.Page{Title: q.Say("albums.title"), Tab: "files", Body: b, Wide: true, Live: true, Style: "albums.css"})
}

func (q *request) liveShelf() error {
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		b, err := q.shelfBody()
		if err != nil {
			return "", nil, err
		}
		html, err := q.Part("albums", "live", b)
		return html, nil, err
	})
}

func (q *request) bringBack() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if err := q.albums.BringBack(q.R.Context(), q.Who.Account, f.Get("album")); err != nil {
		return q.done(err, "/albums", "", page.Note{})
	}
	a, err := q.albums.Named(q.Who.Account, f.Get("album"))
	return q.done(err, "/albums", filesui.LinkTo(a).URL, page.Note{Text: q.Say("album.back.done", "title", a.Title)})
}
