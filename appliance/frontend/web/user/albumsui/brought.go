package albumsui

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/importer"
	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/photosui"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
)

// readBrought returns the albums that imports noted with a person's photos: their paths, by title.
func readBrought(ctx context.Context, fs *space.FS) (map[string][]string, error) {
	found := map[string][]string{}
	for dirs := []string{"/"}; len(dirs) > 0; dirs = dirs[1:] {
		list, err := fs.List(ctx, dirs[0])
		if err != nil {
			return nil, err
		}
		for _, info := range list {
			var titles []string
			if info.Dir {
				dirs = append(dirs, info.Path)
			} else if photometa.Is(info.Name) {
				_ = json.Unmarshal(info.Props[importer.AlbumsProp], &titles) // most have none
			}
			for _, title := range titles {
				found[sharedspace.FitTitle(title)] = append(found[sharedspace.FitTitle(title)], info.Path)
			}
		}
	}
	delete(found, "")
	return found, nil
}

func (q *request) readBrought(ctx context.Context) (map[string][]string, error) {
	own, err := q.own()
	if err != nil {
		return nil, err
	}
	return q.brought.Of(ctx, own, readBrought)
}

// broughtWaiting counts the albums of imports whose titles none of a person's albums has.
func (q *request) broughtWaiting(have []album.Album) (n int) {
	ctx, end := context.WithTimeout(q.R.Context(), patience)
	defer end()
	found, _ := q.readBrought(ctx) // the next look has them
	for title := range found {
		if !hasTitle(have, title) {
			n++
		}
	}
	return n
}

func hasTitle(list []album.Album, title string) bool {
	return slices.ContainsFunc(list, func(a album.Album) bool { return a.Title == title })
}

type broughtLine struct {
	Title, Count string
	Made         bool
}

func (q *request) broughtPage() error {
	found, err := q.readBrought(q.R.Context())
	if err != nil {
		return err
	}
	have, err := q.albums.Of(q.Who.Account)
	if err != nil {
		return err
	}
	var lines []broughtLine
	for _, title := range slices.SortedFunc(maps.Keys(found), collation.Compare) {
		lines = append(lines, broughtLine{title, q.Say("album.count", "n", len(found[title])), hasTitle(have, title)})
	}
	return q.Show("album-brought", page.Page{Title: q.Say("albums.brought"), Tab: "files", Body: lines, Style: "albums.css"})
}

// makeBrought makes albums of the ticked titles. Nobody else sees them until they are shown.
func (q *request) makeBrought() error {
	const here = "/albums/brought"
	if _, err := q.Form(); err != nil {
		return err
	}
	if err := q.albums.Ready(); err != nil {
		return q.done(err, here, "", page.Note{})
	}
	own, err := q.own()
	if err != nil {
		return err
	}
	found, err := q.readBrought(q.R.Context())
	if err != nil {
		return err
	}
	titles := slices.DeleteFunc(slices.Clone(q.R.PostForm["title"]), func(title string) bool { return found[title] == nil })
	if len(titles) == 0 {
		q.Tell(here, page.Note{Bad: true, Text: q.Say("several.none")})
		return nil
	}
	p, who := q.Pages, q.Who.Account
	work := func(ctx context.Context) (_ album.Count, err error) {
		for i := 0; i < len(titles) && err == nil; i++ {
			err = p.fill(ctx, own, who, titles[i], found[titles[i]])
		}
		return album.Count{}, err
	}
	return q.carry(album.Album{Title: q.Say("albums.brought")}, work, "/albums", func(album.Count) page.Note {
		return page.Note{Text: q.Say("albums.brought.done", "n", len(titles))}
	})
}

// fill puts photos into the album of a title that the person has to themselves, and makes it if there is none.
func (p *Pages) fill(ctx context.Context, own *space.FS, who ident.AccountID, title string, paths []string) error {
	a, err := p.private(ctx, who, title)
	if err != nil {
		return err
	}
	to, err := p.albums.View(who, a.Name)
	if err != nil {
		return err
	}
	o, err := p.gallery.Library.Order(ctx, own)
	if err != nil {
		return err
	}
	_, err = p.put(ctx, to, "/", own, photosui.Whole(o, paths))
	return err
}

func (p *Pages) private(ctx context.Context, who ident.AccountID, title string) (album.Album, error) {
	p.making.Lock()
	defer p.making.Unlock()
	have, err := p.albums.Of(who)
	if err != nil {
		return album.Album{}, err
	}
	if i := slices.IndexFunc(have, func(a album.Album) bool { return a.Title == title && len(a.People) == 1 }); i >= 0 {
		return have[i], nil
	}
	return p.albums.Make(ctx, who, album.Wish{Title: title})
}
