package albumsui

import (
	"errors"
	"slices"

	"redhen/appliance/feature/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
)

// Question is what a keeper is asked on Home: albums have nobody left.
type Question struct{ Head, Text, Path string }

// Question returns that for a keeper, false when there is none.
func (p *Pages) Question(q *page.Request) (Question, bool) {
	list, _ := p.albums.Orphans() // they stay, and are asked about at the next look
	if len(list) == 0 {
		return Question{}, false
	}
	return Question{q.Say("orphan.head", "n", len(list)), q.Say("orphan.text"), "/albums/left"}, true
}

// orphanBody asks what becomes of albums that have nobody left.
type orphanBody struct {
	Albums []orphan
	People []person
}

type orphan struct{ Name, Title, Whose string }

func (q *request) orphanPage() error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	list, err := q.albums.Orphans()
	if err != nil {
		return err
	}
	people, err := q.albums.People()
	if err != nil {
		return err
	}
	var b orphanBody
	for _, a := range list {
		b.Albums = append(b.Albums, orphan{a.Name, a.Title, people.Names[a.Owner]})
	}
	for _, id := range people.Here {
		b.People = append(b.People, person{ID: id, Name: people.Names[id], Ticked: id == q.Who.Account})
	}
	return q.Show("album-left", page.Page{Title: q.Say("orphan.title"), Tab: "home", Body: b, Style: "albums.css"})
}

// answerOrphan gives an album to somebody. One that is to end becomes the keeper's first, so that it can be brought back.
func (q *request) answerOrphan() error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	const here = "/albums/left"
	a, err := q.albums.Orphan(f.Get("album"))
	if errors.Is(err, space.ErrNotFound) {
		q.Tell(here, page.Note{Text: q.Say("orphan.answered")})
		return nil
	}
	if err != nil {
		return err
	}
	if f.Get("what") == "end" {
		return q.done(q.endOrphan(a), here, here, page.Note{Text: q.Say("album.end.done", "title", a.Title)})
	}
	people, err := q.albums.People()
	to := ident.AccountID(f.Get("heir"))
	if err == nil && !slices.Contains(people.Here, to) {
		err = space.ErrNotFound
	}
	if err == nil {
		err = q.albums.Adopt(q.R.Context(), a.Name, to)
	}
	return q.done(err, here, here, page.Note{Text: q.Say("orphan.given", "title", a.Title, "name", people.Names[to])})
}

func (q *request) endOrphan(a album.Album) error {
	if err := q.albums.Adopt(q.R.Context(), a.Name, q.Who.Account); err != nil {
		return err
	}
	return q.albums.End(q.R.Context(), q.Who.Account, a.Name)
}
