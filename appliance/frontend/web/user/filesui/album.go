package filesui

import (
	"errors"

	"redhen/appliance/feature/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/circlestate"
)

// AlbumLink leads to the first page of an album or a shared folder.
type AlbumLink struct{ Title, URL string }

// LinkTo returns that of an album.
func LinkTo(a album.Album) AlbumLink {
	if a.Listed {
		return AlbumLink{a.Title, "/files/" + a.Name}
	}
	return AlbumLink{a.Title, "/albums/" + a.Name}
}

// Album returns the album that a space of whoever asks is, nil for their own files.
func (p *Pages) Album(q *page.Request, name string) (*album.Album, error) {
	if p.cfg.Albums == nil || name == q.Who.Name {
		return nil, nil
	}
	a, err := p.cfg.Albums.Named(q.Who.Account, name)
	return &a, err
}

// AlbumsCalled returns the albums of whoever asks that a search finds by their titles.
func (p *Pages) AlbumsCalled(q *page.Request, query string) (list []AlbumLink, _ error) {
	if p.cfg.Albums == nil || query == "" {
		return nil, nil
	}
	found, err := p.cfg.Albums.Search(q.Who.Account, query)
	for _, a := range found {
		list = append(list, LinkTo(a))
	}
	return list, err
}

// Company says who else is in an album, and whether links lead into it.
func (p *Pages) Company(q *page.Request, a album.Album) string {
	links, _ := p.cfg.Albums.OpenLinks(a, q.Now()) // the album came from the same records
	switch {
	case links == 0:
		return p.others(q, a)
	case len(a.People) == 1:
		return q.Say("album.links", "n", links)
	}
	return p.others(q, a) + " · " + q.Say("album.links", "n", links)
}

// others names the people of an album but whoever asks.
func (p *Pages) others(q *page.Request, a album.Album) string {
	people, _ := p.cfg.Albums.People() // it was read a moment ago
	var names []string
	for _, m := range a.People {
		if m.Account != q.Who.Account {
			names = append(names, people.Names[m.Account])
		}
	}
	if len(names) == 0 {
		return q.Say("album.private")
	}
	if more := len(names) - 3; more > 1 {
		names = append(names[:3], q.Say("album.others", "n", more))
	}
	return q.Say("album.with", "names", q.Words.List(names))
}

// OldBoxes names the boxes that keep the circle at level 1, each with whom to ask.
func (p *Pages) OldBoxes(q *page.Request) (names []string, _ error) {
	boxes, err := p.cfg.Trash.Behind()
	if len(boxes) == 0 {
		return nil, err
	}
	people := (&request{p, q}).people()
	for _, b := range boxes {
		names = append(names, q.Say("removed.old.box", "place", q.Words.Place(b.Name, b.House), "keeper", people[b.Keeper]))
	}
	return names, nil
}

// shared is what the list of an album has beside that of one's own files.
type shared struct{ Company, People, Photos, Live string }

func (p place) shared() *shared {
	if p.album == nil {
		return nil
	}
	home := "/albums/" + p.space
	return &shared{p.Company(p.Request, *p.album), home + "/people", home, p.urlOf("/live/files", p.path) + "?" + p.R.URL.RawQuery}
}

// top is what the top folder is called.
func (p place) top() string {
	if p.album != nil {
		return p.album.Title
	}
	if p.site != nil {
		return p.site.Title
	}
	return p.Say("files.title")
}

// topFolder is the name of the top folder on somebody's computer.
func (p place) topFolder() string {
	if p.album != nil {
		return p.album.Folder
	}
	return p.space
}

// cares reports whether the person may remove things for good.
func (p place) cares() bool { return p.album == nil || p.album.May == circlestate.Care }

// liveList keeps the list of a shared folder up to date.
func (q *request) liveList() error {
	if _, err := q.place(); errors.Is(err, space.ErrNotFound) && q.LeadsOn("/albums") {
		return nil
	}
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		p, err := q.place()
		if err != nil {
			return "", nil, err
		}
		changed := p.fs.Changed()
		body, err := p.folder()
		if err != nil {
			return "", nil, err
		}
		html, err := q.Part("files", "list", body)
		return html, changed, err
	})
}
