package albumsui

import (
	"context"
	"errors"
	"time"

	"redhen/appliance/feature/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/filesui"
	"redhen/appliance/frontend/web/user/photosui"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/manifest"
)

// gridBody is the photos of one album.
type gridBody struct {
	photosui.Rows
	Name, Title, Home, Live string
	Company                 string
	Adds, Cares             bool
	First                   bool // the person has no other album
	Others                  int  // files that are no photos
	Most                    int  // that can be chosen at once
	Errands                 []page.Note
}

func (a *inside) gridBody() (b gridBody, err error) {
	b = gridBody{
		Name: a.Name, Title: a.Title, Home: a.home(), Live: "/live" + a.home() + "?" + a.R.URL.RawQuery, Company: a.gallery.Files.Company(a.Request, a.Album),
		Adds: a.May >= circlestate.Add, Cares: a.May == circlestate.Care, Most: photosui.MaxPicked, Errands: a.errands.notes(a.Request, a.Name),
	}
	if b.Rows, err = a.gallery.Rows(a.Request, a.Name); err != nil {
		return b, err
	}
	a.mark(b.Months)
	b.Others = a.otherFiles()
	all, err := a.albums.Of(a.Who.Account)
	b.First = len(all) == 1
	return b, err
}

// otherFiles counts the files that the grid does not show, as far as that is known so quickly.
func (a *inside) otherFiles() int {
	ctx, end := context.WithTimeout(a.R.Context(), patience)
	defer end()
	n, _ := a.others.Of(ctx, a.fs, countOthers) // the next look has them
	return n
}

func countOthers(ctx context.Context, fs *space.FS) (n int, _ error) {
	for dirs := []string{"/"}; len(dirs) > 0; dirs = dirs[1:] {
		list, err := fs.List(ctx, dirs[0])
		if err != nil {
			return 0, err
		}
		for _, info := range list {
			switch {
			case filetype.Leftover(info.Name):
			case info.Dir:
				dirs = append(dirs, info.Path)
			case !photometa.Is(info.Name):
				n++
			}
		}
	}
	return n, nil
}

// mark puts a sign on the photos that have hearts or comments.
func (a *inside) mark(months []photosui.Month) {
	ctx, end := context.WithTimeout(a.R.Context(), patience)
	defer end()
	talk, name := a.gallery.Talk, a.Name
	tallies, _ := a.tallies.Of(ctx, a.fs, func(ctx context.Context, fs *space.FS) (map[string]album.Tally, error) {
		return talk.Tallies(ctx, fs.Account(), name)
	})
	for _, m := range months {
		for i := range m.Shots {
			s := &m.Shots[i]
			t := tallies[s.Path]
			if s.Favourite = t.Hearts > 0; s.Favourite {
				s.Alt += ", " + a.Say("talk.hearts.count", "n", t.Hearts)
			}
			if s.Comments = t.Comments; s.Comments > 0 {
				s.Alt += ", " + a.Say("talk.count", "n", t.Comments)
			}
		}
	}
}

func (a *inside) grid() error {
	b, err := a.gridBody()
	if err != nil {
		return err
	}
	return a.Show("album", page.Page{Title: a.Title, Tab: "files", Body: b, Wide: true, Live: true, Style: "gallery.css"})
}

func (q *request) liveGrid() error {
	name := q.R.PathValue("space")
	if _, err := q.enter(name); errors.Is(err, space.ErrNotFound) && q.LeadsOn("/albums") {
		return nil
	}
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		a, err := q.enter(name)
		if err != nil {
			return "", nil, err
		}
		changed := a.fs.Changed()
		b, err := a.gridBody()
		if err != nil {
			return "", nil, err
		}
		html, err := q.Part("album", "live", b)
		return html, changed, err
	})
}

// inbox takes what is uploaded into the album.
func (a *inside) inbox() *filesui.Inbox {
	home, list := a.home(), "/files/"+a.Name
	return &filesui.Inbox{
		Folder: func(context.Context, *space.FS, string, manifest.Content, time.Time) string { return "/" },
		Draw:   photosui.Draws(a.Name),
		Tell: func(q *page.Request, came filesui.Arrivals) error {
			n, others := came.Note, 0
			for _, info := range came.Here {
				if !photometa.Is(info.Name) {
					others++
				}
			}
			switch {
			case n.Text == "":
				n.Text = q.Say("photos.added.nothing")
			case others > 0:
				n.Lines, n.Link, n.LinkText = append(n.Lines, q.Say("album.others.files")), list, q.Say("album.as.list")
			case came.New > 1:
				n.Text = q.Say("photos.added", "n", came.New)
			}
			q.Tell(home, n)
			return nil
		},
	}
}

// mineBody is the person's own photos, to be ticked.
type mineBody struct {
	photosui.Rows
	Title, Home, Query string
}

func (a *inside) minePage() error {
	if a.fs.ReadOnly() {
		return space.ErrReadOnly
	}
	rows, err := a.gallery.Rows(a.Request, a.Who.Name)
	if err != nil {
		return err
	}
	body := mineBody{rows, a.Title, a.home(), a.R.URL.Query().Get("q")}
	return a.Show("album-mine", page.Page{Title: a.Say("album.mine"), Tab: "files", Body: body, Wide: true, Style: "albums.css"})
}

func (a *inside) addMine() error {
	c, err := a.chosen()
	switch {
	case err != nil:
		return err
	case len(c.paths) == 0:
		a.Tell(a.home()+"/mine", page.Note{Bad: true, Text: a.Say("several.none")})
		return nil
	}
	return a.putIn(c, false)
}
