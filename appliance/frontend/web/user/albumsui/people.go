package albumsui

import (
	"errors"
	"net/url"
	"slices"
	"strings"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/filesui"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// person is one line of a list of people.
type person struct {
	ID   ident.AccountID
	Name string
	// Fixed ones cannot be changed, and have their right in Words.
	Fixed bool
	Words string

	Ticked bool
	Rights []right
	Was    string // what the page showed, "ID RIGHT"; empty: they were not in it
}

type right struct {
	Value, Words string
	Now          bool
}

// rights are as forms call them, by their numbers.
func rights() []string { return []string{"", "look", "add", "care"} }

func rightOf(value string) circlestate.Right {
	return circlestate.Right(max(slices.Index(rights(), value), 0))
}

func (q *request) rightWords(may circlestate.Right) string {
	return q.Say([]string{"album.may.look", "album.may.add", "album.may.care"}[may-circlestate.Look])
}

// ticked returns the people that a form ticks, each with what it lets them.
func (q *request) ticked() (list []circlestate.Member) {
	people, _ := q.albums.People() // without them nothing can be decided either
	for _, id := range people.Here {
		if slices.Contains(q.R.PostForm["who"], string(id)) {
			may := rightOf(q.R.PostForm.Get("may-" + string(id)))
			list = append(list, circlestate.Member{Account: id, May: max(may, circlestate.Look)})
		}
	}
	return list
}

// people returns a line for everybody in the circle but the owner of an album and whoever asks.
func (q *request) people(a album.Album, ticked []circlestate.Member) (list []person, _ error) {
	all, err := q.albums.People()
	in := circlestate.Space{Members: ticked}
	for _, id := range all.Here {
		if id == a.Owner || id == q.Who.Account {
			continue
		}
		may := in.May(id)
		p := person{ID: id, Name: all.Names[id], Ticked: may != circlestate.Nothing}
		if !p.Ticked {
			may = circlestate.Add
		} else if a.Name != "" {
			p.Was = string(id) + " " + rights()[may]
		}
		for r := circlestate.Look; r <= circlestate.Care; r++ {
			p.Rights = append(p.Rights, right{rights()[r], q.rightWords(r), r == may})
		}
		list = append(list, p)
	}
	return list, err
}

// peopleBody is who is in an album, and what can be done with it as a whole.
type peopleBody struct {
	filesui.AlbumLink
	Name, Post    string
	People        []person
	Cares, Others bool
	Alone         bool // nobody else is in it
	Links         int  // that are open
}

func (a *inside) peoplePage() error { return a.showPeople(a.NewForm()) }

func (a *inside) showPeople(f *page.Form) error {
	b := peopleBody{AlbumLink: filesui.LinkTo(a.Album), Name: a.Name, Post: a.home() + "/people", Cares: a.May == circlestate.Care, Alone: len(a.People) == 1}
	all, err := a.albums.People()
	if err == nil {
		b.Links, err = a.albums.OpenLinks(a.Album, a.Now())
	}
	if err != nil {
		return err
	}
	for _, m := range a.People {
		if !b.Cares || m.Account == a.Owner || m.Account == a.Who.Account {
			b.People = append(b.People, person{Name: all.Names[m.Account], Fixed: true, Words: a.rightWords(m.May)})
		}
	}
	if b.Cares {
		others, err := a.people(a.Album, a.People)
		if err != nil {
			return err
		}
		b.People, b.Others = append(b.People, others...), len(others) > 0
	}
	return a.Show("album-people", page.Page{Title: a.Say("album.people") + ": " + a.Title, Tab: "files", Form: f, Body: b, Style: "albums.css"})
}

// change does what a form on the page of people asks for.
func (a *inside) change() error {
	f, err := a.Form()
	if err != nil {
		return err
	}
	ctx, who, here, first := a.R.Context(), a.Who.Account, a.home()+"/people", filesui.LinkTo(a.Album).URL
	switch f.Get("what") {
	case "people":
		return a.done(a.allow(), here, first, page.Note{Text: a.Say("album.people.done")})
	case "rename":
		err := a.albums.Rename(ctx, who, a.Name, f.Get("title"))
		if errors.Is(err, sharedspace.ErrTitle) {
			f.Wrong("title", "album.title.wrong", "most", sharedspace.MaxTitle)
			return a.showPeople(f)
		}
		return a.done(err, here, first, page.Note{Text: a.Say("album.rename.done")})
	case "leave":
		err := a.albums.Leave(ctx, who, a.Name)
		if errors.Is(err, sharedspace.ErrAlone) {
			a.Redirect(here) // it offers the end
			return nil
		}
		return a.done(err, here, "/albums", page.Note{Text: a.Say("album.leave.done", "title", a.Title)})
	case "end":
		n := page.Note{Text: a.Say("album.end.done", "title", a.Title)}
		n.UndoBy("/albums/back", a.Say("album.back"), "album", a.Name)
		return a.done(a.albums.End(ctx, who, a.Name), here, "/albums", n)
	}
	return space.ErrNotFound
}

// allow changes the people whom the form has otherwise than its page showed them: what somebody
// else changed meanwhile stays.
func (a *inside) allow() error {
	var was circlestate.Space
	for _, field := range a.R.PostForm["was"] {
		id, may, _ := strings.Cut(field, " ")
		was.Members = append(was.Members, circlestate.Member{Account: ident.AccountID(id), May: rightOf(may)})
	}
	all, err := a.albums.People()
	now := circlestate.Space{Members: a.ticked()}
	for _, id := range all.Here {
		if err == nil && now.May(id) != was.May(id) && id != a.Owner && id != a.Who.Account {
			err = a.albums.Allow(a.R.Context(), a.Who.Account, a.Name, circlestate.Member{Account: id, May: now.May(id)})
		}
	}
	return err
}

func escaped(path string) string { return (&url.URL{Path: path}).EscapedPath() }
